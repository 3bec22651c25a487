/** The limits of requests against a real node, over each interface: at the limit, and far past it. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Kv } from '@kvorum/client';
import { errorFromGrpc, keyAfter, keyBytesMax, KvorumError, requestBytesMax } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import { type KvorumNode, startNode } from '../embedded/node.js';

const MIB = 1024 * 1024;
const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
const longKey = Buffer.alloc(keyBytesMax, 0xfe);
const longValue = Buffer.alloc(requestBytesMax - keyBytesMax, 1);

async function start(t: TestContext): Promise<KvorumNode> {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  // Waits until the node knows transactions.
  await node.txn().commit();
  return node;
}

async function clientsOf(t: TestContext, node: KvorumNode): Promise<readonly Kv[]> {
  const client = await connect(node.clientAddress ?? assert.fail());
  t.after(() => client.close());
  return [client, node];
}

const revisionOf = async (node: KvorumNode): Promise<number> => (await node.kv.count()).revision;

/** Sends any bytes as a message. Rejects with the error of the status. */
async function call(node: KvorumNode, path: string, message: Uint8Array, isGzip = false): Promise<Uint8Array> {
  const session = connectHttp2(`http://${node.clientAddress}`, { maxSessionMemory: 100 });
  try {
    const encoding = isGzip ? { 'grpc-encoding': 'gzip' } : {};
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      ...encoding,
    });
    const status = new Promise<Record<string, unknown>>((resolve, reject) => {
      stream.on('response', (headers) => 'grpc-status' in headers && resolve(headers));
      stream.on('trailers', resolve).on('error', reject);
    });
    const prefix = Buffer.of(Number(isGzip), 0, 0, 0, 0);
    prefix.writeUInt32BE(message.length, 1);
    const chunks: Buffer[] = [];
    stream.on('data', (chunk: Buffer) => chunks.push(chunk)).end(Buffer.concat([prefix, message]));
    const { 'grpc-status': code, 'grpc-message': text, 'grpc-status-details-bin': details } = await status;
    if (code !== '0') throw errorFromGrpc(Number(code), String(text), Buffer.from(String(details), 'base64'));
    if (!stream.readableEnded) await new Promise((resolve) => stream.on('end', resolve));
    return Buffer.concat(chunks).subarray(prefix.length);
  } finally {
    session.destroy();
  }
}

test('HTTP: a transaction at its limits is executed, and one far past them is refused', async (t) => {
  const node = await start(t);
  const post = async (body: string): Promise<Record<string, Record<string, unknown>>> =>
    JSON.parse(await (await fetch(`http://${node.clientAddress}/txn`, { method: 'POST', body })).text());
  const sets = (value: string): string => JSON.stringify(times(128, (at) => ({ set: `${at}`, value, ttl: '1h' })));
  const compares = JSON.stringify(times(128, () => ({ prefix: 'none/', operator: '=', version: 0 })));
  const punctuation = sets('\\"[{,'.repeat(1_000));
  assert.equal((await post(`{"if":${compares},"then":${punctuation},"else":${punctuation}}`))['succeeded'], true);

  const before = await revisionOf(node);
  const tooMany = /^the transaction is too large; allowed: up to 128 /;
  for (const [body, code, message] of [
    [`{"then":[${'{"delete":"a"},'.repeat(250_000)}{}]}`, 'INVALID_ARGUMENT', tooMany],
    [`{"if":[${'{},'.repeat(1_000_000)}{}]}`, 'INVALID_ARGUMENT', tooMany],
    [`{${times(300_000, (at) => `"${at}":0`).join()}}`, 'INVALID_ARGUMENT', tooMany],
    ['['.repeat(4 * MIB), 'INVALID_ARGUMENT', tooMany],
    [`{"then":[{"get":${'['.repeat(3_000)}${']'.repeat(3_000)}}]}`, 'INVALID_ARGUMENT', /^then\[0\]\.get is \[…\];/],
    [`{"then":${sets('x'.repeat(30_000))}}`, 'REQUEST_TOO_LARGE', /^keys and values of the transaction have 3840274 /],
    [' '.repeat(4 * MIB + 1), 'REQUEST_TOO_LARGE', /^transaction too large/],
  ] as const) {
    const { error = {} } = await post(body);
    assert.deepEqual([error['code'], error['mayHaveHappened']], [code, false], body.slice(0, 30));
    assert.match(String(error['message']), message);
  }
  assert.equal(await revisionOf(node), before);
});

