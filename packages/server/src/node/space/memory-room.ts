/**
 * A follower that is paused for lack of memory (`space-guard.ts`) gets no Raft entries, so it does not see the deletes
 * that would free its memory. This file breaks that deadlock: it asks the leaders how much memory their replicas take,
 * and works out whether this node would have room once it has caught up.
 *
 * For example, a follower pauses, and the operator then deletes half of the keys. The leader's replica is now small
 * enough, so the follower resumes. If the puts that come before the deletes in the log do not fit, it asks the leader
 * for a snapshot instead.
 *
 * `incoming-copies.ts` asks for the same sizes before it accepts a snapshot. The warnings `MEMORY_ALMOST_FULL` and
 * `MEMORY_FULL` are also written here.
 */
import { LEASE_BYTES } from '@kvorum/core/kv/lifetimes.js';
import type { Warning } from '../../env/warnings.js';
import type { PeersPart } from '../../cluster/cluster-parts.js';
import { inMiB, START_WORKERS } from '../../cluster/health/words.js';
import { healthCall, snapshotCall } from '../../membership/calls/call-table.js';
import type { Rights } from '../../rights/rights.js';
import type { NodeBudget } from '../../shard/node-budget.js';
import type { Replica } from '../../shard/replica.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { largestUser, warnWithUser } from '../largest-user.js';

const ANSWER_MS_MAX = 2_000;

export interface MemoryRoomDeps {
  readonly budget: NodeBudget;
  readonly peers: Pick<PeersPart, 'call'>;
}

/** The memory of a node's replicas, by shard. Empty if it does not answer. */
export async function askMemory({ peers }: MemoryRoomDeps, nodeId: number): Promise<ReadonlyMap<number, number>> {
  try {
    const { replicas = [] } = await peers.call(
      nodeId,
      healthCall,
      { incarnation: '', withReplicas: true },
      ANSWER_MS_MAX,
    );
    return new Map(replicas.flatMap(({ shard, memoryBytes }) => (memoryBytes ? [[shard, memoryBytes]] : [])));
  } catch (error) {
    if (!(error instanceof PeerCallError)) throw error;
    return new Map();
  }
}

/** Deletes do not reach paused replicas, so only their leaders can tell whether there is room again. */
export async function fitWhenCaughtUp(deps: MemoryRoomDeps, replicas: readonly Replica[]): Promise<boolean> {
  const leaders = new Set(replicas.flatMap(({ leader, isLeader }) => (isLeader ? [] : (leader ?? []))));
  const answers = new Map(await Promise.all([...leaders].map(async (id) => [id, await askMemory(deps, id)] as const)));
  const growth = replicas.reduce((sum, { leader = 0, shard, machine }) => {
    const own = deps.budget.bytesOf(machine);
    return sum + (answers.get(leader)?.get(shard) ?? own) - own;
  }, 0);
  return growth < deps.budget.roomBelow('full');
}

/** The replica keeps its state until the snapshot is complete. */
export async function askForSnapshot({ peers }: MemoryRoomDeps, { leader, raw, shard }: Replica): Promise<void> {
  try {
    if (leader !== undefined) await peers.call(leader, snapshotCall, { shard, nodeId: raw.id }, ANSWER_MS_MAX);
  } catch (error) {
    if (!(error instanceof PeerCallError)) throw error;
  }
}

/**
 * For `health`; none while there is enough.
 * @param blockerAdvice if the room is taken by history whose compaction waits
 * @param lacksReplicas whether a repair waits for room; a restart could then stop shards
 */
export function memoryWarning(
  budget: NodeBudget,
  shards: readonly { readonly name: string; readonly replica: Replica }[],
  rights: Rights,
  blockerAdvice?: string,
  lacksReplicas = () => false,
): readonly Warning[] {
  if (budget.roomBelow('near') > 0) return [];
  const byName = new Map<string, number>();
  for (const { name, replica } of shards) byName.set(name, (byName.get(name) ?? 0) + budget.bytesOf(replica.machine));
  const [largest = 'default'] = [...byName].sort((a, b) => b[1] - a[1])[0] ?? [];
  const flag = largest === 'default' ? '' : ` --keyspace ${largest}`;
  const { machine } = shards.find(({ name }) => name === largest)?.replica ?? {};
  const hasManyLeases = machine !== undefined && 4 * machine.leaseCount * LEASE_BYTES > budget.bytesOf(machine);
  const revoke = (owner: string): string => `kvorum lease revoke --owner ${owner}${flag}`;
  const leases = hasManyLeases ? '. Leases take much of it' : '';
  const user = hasManyLeases ? largestUser(rights, machine.leaseShares, revoke) : '';
  const [state, effect] = budget.isMemoryFull
    ? ['full', 'Writes are refused unless other nodes can take over']
    : ['almost full', 'At the limit, writes are refused'];
  const more = lacksReplicas() ? 'Add a node' : `Give the node more than ${inMiB(budget.plan.total)} (memoryBytes)`;
  const advice = `${START_WORKERS} ${more}, or delete keys: kvorum del PREFIX --prefix${flag} && kvorum compact${flag}${leases}`;
  const message = `the memory for keys, leases and sessions is ${state}: ${inMiB(budget.dataBytes)} of ${inMiB(budget.plan.data)}, most of it in keyspace ${largest}. ${effect}. ${blockerAdvice ?? advice}`;
  return warnWithUser(budget.isMemoryFull ? 'MEMORY_FULL' : 'MEMORY_ALMOST_FULL', message, user);
}
