import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { FakeCluster } from '../cluster/testing/fake-cluster.js';
import { createNodeMetrics } from '../env/node-metrics.js';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { MemoryDisk } from '../env/testing/memory-disk.js';
import { DEFAULT_SHARD } from '../registry/placement.js';
import { createExecute, DEFAULT_KEYSPACE } from '../service/execute.js';
import { noChecks } from '../service/authorizer.js';
import { defaultLimits } from '../service/request-limits.js';
import { createKv } from '../service/kv-facade.js';
import { planMemory } from '../shard/memory-plan.js';
import { NodeBudget } from '../shard/node-budget.js';
import type { ShardLoop } from '../shard/shard-loop.js';
import { FreeSpace } from '../storage/free-space.js';
import { ServedShards } from './served-shards.js';
import { startServer } from './start.js';

const key = new TextEncoder().encode('a');

/** Keyspaces with a clock of their own, on the shards of a real node. Two of three voters report a full disk. */
async function keyspacesOfNode(t: TestContext) {
  const loops: ShardLoop[] = [];
  const node = await startServer({ storage: 'memory', clientAddress: 'off' }, { inspect: (loop) => loops.push(loop) });
  t.after(() => node.close());
  await node.ready();
  const [loop] = loops;
  assert.ok(loop !== undefined);
  const clock = new ManualClock();
  const cluster = new FakeCluster([1, 2, 3]);
  cluster.full.add(2).add(3);
  const served = new ServedShards({
    getAfterDamage: () => assert.fail('nothing is damaged'),
    budget: new NodeBudget(assert.fail, { ageFactor: 1 }, planMemory({}, { memoryBytes: 'auto', storage: 'memory' })),
    spaceGuard: { knowsFullNode: false },
    space: new FreeSpace(new MemoryDisk(), { diskReserveBytes: 0, walSegmentBytes: 0 }),
    faults: { unconnectedMs: () => 0 },
    env: { ...createRealEnv({ log: silentLog }), clock },
    options: {
      storage: 'memory',
      diskReserveBytes: 1,
      electionTimeoutMs: 700,
      requestTimeoutMs: 5_000,
      walSegmentBytes: 0,
    },
    loop,
    metrics: createNodeMetrics(),
    storage: { nodeLog: { isNoSpace: false }, unusedBytes: () => 0 },
    fail: assert.ifError,
    cluster: cluster.partsOf(1),
    members: async () => (await cluster.service(1).members()).members,
    rights: { forBackup: () => undefined, markForBackup: () => undefined },
    membership: { readRefusal: () => undefined, writeRefusal: () => undefined, settings: () => Promise.resolve({}) },
  });
  const kv = createKv(
    createExecute({
      authorizer: noChecks,
      limits: defaultLimits,
      findService: () => served.ofShard(DEFAULT_SHARD)?.service,
    }),
  );
  return { clock, served, kv };
}

test('closing a keyspace cancels its timers and ends its watches', async (t) => {
  const { clock, served, kv } = await keyspacesOfNode(t);
  const keyspace = served.open(DEFAULT_KEYSPACE, DEFAULT_SHARD);
  // A short list would need no timer.
  await kv.put(key, new Uint8Array(100_000));
  served.start();
  assert.equal(clock.timerCount, 1, 'the checks of all shards');
  assert.match((await keyspace.voterSpace.explain()) ?? '', /almost full/);
  await kv.list();
  assert.equal(clock.timerCount, 2, 'the limit of a list that is not read');
  const { batches } = await kv.watch({ key });
  assert.equal(keyspace.service.hub.size, 1);

  served.close(DEFAULT_SHARD);
  await assert.rejects(batches[Symbol.asyncIterator]().next(), { code: 'STOPPED' });
  assert.equal(keyspace.service.hub.size, 0);
  assert.equal(clock.timerCount, 1);
  served.stop();
  assert.equal(clock.timerCount, 0);
});

test('requests find a keyspace while it is open, and it can be opened again', async (t) => {
  const { served, kv } = await keyspacesOfNode(t);
  await assert.rejects(kv.get(key), { code: 'KEYSPACE_NOT_FOUND' });
  const first = served.open(DEFAULT_KEYSPACE, DEFAULT_SHARD);
  assert.throws(() => served.open(DEFAULT_KEYSPACE, DEFAULT_SHARD), /opened once/);
  assert.equal(served.ofShard(DEFAULT_SHARD), first);
  const { revision } = await kv.put(key, key);

  served.close(DEFAULT_SHARD);
  assert.deepEqual(served.all, []);
  await assert.rejects(kv.get(key), { code: 'KEYSPACE_NOT_FOUND' });

  served.open(DEFAULT_KEYSPACE, DEFAULT_SHARD);
  assert.equal((await kv.get(key)).revision, revision);
});
