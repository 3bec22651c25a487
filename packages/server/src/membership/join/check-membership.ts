/** Asks the nodes of a cluster whether one still belongs to it. Any node that can read the registry knows. */
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { type MembershipAnswer, membershipCall, type MembershipRequest } from '../calls/call-table.js';
import type { AskPeer } from '../calls/peer-calls.js';

/** Addresses that are asked at once: a node may have two. Further ones are asked if none of these knew. */
export const MEMBERSHIP_ASKED_MAX = 10;

/**
 * Whether the cluster has a registry without this data directory: at least one node says so, and none disagrees. A
 * cluster that is being created has no registry, and says so at once.
 */
export async function isUnknownToCluster(
  ask: AskPeer,
  peers: readonly string[],
  request: MembershipRequest,
): Promise<boolean> {
  const memberships = await answersOf(askEach(ask, peers, request));
  return memberships.length > 0 && memberships.every((membership) => membership === 'unknown');
}

/**
 * `member` as soon as one node says so, since it has then asked the quorum of the node's own epoch. Other answers count
 * only when all nodes asked at the same time have answered or timed out, because a single node that was recovered by
 * mistake takes all others for removed. Undefined without a definite answer.
 *
 * @param onAddress gets the address that the registry has for a member
 */
export async function checkMembership(
  ask: AskPeer,
  peers: readonly string[],
  request: MembershipRequest,
  onAddress?: (peerAddress: string) => void,
): Promise<Exclude<MembershipAnswer, 'unknown'> | undefined> {
  // After many changes, the first nodes that a node knows may all be gone.
  for (let at = 0; at < peers.length; at += MEMBERSHIP_ASKED_MAX) {
    const membership = await firstAnswerOf(askEach(ask, peers.slice(at), request, onAddress));
    if (membership !== undefined) return membership;
  }
  return undefined;
}

async function firstAnswerOf(
  asked: readonly Promise<MembershipAnswer>[],
): Promise<Exclude<MembershipAnswer, 'unknown'> | undefined> {
  const memberships = await new Promise<readonly MembershipAnswer[]>((resolve, reject) => {
    answersOf(asked).then(resolve, reject);
    for (const answer of asked) {
      // The failure is handled above.
      answer.then(
        (membership) => membership === 'member' && resolve([membership]),
        () => undefined,
      );
    }
  });
  return memberships.find((membership) => membership !== 'unknown');
}

function askEach(
  ask: AskPeer,
  peers: readonly string[],
  request: MembershipRequest,
  onAddress?: (peerAddress: string) => void,
): readonly Promise<MembershipAnswer>[] {
  return peers.slice(0, MEMBERSHIP_ASKED_MAX).map(async (peer) => {
    const { standing, peerAddress } = await ask(peer, membershipCall, request);
    if (peerAddress !== undefined) onAddress?.(peerAddress);
    return standing;
  });
}

/** Leaves out nodes that did not answer. Rejects on a bug. */
async function answersOf(asked: readonly Promise<MembershipAnswer>[]): Promise<readonly MembershipAnswer[]> {
  const answers = await Promise.allSettled(asked);
  const bug = answers.find((answer) => answer.status === 'rejected' && !(answer.reason instanceof PeerCallError));
  if (bug?.status === 'rejected') throw bug.reason;
  return answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
}
