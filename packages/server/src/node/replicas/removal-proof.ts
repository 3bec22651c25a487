/** How a node learns from a shard itself that it is no longer a member: the registry is only a hint. */
import type { PeersPart } from '../../cluster/cluster-parts.js';
import { type AppliedMembers, appliedMembersCall } from '../../membership/calls/call-table.js';
import { type AnswerCall, answerCall } from '../../membership/calls/peer-calls.js';
import type { ShardRow } from '../../registry/placement.js';
import { decodeConfState } from '../../shard/configuration/conf-state-codec.js';
import { membersOf } from '../../shard/configuration/membership.js';
import type { Replica } from '../../shard/replica.js';
import type { ShardLoop } from '../../shard/shard-loop.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';

/** Time limit of one node's answer, in milliseconds. */
const ANSWER_MS_MAX = 2_000;

/** Asks the other holders in turn; resolves with the first answer that `isProof` accepts, or with undefined. */
export async function askForProof(
  peers: PeersPart,
  { clusterId, nodeId }: { readonly clusterId: string; readonly nodeId: number },
  { id: shard, holders }: ShardRow,
  isProof: (applied: AppliedMembers) => boolean,
): Promise<AppliedMembers | undefined> {
  for (const holder of holders) {
    if (holder === nodeId || !peers.isConnected(holder)) continue;
    try {
      const { applied } = await peers.call(holder, appliedMembersCall, { clusterId, shard }, ANSWER_MS_MAX);
      if (applied !== undefined && isProof(applied)) return applied;
    } catch (error) {
      // The next holder may answer; otherwise the replica stays, and its node asks again.
      if (!(error instanceof PeerCallError)) throw error;
    }
  }
  return undefined;
}

/** Answers such calls. */
export function answerAppliedMembers(loop: Pick<ShardLoop, 'shard'>, ownClusterId: string): [string, AnswerCall] {
  return answerCall(appliedMembersCall, ({ clusterId, shard }) => {
    const replica = clusterId === ownClusterId ? loop.shard(shard) : undefined;
    return { applied: replica && appliedMembersOf(replica) };
  });
}

function appliedMembersOf({ confHistory, isMember, isServing, machine }: Replica): AppliedMembers | undefined {
  if (!isServing || !isMember || machine === undefined) return undefined;
  const { appliedIndex: index, appliedTerm: term } = machine;
  // Not the members of the Raft core: it takes those of a snapshot before the state does.
  const confState = confHistory.at(index);
  return confState && { term, index, members: membersOf(decodeConfState(confState)) };
}
