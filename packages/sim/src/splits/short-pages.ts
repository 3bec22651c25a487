/** The keyspace of a run has few keys. With short and slow pages, its lists still last through splits and failovers. */
import type { Clock } from '@kvorum/server/internal/env/env.js';
import type { Call, Execute } from '@kvorum/server/internal/service/execute.js';
import { fullPages, type ListRequest, type RowPage } from '@kvorum/server/internal/service/list-pages.js';
import { operations } from '@kvorum/server/internal/service/operations/operations.js';
import { KEYSPACE } from './split-knobs.js';

const PAGE_ROWS = 1;
const PAGE_MS = 100;

/** It changes only lists of all keys, so recipes keep their speed. */
export function withShortPages(execute: Execute, clock: Clock): Execute {
  async function* slowly(pages: AsyncIterable<RowPage>): AsyncGenerator<RowPage> {
    for await (const page of pages) {
      yield page;
      await new Promise<void>((resolve) => clock.setTimer(PAGE_MS, resolve));
    }
  }
  return ((operation: typeof operations.list, request: ListRequest, call: Call) => {
    const isWhole = operation === operations.list && call.keyspace === KEYSPACE && request.prefix?.length === 0;
    if (!isWhole) return execute(operation, request, call);
    const page = { ...(request.page ?? fullPages), rows: PAGE_ROWS };
    return execute(operations.list, { ...request, page }, call).then((list) => ({
      ...list,
      pages: slowly(list.pages),
    }));
  }) as Execute;
}
