import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_SHARD } from '../../registry/placement.js';
import { ChurnRig } from './testing/churn-rig.js';
import { countRows, FILLING, idleReadersGiveWay, pagesOf, prefix, slowListIsWaitedFor } from './testing/giving-way.js';

test('beside a dead node, history is kept while there is room, and then gives way once', async (t) => {
  const rig = await ChurnRig.open(t, 4);
  const { cursor } = await rig.drive(rig.kv(1).list({ prefix }));
  rig.machine(3).kill();
  await rig.pass(8_000);
  await rig.churn(30);
  const resumed = await rig.drive(rig.kv(2).watch({ prefix, cursor }));
  assert.equal((await rig.drive(resumed.batches[Symbol.asyncIterator]().next())).done, false);
  resumed.close();
  assert.deepEqual(rig.gaveWay, []);
  await rig.churn(FILLING);
  assert.equal(rig.refused, 0);
  const loggers = rig.lines.flatMap((line) => /^(.*): stopped keeping old versions for node 3,/.exec(line)?.[1] ?? []);
  assert.deepEqual(loggers.sort(), ['node-1', 'node-2'], 'each leader');
  assert.equal(rig.warningsOf(1, 'MEMORY_ALMOST_FULL'), '');
});

test('an unread watch and an unread list of several shards give way', (t) => idleReadersGiveWay(t, 4));

test('a slow list is waited for even on full nodes, and health names it', (t) => slowListIsWaitedFor(t));

test('so is a slow list of several shards, by those that it reads last', (t) => slowListIsWaitedFor(t, 4));

test('a slow watch of several shards misses nothing, although each shard gets its turn only now and then', async (t) => {
  const rig = await ChurnRig.open(t, 8);
  const watch = (await rig.drive(rig.kv(2).watch({ prefix }))).batches[Symbol.asyncIterator]();
  const deleted: number[] = [];
  const read = async (): Promise<void> => {
    const next = await watch.next();
    for (const { type, kv } of next.done === true ? [] : next.value.events)
      if (type === 'delete') deleted.push(Number(Buffer.from(kv.key).toString().slice(8)));
  };
  await rig.churn(FILLING, async (second) => {
    const others = Array.from({ length: 30 }, (_, tag) => rig.kv(1).put(Buffer.from(`{${tag}}`), prefix));
    await Promise.allSettled(others);
    if (second % 6 === 0) await read();
  });
  while (deleted.length < rig.passed.length) await rig.drive(read());
  assert.deepEqual([deleted.sort((a, b) => a - b), rig.gaveWay], [rig.passed.sort((a, b) => a - b), []]);
});

test('with history: everything, nothing gives way', async (t) => {
  const rig = await ChurnRig.open(t);
  await rig.drive(rig.node(1).cluster.changeSettings({ history: 'everything' }));
  await rig.drive(rig.kv(2).watch({ prefix }));
  await rig.churn(FILLING);
  assert.ok(rig.refused > 0);
  assert.deepEqual([rig.replica(1, DEFAULT_SHARD)?.machine?.compactRevision, rig.gaveWay], [0, []]);
});

test('on a node that its keys have filled, a list that pauses stays, because its end would free nothing', async (t) => {
  const rig = await ChurnRig.open(t);
  await rig.add('{a}users/', 3_000);
  const fill = async (): Promise<void> => {
    for (let at = 0; ; at += 1) await rig.kv(1).put(Buffer.from(`long/${at}`.padEnd(50_000)), prefix);
  };
  await assert.rejects(rig.drive(fill()), { code: 'NO_SPACE' });
  const list = pagesOf(await rig.drive(rig.kv(2).list({ prefix })));
  await rig.drive(list.next());
  for (let at = 0; at < 2; at += 1) await rig.drive(rig.kv(1).delete(Buffer.from(`{a}users/${at}`)));
  await rig.pass(60_000);
  assert.deepEqual([await rig.drive(countRows(list)), rig.gaveWay], [2_000, []]);
});
