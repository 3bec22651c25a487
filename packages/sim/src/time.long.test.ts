/** What outages, stops, restores and wrong wall clocks do to the time that a key and a lease have left. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { KvService, ReadOptions } from '@kvorum/server/internal/service/kv-service.js';
import { DEFAULT_SHARD } from '@kvorum/server/internal/registry/placement.js';
import { hubCuts } from './faults/network-faults.js';
import type { Machine } from './machine/machine.js';
import { STAGED_ELECTION_TIMEOUT_MS, StagedCluster } from './testing/staged-cluster.js';

const HOUR_MS = 3_600_000;
const KEY_TTL_MS = 600_000;
const LEASE_MS = 8_000;
const LEASE = 7n;
/** What a cold start may add to the life of a key. */
const START_MS = 400;
const bytes = (text: string): Uint8Array => Buffer.from(text);

/** A cluster with the key `long`, the key `code` that lives for 5 s, and a lease. */
class Scene {
  readonly staged: StagedCluster;
  #putMs = 0;

  private constructor(staged: StagedCluster) {
    this.staged = staged;
  }

  static async begin(t: TestContext, nodes: number): Promise<Scene> {
    const scene = new Scene(await StagedCluster.form(1, { nodes, quietAfterTicks: 10 }));
    t.after(() => scene.staged.close());
    await scene.staged.run(1_000);
    scene.#putMs = scene.staged.nowMs;
    await scene.call((kv) => kv.put(bytes('long'), bytes(''), { ttlMs: KEY_TTL_MS }));
    await scene.call((kv) => kv.put(bytes('code'), bytes(''), { ttlMs: 5_000 }));
    await scene.call((kv) => kv.grantLease(LEASE_MS, LEASE));
    return scene;
  }

  get machines(): readonly Machine[] {
    return this.staged.machines;
  }

  /** Lets time pass until the work is done. */
  async drive<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    void Promise.allSettled([work]).then(() => (isDone = true));
    assert.ok(await this.staged.until(() => isDone, 60_000));
    return work;
  }

  /** Calls a node as soon as it is up. */
  async call<T>(ask: (kv: KvService) => Promise<T>, machine = this.machines.find(({ isOn }) => isOn)): Promise<T> {
    if (machine?.node === undefined) await this.staged.until(() => machine?.node !== undefined, 10_000);
    assert.ok(machine?.node !== undefined);
    return this.drive(ask(machine.node.kv));
  }

  async hasCode(options: ReadOptions = {}, machine?: Machine): Promise<boolean> {
    return (await this.call((kv) => kv.get(bytes('code'), options), machine)).kv !== undefined;
  }

  /** Asserts that the key `long` has counted the true time, never more, and at most `lateMsMax` less. */
  async assertKeyTime(lateMsMax: number): Promise<void> {
    const { ttlMs = 0 } = await this.call((kv) => kv.get(bytes('long')));
    const lateMs = ttlMs - (this.#putMs + KEY_TTL_MS - this.staged.nowMs);
    // Times are whole milliseconds.
    assert.ok(lateMs > -1 && lateMs <= lateMsMax, `the key is ${lateMs} ms late`);
  }

  async assertLeaseLeft(leastMs: number, mostMs: number): Promise<void> {
    const { remainingMs } = await this.call((kv) => kv.getLease(LEASE, false));
    assert.ok(remainingMs >= leastMs && remainingMs <= mostMs, `the lease has ${remainingMs} ms left`);
  }

  /** Cuts the power of the machines, and starts them after `forMs`, with their wall clocks moved. */
  async restart(machines: readonly Machine[], forMs: number, jumpsMs: readonly number[] = []): Promise<void> {
    for (const machine of machines) machine.cutPower();
    await this.staged.run(forMs);
    for (const [i, machine] of machines.entries()) {
      machine.pace.wallOffsetMs += jumpsMs[i] ?? 0;
      machine.start();
    }
  }
}

const outages: Readonly<Record<string, (scene: Scene, forMs: number) => Promise<unknown>>> = {
  async 'all links are cut'({ staged }, forMs) {
    staged.cut(hubCuts(staged.machines.map(({ name }) => name)));
    await staged.run(forMs);
    staged.cluster.network.heal();
  },
  'only the leader keeps running': (scene, forMs) =>
    scene.restart(scene.staged.others(scene.staged.leader()), forMs, [HOUR_MS, HOUR_MS]),
  'only a follower keeps running': (scene, forMs) =>
    scene.restart(scene.staged.others(...scene.staged.others(scene.staged.leader()).slice(0, 1)), forMs, [
      HOUR_MS,
      HOUR_MS,
    ]),
  'all processes are suspended'({ staged }, forMs) {
    for (const { processor } of staged.machines) processor?.pause(forMs);
    return staged.run(forMs);
  },
};

