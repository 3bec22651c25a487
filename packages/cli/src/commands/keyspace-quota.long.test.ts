/** Quotas and caches through the command, HTTP and the client, and in backups. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { connect } from '@kvorum/client';
import type { LoadReport } from '@kvorum/server/internal/membership/load-report.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { startMemoryNode } from '../testing/memory-node.js';
import { run } from '../testing/run.js';

const FIXTURE = fileURLToPath(new URL('../../../../test/fixtures/backups/format-3.backup', import.meta.url));
const VALUE = 'v'.repeat(600);

async function withNode(t: TestContext) {
  const address = await startMemoryNode(t);
  const kvorum = async (line: string): Promise<string> => {
    const { out, err } = await run(line.split(' '), { env: { KVORUM_ENDPOINTS: address } });
    return (out + err).trim();
  };
  return { address, kvorum };
}

test('a keyspace gets a quota, becomes a cache, and loses its quota', async (t) => {
  const { address, kvorum } = await withNode(t);
  const noRoom = 'kvorum: the keyspace q has no room for this write: its quota is 1KiB';
  const advice = 'Delete keys, or raise the quota: kvorum keyspace alter q --max-bytes SIZE';
  const use = 'It uses 656 bytes of 1.0 KiB (64 %). When full, it';
  for (const [line, out] of [
    [
      'keyspace create q --when-full evict',
      'kvorum: a keyspace can evict keys only if it has a quota; set maxBytes (--max-bytes), too',
    ],
    [
      'keyspace create q --replicas 1 --max-bytes 1KiB',
      'keyspace q is ready on node 1\nIt uses 0 bytes of 1.0 KiB (0 %). When full, it refuses writes.',
    ],
    [`put a ${VALUE} --ttl 1h --keyspace q`, 'ok, revision 2'],
    [`put b ${VALUE} --keyspace q`, `${noRoom}. ${advice}`],
    [
      'keyspace create q --if-missing --max-bytes 1MiB',
      `keyspace q is ready on node 1\nIt existed before, so its quota was not set. To set it: kvorum keyspace alter q\n${use} refuses writes.`,
    ],
    [
      'keyspace alter q --when-full evict',
      `keyspace q has the new settings\n${use} evicts the keys whose ttl ends soonest.`,
    ],
    [`put b ${VALUE} --keyspace q`, 'ok, revision 3'],
    [`put c ${VALUE} --ttl 1h --keyspace q`, `${noRoom}, and it evicts only keys with a ttl. ${advice}`],
  ] as const)
    assert.equal(await kvorum(line), out);
  assert.match(await kvorum('keyspace list'), /^q +ok +- +1 +1 +1 +656 bytes of 1.0 KiB$/m);
  const metrics = await (await fetch(`http://${address}/metrics`)).text();
  assert.match(metrics, /^kvorum_shard_max_bytes{.*keyspace="q".*} 1024$/m);
  assert.match(metrics, /^kvorum_shard_evicted_keys_total{.*keyspace="q".*} 1$/m);
  for (const [method, path, status] of [
    ['PUT', `/ks/q/kv/${VALUE}`, 507],
    ['POST', '/keyspaces/q', 400],
    ['POST', '/keyspaces/q?maxBytes=0', 400],
    ['POST', '/keyspaces/q?maxBytes=1023', 400],
    ['POST', `/keyspaces/q?maxBytes=${2 ** 50 + 1}`, 400],
    ['POST', '/keyspaces/q?whenFull=drop', 400],
    ['POST', '/keyspaces/q?maxBytes=none&whenFull=evict', 400],
    ['POST', '/keyspaces/q?maxBytes=none&whenFull=evict-oldest', 400],
    ['POST', '/keyspaces/default', 400],
    ['POST', '/keyspaces/default?maxBytes=1023', 400],
    ['POST', '/keyspaces/default?maxBytes=1GiB&whenFull=evict', 400],
    ['POST', '/keyspaces/default?maxBytes=1GiB&whenFull=evict-oldest', 400],
    ['POST', '/keyspaces/default?maxBytes=1GiB&replicas=1', 400],
    ['POST', '/keyspaces/default?maxBytes=1GiB&splitAt=off', 400],
    ['POST', '/keyspaces/default?maxBytes=1GiB&whenFull=refuse', 200],
    ['POST', '/keyspaces/q?maxBytes=1024TiB', 200],
  ] as const) {
    const response = await fetch(`http://${address}${path}`, { method });
    assert.equal(response.status, status, await response.text());
  }
  assert.equal(await kvorum('keyspace alter q --max-bytes none'), 'keyspace q has the new settings\nIt has no quota.');
});

test('the quota of default shows like any other, and the advice of health works', async (t) => {
  const { address, kvorum } = await withNode(t);
  const maxBytes = async () =>
    /^kvorum_shard_max_bytes{.*keyspace="default".*} (\d+)$/m.exec(
      await (await fetch(`http://${address}/metrics`)).text(),
    )?.[1];
  assert.equal(await maxBytes(), '0');
  assert.equal(
    await kvorum('keyspace alter default --max-bytes 1KiB'),
    'keyspace default has the new settings\nIt uses 0 bytes of 1.0 KiB (0 %). When full, it refuses writes.',
  );
  assert.equal(await maxBytes(), '1024');
  assert.match(await kvorum(`put a ${VALUE}`), /^ok/);
  assert.match(await kvorum('keyspace list'), /^default +ok .* 656 bytes of 1.0 KiB$/m);
  assert.match(await kvorum('keyspace describe default'), /^It uses 656 bytes of 1.0 KiB \(64 %\)/m);
  assert.doesNotMatch(await kvorum('health'), /quota/);
  assert.match(await kvorum(`put a ${'v'.repeat(900)}`), /^ok/);
  assert.match(await kvorum(`put b ${VALUE}`), /^kvorum: the keyspace default has no room for this write/);
  const [, advice] =
    /90 % of the quota is used in keyspace default,.*\(kvorum (.*) SIZE/.exec(await kvorum('health')) ?? [];
  assert.match(await kvorum(`${advice} 2KiB`), /of 2.0 KiB/);
  assert.match(await kvorum(`put b ${VALUE}`), /^ok/);
  assert.doesNotMatch(await kvorum('health'), /quota/);
  assert.match(await kvorum('keyspace alter default --when-full refuse'), /of 2.0 KiB/);
  assert.match(await kvorum('keyspace alter default --max-bytes none'), /It has no quota\.$/);
  assert.equal(await maxBytes(), '0');
});

test('a cache keeps its newest keys, also after a restore, and counts hits, misses and evictions', async (t) => {
  const { address, kvorum } = await withNode(t);
  const created = await kvorum('keyspace create c --replicas 1 --max-bytes 2KiB --when-full evict-oldest');
  assert.match(created, /When full, it evicts the keys with a ttl that were written longest ago\.$/);
  const put = (key: string, ttl: string) => kvorum(`put ${key} ${VALUE} --ttl ${ttl} --keyspace c`);
  for (const [at, key] of ['d', 'c', 'b', 'a'].entries()) await put(key, `${9 - at}h`);
  for (const key of ['a', 'b', 'd']) await kvorum(`get ${key} --keyspace c`);
  await fetch(`http://${address}/ks/c/kv/c`);
  await kvorum('get a');
  assert.match(await kvorum('keyspace describe c'), /\nHits: 3 \(75 % of reads\)\. Misses: 1\. Evictions: 1\. .*$/);
  const metrics = await (await fetch(`http://${address}/metrics`)).text();
  const counted = [
    ...metrics.matchAll(/^kvorum_shard_(cache_\w+|evicted_keys)_total{.*keyspace="(\w+)".*} ([1-9].*)$/gm),
  ];
  assert.deepEqual(
    counted.map((found) => found.slice(1).join(' ')),
    ['cache_hits c 3', 'cache_misses c 1', 'evicted_keys c 1'],
  );

  const response = await fetch(`http://${address}/keyspaces/c`);
  assert.match(await response.text(), /"whenFull":"evict-oldest"/);

  const file = join(await temporaryDirectory(), 'backup');
  await kvorum(`backup ${file}`);
  const saved = await readFile(file);
  assert.deepEqual([saved.readUInt32LE(24), saved.includes('"whenFull":"evict"')], [3, true], '0.7.0 can verify it');
  await kvorum('keyspace drop c --yes');
  assert.match(await kvorum(`keyspace restore ${file} c`), /^ok, restored c/);
  await put('e', '1h');
  assert.equal(await kvorum('ls --keyspace c --keys-only'), 'a\nb\ne');
});

test('queues and rate limits refuse a cache, but not a quota', async (t) => {
  const { address, kvorum } = await withNode(t);
  const client = await connect(address);
  t.after(() => client.close());
  for (const line of ['plain --when-full evict', 'sharded --shards 2 --when-full evict-oldest', 'limited'])
    await kvorum(`keyspace create ${line} --max-bytes 1MiB`);
  const limit = { limit: 1, per: '1m' } as const;
  for (const kv of [client.keyspace('plain'), client.keyspace('sharded').prefix('{a}'), client.keyspace('sharded')]) {
    const queue = kv.queue('q');
    for (const call of [
      () => queue.add(1),
      () => queue.take(),
      () => queue.work(() => 0),
      () => kv.rateLimit('r', limit),
    ])
      await assert.rejects(call, { code: 'INVALID_ARGUMENT', message: /^the keyspace \w+ is a cache/ });
  }
  await client.keyspace('limited').queue('q').add(1);
  assert.equal((await client.keyspace('limited').rateLimit('r', limit)).allowed, true);
});

test('workers empty a queue that has filled its quota', async (t) => {
  const { address, kvorum } = await withNode(t);
  const client = await connect(address);
  t.after(() => client.close());
  await kvorum('keyspace create q --replicas 1');
  const queue = client.keyspace('q').queue('q');
  await queue.addMany(Array.from({ length: 260 }, (_, at) => at));
  const take = async () => (await queue.take()) ?? assert.fail('no job');
  const takeMany = (length: number) => Promise.all(Array.from({ length }, take));
  // Behind this many held jobs, a worker writes a key to catch up.
  const held = await takeMany(210);
  const other = client.keyspace('q').queue('q');
  held.push((await other.take()) ?? assert.fail('no job'));
  const { bytes } = (await (await fetch(`http://${address}/keyspaces/q`)).json()) as { bytes: number };
  await kvorum(`keyspace alter q --max-bytes ${bytes - 200}`);
  await assert.rejects(queue.add(0), { code: 'NO_SPACE' });
  await ((await other.take()) ?? assert.fail('no job')).bury(VALUE);
  await (await take()).retry({ delay: 1 });
  held.push(...(await takeMany(48)));
  await assert.rejects(queue.add(0), { code: 'NO_SPACE' });
  await Promise.all(held.map((job) => job.done()));
  await queue.add(0);
});

test('health warns of a nearly full quota, also in one shard, but not of a full cache', async (t) => {
  const { kvorum } = await withNode(t);
  const warning = (where: string, name: string): string =>
    `at least 90 % of the quota is used in ${where}, and writes beyond it fail. If jobs wait in a queue, start its workers. Raise the quota (kvorum keyspace alter ${name} --max-bytes SIZE), or delete keys`;
  for (const [name, flags, length, expected] of [
    ['a', '1KiB', 850, undefined],
    ['b', '1KiB --when-full evict', 900, undefined],
    ['oldest', '1KiB --when-full evict-oldest', 900, undefined],
    ['c', '1KiB', 900, warning('keyspace c', 'c')],
    ['d', '2KiB --shards 2', 900, warning('a shard of keyspaces c and d', 'NAME')],
  ] as const) {
    await kvorum(`keyspace create ${name} --replicas 1 --max-bytes ${flags}`);
    assert.match(await kvorum(`put k ${'v'.repeat(length)} --ttl 1h --keyspace ${name}`), /^ok/);
    assert.equal(/at least 90 %.*/.exec(await kvorum('health'))?.[0], expected);
  }
  assert.match(await kvorum('health'), /^Codes: .*QUOTA_ALMOST_FULL/m);
});

