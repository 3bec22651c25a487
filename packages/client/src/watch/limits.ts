/** Limits of watches. */

/** How long a server may take for the first response. */
export const WATCH_OPEN_TIMEOUT_MS = 6_000;
/** How long an open watch may stay silent before another server is tried. Servers send progress at least every 20 s. */
export const WATCH_IDLE_TIMEOUT_MS = 30_000;
/** How often a watch asks at most whether its server is far away, and so how often it can move. */
export const WATCH_DISTANCE_CHECK_MS = 3_000;
/** The limit for buffered events of one revision, in encoded bytes. */
export const WATCH_HELD_BYTES_MAX = 67_108_864;
/** The watch fails after this many consecutive errors, not counting those that mean a server is down or full. */
export const WATCH_ODD_FAILURES_MAX = 8;
/** Attempts after a failure, of all watches of a client in one keyspace. */
export const WATCH_RESUMES_PER_SECOND = 2_000;
