/** Adds to a number. */
import { type Bytes, keyBytes } from '../base/bytes.js';
import { checkOptions } from '../base/call-options-check.js';
import { newCall } from '../base/caller-line.js';
import { invalidArgument } from '../base/errors.js';
import { type IncrementOperation, newState } from '../calls/operation.js';
import { Lane } from '../servers/endpoint.js';
import { type CallOptions, type Duration, durationMs, timeoutOf } from './call-options.js';
import { submitWhenKnown, type VerbDeps } from './verb-deps.js';

/** All numbers are integers between -2^53 and 2^53. */
export interface IncrementOptions extends CallOptions {
  /** What to add; may be negative. Default 1. */
  readonly by?: number | undefined;
  /** If the result would be below this, the call rejects with OUT_OF_BOUNDS and changes nothing. */
  readonly min?: number | undefined;
  /** If the result would be above this, the call rejects with OUT_OF_BOUNDS and changes nothing. */
  readonly max?: number | undefined;
  /** If the key is new, it expires after this time. An existing key keeps its time to live or its lease. */
  readonly ttl?: Duration | undefined;
}

export interface IncrementResult {
  /** The value after the increment. */
  readonly value: number;
  /** The revision of the write, and the key's new modRevision. */
  readonly revision: number;
}

const names: ReadonlySet<string> = new Set(['signal', 'timeoutMs', 'by', 'min', 'max', 'ttl']);

export function incrementKey(deps: VerbDeps, key: Bytes, options: IncrementOptions): Promise<IncrementResult> {
  return newCall((resolve, reject) => {
    checkOptions(options, names);
    const operation: IncrementOperation = {
      kind: 'increment',
      lane: Lane.write,
      key: keyBytes(key),
      change: changeOf(options),
      timeoutMs: timeoutOf(options, deps.timeoutMs),
      resolve: ({ value, revision }) => resolve({ value, revision }),
      reject,
      ...newState(),
    };
    submitWhenKnown(deps, operation, options.signal);
  });
}

function changeOf({ by = 1, min, max, ttl }: IncrementOptions): IncrementOperation['change'] {
  for (const [name, value] of Object.entries({ by, min, max })) {
    if (value === undefined || Number.isSafeInteger(value)) continue;
    throw invalidArgument(name, `the option "${name}" is ${String(value)}; allowed: integers between -2^53 and 2^53`);
  }
  if (by === 0) throw invalidArgument('by', 'the option "by" is 0, which changes nothing; to read a number, use get()');
  return { by, min, max, ttlMs: ttl === undefined ? 0 : durationMs('ttl', ttl) };
}
