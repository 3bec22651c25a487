/** ListPage on a real node, by a client that follows the comments of the .proto file. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { KvorumError } from '@kvorum/protocol';
import { requestAfter } from '@kvorum/protocol/internal/list-pages.js';
import {
  Consistency,
  decodeListRequest,
  decodeRows,
  type ListPageResponse,
  type ListRequest,
} from '@kvorum/protocol/kvorum/v1/read.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { actingAs, addUser, bytes, enable, startWithRights, tokenOf } from '../../rights/testing/closed-node.js';
import { AnswerRoom } from '../../service/answer-room.js';
import { operations } from '../../service/operations/operations.js';
import { TransferPool } from '../../shard/transfer-pool.js';
import { listPage } from './list-page.js';
import type { MethodCall } from './method-row.js';
import { OpenLists } from './open-lists.js';
import { ForeignClient } from './testing/foreign-client.js';

const KV = 'kvorum.v1.KV';
const NO_SERVER = { connection: {} } as MethodCall['server'];
const all = decodeListRequest(new Uint8Array(0));
const noPage = {
  branchId: 0,
  count: 0,
  revision: 0,
  cursor: '',
  pageToken: 0,
  rows: Buffer.alloc(0),
  nextKey: Buffer.alloc(0),
};
const keysOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `k${10_000 + at}`);
const keysIn = ({ rows }: ListPageResponse): string[] =>
  decodeRows(rows).rows.map(({ key }) => Buffer.from(key).toString());

async function start(t: TestContext, count: number, valueBytes: number, keyspace = '') {
  const { node, rights } = await startWithRights(t, { clientAddress: '127.0.0.1:0' });
  const client = new ForeignClient(Number(node.status().clientAddress?.split(':').at(-1)));
  t.after(() => client.close());
  if (keyspace !== '')
    await node.cluster.keyspaces.create(keyspace, { shards: keyspace === 'sharded' ? 4 : undefined });
  const execute = actingAs(node, 'local', keyspace);
  const fill = (value: Uint8Array) =>
    Promise.all(keysOf(count).map((key) => execute(operations.put, { key: bytes(key), value, options: {} })));
  await fill(new Uint8Array(valueBytes));
  const page = async (request: ListRequest, user?: string): Promise<ListPageResponse> => {
    const metadata = user === undefined ? {} : { authorization: `Bearer ${tokenOf(user)}` };
    return { ...noPage, ...(await client.call(KV, 'ListPage', request, { metadata })) };
  };
  /** The keys of this page and all later ones. */
  const rest = async (request: ListRequest, last: ListPageResponse, change = {}): Promise<string[]> => {
    if (last.pageToken === 0) return keysIn(last);
    const next = { ...requestAfter(request, last), ...change };
    return [...keysIn(last), ...(await rest(next, await page(next), change))];
  };
  return { node, rights, client, execute, fill, page, rest };
}

for (const keyspace of ['', 'plain', 'sharded']) {
  test(`pages show one revision, also without their tokens: ${keyspace || 'default'}`, async (t) => {
    const { execute, page, rest } = await start(t, 2_500, 1, keyspace);
    const keys = keysOf(2_500);
    const cases = [
      [{}, keys],
      [{ reverse: true }, keys.toReversed()],
      [{ limit: 2_000, keysOnly: true }, keys.slice(0, 2_000)],
      [{ prefix: bytes('none') }, []],
    ] as const;
    const lists = [];
    for (const [fields, expected] of cases) {
      const request = { ...all, keyspace, ...fields };
      lists.push({ request, expected, first: await page(request) });
    }
    await execute(operations.delete, { key: bytes('k11500'), options: {} });
    for (const { request, expected, first } of lists) {
      assert.deepEqual(await rest(request, first), expected);
      assert.deepEqual(await rest(request, first), expected, 'with a token that was used');
      assert.deepEqual(await rest(request, first, { pageToken: 0 }), expected, 'without tokens');
    }
  });
}

