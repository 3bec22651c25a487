/** Limits of watches. */

/** How long a server may take for the first response. */
export const watchOpenTimeoutMs = 6_000;
/** How long an open watch may stay silent before another server is tried. Servers send progress at least every 20 s. */
export const watchIdleTimeoutMs = 30_000;
/** The limit for buffered events of one revision, in encoded bytes. */
export const watchHeldBytesMax = 67_108_864;
/** After this many failures in a row that don't mean that a server is down, the watch fails. */
export const watchOddFailuresMax = 8;
