/** Calls that can't be batched, so each has its own message. */
import { newCall } from '../base/caller-line.js';
import { newOperation, type SingleOperation } from '../calls/operation.js';
import type { LaneIndex } from '../servers/endpoint.js';
import { type CallOptions, timeoutOf } from './call-options.js';
import { LIFETIMES_LEVEL, submitWhenKnown, type VerbDeps } from './verb-deps.js';

export interface SingleCall extends Pick<SingleOperation, 'path' | 'encode' | 'target'> {
  readonly lane: LaneIndex;
  /** The feature level that all servers must have. By default that of transactions and leases. */
  readonly level?: number;
}

/** Resolves with the encoded response. */
export function singleCall(
  deps: VerbDeps,
  { level = LIFETIMES_LEVEL, lane, target, path, encode }: SingleCall,
  options: CallOptions,
): Promise<Uint8Array> {
  return newCall((resolve, reject) => {
    const timeoutMs = timeoutOf(options, deps.timeoutMs);
    const operation = newOperation<SingleOperation>({
      kind: 'single',
      lane,
      target,
      path,
      encode,
      timeoutMs,
      resolve,
      reject,
    });
    submitWhenKnown(deps, level, operation, options.signal);
  });
}
