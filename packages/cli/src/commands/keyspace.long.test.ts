import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { startCluster } from '@kvorum/server/internal/testing/cluster.js';
import { exitCodes } from '../exit-codes.js';
import { startMemoryNode } from '../testing/memory-node.js';
import { run } from '../testing/run.js';

async function withNode(t: TestContext) {
  const env = { KVORUM_ENDPOINTS: await startMemoryNode(t) };
  return (line: string, stdin = '') => run(line.split(' '), { env, stdin });
}

test('create, list, describe, alter and rebalance say what there is', async (t) => {
  const kvorum = await withNode(t);
  const grows = 'Only 1 node can hold it: it grows to 3 replicas when more nodes join.';
  for (const [line, out] of [
    ['keyspace create orders', `keyspace orders is ready on node 1\n${grows}`],
    ['keyspace create cache --replicas 1', 'keyspace cache is ready on node 1'],
    ['keyspace create cache --if-missing', 'keyspace cache is ready on node 1'],
    [
      'keyspace create cache --if-missing --shards 4',
      'keyspace cache is ready on node 1\nIt existed before and is not sharded: --shards 4 had no effect.',
    ],
    [
      'keyspace list',
      `KEYSPACE  STATE     SHARDS  REPLICAS  NODES  KEYS  SIZE
default   ok        -       1         all    0     0 bytes
cache     ok        -       1         1      0     0 bytes
orders    degraded  -       3         1      0     0 bytes`,
    ],
    [
      'keyspace describe orders',
      `keyspace orders: degraded, set to 3 replicas

SHARD  NODES  LEADER  KEYS  SIZE     HISTORY
2      1      1       0     0 bytes  0 bytes

${grows}`,
    ],
    ['keyspace alter orders --replicas 1', 'keyspace orders is set to 1 replica'],
    ['rebalance --pause', 'No moves left. Paused: only repairs start. To continue: kvorum rebalance --resume'],
    ['rebalance --json', '{"isPaused":true,"movesLeft":0,"bytesLeft":0,"msLeft":0,"moves":[],"splits":[]}'],
    ['rebalance --resume --wait', 'No moves left.'],
  ] as const) {
    assert.deepEqual(await kvorum(line), { code: 0, out: `${out}\n`, err: '' }, line);
  }
  assert.match((await kvorum('status')).out, /^node 1 also holds 2 shards and leads 2: keyspaces cache and orders$/m);
  assert.match((await kvorum('top')).out, /^orders +ok +- +1 +1 +0 +0 bytes$/m);
});

test('a sharded keyspace shows its slots, and where a key is', async (t) => {
  const kvorum = await withNode(t);
  for (const [line, out] of [
    ['keyspace create s --shards 2 --replicas 1', 'keyspace s is ready on node 1, with 2 shards'],
    [
      'keyspace describe s',
      `keyspace s: ok, 2 shards, set to 1 replica

SHARD  SLOTS       NODES  LEADER  KEYS  SIZE     HISTORY
2      0-8191      1      1       0     0 bytes  0 bytes
3      8192-16383  1      1       0     0 bytes  0 bytes

NODE  REPLICAS  LEADS  SIZE
1     2         2      0 bytes

A shard splits when it exceeds 1.0 GiB.`,
    ],
    // The slots are those of Redis Cluster.
    ['keyspace locate s foo', 'slot 12182, in shard 3 (slots 8192-16383), on node 1; node 1 leads'],
    ['keyspace locate s ä&%+{bar}', 'slot 5061, in shard 2 (slots 0-8191), on node 1; node 1 leads'],
    ['keyspace locate s --base64 /3tiYXJ9', 'slot 5061, in shard 2 (slots 0-8191), on node 1; node 1 leads'],
    ['keyspace locate default foo', 'shard 1, on every node; node 1 leads'],
  ] as const) {
    assert.deepEqual(await kvorum(line), { code: 0, out: `${out}\n`, err: '' }, line);
  }
});

