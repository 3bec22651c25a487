/**
 * A node's `execute`, for clients that cannot know which node answered. A corrupt replica may return wrong data until it
 * is detected, and nothing promises that these reads are right. Here they fail, as they do after the detection.
 */
import { KvorumError } from '@kvorum/protocol';
import type { Execute } from '@kvorum/server/internal/service/execute.js';
import type { Operation } from '@kvorum/server/internal/service/operation.js';
import { operations } from '@kvorum/server/internal/service/operations/operations.js';

export function trustedExecute(execute: Execute, misreader: { readonly hasMisread: boolean }): Execute {
  const check = <T>(answer: T): T => {
    if (misreader.hasMisread) throw new KvorumError('CORRUPT', 'this replica carried out an entry wrongly');
    return answer;
  };
  async function* checked<T>(parts: AsyncIterable<T>): AsyncGenerator<T> {
    for await (const part of parts) yield check(part);
  }
  // Only the result of a put can be corrupted, and transactions don't read those keys.
  const trusted = new Map<unknown, unknown>();
  const after = <Request, Result>(row: Operation<Request, Result>, change: (result: Result) => Result): void => {
    trusted.set(row, change);
  };
  after(operations.get, check);
  after(operations.getPage, check);
  after(operations.count, check);
  after(operations.listLeaseKeys, check);
  after(operations.listLeases, checked);
  after(operations.list, (listing) => ({ ...listing, pages: checked(listing.pages) }));
  after(operations.watch, (watch) => ({ ...watch, batches: checked(watch.batches) }));
  return (operation, request, call) => {
    const change = trusted.get(operation);
    const result = execute(operation, request, call);
    return typeof change === 'function' ? result.then((value) => change(value)) : result;
  };
}
