/** Limits that client and server agree on. */

/** The maximum length of a key. The minimum is 1. */
export const keyBytesMax = 64 * 1024;
/** The default of `maxRequestBytes`, for the keys and values of a request: 1.5 MiB, as in etcd. */
export const requestBytesMax = 1536 * 1024;
/** The largest key and value, together, that any cluster can have. */
export const requestBytesCeiling = 10 * 1024 * 1024;
/** The maximum number of comparisons in a transaction, and of operations in each of its branches. */
export const txnOperationsMax = 128;
/** The maximum number of sequences in `after` of a write. */
export const earlierWritesMax = 16;
/** After this time, WaitUnclaimed answers that it has found no key. */
export const waitUnclaimedMsMax = 30_000;
/** The default client port. */
export const clientPortDefault = 2379;
/** The default peer port. */
export const peerPortDefault = 2380;
/** The default gossip port, UDP and TCP. */
export const gossipPortDefault = 7946;
