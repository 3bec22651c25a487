/** Limits of watches. */

/** Watches of one node. */
export const WATCHES_MAX = 100_000;
/** Watches of one connection. */
export const WATCHES_PER_CONNECTION_MAX = 10_000;
/**
 * Events, and their approximate size, kept for a watch whose reader is behind; beyond that, it has only a cursor and
 * reads the history later.
 */
export const WATCH_EVENTS_KEPT = 256;
export const WATCH_BYTES_KEPT = 65_536;
/** The same for all watches of a node together; an event counts for each watch that keeps it. */
export const WATCHES_BYTES_KEPT = 67_108_864;
/** What the watches of several slots on a node read ahead together. One gets at most half of what the others leave. */
export const READ_AHEAD_BYTES_MAX = 67_108_864;
/** How often a watch with `progress` is informed while nothing happens. */
export const WATCH_PROGRESS_MS = 10_000;
/**
 * A replica that has no leader for this time, or is no longer a member, ends its watches, because it gets no further
 * changes. Those with `waitsForLeader` end only in the second case.
 */
export const WATCH_LEADERLESS_MS = 5_000;
