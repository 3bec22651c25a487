/** Requests through a node without a replica, on a line of 20 Mbit/s, in virtual time. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type * as Kv from '../service/kv-service.js';
import { WINDOW_MS } from '../transport/flow-control.js';
import { bytes, RequestRig } from './testing/sharded-rig.js';

const MIB = 1024 * 1024;
const BYTES_PER_MS = 2500;
const KEY = bytes('k');
const LARGE = new Uint8Array(MIB).fill(7);
const WAIT = { timeoutMs: 25_000 };

/** Returns two keyspaces whose only replica is on one node, as the other node serves them. */
async function setUp(t: TestContext) {
  const rig = new RequestRig({ nodes: 2 });
  await rig.serve(t);
  for (const name of ['a', 'b', 'c']) await rig.drive(rig.node(1).cluster.keyspaces.create(name, { replicas: 1 }));
  await rig.pass(300);
  const elsewhere = (id: number): Kv.KvService[] =>
    ['a', 'b', 'c']
      .filter((name) =>
        rig
          .node(id)
          .status()
          .shards.every(({ keyspace }) => keyspace !== name),
      )
      .map((name) => rig.node(id).keyspace(name));
  const [busy, other] = rig.ids.map(elsewhere).find(({ length }) => length >= 2) ?? [];
  assert.ok(busy !== undefined && other !== undefined);
  await rig.drive(Promise.all([busy.put(KEY, LARGE), other.put(KEY, KEY)]));
  Object.assign(rig.network, { delayMs: 20, bytesPerMs: BYTES_PER_MS });
  // The window of the fast line shrinks meanwhile.
  await rig.pass(20_000);
  return { rig, busy, other };
}

const times = <T>(length: number, call: () => Promise<T>): Promise<T[]> => Promise.all(Array.from({ length }, call));

/** Each load resolves with the values that it has moved. */
const loads: Record<string, (kv: Kv.KvService) => Promise<(Uint8Array | undefined)[]>> = {
  'large writes': (kv) => times(12, () => kv.put(KEY, LARGE, WAIT).then(() => LARGE)),
  'more large reads than may wait': (kv) => times(24, async () => (await kv.get(KEY, WAIT)).kv?.value),
  'a large event for many watches': async (kv) => {
    const watches = await times(12, () => kv.watch({}));
    await kv.put(KEY, LARGE, WAIT);
    const batches = await Promise.all(watches.map(({ batches }) => batches[Symbol.asyncIterator]().next()));
    return batches.map((batch) => (batch.done === true ? undefined : batch.value.events[0]?.kv.value));
  },
};

for (const [name, load] of Object.entries(loads)) {
  test(`${name} fill the line, and do not hold up another shard`, async (t) => {
    const { rig, busy, other } = await setUp(t);
    const startMs = rig.clock.nowMs();
    let tookMs: number | undefined;
    const loading = load(busy).finally(() => (tookMs = rig.clock.nowMs() - startMs));
    const waits: number[] = [];
    while (tookMs === undefined) {
      const sinceMs = rig.clock.nowMs();
      await rig.drive<unknown>(waits.length % 2 === 0 ? other.get(KEY) : other.put(KEY, KEY));
      waits.push(rig.clock.nowMs() - sinceMs);
    }
    const values = await loading;
    for (const value of values) assert.equal(Buffer.compare(value ?? KEY, LARGE), 0);
    assert.ok(Math.max(...waits) < 2 * WINDOW_MS, `a call took ${Math.max(...waits)} ms`);
    assert.ok(tookMs < (1.05 * (values.length + 1) * MIB) / BYTES_PER_MS + 600, `the load took ${tookMs} ms`);
  });
}