test('alter stores how a keyspace splits, and a pause holds the splits back', async (t) => {
  const kvorum = await withNode(t);
  await kvorum('keyspace create plain --replicas 1');
  await kvorum('keyspace create s --shards 2 --replicas 1 --split-at 4GiB');
  await kvorum('rebalance --pause');
  const set = 'keyspace s has the new settings';
  const off = `${set}\nIts shards do not split by size (--split-at off).`;
  const waits = `${off}
After 6 splits it will have 8 shards. To see the progress: kvorum rebalance
A split waits, because moves and splits are paused.`;
  for (const [line, out] of [
    ['keyspace alter s --shards 2', `${set}\nA shard splits when it exceeds 4.0 GiB.`],
    ['keyspace alter s --split-at off', off],
    ['keyspace alter s --shards 8', waits],
    ['keyspace alter s --shards 8', waits],
    [
      'rebalance',
      `KEYSPACE  SHARD  SPLITS INTO  SIZE     STATE
s         3      4 shards     0 bytes  paused
s         4      4 shards     0 bytes  paused

6 splits left: 0 bytes to copy. Paused: only repairs start. To continue: kvorum rebalance --resume`,
    ],
  ] as const) {
    assert.deepEqual(await kvorum(line), { code: 0, out: `${out}\n`, err: '' }, line);
  }
  for (const [line, error] of [
    ['keyspace alter s --shards 1', /has 2 shards, and shards never merge.*export.*import/],
    ['keyspace alter s --split-at 5', /from 1KiB/],
    ['keyspace alter plain --shards 2', /is plain, and cannot split.*export.*import/],
    ['keyspace alter plain --split-at 1GiB', /is plain, and cannot split/],
    ['keyspace alter default --shards 2', /default is on every node, and neither splits/],
    ['keyspace create other --split-at 1GiB', /a plain keyspace never splits/],
  ] as const) {
    const { code, err } = await kvorum(line);
    assert.notEqual(code, 0, line);
    assert.match(err, error);
  }
});

test('drop needs the name, or --yes', async (t) => {
  const kvorum = await withNode(t);
  await kvorum('keyspace create orders');
  const question = 'This deletes the keyspace orders and its 0 keys for good.\nType its name to go on: \n';
  for (const [typed, error] of [
    ['yes\n', 'the typed name is not orders; nothing was dropped'],
    ['', 'no name was typed; nothing was dropped\n  In a script: kvorum keyspace drop orders --yes'],
  ]) {
    const refused = { code: exitCodes.usage.code, out: '', err: `${question}kvorum: ${error}\n` };
    assert.deepEqual(await kvorum('keyspace drop orders', typed), refused);
  }
  const dropped = { code: 0, out: 'keyspace orders was dropped\n', err: question };
  assert.deepEqual(await kvorum('keyspace drop orders', 'orders\n'), dropped);
  await kvorum('keyspace create orders');
  assert.deepEqual(await kvorum('keyspace drop orders --yes --json'), { code: 0, out: '{"name":"orders"}\n', err: '' });
});

test('errors have a code for scripts', async (t) => {
  const kvorum = await withNode(t);
  await kvorum('keyspace create orders');
  for (const [line, exit, code] of [
    ['keyspace create orders', 'failed', 'KEYSPACE_EXISTS'],
    ['keyspace create a/b', 'usage', 'INVALID_ARGUMENT'],
    ['keyspace create a --replicas 8', 'usage', 'INVALID_USAGE'],
    ['keyspace create a --shards 12', 'usage', 'INVALID_USAGE'],
    ['keyspace alter orders', 'usage', 'INVALID_USAGE'],
    ['keyspace describe other', 'failed', 'KEYSPACE_NOT_FOUND'],
    ['keyspace drop orders', 'usage', 'INVALID_USAGE'],
    ['keyspace drop default', 'failed', 'INVALID_ARGUMENT'],
    ['rebalance --pause --resume', 'usage', 'INVALID_USAGE'],
  ] as const) {
    const ran = await kvorum(`${line} --json`);
    assert.deepEqual([ran.code, JSON.parse(ran.err).error.code], [exitCodes[exit].code, code], line);
  }
});

test('nothing advises to create the reserved keyspace', async (t) => {
  const kvorum = await withNode(t);
  const advice = 'that name is reserved. To see the keyspaces: kvorum keyspace list';
  for (const line of ['get a --keyspace system', 'put a 1 --keyspace system'])
    assert.equal((await kvorum(line)).err, `kvorum: unknown keyspace "system"; ${advice}\n`, line);
});

test('rebalance --wait ends if a pause holds the moves back, and its advice works', async (t) => {
  const cluster = await startCluster(2, { storage: 'memory', clientAddress: '127.0.0.1:0', drainTimeoutMs: 0 });
  t.after(() => cluster.close());
  await cluster.leader();
  const node = cluster.nodes.get(1) ?? assert.fail('no node');
  const { keyspaces } = node.cluster;
  await keyspaces.create('orders', { replicas: 2 });
  await keyspaces.pause();
  await keyspaces.alter('orders', { replicas: 1 });
  const kvorum = (line: string) => run(line.split(' '), { env: { KVORUM_ENDPOINTS: node.clientAddress ?? '' } });
  const { code, err } = await kvorum('rebalance --wait');
  const message = 'kvorum: rebalancing is paused, with 1 move left and none running';
  assert.deepEqual([code, err], [exitCodes.failed.code, `${message}\n  To go on: kvorum rebalance --resume --wait\n`]);
  assert.match((await kvorum('rebalance --resume --wait')).out, /No moves left\.\n$/);
});
