/**
 * How long a leader has not heard from its members. Counts looks (`autopilot.ts`) instead of time, so that a leader
 * that was paused does not consider all other members dead. Pure.
 */
import type { MemberProgress } from '../shard/configuration/membership.js';

/**
 * Looks without contact that are ignored: the Raft core forgets whom it has heard from once per election timeout,
 * which is two looks.
 */
const QUIET_LOOKS_ALLOWED = 1;

interface Heard {
  /** In this term. */
  readonly wasHeard: boolean;
  /** Looks since then, or since the term began. */
  readonly looks: number;
}

/** One per shard. */
export class LastContact {
  #term = 0;
  #members: ReadonlyMap<number, Heard> = new Map();

  /** Call it at even intervals while this node leads. Each term starts from zero. */
  look(term: number, progress: readonly Pick<MemberProgress, 'nodeId' | 'isRecentlyActive'>[]): void {
    const before = term === this.#term ? this.#members : new Map<number, Heard>();
    this.#term = term;
    this.#members = new Map(
      progress.map(({ nodeId, isRecentlyActive }) => {
        const { wasHeard, looks } = before.get(nodeId) ?? { wasHeard: false, looks: 0 };
        return [nodeId, isRecentlyActive ? { wasHeard: true, looks: 0 } : { wasHeard, looks: looks + 1 }];
      }),
    );
  }

  /** Full intervals for which a member was certainly silent; undefined while it is heard. */
  intervalsOf(nodeId: number): number | undefined {
    const { wasHeard, looks } = this.#members.get(nodeId) ?? { wasHeard: false, looks: 0 };
    return wasHeard && looks <= QUIET_LOOKS_ALLOWED ? undefined : Math.max(0, looks - 1);
  }
}