for (const keyspace of ['', 'sharded']) {
  test(`every page can be short: ${keyspace || 'default'}`, async (t) => {
    const { page } = await start(t, 200, 1_000, keyspace);
    const pages: string[][] = [];
    for (let request = { ...all, keyspace, pageBytes: 20_000 }; ;) {
      const last = await page(request);
      pages.push(keysIn(last));
      if (last.pageToken === 0) break;
      request = { ...requestAfter(request, last), pageBytes: 20_000 };
    }
    assert.deepEqual([pages.flat(), pages.filter(({ length }) => length > 21)], [keysOf(200), []]);
  });
}

for (const keyspace of ['', 'sharded']) {
  test(`the pages of a list grow gradually, also if the node has closed it: ${keyspace || 'default'}`, async (t) => {
    const { page } = await start(t, 1_000, 1_000, keyspace);
    const sizes: number[] = [];
    for (let request = { ...all, keyspace, pageBytes: 32 * 1024 }; sizes.length < 5;) {
      const last = await page(request);
      sizes.push(2 ** Math.round(Math.log2(last.rows.length / 1024)));
      request = { ...requestAfter(request, last), pageBytes: 0 };
      await page({ ...request, close: true });
    }
    assert.deepEqual(sizes, [32, 64, 128, 256, 256]);
  });
}

test('a serializable list that is opened again asks a quorum only if the node lacks its revision', async (t) => {
  const { execute } = await start(t, 1, 1);
  for (const isBehind of [false, true]) {
    const asked: unknown[] = [];
    const call: Partial<MethodCall> = {
      caller: 'local',
      server: NO_SERVER,
      openLists: new OpenLists(new ManualClock()),
      async execute(operation, _keyspace, request) {
        const isFirst = asked.push((request as { consistency?: string }).consistency) === 1;
        if (isBehind && isFirst) throw new KvorumError('FUTURE_REVISION', 'this node is behind');
        return execute(operation, request);
      },
    };
    const next = requestAfter(
      { ...all, consistency: Consistency.SERIALIZABLE },
      { ...noPage, revision: 2, pageToken: 7 },
    );
    assert.equal((await listPage(next, call as MethodCall)).count, 1);
    assert.deepEqual(asked, isBehind ? ['serializable', 'linearizable'] : ['serializable']);
  }
});

test('an open list outlasts a compaction that waits for nobody, and a complete one holds back none', async (t) => {
  const { node, execute, fill, page, rest } = await start(t, 2_500, 1);
  const first = await page(all);
  await fill(bytes('new'));
  const { revision } = await node.kv.count();
  await execute(operations.compact, { revision: revision - 1, isExact: true });
  assert.deepEqual(await rest(all, first), keysOf(2_500));
  assert.equal((await node.kv.compact(revision)).compactRevision, revision);
});

test('a closed list keeps its revision readable no longer', async (t) => {
  const { node, execute, fill, page } = await start(t, 1_001, 1);
  const next = requestAfter(all, await page(all));
  assert.deepEqual(await page({ ...next, close: true }), noPage);
  await fill(bytes('new'));
  await execute(operations.compact, { revision: (await node.kv.count()).revision, isExact: true });
  await assert.rejects(page(next), { code: 11 });
});

for (const keyspace of ['', 'plain', 'sharded']) {
  test(`a list that has ended holds no history, but a cursor of HTTP does: ${keyspace || 'default'}`, async (t) => {
    const { node, execute, fill, page, rest } = await start(t, 1_100, 1, keyspace);
    const request = { ...all, keyspace };
    /** Whether the history of the present keys goes, once they are overwritten. */
    const isCompacted = async (): Promise<boolean> => {
      const { revision } = await execute(operations.get, { key: bytes('k10000'), options: {} });
      await fill(bytes('new'));
      const { revision: now, cursor, pages } = await execute(operations.list, { prefix: bytes('none') });
      await Array.fromAsync(pages);
      await node.keyspace(keyspace || 'default').compact(cursor ?? now);
      const old = execute(operations.get, { key: bytes('k10000'), options: { revision } });
      return (await old.catch((error: KvorumError) => error.code)) === 'COMPACTED';
    };
    for (const limit of [10, 1_050]) {
      assert.equal((await rest({ ...request, limit }, await page({ ...request, limit }))).length, limit);
      assert.equal(await isCompacted(), true, `limit ${limit}`);
    }
    await page({ ...requestAfter(request, await page(request)), close: true });
    assert.equal(await isCompacted(), true, 'closed');
    const answer = await fetch(`http://${node.clientAddress}/ks/${keyspace || 'default'}/kv/?limit=10`);
    assert.match(await answer.text(), /"cursor"/);
    assert.equal(await isCompacted(), false);
  });
}

