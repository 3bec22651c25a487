/**
 * The time by a node's clock, which decides when the tick of a repeating job is due. If workers went by their own
 * clocks, a worker that is a day ahead would move the next tick to tomorrow, and would fire again after each repair.
 *
 * No answer carries a node's time, but a list says when a key expires by that clock. So the client writes a key with a
 * ttl, and lists it. The key is one that a full node still accepts. The client keeps the difference to its own clock,
 * and asks again when its own clock was set.
 *
 * A node's clock can be the wrong one, and followers take turns in answering lists. So the client lists the key several
 * times, and keeps to its own clock if any answer agrees with it. If none does, it asks again soon.
 */
import { LOOK_KEY } from '@kvorum/protocol/internal/recipe-keys.js';
import { type RecipeDeps, wallMs } from '../../recipe.js';
import type { QueueCall } from '../formats/queue-prefix.js';
import { jobsOfTestNodes } from '../running/test-jobs.js';

interface Reading {
  /** How far the node's clock is ahead of the client's. */
  readonly offsetMs: number;
  /** The client's wall clock minus its monotonic one. The difference changes when the wall clock is set. */
  readonly originMs: number;
  /** When the reading expires, by the clock of the keep-alives, which stands still on a test node. */
  readonly validUntilMs: number;
}

/** Clocks that differ by no more than this count as equal. */
export const SAME_TIME_MS = 1_000;
/** While the clocks differ, the node's clock may be the wrong one, so its correction must be noticed soon. */
const DIFFERENCE_VALID_MS = 20_000;
const LISTS_MAX = 4;
/** The key needs no deletion. Its expiry does no harm, because the lists read the revision of the write. */
const TTL_MS = 1;

/** The last reading of each client, by its `owner`. */
const readings = new WeakMap<object, Reading>();

/** The node's time in milliseconds since 1970, or undefined if {@link readNodeTime} must ask for it. */
export function knownNodeTime(deps: RecipeDeps): number | undefined {
  const [reading, ownMs] = [readings.get(deps.owner), wallMs(deps)];
  if (reading === undefined || deps.upkeep.nowMs() > reading.validUntilMs) return undefined;
  return Math.abs(ownMs - deps.clock.nowMs() - reading.originMs) > SAME_TIME_MS ? undefined : ownMs + reading.offsetMs;
}

export async function readNodeTime({ deps, prefix, deadline }: QueueCall): Promise<number> {
  const { kv, clock } = deps;
  const [key, sentMs] = [prefix + LOOK_KEY, clock.nowMs()];
  const { revision } = await kv.set(key, '', { ttl: TTL_MS, ...deadline.step() });
  const readOffsetMs = async (): Promise<number> => {
    const [row] = await kv.list({ prefix: key, limit: 1, lifetimes: true, revision, ...deadline.step() }).toArray();
    const offsetMs = row?.expiresAtMs === undefined ? 0 : row.expiresAtMs - TTL_MS - wallMs(deps);
    // The write happened at some time between the first request and the last answer.
    return offsetMs <= SAME_TIME_MS && offsetMs >= sentMs - clock.nowMs() - SAME_TIME_MS ? 0 : offsetMs;
  };
  let offsetMs = await readOffsetMs();
  for (let lists = 1; offsetMs !== 0 && lists < LISTS_MAX; lists += 1) offsetMs = await readOffsetMs();
  const validUntilMs = offsetMs === 0 ? Number.POSITIVE_INFINITY : deps.upkeep.nowMs() + DIFFERENCE_VALID_MS;
  const ownMs = wallMs(deps);
  readings.set(deps.owner, { offsetMs, originMs: ownMs - clock.nowMs(), validUntilMs });
  // The time of a test node stands still, so the key would stay.
  if (jobsOfTestNodes.has(clock)) await kv.delete(key, deadline.step());
  return ownMs + offsetMs;
}
