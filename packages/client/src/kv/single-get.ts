/** The read of one key, for `get` and `getMany`. */
import type { Bytes } from '../base/bytes.js';
import { newCall } from '../base/caller-line.js';
import { type KeyValue, keyValueOf } from '../base/key-value.js';
import { type GetOperation, isNewest, newOperation } from '../calls/operation.js';
import { Lane } from '../servers/endpoint.js';
import { laneOf, type ReadOptions, readFields, timeoutOf } from './call-options.js';
import type { VerbDeps } from './verb-deps.js';

/** A missing key has no row, but it was missing at some revision. */
export interface KeyRead {
  readonly row: KeyValue | undefined;
  readonly revision: number;
}

export function singleGet<Result>(
  deps: VerbDeps,
  key: Bytes,
  options: ReadOptions,
  resultOf: (row: KeyValue | undefined, revision: number) => Result,
): Promise<Result> {
  return newCall((resolve, reject) => {
    const read = readFields(options);
    const bytes = deps.prefix.key(key);
    const lane = laneOf(read);
    const load = lane === Lane.read ? deps.readLoad : undefined;
    const operation = newOperation<GetOperation>({
      kind: 'get',
      lane,
      isOrdered: deps.isOrdered && isNewest(read),
      key: bytes,
      read,
      timeoutMs: timeoutOf(options, deps.timeoutMs),
      resolve: (response) => {
        load?.ended(response.isBusy);
        const row = response.version === 0 ? undefined : keyValueOf(deps.prefix.strip(bytes), response);
        resolve(resultOf(row?.withStrictJson(deps.strictJson), response.revision));
      },
      reject: (error) => {
        load?.ended(false);
        reject(error);
      },
    });
    load?.began();
    deps.dispatcher.submit(operation, options.signal);
  });
}