for (const [name, outage] of Object.entries(outages)) {
  test(`${name}: keys count that time, leases do not`, async (t) => {
    const scene = await Scene.begin(t, 3);
    await scene.staged.run(3_000);
    await outage(scene, 30_000);
    assert.equal(await scene.hasCode(), false);
    await scene.assertLeaseLeft(5_000 - STAGED_ELECTION_TIMEOUT_MS, 5_000);
    await scene.assertKeyTime(50);
  });
}

test('a single node that is suspended keeps its leases', async (t) => {
  const scene = await Scene.begin(t, 1);
  scene.machines[0]?.processor?.pause(30_000);
  await scene.staged.run(30_000);
  await scene.call((kv) => kv.keepLease(LEASE));
  await scene.assertKeyTime(50);
});

test('a key that is written during an outage gets its whole ttl', async (t) => {
  const scene = await Scene.begin(t, 1);
  scene.machines[0]?.processor?.pause(30_000);
  await scene.staged.run(29_999);
  await scene.call((kv) => kv.put(bytes('code'), bytes(''), { ttlMs: 5_000 }));
  await scene.staged.run(4_900);
  assert.equal(await scene.hasCode(), true);
});

test('frequent changes of the leader do not keep a lease alive', async (t) => {
  const scene = await Scene.begin(t, 3);
  const { staged } = scene;
  for (const untilMs = staged.nowMs + LEASE_MS + 200; staged.nowMs < untilMs; await staged.run(70)) {
    const leader = staged.leader();
    const transfer = leader.shards
      ?.requests(DEFAULT_SHARD)
      .transferLeader(staged.others(leader)[0]?.nodeId ?? 0, 1_000);
    assert.equal((await scene.drive(Promise.resolve(transfer)))?.kind, 'transferred');
  }
  await assert.rejects(
    scene.call((kv) => kv.keepLease(LEASE)),
    { code: 'LEASE_NOT_FOUND' },
  );
});

test('a rolling restart of an idle cluster counts all time, and no wall clock', async (t) => {
  const scene = await Scene.begin(t, 3);
  for (const machine of [...scene.machines, ...scene.machines]) {
    await scene.restart([machine], 3_000, [HOUR_MS]);
    await scene.hasCode({}, machine);
  }
  await scene.assertKeyTime(50);
});

for (const nodes of [1, 3]) {
  test(`cold starts count their time for keys, each once, and none for leases (${nodes} nodes)`, async (t) => {
    const scene = await Scene.begin(t, nodes);
    await scene.staged.run(3_000);
    for (const starts of [1, 2, 3]) {
      await scene.restart(scene.machines, 60_000);
      assert.equal(await scene.hasCode(), false);
      await scene.assertKeyTime(starts * START_MS);
      await scene.assertLeaseLeft(4_500, 5_000 + LEASE_MS / 4);
    }
  });

  test(`wall clocks that jump while the nodes run count neither then nor at the next start (${nodes} nodes)`, async (t) => {
    const scene = await Scene.begin(t, nodes);
    for (const jumpMs of [HOUR_MS, -5 * HOUR_MS]) {
      for (const { pace } of scene.machines) pace.wallOffsetMs += jumpMs;
      await scene.staged.run(200);
      await scene.restart(scene.machines, 10_000);
      await scene.assertKeyTime(2 * START_MS);
    }
  });

  test(`a power cut at any moment of a cold start counts no time twice (${nodes} nodes)`, async (t) => {
    const scene = await Scene.begin(t, nodes);
    const leads = (): boolean => scene.machines.some((machine) => scene.staged.leads(machine));
    for (let afterMs = 0; afterMs < 12; afterMs += 0.5) {
      await scene.restart(scene.machines, 10_000);
      await scene.staged.until(leads, 10_000);
      await scene.staged.run(afterMs);
    }
    await scene.assertKeyTime(24 * START_MS);
  });
}

