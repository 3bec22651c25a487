/** Leaves and splits on nodes with little memory, in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Rig, SMALL, value } from './testing/memory-rig.js';

async function start(t: TestContext, nodes: number, shards: number, more = {}): Promise<Rig> {
  const rig = await Rig.of(t, ...Array.from({ length: nodes }, () => SMALL));
  await rig.drive(rig.node(1).cluster.keyspaces.create('a', { shards, ...more }));
  return rig;
}

async function statesOf(rig: Rig): Promise<string> {
  return (await rig.node(1).cluster.members()).members.map(({ state }) => state).join(' ');
}

/** Each key counts about 6 KB. */
async function put(rig: Rig, count: number, tag = ''): Promise<void> {
  for (let left = count; left > 0; left -= 10) {
    const keys = Array.from({ length: 10 }, () => Buffer.from(`${tag}${rig.keys++}`.padEnd(4_000)));
    await rig.drive(Promise.all(keys.map((key) => rig.node(1).keyspace('a').put(key, value))));
    await rig.pass(50);
  }
}

test('leave and demote are refused without room, and remove is not', async (t) => {
  const rig = await start(t, 4, 8, { splitAt: 'off' });
  await put(rig, 1_700);
  const { cluster } = rig.node(1);
  const refusal = { code: 'MEMBERSHIP_REFUSED', message: /node \d would use 1\d\d % of its memory for keys/ };
  await rig.drive(assert.rejects(cluster.leave(4), refusal));
  await rig.drive(assert.rejects(cluster.demote(4), refusal));
  assert.equal(await statesOf(rig), 'active active active active');
  await rig.drive(cluster.remove(4));
  const { problems } = await rig.drive(cluster.health());
  assert.ok(problems.some(({ code }) => code === 'NO_ROOM_FOR_REPLICA'));
  assert.deepEqual(
    problems.filter(({ message }) => /Give the node more|--join/.test(message)),
    [],
  );
  await put(rig, 20);
});

test('more replicas are refused without room, and then nothing changes', async (t) => {
  const rig = await start(t, 3, 16, { replicas: 1, splitAt: 'off' });
  await put(rig, 1_500);
  const { keyspaces } = rig.node(1).cluster;
  const refusal = { code: 'TOO_MANY_REPLICAS', message: /^3 replicas of a would fill a node above 90 %/ };
  await rig.drive(assert.rejects(keyspaces.alter('a', { replicas: 3 }), refusal));
  assert.equal((await rig.drive(keyspaces.describe('a'))).wantedReplicas, 1);
  assert.equal((await rig.drive(keyspaces.alter('a', { replicas: 2 }))).wantedReplicas, 2);
});

test('health names a leaving node; a timeout keeps the leave, and an operator can cancel it', async (t) => {
  const rig = await start(t, 4, 32);
  const { cluster } = rig.node(1);
  await rig.drive(assert.rejects(cluster.leave(4, 1), { code: 'TIMEOUT' }));
  await rig.drive(cluster.keyspaces.pause());
  await rig.pass(10_000);
  assert.equal(await statesOf(rig), 'active active active leaving');
  const { suggestions } = await rig.drive(cluster.health());
  assert.ok(suggestions.includes('node 4 is leaving the cluster. To keep it: kvorum leave --cancel 4'));
  await rig.drive(cluster.cancelLeave(4));
  await rig.drive(cluster.keyspaces.resume());
  await rig.pass(5_000);
  const leaving = assert.rejects(cluster.leave(4), /was taken back/);
  while (!(await statesOf(rig)).includes('leaving')) await rig.pass(1);
  await rig.drive(Promise.all([cluster.cancelLeave(4), leaving]));
  await rig.pass(5_000);
  assert.equal(await statesOf(rig), 'active active active active');
  const { shards } = await rig.drive(cluster.keyspaces.describe('a'));
  assert.equal(shards.filter(({ replicas }) => replicas.includes(4)).length, 24);
});

test('a leave whose caller has gone is taken back when no node can take over', async (t) => {
  const rig = await start(t, 4, 8);
  const { cluster } = rig.node(1);
  await rig.drive(assert.rejects(cluster.leave(4, 1), { code: 'TIMEOUT' }));
  await rig.drive(cluster.keyspaces.alter('a', { replicas: 4 }));
  await rig.pass(15_000);
  assert.equal(await statesOf(rig), 'active active active active');
});

test('of two leaves at once that do not both fit, none fills the others', async (t) => {
  const rig = await start(t, 5, 8, { splitAt: 'off' });
  await put(rig, 1_750);
  const leaves = [4, 5].map((id) => rig.node(id - 3).cluster.leave(id));
  const results = await rig.drive(Promise.allSettled(leaves));
  assert.ok(results.some(({ status }) => status === 'rejected'));
  await rig.pass(5_000);
  assert.match(await statesOf(rig), /^(active ?){4,5}$/);
  await put(rig, 50);
});

test('a shard splits by its memory, but one large tag splits nothing', async (t) => {
  for (const [tag, count] of [
    ['', 2],
    ['{one}', 1],
  ] as const) {
    const rig = await start(t, 3, 1);
    await put(rig, 400, tag);
    await rig.pass(5_000);
    const { shards } = await rig.drive(rig.node(1).cluster.keyspaces.describe('a'));
    assert.equal(shards.length, count);
    assert.match(shards[0]?.split?.reason ?? 'none', tag === '' ? /^none/ : /spread the keys over more tags/);
  }
});
