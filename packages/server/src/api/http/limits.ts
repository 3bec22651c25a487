/** Fixed limits of the HTTP interface. */

/** Request line and headers together; a percent-encoded key of 64 KiB takes up to 192 KiB. */
export const HEADER_BYTES_MAX = 256 * 1024;
/** Requests of one connection that can wait behind a running one; another one closes the connection. */
export const PIPELINED_REQUESTS_MAX = 256;
/** JSON of a transaction. It grows with `maxRequestBytes`, because base64 and escapes need more than keys and values. */
export const TXN_BYTES_MAX = 4 * 1024 * 1024;
/** `?timeout=` in milliseconds. */
export const TIMEOUT_MS_MIN = 1;
/** `?limit=` of a list. */
export const LIST_LIMIT_MAX = 2_147_483_647;
/** `?revision=` and `If-Match`. */
export const revisionMax = Number.MAX_SAFE_INTEGER;
/** How long a write with such a precondition is retried while others change the key; `?timeout=` overrides it. */
export const CONTENDED_WRITE_MS = 5_000;
/** The same for a job that replaces another, including the wait for earlier ones with its id. */
export const REPLACE_JOB_MS = 30_000;
/** All requests of a node that wait for such earlier ones, or for those that add to the same group in a transaction. */
export const TURNS_WAITING_BYTES_MAX = 64 * 1024 * 1024;
/** Default of `?wait=` for a job, a result or a lock. Many proxies give up after a minute. */
export const WAIT_MS = 30_000;
/** The name of a worker is part of a key, and of each receipt. */
export const WORKER_NAME_BYTES_MAX = 128;
/** A page of jobs ends soon after it has reached this size. */
export const JOB_PAGE_BYTES = 2 * 1024 * 1024;
/** Lists are sent in pieces of about this many characters. */
export const LIST_CHUNK_CHARS = 64 * 1024;
/** A list pauses after this time, so that other work can run. */
export const LIST_SLICE_MS = 5;
/** How much of a refused body or header is still read and dropped, so that the client gets the response. */
export const LINGER_BYTES_MAX = 16 * 1024 * 1024;
export const LINGER_MS = 1_000;
/**
 * A silent watch gets a comment after this time, or at most twice this, so that proxies do not close the connection.
 */
export const WATCH_HEARTBEAT_MS = 15_000;
/** Time before an EventSource reconnects after its stream ended. */
export const WATCH_RETRY_MS = 1_000;
/** At a stop: time for a watch's reader to take what was sent before its connection is closed. */
export const WATCH_STOP_MS = 1_000;
/** Default for the watches of a node over HTTP. */
export const WATCH_STREAMS_MAX = 5_000;
/** Maximum number of open `/cluster/live` streams, and the time between their events. */
export const LIVE_STREAMS_MAX = 100;
export const LIVE_MS = 1_000;
