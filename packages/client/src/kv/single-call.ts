/** Calls for leases, and transactions that only read. Each is safe to repeat, and only keep-alives share a message. */
import { newCall } from '../base/caller-line.js';
import { newOperation, type SingleOperation } from '../calls/operation.js';
import { Lane } from '../servers/endpoint.js';
import { type CallOptions, timeoutOf } from './call-options.js';
import type { VerbDeps } from './verb-deps.js';

/** Resolves with the encoded response. */
export function singleCall(
  deps: VerbDeps,
  { target, path, encode, keepAlive }: Pick<SingleOperation, 'path' | 'encode' | 'keepAlive' | 'target'>,
  options: CallOptions,
): Promise<Uint8Array> {
  return newCall((resolve, reject) => {
    const timeoutMs = timeoutOf(options, deps.timeoutMs);
    const operation = newOperation<SingleOperation>({
      kind: 'single',
      lane: Lane.lease,
      target,
      path,
      encode,
      keepAlive,
      timeoutMs,
      resolve,
      reject,
    });
    deps.dispatcher.submit(operation, options.signal);
  });
}
