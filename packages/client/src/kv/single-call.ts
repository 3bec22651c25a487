/** Calls that can't be batched, so each has its own message. */
import { newCall } from '../base/caller-line.js';
import { newOperation, type SingleOperation } from '../calls/operation.js';
import type { LaneIndex } from '../servers/endpoint.js';
import { type CallOptions, timeoutOf } from './call-options.js';
import { submitWhenKnown, type VerbDeps } from './verb-deps.js';

export interface SingleCall extends Pick<SingleOperation, 'path' | 'encode' | 'target'> {
  readonly lane: LaneIndex;
  /** The feature level that all servers must have, for a call that nodes of 0.6.0 would carry out wrongly. */
  readonly level?: number | undefined;
}

/** Resolves with the encoded response. */
export function singleCall(
  deps: VerbDeps,
  { level, lane, target, path, encode }: SingleCall,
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
    submitWhenKnown(deps, operation, options.signal, level);
  });
}
