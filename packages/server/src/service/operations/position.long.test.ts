/** Positions of the past in whole clusters: on every node, whatever happens to replicas and wall clocks. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { DiskError } from '../../env/disk.js';
import { replaceFile } from '../../env/replace-file.js';
import { executeOf } from '../../node/server.js';
import { PlacedCluster } from '../../node/replicas/testing/placed-cluster.js';
import { SAVE_MARKS_MS } from '../../shard/time/mark-saver.js';
import { operations } from './operations.js';

/** Longer than the gap between two marks, and than what a cold start loses. */
const PAUSE_MS = 700;
const KEYS = 8;
const HOUR_MS = 3_600_000;

/** Each round writes its number into the keys of `s`. `check` reads them at the end of each earlier round. */
async function start(t: TestContext, nodes: number, replicas: number, shards?: number) {
  const cluster = await PlacedCluster.of(t, { nodes, node: { heartbeatMs: 100, electionTimeoutMs: 500 } });
  const shard = await cluster.create('s', replicas, shards === undefined ? {} : { shards });
  const endsMs: number[] = [];
  const round = async (via = 1): Promise<void> => {
    const kv = cluster.node(via).keyspace('s');
    const puts = Array.from({ length: KEYS }, (_, at) => kv.put(Buffer.from(`k${at}`), Uint8Array.of(endsMs.length)));
    await cluster.drive(Promise.all(puts));
    await cluster.pass(PAUSE_MS);
    endsMs.push(cluster.clock.nowMs());
    await cluster.pass(100);
  };
  const positions = (id: number, ageMs: number) => {
    const call = { keyspace: 's', caller: 'local', timeoutMs: undefined } as const;
    return executeOf(cluster.node(id))(operations.position, { ageMs }, call);
  };
  const valuesAt = async (id: number, ms: number): Promise<readonly (number | undefined)[] | undefined> => {
    const { before } = await positions(id, Math.ceil(cluster.clock.nowMs() - ms));
    if (before === undefined) return undefined;
    const { ageMs: _, ...position } = before;
    const values: (number | undefined)[] = [];
    for await (const page of (await cluster.node(id).keyspace('s').list(position)).pages)
      values.push(...page.map(({ value }) => value[0]));
    return values;
  };
  const check = async (ids = cluster.ids): Promise<void> => {
    for (const id of ids)
      for (const [number, ms] of endsMs.entries())
        assert.deepEqual(await cluster.drive(valuesAt(id, ms)), Array(KEYS).fill(number), `node ${id}`);
  };
  const restart = async (id: number): Promise<void> => {
    await cluster.restart(id);
    await cluster.drive(cluster.node(id).ready(20_000));
  };
  return { cluster, shard, round, check, restart, positions, valuesAt };
}

test('a rolling restart, a follower that lags, and wall clocks that jump change no position', async (t) => {
  const { cluster, round, check, restart } = await start(t, 3, 3);
  await round();
  for (const id of cluster.ids) {
    await cluster.machine(id).stop();
    await cluster.pass(1500);
    await round((id % 3) + 1);
    await restart(id);
    const { clock } = cluster.machine(id).life?.env ?? assert.fail();
    t.mock.method(clock, 'wallMs', () => cluster.clock.wallMs() + (id - 2) * 3_600_000);
    await round(id);
  }
  await check();
});

test('children have the positions of their parent, also after all nodes were killed', async (t) => {
  const { cluster, round, check } = await start(t, 3, 3, 1);
  await round();
  await round();
  await cluster.split('s', 4);
  await check();
  await cluster.pass(PAUSE_MS);
  for (const machine of cluster.machines) machine.kill();
  await cluster.pass(2000);
  await cluster.start();
  await round();
  await check();
});

test('positions outlast the replicas that saw the writes', async (t) => {
  const { cluster, shard, round, check } = await start(t, 3, 1);
  await round();
  await round();
  const [first = 0] = cluster.running(shard);
  await cluster.alter('s', 3);
  await cluster.settle(shard, 3);
  await round();
  cluster.machine(first).kill();
  await cluster.pass(2000);
  await check(cluster.ids.filter((id) => id !== first));
});

test('a replica whose file is damaged asks the others', async (t) => {
  const { cluster, shard, round, check, restart } = await start(t, 3, 3);
  await round();
  await round();
  await cluster.drive(cluster.node(2).close());
  await cluster.drive(replaceFile(cluster.machine(2), `data/shards/shard-${shard}/TIMES`, Uint8Array.of(0), 'clock'));
  cluster.machine(2).kill();
  await restart(2);
  await cluster.pass(1500);
  await check();
});

