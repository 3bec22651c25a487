import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requireEqualReplicas, requireSameNodes } from './verify.mjs';
import { Ledger } from './workload/ledger.mjs';

const ids = [1, 2, 3];
const replica = { shard: 1, keyspace: 'default', appliedIndex: 7, lastIndex: 7, chainHash: 'a', contentHash: 'b' };

/** Each call of `statuses` shows the next of `changes` on the node `changed`. */
function clusterWith(changed, changes) {
  const statusOf = (id) => ({
    nodeId: id,
    state: 'running',
    shards: [replica],
    ...(id === changed && changes.shift()),
  });
  return { ids, statuses: async () => new Map(ids.map((id) => [id, statusOf(id)])) };
}

for (const id of ids) {
  test(`replicas are not compared until node ${id} shows its shards`, async () => {
    const ledger = new Ledger();
    const cluster = clusterWith(id, [{ shards: [] }, { shards: [{ ...replica, contentHash: 'c' }] }]);
    assert.equal(await requireEqualReplicas(cluster, ledger), undefined);
    assert.deepEqual([...ledger.problems.keys()], ['diverged']);
  });

  test(`it is a problem if node ${id} comes back with another id`, async () => {
    const ledger = new Ledger();
    await requireSameNodes(clusterWith(id, [{ nodeId: 4 }]), ledger);
    assert.deepEqual(Object.fromEntries(ledger.problems), {
      repaired: { count: 1, texts: [`node ${id} gave up its data, and is now node 4`] },
    });
  });
}

const compacted = (change) => ({ shards: [{ ...replica, compactRevision: 5, ...change }] });

test('replicas are equal if one only finishes its compaction later', async () => {
  const ledger = new Ledger();
  const cluster = clusterWith(2, [compacted({ contentHash: 'd' }), compacted({ contentHash: 'c' })]);
  assert.equal(await requireEqualReplicas(cluster, ledger), 'b');
  assert.ok(ledger.isClean);
});

test('a compaction excuses no other chain, no corruption, and no content that stays different', async () => {
  for (const changes of [
    [compacted({ chainHash: 'c' })],
    [compacted({ contentHash: 'c', corruption: 'other content' })],
    Array.from({ length: 1000 }, () => compacted({ contentHash: 'c' })),
  ]) {
    const ledger = new Ledger();
    assert.equal(await requireEqualReplicas(clusterWith(2, changes), ledger), undefined);
    assert.deepEqual([...ledger.problems.keys()], ['diverged']);
  }
});
