/** `health`, `can-stop`, the metrics and a full node agree about what works. In virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { hasWarning } from '../../env/warnings.js';
import { diskCall } from '../../membership/calls/call-table.js';
import { stillStarting } from '../../membership/calls/peer-calls.js';
import type { ClusterHealth } from '../../membership/cluster-service.js';
import { infoOf, type Server } from '../../node/server.js';
import type { StartOptions } from '../../node/start.js';
import type { Replica } from '../../shard/replica.js';
import type { StoreBatch } from '../../storage/revision-store.js';
import { messagesOf } from '../warnings.js';
import { JoiningWorld } from './joining-world.js';

const MIB = 1024 * 1024;
const options: StartOptions = { heartbeatMs: 100, electionTimeoutMs: 1_000, deadNodeGraceMs: 600_000 };
const KEYSPACES = ['default', 'placed'];

/** Three nodes, of which the first leads `default`. A node's id is the number of its machine. */
class Rig extends JoiningWorld {
  static async begin(t: TestContext, more: StartOptions = {}): Promise<Rig> {
    const rig = new Rig();
    t.after(() => rig.end());
    await rig.cluster(3, { ...options, ...more });
    await rig.drive(rig.node(1).cluster.keyspaces.create('placed'));
    await rig.pass(4_000);
    assert.deepEqual(await rig.verdict(), ['ok', 1, []]);
    return rig;
  }

  /** Longer steps, for minutes of virtual time. */
  override async step(): Promise<void> {
    this.clock.advance(15);
    await super.step();
  }

  node(id: number): Server {
    return this.machine(id).life?.node ?? assert.fail(`node ${id} is not up`);
  }

  health(): Promise<ClusterHealth> {
    return this.drive(this.node(1).cluster.health());
  }

  async verdict(): Promise<unknown> {
    const { status, toleratedFailures, problems } = await this.health();
    return [status, toleratedFailures, [...new Set(problems.map(({ code }) => code))]];
  }

  async stoppable(): Promise<readonly number[]> {
    const answers = await this.drive(Promise.all([1, 2, 3].map((id) => this.node(1).cluster.canStop({ nodes: [id] }))));
    return answers.flatMap(({ canStop, nodes }) => (canStop ? nodes : []));
  }

  /** No time passes, so a scrape that waits for another node never ends. */
  async gauge(id: number, series: string): Promise<number> {
    const line = (await this.node(id).metricsText()).split('\n').find((each) => each.startsWith(series));
    return Number(line?.split(' ').at(-1));
  }

  async isReady(id: number): Promise<boolean> {
    const check = infoOf(this.node(id)).checkReady(1_000);
    return (await this.drive(Promise.allSettled([check])))[0].status === 'fulfilled';
  }

  /** Until the returned function is called. */
  hang(id: number): () => void {
    return this.machine(id).disk.faults.stall({ operation: 'append' });
  }

  /** The same for the stores. */
  hangStores(t: TestContext, ids: readonly number[]): () => void {
    const { promise, resolve: release } = Promise.withResolvers<void>();
    for (const { state } of ids.flatMap((id) => [...(this.machine(id).life?.shards?.all ?? [])])) {
      const { store } = state.store;
      const commit = store.commit.bind(store);
      t.mock.method(store, 'commit', (batch: StoreBatch) => promise.then(() => commit(batch)));
    }
    return release;
  }

  /** Opens a watch in each keyspace. The result says for each what has become of it. */
  async watch(id: number, waitsForLeader = false): Promise<readonly string[]> {
    const states = KEYSPACES.map(() => 'open');
    for (const [at, name] of KEYSPACES.entries()) {
      const options = { key: Buffer.from('key'), waitsForLeader };
      const { batches } = await this.drive(this.node(id).keyspace(name).watch(options));
      const next = batches[Symbol.asyncIterator]().next();
      void next.then(() => 'changed', String).then((state) => (states[at] = state));
    }
    return states;
  }

  sever(a: number, b: number): void {
    this.network.cut(`10.0.0.${a}`, `10.0.0.${b}`);
    this.network.cut(`10.0.0.${b}`, `10.0.0.${a}`);
  }

