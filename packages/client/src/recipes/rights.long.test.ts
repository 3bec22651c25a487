/** Each recipe and adapter runs with exactly the grants that docs/security.md lists for it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { KvorumRateLimitStore } from '../adapters/express-rate-limit.js';
import { kvorumStore } from '../adapters/express-session.js';
import { KeyvKvorum } from '../adapters/keyv.js';
import kvorumDriver from '../adapters/unstorage.js';
import type { Kv } from '../kv-interface.js';
import { type Grant, rightsOf } from '../testing/guarded-node.js';
import { startPair } from '../testing/socket-io-rig.js';
import { memoryNode, shardedKeyspace } from '../testing/suite-node.js';

/** @param other a second client of the same user; @param writer has all rights */
type Use = (kv: Kv, other: Kv, writer: Kv, t: TestContext) => Promise<void>;

const CONFIG = '{shop}/';

/** By the first column of the table. */
const uses: Readonly<Record<string, Use>> = {
  async '`lock`, `withLock`'(kv, other) {
    const first = await kv.lock('n', { ttl: '1m' });
    await assert.rejects(other.lock('n', { wait: 0 }), { code: 'CONDITION_FAILED' });
    const waiting = [other, other, kv].map((each) => each.withLock('n', (lock) => lock.guard(each.txn()).commit()));
    await assert.rejects(other.lock('n', { wait: 20 }), { code: 'CONDITION_FAILED' });
    await first.release();
    await Promise.all(waiting);
  },
  async '`elect`, `withLeadership`'(kv, other) {
    const first = await kv.elect('n', 'a');
    const next = other.withLeadership('n', () => undefined);
    await assert.rejects(other.elect('n', 'b', { wait: 20 }), { code: 'CONDITION_FAILED' });
    await first.resign();
    await next;
  },
  async '`leaders`'(kv, _, writer) {
    const leadership = await writer.elect('n', 'a');
    const leaders = kv.leaders('n');
    assert.equal((await leaders.next()).value?.value, 'a');
    await leadership.resign();
    assert.deepEqual(await leaders.next(), { done: false, value: undefined });
    await leaders.return(undefined);
  },
  async '`mirror`'(kv, _, writer) {
    await using mirror = await kv.mirror(CONFIG);
    const { revision } = await writer.set(`${CONFIG}mirrored`, '1');
    await mirror.sync();
    assert.equal(mirror.get(`${CONFIG}mirrored`)?.modRevision, revision);
  },
  async '`queue`'(kv, other) {
    const [queue, worker] = [kv.queue<number>('n'), other.queue<number>('n')];
    const waiting = worker.take();
    await queue.add(1);
    await (await waiting)?.bury('no');
    await queue.addMany([2, 3]);
    await queue.add(4, { id: 'late', delay: '1h' });
    assert.equal(await queue.remove('late'), true);
    const [letter] = await queue.deadLetters();
    await letter?.retry();
    const stop = new AbortController();
    const seen = new Set<number>();
    const run = ({ value }: { value: number }): unknown => seen.add(value).size === 3 && stop.abort();
    await worker.work(run, { signal: stop.signal, onError: assert.ifError });
    assert.equal(await worker.take({ wait: 0 }), undefined);
    assert.equal(Math.max(...Object.values(await queue.counts())), 0);
  },
  async '`rateLimit`'(kv) {
    for (const per of ['1m', '1h']) {
      const call = async (): Promise<boolean> => (await kv.rateLimit('n', { limit: 1, per })).allowed;
      assert.deepEqual([await call(), await call()], [true, false]);
    }
  },
  async '`config`'(kv, _, writer) {
    await writer.set(`${CONFIG}size`, '2');
    const config = await kv.config(CONFIG, { size: 1 });
    assert.equal(config.values.size, 2);
    config.close();
  },
  async '`config` with `set`'(kv) {
    const config = await kv.config(CONFIG, { size: 1 });
    await config.set('size', 3);
    assert.equal(config.values.size, 3);
    config.close();
  },
  async Keyv(kv) {
    const store = new KeyvKvorum(kv);
    await store.setMany([{ key: 'a', value: '1' }]);
    assert.deepEqual([await store.getMany(['a']), await store.has('a')], [['1'], true]);
    assert.deepEqual((await store.iterator().next()).value, ['a', '1']);
    await store.clear();
    assert.equal(await store.delete('a'), false);
  },
  async unstorage(kv) {
    const driver = kvorumDriver({ kv, base: 'unstorage' });
    let stop = (): void => undefined;
    const changed = new Promise((resolve, reject) => {
      driver.watch((_, key) => resolve(key)).then((end) => ((stop = end), driver.setItem('a', '1', {})), reject);
    });
    assert.equal(await changed, 'a');
    assert.deepEqual([await driver.getKeys(), await driver.getItem('a')], [['a'], '1']);
    stop();
    await driver.clear();
  },
  async 'express-session'(kv) {
    const store = kvorumStore({ Store: Object }, kv);
    const data = { cookie: { expires: new Date(Date.now() + 60_000) } };
    await store.set('a', data);
    await store.touch('a', data);
    assert.equal(await store.length(), 1);
    assert.ok(await store.all());
    await store.clear();
  },
  async 'express-rate-limit'(kv) {
    const store = new KvorumRateLimitStore(kv);
    store.init({ windowMs: 60_000 });
    assert.equal((await store.increment('a')).totalHits, 1);
    await store.decrement('a');
    await store.resetKey('a');
    await store.resetAll();
  },
  async 'Socket.IO'(kv, other, _, t) {
    const { a, b } = await startPair(t, kv, other);
    assert.equal((await a.io.fetchSockets()).length, 2);
    await Promise.all([a.io.close(), b.io.close()]);
    assert.deepEqual([a.errors, b.errors, await kv.count({ prefix: 'socket.io/servers/' })], [[], [], 0]);
  },
};

