/**
 * Which of several clusters with the same name exist. Gossip may report a false or former one, whose members do not
 * answer on their peer ports.
 */
import type { Clock } from '../../env/env.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { nodesCall } from '../calls/call-table.js';
import type { AskPeer } from '../calls/peer-calls.js';
import type { GossipMeta } from '../gossip-meta.js';

/** A cluster that has not answered for this long is ignored while another one answers, in milliseconds. */
export const UNREACHED_MS = 10_000;
/** Clusters that are asked in one round, one member each. */
export const CLUSTERS_ASKED_MAX = 8;

/** Errors of a call that may not have reached anybody. */
const noAnswerCodes: ReadonlySet<string> = new Set(['UNREACHABLE', 'TIMEOUT', 'CONNECTION_LOST']);

export interface ReachableClustersDeps {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly ask: AskPeer;
}

/** One per search. */
export class ReachableClusters {
  readonly #deps: ReachableClustersDeps;
  /** Since when no member of a cluster has answered. */
  readonly #silentSince = new Map<string, number>();
  #round = 0;

  constructor(deps: ReachableClustersDeps) {
    this.#deps = deps;
  }

  /**
   * Those of `members` whose cluster exists, as far as known; all of them if none answers. Each call asks another
   * member of each cluster.
   */
  async present(members: readonly GossipMeta[]): Promise<readonly GossipMeta[]> {
    const clusters = new Map<string, GossipMeta[]>();
    for (const member of members) {
      const { clusterId = '' } = member;
      clusters.getOrInsert(clusterId, []).push(member);
    }
    this.#round += 1;
    await Promise.all(
      [...clusters].slice(0, CLUSTERS_ASKED_MAX).map(async ([clusterId, [...known]]) => {
        const member = known[this.#round % known.length];
        if (member === undefined || (await this.#isThere(clusterId, member))) this.#silentSince.delete(clusterId);
        else if (!this.#silentSince.has(clusterId)) this.#silentSince.set(clusterId, this.#deps.clock.nowMs());
      }),
    );
    const nowMs = this.#deps.clock.nowMs();
    const there = members.filter(
      ({ clusterId = '' }) => nowMs - (this.#silentSince.get(clusterId) ?? nowMs) < UNREACHED_MS,
    );
    return there.length > 0 ? there : members;
  }

  async #isThere(clusterId: string, { peerAddress }: GossipMeta): Promise<boolean> {
    try {
      await this.#deps.ask(peerAddress, nodesCall, { clusterId, epoch: 1 });
      return true;
    } catch (error) {
      if (!(error instanceof PeerCallError)) throw error;
      // A node that refuses the call, for example because of a later epoch, does exist.
      return !noAnswerCodes.has(error.code);
    }
  }
}
