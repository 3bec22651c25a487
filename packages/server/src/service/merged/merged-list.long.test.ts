/** How much a merged list reads of its shards, on a real node in memory. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { requestAfter } from '@kvorum/protocol/internal/list-pages.js';
import { decodeListRequest, type ListPageResponse } from '@kvorum/protocol/kvorum/v1/read.js';
import { listPage } from '../../api/grpc/list-page.js';
import type { MethodCall } from '../../api/grpc/method-row.js';
import { OpenLists } from '../../api/grpc/open-lists.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { executeOf } from '../../node/server.js';
import { startServer } from '../../node/start.js';
import { fullPages, type ListRequest, PAGE_BYTES_MAX, type PagedList, PART_GROWTH } from '../list-pages.js';
import { operations } from '../operations/operations.js';
import { mergedList } from './merged-list.js';

const SHARDS = 16;
const FIRST_BYTES = 32 * 1024;
const call = { keyspace: 's', caller: 'local', timeoutMs: 60_000 } as const;

async function start(t: TestContext, keys: number, valueBytes: number) {
  const node = await startServer({ storage: 'memory', clientAddress: 'off', peerAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  await node.ready();
  await node.cluster.keyspaces.create('s', { shards: SHARDS });
  const [kv, value] = [node.keyspace('s'), new Uint8Array(valueBytes)];
  await Promise.all(Array.from({ length: keys }, (_, at) => kv.put(Buffer.from(`key/${100_000 + at}`), value)));
  const execute = executeOf(node);
  /** A round trip begins when a shard is asked while no other is. */
  const seen = { rows: 0, roundTrips: 0, asked: 0 };
  async function* counted(pages: PagedList['pages']) {
    for await (const page of pages) {
      seen.rows += page.count;
      yield page;
      if (page.nextKey === undefined) continue;
      seen.roundTrips += Number(seen.asked === 0);
      seen.asked += 1;
      await nextTurn();
      seen.asked -= 1;
    }
  }
  const run = async ([slot]: readonly [number, number], request: ListRequest): Promise<PagedList> => {
    const list = await execute(operations.list, request, { ...call, slot });
    return { ...list, pages: counted(list.pages) };
  };
  const slots = Array.from({ length: SHARDS }, (_, at) => [at * 1_024, (at + 1) * 1_024] as const);
  const open = (request: ListRequest) => mergedList({ keyspaceId: 1, slots, run, clock: new ManualClock() }, request);
  return { seen, open };
}

for (const [keys, valueBytes, keysOnly] of [
  [10_000, 400, false],
  [10_000, 1, true],
  [200, 50_000, false],
] as const) {
  test(`the pages of the shards grow with what is taken, in few round trips: values of ${valueBytes} bytes`, async (t) => {
    const { seen, open } = await start(t, keys, valueBytes);
    const { pages } = await open({ keysOnly, page: { ...fullPages, firstBytes: FIRST_BYTES } });
    let [taken, largest] = [0, 0];
    for await (const { count, rows } of pages) {
      taken += count;
      largest = Math.max(largest, rows.length);
      assert.ok(seen.rows <= 6 * taken + PART_GROWTH * SHARDS, `it has read ${seen.rows} rows for ${taken}`);
    }
    assert.deepEqual([taken, seen.rows], [keys, keys]);
    assert.ok(seen.roundTrips <= 4 + (keys * valueBytes) / PAGE_BYTES_MAX, `${seen.roundTrips} round trips`);
    if (!keysOnly) assert.ok(largest >= PAGE_BYTES_MAX, `the largest page has ${largest} bytes`);
  });
}

test('500 lists that have had their first page stay open, and each has read a small part of the keys', async (t) => {
  const { seen, open } = await start(t, 5_000, 200);
  const openLists = new OpenLists(new ManualClock());
  t.after(() => openLists.close());
  const execute = (_operation: unknown, _keyspace: string, request: ListRequest) => open(request);
  const method = { caller: 'local', server: { connection: {} }, openLists, execute } as unknown as MethodCall;
  const request = { ...decodeListRequest(new Uint8Array(0)), keyspace: 's', pageBytes: FIRST_BYTES };
  const pages: ListPageResponse[] = [];
  for (let count = 0; count < 500; count += 1) pages.push((await listPage(request, method)) as ListPageResponse);
  assert.ok(seen.rows <= 500 * 320, `${seen.rows} rows`);
  assert.equal(pages.filter((page) => openLists.take('local', requestAfter(request, page))).length, 500);
});
