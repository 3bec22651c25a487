/** The cache of records in the memory of a whole node, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlacedCluster } from '../replicas/testing/placed-cluster.js';

const MIB = 1024 * 1024;

test('the cache gives way to keys before the node warns, and returns after deletes, also while default is alone', async (t) => {
  const cluster = await PlacedCluster.of(t, { nodes: 1, node: { memoryBytes: 200 * MIB } });
  const { kv } = cluster.node(1);
  const key = Buffer.from('read');
  await cluster.drive(kv.put(key, key));
  const used = async (): Promise<number[]> => {
    await cluster.pass(1_000);
    cluster.replica(1, 1)?.machine?.limitRing(Number.POSITIVE_INFINITY, 0);
    assert.deepEqual(Buffer.from((await cluster.drive(kv.get(key))).kv?.value ?? []), key);
    const text = await cluster.node(1).metricsText();
    return [
      /used_bytes\{part="cache"\} (\d+)/,
      /used_bytes\{part="data"\} (\d+)/,
      /limit_bytes\{part="data"\} (\d+)/,
    ].map((pattern) => Number(pattern.exec(text)?.[1]));
  };
  const [first, , limit = 0] = await used();
  let [cache, data] = [first, 0];
  assert.equal(cache, 1.25 * MIB);
  const longKeys: Buffer[] = [];
  for (; cache !== 0; [cache, data = 0] = await used()) {
    const more = Array.from({ length: 300 }, (_, at) => Buffer.from(`${longKeys.length + at}/`.padEnd(2_000, 'k')));
    await cluster.drive(Promise.all(more.map((each) => kv.put(each, key))));
    longKeys.push(...more);
  }
  assert.ok(data < 0.8 * limit && data > 0.5 * limit, `${data} of ${limit}`);
  for (const each of longKeys.slice(0, 1_000)) await cluster.drive(kv.delete(each));
  const { revision } = await cluster.drive(kv.put(key, key));
  await cluster.drive(kv.compact(revision));
  await cluster.pass(5_000);
  assert.equal((await used())[0], 1.25 * MIB);
});
