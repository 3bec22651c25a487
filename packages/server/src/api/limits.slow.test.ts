/** Further cases of `limits.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keyBytesMax } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { call, clientsOf, MIB, start, times } from './testing/limits-rig.js';

test('the reads of a batch stop at 16 MiB, and clients fetch the rest by themselves', async (t) => {
  const node = await start(t);
  const key = Buffer.from('k');
  await node.set(key, new Uint8Array(MIB - 1));
  const { path, request, response } = kvMethods.batch;
  const answer = await call(node, path, request.encode({ operations: times(1_000, () => ({ get: { key } })) }));
  const codes = response.decode(answer).results.map(({ error }) => error?.code);
  assert.deepEqual(
    codes,
    times(1_000, (at) => (at <= 16 ? undefined : 'TOO_MANY_REQUESTS')),
  );
  for (const kv of await clientsOf(t, node)) {
    const rows = await kv.getMany(times(24, () => key));
    assert.deepEqual(
      rows.map((row) => row?.value.length),
      times(24, () => MIB - 1),
    );
  }
});

test('more leases than fit into one message are listed over each interface', async (t) => {
  const node = await start(t);
  const ids = times(70_000, (at) => (1n << 63n) + BigInt(at));
  for (let at = 0; at < ids.length; at += 5_000)
    await Promise.all(ids.slice(at, at + 5_000).map((id) => node.kv.grantLease(3_600_000, id)));
  for (const kv of [...(await clientsOf(t, node)), node.kv])
    assert.deepEqual(
      (await kv.leases()).map(({ id }) => id),
      ids,
    );
  for (const [query, count] of [
    ['', ids.length],
    ['?limit=1001', 1_001],
  ] as const) {
    const { leases } = JSON.parse(await (await fetch(`http://${node.clientAddress}/leases${query}`)).text());
    assert.deepEqual(
      leases.map(({ id }: { id: string }) => BigInt(id)),
      ids.slice(0, count),
    );
  }

  // Leases that come and go between two pages do not move the others.
  const { path, request, response } = kvMethods.listLeases;
  const first = response.decode(await call(node, path, request.encode({ limit: 2 })));
  await node.kv.revokeLease(ids[0] ?? 0n);
  const second = response.decode(await call(node, path, request.encode({ limit: 2, cursor: first.cursor })));
  assert.deepEqual(
    [...first.leases, ...second.leases].map(({ lease }) => lease),
    ids.slice(0, 4),
  );
});

test('the keys of a lease are listed in pages, until the lease ends', async (t) => {
  const node = await start(t);
  const { id: lease } = await node.kv.grantLease(3_600_000);
  const keys = [...times(2_500, (at) => `a${1_000 + at}`), ...times(40, (at) => `b${10 + at}`.padEnd(keyBytesMax))];
  await Promise.all(keys.map((key) => node.set(key, '', { lease: { id: lease } })));
  const shown = JSON.parse(await (await fetch(`http://${node.clientAddress}/leases/${lease}?keys`)).text());
  assert.deepEqual(
    shown.keys,
    keys.map((key) => ({ key })),
  );

  const { path, request, response } = kvMethods.getLease;
  for (const [limit, counts] of [
    [0, [2_540]],
    [1_000, [1_000, 1_000, 516, 16, 8]],
  ] as const) {
    const pages: string[][] = [];
    for (let more = true; more;) {
      const last = pages.at(-1)?.at(-1);
      const from = Buffer.from(last === undefined ? '' : `${last}\0`);
      const page = response.decode(await call(node, path, request.encode({ lease, keys: true, limit, start: from })));
      pages.push(page.keys.map(({ key }) => Buffer.from(key).toString()));
      more = page.more;
    }
    assert.deepEqual(
      pages.map(({ length }) => length),
      counts,
    );
    assert.deepEqual(pages.flat(), keys);
  }

  const pages = (await node.kv.listLeaseKeys(lease)).pages[Symbol.asyncIterator]();
  await pages.next();
  assert.equal((await node.kv.revokeLease(lease)).deleted, keys.length);
  await assert.rejects(pages.next(), { code: 'LEASE_NOT_FOUND' });
});