test('a single node stores its marks while it is written to, but not while it is idle', async (t) => {
  const { cluster, shard, round, restart, valuesAt } = await start(t, 1, 1);
  const saves = t.mock.method(cluster.replica(1, shard)?.state.store ?? assert.fail(), 'saveTimeMarks');
  await round();
  await round();
  await cluster.pass(2 * SAVE_MARKS_MS + 1000);
  assert.equal(saves.mock.callCount(), 1);
  const idleMs = cluster.clock.nowMs() - 5000;
  await round();
  assert.equal(saves.mock.callCount(), 2);
  cluster.machine(1).kill();
  await cluster.pass(5000);
  await restart(1);
  assert.deepEqual(await cluster.drive(valuesAt(1, idleMs)), Array(KEYS).fill(1));
  assert.equal(await cluster.drive(valuesAt(1, -3_600_000)), undefined);
});

test('the time in which all voters were stopped counts towards an age', async (t) => {
  const { cluster, round, check } = await start(t, 3, 3, 2);
  await round();
  await round();
  await cluster.drive(Promise.all(cluster.ids.map((id) => cluster.node(id).close())));
  for (const machine of cluster.machines) machine.kill();
  await cluster.pass(8000);
  await cluster.start();
  await round();
  await check();
});

test('a position from before a suspension has its age by the wall clock', async (t) => {
  const { cluster, round, positions } = await start(t, 1, 1, 2);
  for (let rounds = 0; rounds < 3; rounds += 1) await round();
  const { clock } = cluster.machine(1).life?.env ?? assert.fail();
  t.mock.method(clock, 'wallMs', () => cluster.clock.wallMs() + HOUR_MS);
  await cluster.pass(500);
  await round();
  const agesOf = async (ageMs: number) => {
    const { before, after } = await cluster.drive(positions(1, ageMs));
    return [before, after].map((each) => each && Math.floor(each.ageMs / HOUR_MS));
  };
  // The state of the third round lasted until after the suspension.
  assert.deepEqual(await agesOf(1500), [0, undefined]);
  assert.deepEqual(await agesOf(2500), [1, 1]);
  const cursorsOf = async (ageMs: number) => {
    const { before, after } = await cluster.drive(positions(1, ageMs));
    return { before: before?.cursor, after: after?.cursor };
  };
  assert.equal((await cursorsOf(HOUR_MS / 2)).after, (await cursorsOf(1500)).before);
});

test('a shard without keys does not make a time unknown after a restart', async (t) => {
  const { cluster, restart, valuesAt } = await start(t, 1, 1);
  await cluster.pass(2000);
  const emptyMs = cluster.clock.nowMs();
  await cluster.pass(2000);
  await cluster.drive(cluster.node(1).keyspace('s').grantLease(HOUR_MS));
  await cluster.drive(cluster.node(1).close());
  cluster.machine(1).kill();
  await restart(1);
  assert.deepEqual(await cluster.drive(valuesAt(1, emptyMs)), []);
});

test('a disk that has no room for the marks stops nothing, and they are stored later', async (t) => {
  const { cluster, shard, round, check, restart } = await start(t, 1, 1);
  const saves = t.mock.method(cluster.replica(1, shard)?.state.store ?? assert.fail(), 'saveTimeMarks');
  saves.mock.mockImplementationOnce(() => Promise.reject(new DiskError('write', 'TIMES.tmp', 'ENOSPC')));
  await round();
  await round();
  await cluster.pass(2 * SAVE_MARKS_MS + 1000);
  assert.equal(saves.mock.callCount(), 2);
  cluster.machine(1).kill();
  await restart(1);
  await check();
});

test('a cold start with the clock ahead gives no later state once the clock is corrected', async (t) => {
  const { cluster, round, restart, valuesAt } = await start(t, 1, 1, 2);
  await round();
  const betweenMs = cluster.clock.nowMs() - PAUSE_MS / 2;
  await round();
  const restartWith = async (change: () => unknown): Promise<void> => {
    await cluster.drive(cluster.node(1).close());
    cluster.machine(1).kill();
    change();
    await restart(1);
    await round();
  };
  const wallMs = cluster.clock.wallMs.bind(cluster.clock);
  await restartWith(() => t.mock.method(cluster.clock, 'wallMs', () => wallMs() + HOUR_MS));
  assert.deepEqual(await cluster.drive(valuesAt(1, betweenMs)), Array(KEYS).fill(1), 'the node cannot know yet');
  for (let restarts = 0; restarts < 2; restarts += 1) {
    await restartWith(() => t.mock.restoreAll());
    const values = await cluster.drive(valuesAt(1, betweenMs));
    assert.ok(
      values?.every((value) => value === 0),
      String(values),
    );
  }
});
