/**
 * A call without an answer. The handler throws it with its own code, and the caller gets code, message and `retryable`
 * unchanged. The transport's own codes:
 *
 * | code | the call was executed |
 * |---|---|
 * | `UNREACHABLE`, `BUSY`, `UNKNOWN_CALL` | no |
 * | `TOO_LARGE` | no, if the request is above the limit; yes, if the answer is |
 * | `TIMEOUT`, `CONNECTION_LOST`, `INTERNAL` | perhaps |
 */
export class PeerCallError extends Error {
  override readonly name = 'PeerCallError';
  /** Capitals, digits and `_`, at most 64 of them. */
  readonly code: string;
  /** Whether the same call may succeed later, here or at another node. */
  readonly retryable: boolean;

  constructor(code: string, message: string, retryable: boolean, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.retryable = retryable;
  }
}