/** Rows like "| `queue` | readwrite | `queues/NAME/` |". */
function listedGrants(keyspace: string, before: string): Map<string, Grant[]> {
  const manual = readFileSync(new URL('../../../../docs/security.md', import.meta.url), 'utf8');
  const [section = ''] = manual.split('## What recipes need')[1]?.split('\n## ') ?? [];
  const rows = [...section.matchAll(/^\| (.+) \| (read|readwrite) \| (.+) \|$/gm)];
  return new Map(
    rows.map(([, what = '', right, prefixes = '']) => {
      const name = keyspace === 'default' || what === '`rateLimit`' ? 'n' : '{n}';
      const grants = [...prefixes.matchAll(/`(.+?)`/g)].flatMap(([, listed = '']) =>
        [...new Set(['60000', '3600000'].map((ms) => listed.replace('MS', ms)))].map((prefix): Grant => {
          const own = prefix.replace('NAME', name).replace('PREFIX', CONFIG).replace('BASE', 'unstorage');
          return { access: right === 'read' ? 'read' : 'readwrite', keyspace, prefix: before + own };
        }),
      );
      return [what, grants];
    }),
  );
}

test('recipes and adapters need only the grants that the manual lists', async (t) => {
  const node = await memoryNode(t);
  await shardedKeyspace(node);
  const rights = rightsOf(t, node.clientAddress);
  await rights.enable();
  let users = 0;
  for (const [keyspace, before] of [
    ['default', ''],
    ['sharded', ''],
    ['sharded', 'app/'],
  ] as const) {
    const listed = listedGrants(keyspace, before);
    assert.deepEqual([...listed.keys()], Object.keys(uses));
    const view = (kv: Kv): Kv => (before === '' ? kv.keyspace(keyspace) : kv.keyspace(keyspace).prefix(before));
    for (const [what, use] of Object.entries(uses)) {
      await t.test(`${what} in ${keyspace} ${before}`, async () => {
        users += 1;
        const options = await rights.addUser(`user${users}`, listed.get(what) ?? []);
        const [one, other] = [await rights.connect(options), await rights.connect({ ...options, keyspace })];
        await use(view(one), view(other), view(node), t);
        await assert.rejects(view(one).get('other'), { code: 'PERMISSION_DENIED' });
        await Promise.all([one.close(), other.close()]);
      });
    }
  }
});

test('a grant on one setting is enough to set a part of it, and says that nothing is removed', async (t) => {
  const node = await memoryNode(t);
  const rights = rightsOf(t, node.clientAddress);
  const user = await rights.addUser('one', [
    { access: 'read', prefix: 'app/' },
    { access: 'write', key: 'app/db' },
  ]);
  await rights.enable();
  const said: string[] = [];
  const db: Record<string, number> = { port: 1, pool: 2 };
  const config = await (await rights.connect(user)).config(
    'app/',
    { db, other: db },
    { onInvalid: (text) => said.push(text) },
  );
  t.after(() => config.close());
  await config.set('db', { port: 3 });
  await assert.rejects(config.set('other', { port: 3 }), { code: 'PERMISSION_DENIED' });
  assert.deepEqual(config.values, { db: { port: 3, pool: 2 }, other: db });
  assert.match(said.join('\n'), /^app\/db was set, but .* write app\/db~removed$/);
});
