/** Limits of the gRPC interface. */

/** One request message, after decompression; only batches can be this large. It rises with `maxRequestBytes`. */
export const MESSAGE_BYTES_MAX = 4 * 1024 * 1024;
/** Keys and values that the reads of a batch return. A client repeats the other reads one by one. */
export const BATCH_ANSWER_BYTES_MAX = 16 * 1024 * 1024;
/** The pages of lists in one batch, apart from the last row of each. */
export const BATCH_PAGES_BYTES = 4 * 1024 * 1024;
/** Small answers that wait on one connection; `Transfers` limits the large ones. Less if the node has little memory. */
export const UNREAD_BYTES_MAX = 128 * 1024 * 1024;
/** Keys in the answer of GetLease: without a limit, and with one. */
export const LEASE_KEYS_BYTES_MAX = 64 * 1024 * 1024;
export const LEASE_KEYS_PAGE_BYTES = 1024 * 1024;
/** How often the health service checks whether the node is ready. */
export const HEALTH_POLL_MS = 1_000;
/** Keys and values of the changes in one response of a watch; a single revision may have more. */
export const WATCH_RESPONSE_BYTES = 1_048_576;
/**
 * CONTINUATION frames of one header block: with frames of 16 KiB, as most clients send them, enough for the largest
 * headers.
 */
export const CONTINUATION_FRAMES_MAX = 16;
/**
 * More calls than a connection can have watches, so that those that wait for a lock leave room for the one that
 * releases it. All of them may be cancelled at once. etcd has no such limits, and its clients keep one connection.
 */
export const CONNECTION_LIMITS = { concurrentStreamsMax: 16_384, resetBurstMax: 16_384, resetsPerSecond: 1_000 };

/** How long the finished operations of a StreamBatch wait for the others, in milliseconds. */
export const BATCH_PART_MS = 50;
