/**
 * Which faults happen in a randomized Raft group, and how often. The mix can vary by seed, so that runs with few and
 * with many faults are both tested.
 */

/** How often each event happens. */
export interface Weather {
  /** Event weights, per 1000 steps. If they sum to more than 1000, they are relative to that sum. */
  readonly tick: number;
  readonly deliver: number;
  readonly ready: number;
  readonly append: number;
  readonly apply: number;
  readonly propose: number;
  readonly read: number;
  readonly compact: number;
  readonly fetch: number;
  readonly change: number;
  readonly crash: number;
  readonly cut: number;
  /** Per 100 deliveries: reordered, lost, or delivered and kept. */
  readonly reorder: number;
  readonly lose: number;
  readonly repeat: number;
  /** Most members in one membership change. With 1 there are no joint configurations. */
  readonly changesMax: number;
  /** Per 1000 steps whose event has nothing to do: a clock ticks instead, so that waiting takes fewer steps. */
  readonly hurry: number;
  /** Per 100 times that a link may break: repair all broken links instead. */
  readonly heal: number;
  /** A disk is blocked for a while. Half of the time its machine then crashes. */
  readonly stall: number;
  /** A follower's disk is blocked until it crashes, and old answers reach it after its restart: see `long-stall.ts`. */
  readonly longStall: number;
  /** Per 1000 times that a machine sends messages: it crashes before it has stored the data of the same Ready. */
  readonly crashAfterSend: number;
  /** Per 1000 messages: delayed for a long time, as on a blocked stream. */
  readonly hold: number;
  /** Per 100 new leaders: cut off or crashed soon after the election, once the node that was last cut off is back. */
  readonly ambush: number;
}

/** A new leader is attacked at most this many steps after the election, usually much sooner. */
export const AMBUSH_STEPS_MAX = 1024;

/** Longest time that a disk is blocked or a message delayed, in steps. */
export const WAIT_STEPS_MAX = 3000;

/** The range from which a step's random number is drawn. */
export function chancesOf(weather: Weather): number {
  const { tick, deliver, ready, append, apply, propose, read, compact, fetch, change, crash, cut, stall } = weather;
  const work = tick + deliver + ready + append + apply + propose + read + compact + fetch;
  return Math.max(1000, work + change + crash + cut + stall + weather.longStall);
}

export const USUAL_WEATHER: Weather = {
  tick: 60,
  deliver: 360,
  ready: 220,
  append: 140,
  apply: 100,
  propose: 50,
  read: 30,
  compact: 10,
  fetch: 10,
  change: 4,
  crash: 2,
  cut: 3,
  reorder: 25,
  lose: 5,
  repeat: 3,
  changesMax: 2,
  hurry: 0,
  heal: 50,
  stall: 0,
  longStall: 0,
  crashAfterSend: 0,
  hold: 0,
  ambush: 0,
};