test('health warns of a cache that is nearly full of keys without a ttl, until they have one', async (t) => {
  const { kvorum } = await withNode(t);
  for (const [name, flags, where] of [
    ['a', '1KiB --when-full evict', 'keyspace a'],
    ['b', '1KiB --when-full evict-oldest', 'keyspace b'],
    ['c', '2KiB --when-full evict-oldest --shards 2', 'a shard of keyspace c'],
  ]) {
    await kvorum(`keyspace create ${name} --replicas 1 --max-bytes ${flags}`);
    const warningAfter = async (length: number, ttl = '') => {
      assert.match(await kvorum(`put k ${'v'.repeat(length)} --keyspace ${name}${ttl}`), /^ok/);
      return /at least 90 %.*/.exec(await kvorum('health'))?.[0];
    };
    assert.equal(await warningAfter(850), undefined);
    assert.equal(
      await warningAfter(900),
      `at least 90 % of the quota is used in ${where} by keys without a ttl. A cache never evicts those, so writes beyond the quota fail. Give them a ttl, or make room. Raise the quota (kvorum keyspace alter ${name} --max-bytes SIZE), or delete keys`,
    );
    assert.equal(await warningAfter(900, ' --ttl 1h'), undefined);
  }
});

test('a keyspace above its quota is full, with what to do, and its refused writes count', async (t) => {
  const { address, kvorum } = await withNode(t);
  await kvorum('keyspace create q --replicas 1');
  for (const key of 'abc') await kvorum(`put ${key} ${VALUE} --keyspace q`);
  await kvorum('keyspace alter q --max-bytes 1KiB');
  assert.match(await kvorum('keyspace list'), /^q +full /m);
  assert.match(await kvorum('keyspace describe q'), /^keyspace q: full.*^Raise the quota \(kvorum keyspace alter q /ms);
  assert.match(await kvorum('health'), /the quota is used up in keyspace q, .* Raise the quota/);
  const client = await connect(address);
  t.after(() => client.close());
  await assert.rejects(client.keyspace('q').set('set/a', VALUE), { code: 'NO_SPACE' });
  const body = `{"then": [{"set": "txn/a", "value": "${VALUE}"}]}`;
  assert.equal((await fetch(`http://${address}/ks/q/txn`, { method: 'POST', body })).status, 507);
  const { rows } = JSON.parse(await kvorum('top --by prefix --json')) as LoadReport;
  assert.deepEqual(rows.flatMap((row) => (row.refusedPerS > 0 && row.prefix ? row.prefix : [])).sort(), [
    'set/',
    'txn/',
  ]);
});

test('a backup has format 3 only with a quota, and a restore brings that back', async (t) => {
  const { kvorum } = await withNode(t);
  const folder = await temporaryDirectory();
  const formatOfNew = async (name: string): Promise<number> => {
    await kvorum(`backup ${join(folder, name)}`);
    return (await readFile(join(folder, name))).readUInt32LE(24);
  };
  const restore = async (file: string): Promise<void> => {
    assert.match(await kvorum(`keyspace restore ${file} cache`), /^ok, restored cache/);
    assert.match(await kvorum(`put large ${VALUE.repeat(2)} --keyspace cache`), /has no room/);
    assert.deepEqual((await kvorum('keyspace describe cache')).split('\n').slice(-4), [
      'It uses 67 bytes of 2.0 KiB (3 %): the memory of its keys is more than its 60 bytes of data. When full, it evicts the keys whose ttl ends soonest.',
      'Each shard may have 1.0 KiB; the fullest uses 6 % of that.',
      'Hits: 0. Misses: 0. Evictions: 0. Each replica counts from its start.',
      'To keep new keys with a short ttl, too: kvorum keyspace alter cache --when-full evict-oldest',
    ]);
  };
  await restore(FIXTURE);
  assert.equal(await formatOfNew('with'), 3);
  await kvorum('keyspace alter cache --max-bytes none');
  assert.equal(await formatOfNew('without'), 2);
  await kvorum('keyspace drop cache --yes');
  await restore(join(folder, 'with'));
});

test('small keys fill a quota with their memory, which list, describe, health and the metrics show', async (t) => {
  const { address, kvorum } = await withNode(t);
  await kvorum('keyspace create q --replicas 1 --max-bytes 1KiB');
  for (const key of 'abcdefgh') assert.match(await kvorum(`put ${key} 1 --ttl 1h --keyspace q`), /^ok/);
  assert.match(await kvorum('put i 1 --keyspace q'), /has no room for this write/);
  assert.match(await kvorum('keyspace list'), /^q +almost full +- +1 +1 +8 +968 bytes of 1.0 KiB$/m);
  const use = 'It uses 968 bytes of 1.0 KiB (94 %): the memory of its keys is more than its 480 bytes of data.';
  assert.ok((await kvorum('keyspace describe q')).includes(use));
  assert.match(await kvorum('health'), /at least 90 % of the quota is used in keyspace q/);
  const metrics = await (await fetch(`http://${address}/metrics`)).text();
  assert.match(metrics, /^kvorum_shard_counted_bytes{.*keyspace="q".*} 968$/m);
  await kvorum('del a --keyspace q');
  assert.match(await kvorum('put i 1 --keyspace q'), /^ok/);
});
