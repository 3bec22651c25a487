/** A client whose node comes back with another history. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { applyRecovery, type Server, restoreBackup, startServer } from '@kvorum/server';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { connect } from '../connect.js';
import { failure } from './client-error.js';

export const ways = ['emptied', 'restored', 'restored with its revision', 'recovered'] as const;

/** A node with `shop/max` = 2. `replace` brings it back as it was at 1, or empty. */
export async function setUp(t: TestContext, way: (typeof ways)[number]) {
  const root = await temporaryDirectory();
  const [address = '', peerAddress] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const options = (name: string) => {
    const small = { diskReserveBytes: 0, walSegmentBytes: 1 << 20, drainTimeoutMs: 0 };
    return { dataDir: join(root, name), clientAddress: address, peerAddress, ...small };
  };
  let node = await startServer(options('old'));
  await node.put('shop/max', '1');
  if (way === 'recovered') {
    await node.close();
    await cp(join(root, 'old'), join(root, 'new'), { recursive: true });
    await applyRecovery({ dataDirs: [join(root, 'new')] });
    node = await startServer(options('old'));
  } else if (way !== 'emptied') {
    const chunks: Uint8Array[] = [];
    for await (const chunk of (await node.kv.backup()).chunks) chunks.push(chunk.slice());
    const read = async function* () {
      yield* chunks;
    };
    await restoreBackup(read, { ...options('new'), ...(way === 'restored' ? {} : { bumpRevision: 0 }) });
  }
  await node.put('shop/max', '2');
  const kv = await connect(address);
  t.after(async () => {
    await kv.close();
    await node.close();
    await rm(root, { recursive: true, force: true });
  });
  const replace = async (): Promise<Server> => {
    const before = node.historyId();
    await node.close();
    node = await startServer({ ...options('new'), ...(way === 'recovered' && { gossipAddress: '127.0.0.1:0' }) });
    await node.ready();
    assert.ok(![0, before].includes(node.historyId()), 'a node that is ready has its new id');
    return node;
  };
  return { kv, address, replace };
}

export function testNewHistory(way: (typeof ways)[number]): void {
  test(`${way}: watches, leases and locks end with an error; settings, workers and waiters go on`, async (t) => {
    const { kv, replace } = await setUp(t, way);
    const stop = new AbortController();
    const config = await kv.config('shop/', { max: 0 });
    const watch = kv.watch({ key: 'shop/max' });
    await watch.started();
    const held = [await kv.lease({ ttl: '1h' }), await kv.lock('report', { ttl: '1h' })];
    await kv.queue('taken').add('job');
    const taken = (await kv.queue('taken').take()) ?? assert.fail();
    const aborted = held.map(({ signal }) => once(signal, 'abort'));
    const waiter = kv.lock('report', { ttl: '1h' });
    // If the test fails before it waits for this, report that failure.
    waiter.catch(() => undefined);
    const jobs: unknown[] = [];
    const worker = kv.queue('mail').work(({ value }) => jobs.push(value), { signal: stop.signal, onError: () => {} });
    const terms: AbortSignal[] = [];
    const lead = ({ signal }: { signal: AbortSignal }): Promise<unknown> => {
      terms.push(signal);
      return once(signal, 'abort');
    };
    const leading = kv.withLeadership('chief', lead, { ttl: '1h', signal: stop.signal });
    await waitFor(() => terms[0], 'the first term');
    const leaders = kv.leaders('boss');
    assert.equal((await leaders.next()).value, undefined);

    const node = await replace();
    await node.put('shop/max', '3');
    assert.equal((await failure(watch.next())).code, 'HISTORY_CHANGED');
    await Promise.all(aborted);
    for (const { signal } of held) assert.match(String(signal.reason), /restored from a backup, recovered or emptied/);
    assert.equal((await failure(taken.done())).code, 'HISTORY_CHANGED');
    await kv.queue('mail').add('job');
    await kv.elect('boss', 'me');
    assert.equal((await leaders.next()).value?.value, 'me');
    await waitFor(() => (config.values.max === 3 && jobs.length > 0) || undefined, 'the setting and the job');
    await config.set('max', 4);
    assert.equal(config.values.max, 4);
    assert.equal((await waiter).signal.aborted, false);
    assert.equal((await waitFor(() => terms[1], 'the second term')).aborted, false);
    stop.abort();
    await Promise.all([worker, leading]);
  });

  test(`${way}: a mirror forgets the old keys, and follows the new ones`, async (t) => {
    const { kv, replace } = await setUp(t, way);
    await kv.set('shop/lost', 'x');
    const mirror = await kv.mirror('shop/');
    const node = await replace();
    await node.put('shop/new', 'x');
    await mirror.sync();
    assert.equal([...mirror].join(), way === 'emptied' ? 'shop/new=x' : 'shop/max=1,shop/new=x');
  });

  test(`${way}: every acknowledged write is stored, and an update does not reuse a revision`, async (t) => {
    const { kv, address, replace } = await setUp(t, way);
    await kv.set('before', 'x');
    const seen: (string | undefined)[] = [];
    let node: Server | undefined;
    await kv.update('shop/max', async (old) => {
      seen.push(old?.text());
      if (node === undefined) {
        node = await replace();
        // Without a bump, the key gets the revision that the update has read.
        await node.put('shop/max', 'other');
        assert.equal((await kv.get('shop/max'))?.text(), 'other');
      }
      return 'updated';
    });
    assert.deepEqual(seen, ['2', 'other']);
    const fresh = await connect(address);
    t.after(() => fresh.close());
    for (const [at, client] of [fresh, fresh, kv, kv, kv, fresh].entries()) {
      await client.set(`key${at}`, 'x');
      assert.notEqual((await node?.get(`key${at}`))?.kv, undefined);
    }
  });
}
