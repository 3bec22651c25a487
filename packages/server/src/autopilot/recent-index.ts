/**
 * Where a leader's log ended a short time ago. Under steady writes, a distant member is always many entries behind, so
 * its lag is also judged by time: the interval between two checks is a round of thesis 4.2.1.
 */
import type { RawNode } from '@kvorum/core/raft/raw-node.js';

interface Round {
  readonly term: number;
  /** The last index at the check before the latest; undefined after the first check of a term. */
  readonly before: number | undefined;
  readonly latest: number;
}

/** One per node, for all shards that it leads. */
export class RecentIndex {
  readonly #rounds = new WeakMap<RawNode, Round>();

  /** Call it twice per election timeout. */
  look(raw: RawNode): void {
    if (!raw.isLeader) return;
    this.#rounds.set(raw, { term: raw.term, before: this.#roundOf(raw)?.latest, latest: raw.basicStatus().lastIndex });
  }

  /** The last index between half an election timeout and a whole one ago; undefined if the leader is newer. */
  of(raw: RawNode): number | undefined {
    return this.#roundOf(raw)?.before;
  }

  #roundOf(raw: RawNode): Round | undefined {
    const round = this.#rounds.get(raw);
    return round?.term === raw.term ? round : undefined;
  }
}