for (const jumpMs of [HOUR_MS, -HOUR_MS]) {
  test(`one wall clock that is off by ${jumpMs} ms at a cold start changes nothing, whichever it is`, async (t) => {
    const scene = await Scene.begin(t, 3);
    for (const wrong of scene.machines) {
      await scene.restart(
        scene.machines,
        20_000,
        scene.machines.map((machine) => (machine === wrong ? jumpMs : 0)),
      );
      await scene.assertKeyTime(3 * START_MS);
      // Until it has stored a new reading, that node would be a second one with a wrong clock.
      await scene.staged.run(200);
    }
  });
}

test('a voter that was stopped long before the others does not add its time', async (t) => {
  const scene = await Scene.begin(t, 3);
  const [early, other, never] = scene.machines;
  assert.ok(early !== undefined && other !== undefined && never !== undefined);
  early.cutPower();
  await scene.staged.run(100_000);
  never.cutPower();
  await scene.restart([early, other], 20_000);
  await scene.assertKeyTime(START_MS);
});

test('a majority of wall clocks that are ahead at a cold start ends keys early, but no lease', async (t) => {
  const scene = await Scene.begin(t, 1);
  await scene.restart(scene.machines, 1, [HOUR_MS]);
  assert.equal((await scene.call((kv) => kv.count({}))).count, 0);
  await scene.assertLeaseLeft(LEASE_MS - 100, LEASE_MS);
});

const firstCalls: Readonly<Record<string, (kv: KvService) => Promise<number>>> = {
  count: async (kv) => (await kv.count({ prefix: bytes('z') })).count,
  'serializable count': async (kv) => (await kv.count({ prefix: bytes('z'), consistency: 'serializable' })).count,
  'serializable get': async (kv) =>
    (await kv.get(bytes('z'), { consistency: 'serializable' })).kv === undefined ? 0 : 1,
  delete: async (kv) => (await kv.delete(bytes('z'))).deleted,
};

for (const [name, ask] of Object.entries(firstCalls)) {
  test(`the first ${name} after a cold start finds none of many expired keys, on any node`, async (t) => {
    const scene = await Scene.begin(t, 3);
    const keys = Array.from({ length: 4_500 }, (_, n) => bytes(`k${n}`));
    await scene.call((kv) => Promise.all(keys.map((key) => kv.put(key, bytes(''), { ttlMs: 10_000 }))));
    await scene.call((kv) => kv.put(bytes('z'), bytes(''), { ttlMs: 20_000 }));
    await scene.staged.run(1_000);
    await scene.restart(scene.machines, 30_000);
    await scene.staged.until(() => scene.machines.every(({ node }) => node !== undefined), 10_000);
    const answers = scene.machines.flatMap(({ node }) => (node === undefined ? [] : [ask(node.kv)]));
    assert.deepEqual(await scene.drive(Promise.all(answers)), [0, 0, 0]);
  });
}

test('a node that starts alone answers serializable reads, except of keys that its wall clock calls expired', async (t) => {
  const scene = await Scene.begin(t, 3);
  const { revision } = await scene.call((kv) => kv.get(bytes('code')));
  await scene.staged.run(1_000);
  for (const machine of scene.machines) machine.cutPower();
  await scene.restart(scene.machines.slice(0, 1), 30_000);
  const consistency = 'serializable';
  assert.equal((await scene.call((kv) => kv.count({ prefix: bytes('long'), consistency }))).count, 1);
  await assert.rejects(scene.hasCode({ consistency }), { code: 'TIMEOUT', message: /or read at a revision/ });
  assert.equal(await scene.hasCode({ consistency, revision }), true);
});

test('a restore counts the time since the backup, and that in which the shard was idle before', async (t) => {
  const scene = await Scene.begin(t, 3);
  await scene.staged.run(1_900);
  const backup = await scene.call(async (kv) => {
    const chunks: Uint8Array[] = [];
    for await (const chunk of (await kv.backup({})).chunks) chunks.push(chunk.slice());
    return chunks;
  });
  for (const machine of scene.machines) machine.leaveCluster();
  await scene.staged.run(100_000);
  for (const machine of scene.machines) await scene.drive(machine.restore(backup));
  await scene.restart(scene.machines, 1);
  assert.equal(await scene.hasCode(), false);
  await scene.assertKeyTime(START_MS);
  await scene.assertLeaseLeft(LEASE_MS - 2_000, LEASE_MS);
});
