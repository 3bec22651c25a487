/** Decides whether the placed replicas of a node can move to other nodes, and says what would help if not. Pure. */
import { isReplaced, knownVoters, type Placement, type ShardRow, shardsHeldBy } from '../registry/placement.js';
import { isDraining } from '../placement/node-choice.js';
import { type PlanInput, replan } from '../placement/replan.js';
import { isMajority } from '../shard/configuration/membership.js';

/** Keyspaces that a message names. */
const NAMES_MAX = 5;

/** A node that should hold no replicas. */
export interface Drain {
  readonly nodeId: number;
  /** An operator has removed it. That is a repair, so it goes on while rebalancing is paused. */
  readonly isLost: boolean;
  /** Whether a node answers. */
  readonly isUp: (nodeId: number) => boolean;
  /** Whether Raft's connection to it works. Then it may vote, even if it does not answer. */
  readonly isConnected: (nodeId: number) => boolean;
  /** How a node is added to this cluster. */
  readonly join?: string;
}

/** Why the node cannot be drained now; undefined if its replicas only need time to move. */
export function whyNotDrained(
  { nodes: present, placement }: PlanInput,
  { nodeId, isLost, isUp, isConnected, join = '--join' }: Drain,
): string | undefined {
  const own = present.get(nodeId);
  const held = shardsHeldBy(placement, nodeId);
  if (own === undefined || held.length === 0) return undefined;
  // A node that is gone for good needs no replacement; a running one does.
  const nodes = new Map(present).set(nodeId, { ...own, state: isLost && !isUp(nodeId) ? 'lost' : 'leaving' });
  const replanned = new Map(replan({ nodes, placement }).map((row) => [row.id, row]));
  const isDropping = ({ keyspace }: ShardRow): boolean => placement.keyspaces.get(keyspace)?.state === 'dropping';
  // The parent of a split never moves. It ends when its children have left the founders that it waits for.
  const rows = held.filter((row) => !isReplaced(row)).map((row) => replanned.get(row.id) ?? row);
  const moving = rows.filter((row) => !isDropping(row));
  // A drop ends without a majority as soon as none can return.
  const mayReturn = (id: number): boolean => isUp(id) || nodes.get(id)?.state !== 'lost';
  const stopped = rows.filter(
    (row) => !isMajority(knownVoters(row), isUp) && (!isDropping(row) || isMajority(knownVoters(row), mayReturn)),
  );
  const isDown = (id: number): boolean => !isUp(id);
  const committing = stopped.filter((row) => isMajority(knownVoters(row), (id) => isUp(id) || isConnected(id)));
  const silent = committing.flatMap(knownVoters).find((id) => isDown(id) && isConnected(id));
  if (silent !== undefined) return `node ${silent} is connected, but does not answer. To see why: kvorum health`;
  if (stopped.length > 0) return withoutMajority(stopped, stopped.flatMap(knownVoters).filter(isDown), placement);
  const staying = ({ planned }: ShardRow): number =>
    planned.filter((id) => !isDraining(nodes.get(id), placement)).length;
  const others = [...nodes.values()].filter((node) => !isDraining(node, placement)).length;
  // A removal does not wait for room: the shard goes on with fewer replicas.
  const mayShrink = (row: ShardRow): boolean => isLost && staying(row) > 0 && staying(row) < others;
  const kept = moving.filter((row) => row.planned.includes(nodeId) && !mayShrink(row));
  if (kept.length > 0) return withoutTaker(kept, Math.min(...kept.map(staying)), join);
  const [taker] = moving.flatMap((row) => row.planned.filter((id) => isDown(id) && !knownVoters(row).includes(id)));
  if (taker !== undefined) return withoutAnswer(taker, 'should take a replica from it');
  const founders = held.filter(isReplaced).flatMap(({ split }) => split?.waitsFor ?? []);
  const founder = founders.find((id) => isDown(id) && !isDraining(nodes.get(id), placement));
  if (founder !== undefined) return withoutAnswer(founder, 'needs it to finish a split');
  const isRepair = isLost || placement.deadNodes.includes(nodeId);
  if (placement.isPaused && !isRepair && moving.some(({ wanted }) => wanted.includes(nodeId)))
    return 'its replicas must move to other nodes, but rebalancing is paused. To continue: kvorum rebalance --resume';
  return undefined;
}

/** Such as `keyspaces a, b`. */
export function keyspacesOf(rows: readonly ShardRow[]): string {
  const names = [...new Set(rows.map(({ keyspace }) => keyspace))].sort();
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : '';
  return `${names.length === 1 ? 'keyspace' : 'keyspaces'} ${names.slice(0, NAMES_MAX).join(', ')}${more}`;
}

function withoutAnswer(nodeId: number, which: string): string {
  return `node ${nodeId}, which ${which}, does not answer. Start that node, or if it is gone for good: kvorum remove ${nodeId}`;
}

function withoutMajority(rows: readonly ShardRow[], down: readonly number[], { keyspaces }: Placement): string {
  const ids = [...new Set(down)].sort((a, b) => a - b);
  const [who, they] = ids.length === 1 ? [`node ${ids[0]}`, 'it is'] : [`nodes ${ids.join(', ')}`, 'they are'];
  const kept = rows.filter(({ keyspace }) => keyspaces.get(keyspace)?.state !== 'dropping');
  const commands =
    kept.length > 0 ? [`kvorum recover --keyspace ${nameOf(kept)}`] : ids.map((id) => `kvorum remove ${id}`);
  return `there is no majority to move the replicas of ${keyspacesOf(rows)}. Start ${who} again. If ${they} gone for good: ${commands.join(', ')}`;
}

/** @param count replicas that the other nodes can hold */
function withoutTaker(rows: readonly ShardRow[], count: number, join: string): string {
  const other =
    count > 0
      ? `keep fewer replicas: kvorum keyspace alter ${nameOf(rows)} --replicas ${count}`
      : `delete the keys: kvorum keyspace drop ${nameOf(rows)}`;
  return `no other node can take its replica of ${keyspacesOf(rows)}. First start another node with ${join}, or ${other}`;
}

/** The argument of a command that concerns each of these keyspaces. */
function nameOf(rows: readonly ShardRow[]): string {
  const [name = '', ...others] = new Set(rows.map(({ keyspace }) => keyspace));
  return others.length === 0 ? name : 'NAME';
}
