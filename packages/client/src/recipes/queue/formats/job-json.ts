/**
 * Encodes a job's value, progress and result as JSON, within a size limit. A progress or result that cannot be stored
 * must not fail the job, so this file also makes the error that tells `onError` about it.
 */
import { toBytes } from '../../../base/bytes.js';
import { ClientError } from '../../../base/errors.js';
import { encodeJson } from '../../../base/json-value.js';

/** Valid JSON from the command. It is stored as it is, because parsing would round its numbers. */
export class JsonText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** The command passes this in place of a program's output that cannot be a result. */
export class Unstorable {
  readonly reason: ClientError;

  constructor(reason: ClientError) {
    this.reason = reason;
  }
}

const notices = { progress: 'the job goes on, but its progress', result: 'the job is done, but its result' } as const;

/** Throws INVALID_ARGUMENT or REQUEST_TOO_LARGE. @param onLoss see {@link encodeJson} */
export function jsonBytes(
  value: unknown,
  isStrict: boolean,
  bytesMax = Number.POSITIVE_INFINITY,
  onLoss?: (error: ClientError) => void,
): Uint8Array {
  if (value instanceof Unstorable) throw value.reason;
  const json = toBytes('value', value instanceof JsonText ? value.text : encodeJson(value, isStrict, onLoss));
  if (json.length <= bytesMax) return json;
  const message = `it has ${json.length} bytes as JSON; allowed: up to ${bytesMax} bytes. Store the data elsewhere, and refer to it`;
  throw new ClientError('REQUEST_TOO_LARGE', message, { field: 'value' });
}

/**
 * Makes the error for `onError`. The error's `field` tells it from a failure of the job.
 * @param isPartly JSON has lost a part of the value. The rest is stored, because the work cannot be refused any more.
 */
export function dropped(field: keyof typeof notices, cause: unknown, isPartly = false): ClientError {
  const { code, message } =
    cause instanceof ClientError ? cause : ({ code: 'INVALID_ARGUMENT', message: 'it cannot be read' } as const);
  const fate = isPartly ? 'was stored only in part' : 'was not stored';
  return new ClientError(code, `${notices[field]} ${fate}: ${message}`, { field }, cause);
}

export function isDropped(error: unknown): error is ClientError {
  return error instanceof ClientError && Object.hasOwn(notices, error.field ?? '');
}
