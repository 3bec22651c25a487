/**
 * Heartbeats overtake entries on a full line. They must not keep a leader in place whose entries reach nobody: then the
 * shard would commit nothing, and no other replica could take over.
 */
import type { Machine } from '../machine/machine.js';

/** Longer than the faults that stop a leader without deposing it, such as a pause in a cluster of two. */
export const STUCK_MS_MAX = 15_000;

export class DataFlow {
  /** By shard: the leader, term and commit index that have not changed since that time. */
  readonly #stuck = new Map<number, { readonly state: string; readonly sinceMs: number }>();
  readonly #report: (message: string) => void;

  constructor(report: (message: string) => void) {
    this.#report = report;
  }

  look(machines: readonly Machine[], nowMs: number): void {
    const all = machines.flatMap(({ shards }) => [...(shards?.all ?? [])]);
    for (const [shard, replicas] of Map.groupBy(all, (replica) => replica.shard)) {
      const statuses = replicas.map(({ raw }) => raw.basicStatus());
      const term = Math.max(...statuses.map((status) => status.term));
      const leader = statuses.find((status) => status.term === term && status.role === 'leader');
      const followers = statuses.filter((status) => status !== leader && status.leaderId === leader?.id);
      const isStuck =
        leader !== undefined &&
        leader.lastIndex > leader.commit &&
        followers.length > 0 &&
        followers.every(({ lastIndex }) => lastIndex <= leader.commit);
      const state = isStuck ? `node ${leader.id} leads shard ${shard} in term ${term} at ${leader.commit}` : '';
      const known = this.#stuck.get(shard);
      if (!isStuck || known?.state !== state) this.#stuck.set(shard, { state, sinceMs: nowMs });
      else if (nowMs - known.sinceMs > STUCK_MS_MAX) {
        this.#report(`${state}, and no follower has received its next entry for ${STUCK_MS_MAX} ms`);
      }
    }
  }
}
