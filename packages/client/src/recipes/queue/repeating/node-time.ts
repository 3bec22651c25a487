/**
 * The time by a node's clock, which decides when the tick of a repeating job is due. If workers went by their own clocks,
 * one that is a day ahead would move the next tick to tomorrow, and would fire again after each repair.
 *
 * No answer carries a node's time, but a list says when a key expires by that clock. So the client writes a key with a
 * ttl, and lists it. The key is one that a full node still accepts. The client keeps the difference to its own clock,
 * and asks again when its own clock was set, or the difference is old.
 */
import { LOOK_KEY } from '@kvorum/protocol/internal/recipe-keys.js';
import { type RecipeDeps, wallMs } from '../../recipe.js';
import type { QueueCall } from '../formats/queue-prefix.js';

interface Reading {
  /** How far the node's clock is ahead of the client's. */
  readonly offsetMs: number;
  /** The client's wall clock minus its monotonic one. It changes when the wall clock is set. */
  readonly originMs: number;
  /** By the clock of the keep-alives, which stands still on a test node. */
  readonly validUntilMs: number;
}

/** Clocks that differ by no more than this count as equal. */
export const SAME_TIME_MS = 1_000;
/** While the clocks differ, the node's may be the wrong one, so its correction must be noticed soon. */
const VALID_MS = { equal: 3_600_000, different: 20_000 };
const TTL_MS = 60_000;

/** By the `owner` of a client. */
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
  // Other workers write this key, too, so the list reads the revision of this write.
  const [row] = await kv.list({ prefix: key, limit: 1, lifetimes: true, revision, ...deadline.step() }).toArray();
  const [ownMs, answeredMs] = [wallMs(deps), clock.nowMs()];
  const writtenMs = row?.expiresAtMs === undefined ? ownMs : row.expiresAtMs - TTL_MS;
  // The write happened at some time between the first request and the last answer.
  const isEqual = writtenMs <= ownMs + SAME_TIME_MS && writtenMs >= ownMs - (answeredMs - sentMs) - SAME_TIME_MS;
  const offsetMs = isEqual ? 0 : writtenMs - ownMs;
  const validUntilMs = deps.upkeep.nowMs() + VALID_MS[isEqual ? 'equal' : 'different'];
  readings.set(deps.owner, { offsetMs, originMs: ownMs - answeredMs, validUntilMs });
  await kv.delete(key, deadline.step());
  return ownMs + offsetMs;
}