  async write(): Promise<void> {
    const put = (name: string) => this.node(1).keyspace(name).put(Buffer.from('key'), new Uint8Array(1));
    await this.drive(Promise.allSettled(KEYSPACES.map(put)));
  }

  async fill(id: number): Promise<void> {
    const { disk } = this.machine(id);
    disk.capacityBytes -= (await disk.space('data')).freeBytes - 3 * MIB;
    await this.until(() => this.paused(id) === KEYSPACES.length, 'a pause');
  }

  /** Of each shard. */
  leaders(): readonly Replica[] {
    const replicas = this.machines.flatMap(({ life }) => (life?.isAlive ? [...(life.shards?.all ?? [])] : []));
    return replicas.filter(({ isLeader }) => isLeader).sort((a, b) => a.shard - b.shard);
  }

  voters(): readonly string[] {
    return this.leaders().map(({ raw }) => raw.confState().voters.join(''));
  }

  /** Each shard's leader and term. */
  terms(): string {
    return this.leaders()
      .map(({ raw }) => `${raw.id}@${raw.term}`)
      .join();
  }

  paused(id: number): number {
    return [...(this.machine(id).life?.shards?.all ?? [])].filter(({ isPaused }) => isPaused).length;
  }
}

const warning = (code: string): string => `kvorum_health_warning{code="${code}"`;

test('a follower whose disk hangs does not work, until the disk is back', async (t) => {
  const rig = await Rig.begin(t);
  await rig.gauge(1, '');
  const release = rig.hang(3);
  await rig.write();
  await rig.pass(30_000);
  assert.deepEqual(await rig.verdict(), ['degraded', 0, ['DISK_HUNG', 'REPLICA_MISSING']]);
  assert.equal((await rig.health()).problems[0]?.nodeId, 3);
  assert.deepEqual(await rig.stoppable(), [3]);
  for (const id of [1, 3]) assert.equal(await rig.gauge(id, warning('DISK_HUNG')), 1, `node ${id}`);
  assert.equal(await rig.gauge(1, 'kvorum_keyspace_missing_replicas'), 1);
  assert.deepEqual([await rig.isReady(3), await rig.gauge(3, 'kvorum_node_ready')], [false, 0]);
  assert.deepEqual([await rig.isReady(2), await rig.gauge(2, 'kvorum_node_ready')], [true, 1]);

  release();
  await rig.pass(20_000);
  assert.deepEqual(await rig.verdict(), ['ok', 1, []]);
  assert.deepEqual([await rig.gauge(1, warning('DISK_HUNG')), await rig.gauge(3, 'kvorum_node_ready')], [0, 1]);
});

test('a follower whose disk hangs gives up its watches, except those that wait for a leader', async (t) => {
  const rig = await Rig.begin(t);
  const moving = await rig.watch(3);
  const staying = await rig.watch(3, true);
  const release = rig.hang(3);
  await rig.write();
  await rig.pass(20_000);
  assert.match(moving[0] ?? '', /its disk hangs; watch on another node/);
  assert.equal(moving[1], 'changed', 'in other keyspaces, the node itself goes on with another replica');
  assert.deepEqual(staying, ['open', 'open']);
  release();
  await rig.pass(1_000);
  const later = await rig.watch(3);
  await rig.pass(7_000);
  assert.deepEqual([...staying, ...later], ['changed', 'changed', 'open', 'open']);
});

test("watches stay open if the leader's disk hangs, too", async (t) => {
  const rig = await Rig.begin(t);
  const watches = [await rig.watch(1), await rig.watch(3)];
  for (const id of [1, 2, 3]) rig.hang(id);
  await rig.write();
  await rig.pass(25_000);
  assert.deepEqual(new Set(watches.flat()), new Set(['open']));
});

test('with two disks that hang, the cluster is down, and nobody is told to recover it', async (t) => {
  const rig = await Rig.begin(t);
  await rig.gauge(1, '');
  for (const id of [2, 3]) rig.hang(id);
  await rig.write();
  await rig.pass(30_000);
  const health = await rig.health();
  assert.equal(health.status, 'down');
  assert.match(messagesOf(health, 'KEYSPACE_DOWN'), /disk of node 2 .* node 3 /);
  assert.doesNotMatch(health.warnings.join(), /kvorum recover/);
  assert.equal(await rig.gauge(1, 'kvorum_keyspace_has_majority'), 0);
});

