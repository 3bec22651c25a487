import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { WarningCode } from '../../env/warnings.js';
import { messagesOf } from '../../testing/warnings.js';
import { DEFAULT_SHARD } from '../../registry/placement.js';
import { JoiningWorld, votersOf } from '../../testing/joining/joining-world.js';
import { startNode } from '../start.js';

/** Has 8 MiB for data, which 120 of these keys fill. */
const SMALL = '64MiB';
const LARGE = '1GiB';
const keyOf = (number: number) => Buffer.from(String(number).padEnd(50_000));
const value = Buffer.from('x');

class Rig extends JoiningWorld {
  keys = 0;

  static async of(t: TestContext, ...memories: readonly string[]): Promise<Rig> {
    const rig = new Rig();
    t.after(() => rig.end());
    for (const [at, memoryBytes] of memories.entries())
      await rig.start(at + 1, {
        memoryBytes,
        walSegmentBytes: 1 << 20,
        ...(at === 0 ? { bootstrap: true } : { join: '10.0.0.1' }),
      });
    await rig.until(() => votersOf(rig.node(1)).length === Math.min(3, memories.length), 'the voters');
    await rig.pass(1_000);
    return rig;
  }

  node(id: number) {
    return this.machine(id).life?.node ?? assert.fail();
  }

  replica(id: number) {
    return this.machine(id).life?.shards?.shard(DEFAULT_SHARD) ?? assert.fail();
  }

  async fill(keys: number, keyspace = 'default'): Promise<void> {
    for (; this.keys < keys; this.keys += 1) {
      await this.drive(this.node(1).keyspace(keyspace).put(keyOf(this.keys), value));
      await this.pass(30);
    }
  }

  async deleteDownTo(keys: number): Promise<number> {
    let revision = 0;
    while (this.keys > keys) ({ revision } = await this.drive(this.node(1).delete(keyOf(--this.keys))));
    return revision;
  }

  /** Adds jobs until the memory is full. Each counts about 4 KB. */
  async addJobs(): Promise<void> {
    await assert.rejects(
      async () => {
        for (; this.keys < 10_000; await this.pass(100)) {
          const keys = Array.from({ length: 50 }, () => Buffer.from(`jobs/${this.keys++}`.padEnd(4_000)));
          await this.drive(Promise.all(keys.map((key) => this.node(1).put(key, value))));
        }
      },
      { code: 'NO_SPACE' },
    );
  }

  /** Through a follower, beside a put that is refused. */
  async claim(lease: bigint): Promise<void> {
    const range = { prefix: Buffer.from('jobs/'), marks: Buffer.from('marks/'), tries: undefined, namesKey: undefined };
    const { kv } = this.node(3);
    const claimed = kv.txn({
      compares: [],
      success: [{ kind: 'claim', ...range, limit: 2, value, lease }],
      failure: [],
    });
    await this.drive(Promise.all([claimed, assert.rejects(kv.put(value, value), { code: 'NO_SPACE' })]));
    await this.pass(100);
  }

  untilWarning(id: number, code: WarningCode, details = /./): Promise<void> {
    return this.until(() => details.test(messagesOf(this.node(id).status(), code)), `${code} with ${details}`);
  }

  untilNoWarning(id: number): Promise<void> {
    return this.until(() => this.node(id).status().problems.length === 0, 'the end of all warnings');
  }
}

test('nodes warn, then refuse only what adds data, and take it again after deletes', async (t) => {
  const rig = await Rig.of(t, SMALL, SMALL, SMALL);
  const lease = await rig.drive(rig.node(1).kv.grantLease(600_000));
  await rig.fill(105);
  await rig.untilWarning(2, 'MEMORY_ALMOST_FULL', /7 MiB of 8 MiB, most of it in keyspace default/);
  await assert.rejects(rig.fill(130), {
    code: 'NO_SPACE',
    message: /the memory for keys is full on node 1 .*raise memoryBytes/,
  });
  await rig.pass(3_000);
  assert.match(await rig.node(1).metricsText(), /kvorum_memory_limit_bytes\{part="data"\} 8388608/);
  for (const id of [1, 2, 3]) {
    const { kv } = rig.node(id);
    const together = [
      kv.put(value, value),
      kv.delete(value),
      kv.put(value, value),
      kv.keepLease(lease.id),
      kv.get(value),
    ];
    const results = await rig.drive(Promise.allSettled(together));
    assert.deepEqual(
      results.map(({ status }) => status),
      ['rejected', 'fulfilled', 'rejected', 'fulfilled', 'fulfilled'],
    );
  }
  await rig.deleteDownTo(90);
  for (const id of [1, 2, 3]) await rig.untilNoWarning(id);
  await rig.fill(91);
});

