/** How a soak copes with a machine that stalls for a while, as an application would. */

/** The timeout of calls, and the ttl of the locks and jobs of clients that stay. */
export const PATIENCE_MS = 120_000;

/** Clients that come and go have short leases, which a stall can outlast. Any other error is a failure. */
export function isTimeout(error) {
  return error.code === 'TIMEOUT' || error.code === 'LEASE_NOT_FOUND';
}

export const PATIENT = { timeoutMs: PATIENCE_MS, connectTimeoutMs: PATIENCE_MS };