test('a follower whose store hangs does not work, and an idle one does', async (t) => {
  const rig = await Rig.begin(t);
  await rig.pass(40_000);
  const release = rig.hangStores(t, [3]);
  await rig.pass(35_000);
  assert.deepEqual(await rig.stoppable(), [1, 2, 3]);
  await rig.write();
  await rig.pass(45_000);
  assert.deepEqual(await rig.verdict(), ['degraded', 0, ['DISK_HUNG']]);
  assert.deepEqual(await rig.stoppable(), [3]);
  const { obstacles } = await rig.drive(rig.node(1).cluster.canStop({ nodes: [2] }));
  assert.match(obstacles[0]?.message ?? '', /node 3 has a disk that hangs/);
  release();
  await rig.pass(2_000);
  assert.deepEqual(await rig.verdict(), ['ok', 1, []]);
});

test('two followers whose stores hang still vote, so the cluster is not called down', async (t) => {
  const rig = await Rig.begin(t);
  const release = rig.hangStores(t, [2, 3]);
  await rig.write();
  await rig.pass(45_000);
  assert.deepEqual(await rig.verdict(), ['degraded', 0, ['DISK_HUNG']]);
  await rig.drive(rig.node(1).put('still', 'written'));
  release();
});

async function withSpare(t: TestContext): Promise<Rig> {
  const more = { deadNodeGraceMs: 10_000, voters: 3 } as const;
  const rig = await Rig.begin(t, more);
  await rig.start(4, { ...options, ...more, join: '10.0.0.1' });
  await rig.pass(4_000);
  return rig;
}

for (const [part, id, noticedMs, voters] of [
  ['log', 3, 10_000, '124'],
  ['store', 1, 30_000, '234'],
] as const) {
  test(`a spare takes the votes of a node whose ${part} hangs, after the grace time`, async (t) => {
    const rig = await withSpare(t);
    const release = part === 'log' ? rig.hang(id) : rig.hangStores(t, [id]);
    await rig.write();
    await rig.pass(noticedMs + 6_000);
    assert.deepEqual(rig.voters(), ['123', '123', '123']);
    await rig.pass(12_000);
    assert.deepEqual(rig.voters(), [voters, voters, voters]);
    rig.machine(2).kill();
    await rig.pass(5_000);
    for (const name of KEYSPACES) await rig.drive(rig.node(4).keyspace(name).delete(Buffer.from('key')));
    release();
    await rig.until(() => rig.voters().join() === '134,134,134', 'votes for the node whose disk is back');
  });
}

test('a spare whose disk hangs gets no vote, and a voter whose disk is back in time keeps its own', async (t) => {
  const rig = await withSpare(t);
  rig.hangStores(t, [4]);
  await rig.write();
  const release = rig.hang(3);
  await rig.write();
  await rig.pass(15_000);
  release();
  await rig.pass(17_000);
  rig.machine(2).kill();
  await rig.pass(20_000);
  assert.deepEqual(rig.voters(), ['123', '123', '123']);
});

test('a leader whose store hangs hands over only to a voter that says that its disk works', async (t) => {
  const rig = await Rig.begin(t);
  const before = rig.terms();
  rig.hangStores(t, [1]);
  await rig.write();
  await rig.pass(8_000);
  const [, release] = [2, 3].map((id) => rig.hangStores(t, [id]));
  await rig.write();
  await rig.pass(35_000);
  assert.equal(rig.terms(), before, 'the others hang, too, though they notice it later');
  const { mock } = t.mock.method(diskCall.answer, 'encode', () => {
    throw stillStarting();
  });
  release?.();
  await rig.pass(5_000);
  assert.equal(rig.terms(), before, 'a node that refuses the call does not count');
  mock.restore();
  await rig.pass(5_000);
  const after = rig.terms();
  assert.match(after, /^3@\d+,3@\d+,3@\d+$/);
  await rig.pass(10_000);
  assert.equal(rig.terms(), after, 'no leadership returns');
});