test('a token works only for its caller, and only while they have the right', async (t) => {
  const { rights, page } = await start(t, 2_500, 1);
  await addUser(rights, 'ann', ['read', 'k']);
  await addUser(rights, 'bob', ['read', 'other']);
  await enable(rights);
  const request = { ...all, prefix: bytes('k') };
  const second = requestAfter(request, await page(request, 'ann'));
  await assert.rejects(page(second, 'bob'), { code: 7 });
  await assert.rejects(page({ ...second, prefix: bytes('other'), start: bytes('other') }, 'ann'), { code: 7 });
  const third = requestAfter(second, await page(second, 'ann'));
  await rights.change({ kind: 'deleteRole', role: 'ann' });
  await assert.rejects(page(third, 'ann'), { code: 7 });
});

for (const keyspace of ['', 'sharded']) {
  test(`the pages of a batch leave out large values, which the next page has: ${keyspace || 'default'}`, async (t) => {
    const { client, rest } = await start(t, 3, 100_000, keyspace);
    const request = { ...all, keyspace };
    const items = [{ count: { keyspace } }, ...Array.from({ length: 99 }, () => ({ listPage: request }))];
    const { results } = await client.call(KV, 'Batch', { operations: items });
    const [counted, ...listed] = results as { count?: { count: number }; listPage?: ListPageResponse }[];
    const pages = listed.map((result) => ({ ...noPage, ...result.listPage }));
    assert.deepEqual([counted?.count?.count, new Set(pages.map(({ count }) => count))], [3, new Set([0])]);
    assert.deepEqual(await rest(request, pages.at(-1) ?? assert.fail()), keysOf(3));
  });
}

test('a page of given keys ends before one that does not fit, and refuses keys without a right', async (t) => {
  const { rights, page } = await start(t, 3, 100_000);
  const keys = ['k10001', 'none', 'k10000', 'k10002', 'none'].map(bytes);
  const found = await page({ ...all, keys });
  assert.deepEqual([found.count, keysIn(found), found.pageToken], [3, ['k10001', '', 'k10000'], 0]);
  await assert.rejects(page({ ...all, keys: keysOf(1_001).map(bytes) }), { code: 3 });
  await addUser(rights, 'ann', ['read', 'k']);
  await enable(rights);
  await assert.rejects(page({ ...all, keys }, 'ann'), { code: 7 });
});

test('a page that finds no memory waits, and is read again at its revision', async (t) => {
  const { node, execute, fill } = await start(t, 1, 100_000);
  const clock = new ManualClock();
  const pool = new TransferPool(1_000_000);
  const unread = [pool.take(1, 1_000_000), pool.take(1, 1_000_000)];
  const call: Partial<MethodCall> = {
    caller: 'local',
    server: NO_SERVER,
    openLists: new OpenLists(clock),
    room: new AnswerRoom(pool, new TransferPool(1), { account: 1, disconnect: () => assert.fail() }, clock),
    execute: (operation, _keyspace, request) => execute(operation, request),
  };
  const waiting = listPage(all, call as MethodCall);
  while (!pool.hasWaiters) await nextTurn();
  await fill(bytes('new'));
  await execute(operations.compact, { revision: (await node.kv.count()).revision, isExact: true });
  for (const release of unread) release();
  const { rows } = decodeRows((await waiting).rows ?? assert.fail());
  assert.deepEqual(
    rows.map(({ value }) => value.length),
    [100_000],
  );
});
