/**
 * Decides whether linearizable gets go to the leader. That saves a round trip, because a follower has to ask the leader
 * first. But under load the followers should do the work, and they confirm many reads with one question.
 *
 * A client sees only its own load, so nodes say in each answer whether they are busy. Answer times would not show that:
 * a follower waits for a busy leader, too. Busy followers also keep the gets away from the leader, or all clients would
 * return to it as soon as they had left it.
 *
 * Lists, counts and the pages of `getMany` stay with the followers, because a single one can be much work.
 */
import { type Endpoint, Lane } from './endpoint.js';
import { leads, mayServe, type PickRequest } from './picker.js';

/** Below this feature level, a node may not say that it is busy. */
export const BUSY_LEVEL = 9;
/** With more open gets, the client itself is a load. */
export const LIGHT_GETS_MAX = 4;
/** After a node was busy, so many gets go to followers. A time limit would be over before a rare reader's next get. */
export const GETS_AFTER_BUSY = 50;

/** The linearizable gets of one client in one keyspace. */
export class ReadLoad {
  #open = 0;
  #leftForFollowers = 0;

  /**
   * The leader, if the next message should go to it. Until it has answered a probe, other servers get the reads.
   * @param near the servers without those that are far
   */
  leaderFor(near: readonly Endpoint[], request: PickRequest, featureLevel: number): Endpoint | undefined {
    if (request.lane !== Lane.read || request.zone !== undefined || featureLevel < BUSY_LEVEL) return undefined;
    if (this.#open > LIGHT_GETS_MAX || this.#leftForFollowers > 0) return undefined;
    return near.find((endpoint) => leads(endpoint, request.shard) && mayServe(endpoint, request));
  }

  began(): void {
    this.#open += 1;
  }

  ended(wasNodeBusy: boolean): void {
    this.#open -= 1;
    this.#leftForFollowers = wasNodeBusy ? GETS_AFTER_BUSY : Math.max(0, this.#leftForFollowers - 1);
  }
}