test('a disk that takes seconds for each write, but makes progress, does not hang', async (t) => {
  const rig = await Rig.begin(t);
  rig.machine(3).disk.faults.delay = async (operation) => {
    if (operation === 'append') await new Promise<void>((resolve) => rig.clock.setTimer(8_000, resolve));
  };
  for (let second = 0; second < 30; second += 1) {
    await rig.write();
    await rig.pass(1_000);
    assert.equal(hasWarning(await rig.health(), 'DISK_HUNG'), false);
  }
});

test('with a broken link, the node that reaches both others cannot stop', async (t) => {
  const rig = await Rig.begin(t);
  await rig.gauge(1, '');
  rig.sever(2, 3);
  await rig.pass(30_000);
  assert.deepEqual(await rig.verdict(), ['degraded', 0, ['LINK_BROKEN']]);
  assert.match((await rig.health()).warnings.join(), /although they run \(last attempt: .+\): check/);
  assert.deepEqual(await rig.stoppable(), [2, 3]);
  const { obstacles } = await rig.drive(rig.node(1).cluster.canStop({ nodes: [1] }));
  assert.match(obstacles[0]?.message ?? '', /nodes 2 and 3/);
  assert.equal(await rig.gauge(1, warning('LINK_BROKEN')), 1);
  assert.equal(await rig.gauge(1, 'kvorum_keyspace_has_majority'), 1);

  rig.network.heal();
  await rig.pass(8_000);
  assert.deepEqual(
    [await rig.verdict(), await rig.stoppable()],
    [
      ['ok', 1, []],
      [1, 2, 3],
    ],
  );
});

test('a node that is back after a long time is no broken link, even before it has connected', async (t) => {
  const rig = await Rig.begin(t);
  rig.machine(3).kill();
  await rig.pass(10_000);
  rig.sever(2, 3);
  await rig.start(3, { ...options, join: '10.0.0.1' });
  await rig.pass(2_000);
  assert.equal(hasWarning(await rig.health(), 'LINK_BROKEN'), false);
  assert.equal((await rig.stoppable()).includes(1), false);
});

for (const [fault, cause] of [
  ['a disk that hangs', (rig: Rig) => rig.hang(2)],
  ['a broken link', (rig: Rig) => rig.sever(1, 2)],
] as const) {
  test(`a full node resumes its replicas if the others have ${fault}, so that deletes work`, async (t) => {
    const rig = await Rig.begin(t, { diskReserveBytes: 8 * MIB });
    await rig.fill(3);
    await rig.write();
    await rig.pass(12_000);
    assert.equal(rig.paused(3), KEYSPACES.length, 'without a fault, they stay paused');
    cause(rig);
    await rig.write();
    await rig.until(() => rig.paused(3) === 0, 'the end of the pause');
    await rig.pass(15_000);
    for (const name of KEYSPACES) await rig.drive(rig.node(3).keyspace(name).delete(Buffer.from('key')));
  });
}

test('health names the node whose clock is wrong, whichever node is asked', async (t) => {
  const rig = await Rig.begin(t);
  const clock = rig.machine(2).life?.env.clock ?? assert.fail();
  let aheadMs = 5_000;
  t.mock.method(clock, 'wallMs', () => rig.clock.wallMs() + aheadMs);
  assert.deepEqual(await rig.verdict(), ['ok', 1, []]);
  aheadMs = -3 * 3_600_000;
  for (const id of [1, 2]) {
    const { problems } = await rig.drive(rig.node(id).cluster.health());
    assert.deepEqual(
      problems.map(({ code, nodeId }) => [code, nodeId]),
      [['CLOCK_WRONG', 2]],
    );
    assert.match(problems[0]?.message ?? '', /3 hours behind/);
  }
});

test('a keyspace that is newer than the last check is not missing in the metrics', async (t) => {
  const rig = await Rig.begin(t);
  await rig.gauge(1, '');
  await rig.pass(1_000);
  await rig.drive(rig.node(1).cluster.keyspaces.create('later', { shards: 2 }));
  assert.equal(await rig.gauge(1, 'kvorum_keyspace_has_majority{keyspace="later"}'), 1);
  assert.equal(await rig.gauge(1, 'kvorum_keyspace_missing_replicas{keyspace="later"}'), 0);
});