for (const memories of [
  [SMALL, SMALL, SMALL],
  [LARGE, SMALL, SMALL],
]) {
  test(`nodes with ${memories.join(', ')}: claims pass when they are full, but only within a reserve`, async (t) => {
    const rig = await Rig.of(t, ...memories);
    await rig.addJobs();
    await rig.untilWarning(3, 'MEMORY_FULL', /start its workers.*delete keys/);
    for (let round = 0; round < 2; round += 1) {
      await rig.pass(3_000);
      const { id } = await rig.drive(rig.node(3).kv.grantLease(600_000));
      let claims = 0;
      await assert.rejects(
        async () => {
          for (; claims < 60; claims += 1) await rig.claim(id);
        },
        { code: 'NO_SPACE' },
      );
      assert.ok(claims >= 10, `only ${claims} claims`);
      await rig.drive(rig.node(3).kv.revokeLease(id));
    }
  });

  test(`nodes with ${memories.join(', ')}: history stays until giving it up ends the shortage`, async (t) => {
    const rig = await Rig.of(t, ...memories);
    await assert.rejects(rig.fill(200), { code: 'NO_SPACE' });
    await rig.deleteDownTo(rig.keys - 2);
    await rig.pass(10_000);
    assert.equal(rig.replica(1).machine?.compactRevision, 0);
    await rig.deleteDownTo(100);
    await rig.pass(10_000);
    await rig.fill(101);
    assert.match(rig.lines.join(), /deleted history early/);
  });
}

test('a directory that is over the budget opens, and its keyspace can be dropped', async (t) => {
  const rig = await Rig.of(t, LARGE);
  await rig.drive(rig.node(1).cluster.keyspaces.create('shop', { replicas: 1 }));
  await rig.fill(200, 'shop');
  rig.machine(1).kill();
  const node = await rig.start(1, { memoryBytes: SMALL, bootstrap: true });
  await rig.untilWarning(1, 'MEMORY_FULL', /13 MiB of 8 MiB.*kvorum del PREFIX --prefix --keyspace shop/);
  await assert.rejects(rig.drive(node.put(value, value)), { code: 'NO_SPACE' });
  const deleteRange = (from: string, to: string) => {
    const success = [{ kind: 'delete', key: Buffer.from(from), rangeEnd: Buffer.from(to) } as const];
    return rig.drive(node.keyspace('shop').txn({ compares: [], success, failure: [] }));
  };
  await assert.rejects(deleteRange('0', 'a'), { code: 'REQUEST_TOO_LARGE', message: /delete smaller ranges/ });
  assert.deepEqual((await deleteRange('2', '3')).results, [{ kind: 'delete', deleted: 11 }]);
  await rig.drive(node.cluster.keyspaces.drop('shop'));
  await rig.untilNoWarning(1);
  await rig.drive(node.put(value, value));
});

for (const [keys, way] of [
  [175, 'the log'],
  [600, 'a snapshot'],
] as const) {
  test(`a small follower pauses, and catches up by ${way} when the keys fit again`, async (t) => {
    const rig = await Rig.of(t, LARGE, LARGE, SMALL);
    await rig.fill(keys);
    await rig.untilWarning(3, 'REPLICA_PAUSED', /1 replica .* memory/);
    const linesBefore = rig.lines.length;
    await rig.drive(rig.node(1).kv.compact(await rig.deleteDownTo(90)));
    await rig.untilNoWarning(3);
    await rig.pass(1_000);
    assert.deepEqual(rig.replica(3).machine?.stateHashes, rig.replica(1).machine?.stateHashes);
    assert.equal(rig.lines.slice(linesBefore).join().includes('sending all data'), way === 'a snapshot');
  });
}

test('a follower that starts far over its budget gets past a missed put to the deletes', async (t) => {
  const rig = await Rig.of(t, LARGE, LARGE, LARGE);
  await rig.fill(200);
  await rig.pass(6_000);
  rig.machine(3).kill();
  await rig.start(3, { memoryBytes: SMALL, walSegmentBytes: 1 << 20, join: '10.0.0.1' });
  await rig.untilWarning(3, 'REPLICA_PAUSED', /1 replica .* memory/);
  await rig.fill(201);
  await rig.drive(rig.node(1).kv.compact(await rig.deleteDownTo(90)));
  await rig.untilNoWarning(3);
});

test('a paused follower that is needed again gets deletes, but no more puts', async (t) => {
  const rig = await Rig.of(t, LARGE, LARGE, SMALL);
  await rig.fill(175);
  assert.ok(rig.replica(3).isPaused);
  rig.machine(2).kill();
  await rig.deleteDownTo(174);
  await assert.rejects(rig.fill(200), { code: 'NO_SPACE', message: /the memory for keys is full on node 3 / });
  await rig.deleteDownTo(170);
});

test('a node refuses a new replica that does not fit into its memory', async (t) => {
  const rig = await Rig.of(t, LARGE);
  const { keyspaces } = rig.node(1).cluster;
  await rig.drive(keyspaces.create('shop', { replicas: 1 }));
  await rig.fill(140, 'shop');
  await rig.start(2, { memoryBytes: SMALL, join: '10.0.0.1' });
  await rig.drive(keyspaces.alter('shop', { replicas: 2 }));
  await rig.untilWarning(2, 'NO_ROOM_FOR_COPY', /shop.*memoryBytes/);
});

test('without a disk, values count too', async (t) => {
  const node = await startNode({ storage: 'memory', clientAddress: 'off', memoryBytes: SMALL });
  t.after(() => node.close());
  await assert.rejects(
    async () => {
      for (let key = 0; key < 100_000; key += 1) await node.put(String(key), new Uint8Array(4_000));
    },
    { code: 'NO_SPACE' },
  );
  assert.ok((node.status().shards[1]?.keys ?? Number.NaN) < 50_000);
});
