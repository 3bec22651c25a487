/**
 * What must hold while replicas move and shards end. A node keeps the committed entries that it once had, also if its
 * replica was deleted in between. No replica is deleted that votes, or may be about to. A new voter has the entry that added it. A retired
 * node is no member. A sealed shard never changes.
 */
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import type { Violate } from '../run-report.js';
import type { ReplicaView } from './replica-view.js';

/** A shard after an entry, as the first replica that applied it showed. */
export interface Applied {
  readonly index: number;
  readonly revision: number;
  readonly members: ConfState;
  readonly isSealed: boolean;
}

type Log = Pick<ReplicaView, 'node' | 'shard' | 'commit' | 'stableIndex' | 'lastIndex'>;

export function votersOf({ voters, votersOutgoing }: ConfState): number[] {
  return [...new Set([...voters, ...votersOutgoing])];
}

function membersOf(members: ConfState): number[] {
  return [...votersOf(members), ...members.learners];
}

export class PlacedShards {
  /** How often a node became a voter of a running shard. */
  promotions = 0;
  readonly #newest = new Map<number, Applied>();
  /** By shard and node: the entry that last added it, its longest log, and its synced entries that are committed. */
  readonly #addedAt = new Map<string, number>();
  readonly #longest = new Map<string, number>();
  readonly #kept = new Map<string, number>();
  readonly #violate: Violate;

  constructor(violate: Violate) {
    this.#violate = violate;
  }

  /** Undefined before its first entry. */
  newest(shard: number): Applied | undefined {
    return this.#newest.get(shard);
  }

  look({ node, shard, commit, stableIndex, lastIndex }: Log): void {
    const key = `${shard} ${node}`;
    const kept = this.#kept.get(key) ?? 0;
    if (lastIndex < kept)
      this.#violate('replicas remember', `shard ${shard} ends at ${lastIndex} on node ${node}, which once had ${kept}`);
    this.#kept.set(key, Math.max(kept, Math.min(commit, stableIndex)));
    this.#longest.set(key, Math.max(this.#longest.get(key) ?? 0, lastIndex));
  }

  /** The shard has applied its next entry. All its logs must have been looked at, if the members have changed. */
  applied(shard: number, now: Applied): void {
    const before = this.#newest.get(shard);
    this.#newest.set(shard, now);
    if (before === undefined) return;
    if (before.isSealed && now.revision !== before.revision)
      this.#violate('seals', `shard ${shard} was sealed at revision ${before.revision}, and made ${now.revision}`);
    if (now.members === before.members) return;
    const [members, voters] = [membersOf(before.members), votersOf(before.members)];
    for (const node of membersOf(now.members)) {
      const key = `${shard} ${node}`;
      if (!members.includes(node)) this.#addedAt.set(key, now.index);
      if (voters.includes(node) || !now.members.voters.includes(node)) continue;
      this.promotions += 1;
      const [addedAt, longest] = [this.#addedAt.get(key) ?? 0, this.#longest.get(key) ?? 0];
      if (longest >= addedAt) continue;
      const what = `node ${node} votes in shard ${shard} with a log up to ${longest}; entry ${addedAt} added it`;
      this.#violate('new voters have caught up', what);
    }
  }

  /** A node deletes its replica of a shard that has not ended. */
  deleted(shard: number, node: number): void {
    const newest = this.#newest.get(shard);
    if (newest === undefined || !membersOf(newest.members).includes(node)) return;
    // A learner that lacks the entry that added it may still act on its earlier removal.
    const key = `${shard} ${node}`;
    if (!votersOf(newest.members).includes(node) && (this.#kept.get(key) ?? 0) < (this.#addedAt.get(key) ?? 0)) return;
    this.#violate(
      'members are kept',
      `node ${node} deleted shard ${shard}, of which it is a member at ${newest.index}`,
    );
  }

  /** These nodes are retired, and the shard has not ended. */
  retired(shard: number, nodes: ReadonlyMap<number, unknown>): void {
    const newest = this.#newest.get(shard);
    const node = newest && membersOf(newest.members).find((one) => nodes.has(one));
    if (node !== undefined)
      this.#violate('members are not retired', `node ${node} is retired, and a member of shard ${shard}`);
  }
}