test('gRPC: a message far past a limit is refused with a detail that says that nothing was written', async (t) => {
  const node = await start(t);
  const { set, batch, txn } = kvMethods;
  const key = Buffer.from('k');
  const batchOf = (count: number) => batch.request.encode({ operations: times(count, () => ({ set: { key } })) });
  const { results } = batch.response.decode(await call(node, batch.path, batchOf(1_000)));
  assert.equal(results.filter(({ code }) => code === 0).length, 1_000);

  const before = await revisionOf(node);
  const huge = set.request.encode({ key, value: new Uint8Array(16 * MIB) });
  const nested = (depth: number): object => (depth === 0 ? {} : { success: [{ txn: nested(depth - 1) }] });
  const emptyItems = Buffer.alloc(4 * MIB, Buffer.of(10, 0));
  for (const [path, message, isGzip, code] of [
    [set.path, huge, false, 'REQUEST_TOO_LARGE'],
    [set.path, gzipSync(huge), true, 'REQUEST_TOO_LARGE'],
    [set.path, set.request.encode({ key: new Uint8Array(3 * MIB) }), false, 'KEY_TOO_LARGE'],
    [set.path, set.request.encode({ key, keyspace: 'é'.repeat(MIB) }), false, 'KEYSPACE_NOT_FOUND'],
    [batch.path, batchOf(1_001), false, 'INVALID_ARGUMENT'],
    [batch.path, emptyItems, false, 'INVALID_ARGUMENT'],
    [batch.path, gzipSync(emptyItems), true, 'INVALID_ARGUMENT'],
    [
      txn.path,
      txn.request.encode({ txn: { success: times(60_000, () => ({ delete: { key } })) } }),
      false,
      'INVALID_ARGUMENT',
    ],
    [txn.path, txn.request.encode({ txn: nested(9) }), false, 'INVALID_ARGUMENT'],
    [txn.path, txn.request.encode({ txn: nested(200) }), false, 'INVALID_ARGUMENT'],
  ] as const) {
    const error = await call(node, path, message, isGzip).catch((cause: unknown) => cause);
    assert.ok(error instanceof KvorumError, path);
    assert.deepEqual([error.code, error.details.mayHaveHappened], [code, false], `${path}: ${error.message}`);
  }
  assert.equal(await revisionOf(node), before);
});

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

test('client and embedded node: the largest requests work, and larger ones are refused at once', async (t) => {
  const node = await start(t);
  const huge = new Uint8Array(20 * MIB);
  const sets = (kv: Kv, count: number, value: Uint8Array) => {
    const txn = kv.txn();
    for (let at = 0; at < count; at += 1) txn.set(String(at).padStart(8), value);
    return txn.commit();
  };
  for (const kv of await clientsOf(t, node)) {
    const { revision } = await kv.set(longKey, longValue);
    const range = { start: longKey, end: keyAfter(longKey) };
    for await (const event of kv.watch({ ...range, fromRevision: revision }).events()) {
      assert.equal(event.kv?.value.length, longValue.length);
      break;
    }
    assert.equal((await kv.list({ prefix: longKey, ...range }).toArray()).length, 1);
    assert.equal((await kv.txn().get(longKey).commit()).results[0]?.value.length, longValue.length);
    assert.equal((await sets(kv, 128, new Uint8Array(requestBytesMax / 128 - 8))).results.length, 128);

    const before = await revisionOf(node);
    for (const [refused, code] of [
      [() => sets(kv, 100_000, new Uint8Array(0)), 'INVALID_ARGUMENT'],
      [() => sets(kv, 128, longValue), 'REQUEST_TOO_LARGE'],
      [() => kv.txn().if('k', 'value', '=', huge).commit(), 'REQUEST_TOO_LARGE'],
      [() => kv.set('k', huge), 'REQUEST_TOO_LARGE'],
      [() => kv.get(huge), 'KEY_TOO_LARGE'],
      [() => kv.count({ end: huge }), 'KEY_TOO_LARGE'],
      [() => kv.deletePrefix(huge), 'KEY_TOO_LARGE'],
      [async () => kv.watch({ prefix: huge }).started(), 'KEY_TOO_LARGE'],
    ] as const) {
      await assert.rejects(refused, { code, mayHaveHappened: false });
    }
    assert.equal(await revisionOf(node), before);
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
    for (let more = true; more; ) {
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
