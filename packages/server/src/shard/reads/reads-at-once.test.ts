/** When a replica may read without a round of heartbeats or a turn of the loop: whole nodes, in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { DEFAULT_SHARD } from '../../registry/placement.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { change, MemberCluster } from '../../testing/membership/member-cluster.js';
import { READS_AT_ONCE_MAX, READS_AT_ONCE_MS, ReadsAtOnce } from './reads-at-once.js';

/** Node 1 is the only member, and has the key `k`. */
async function oneVoter(t: TestContext, nodes: number, seed = 1) {
  const cluster = new MemberCluster({ nodes, seed, first: { voters: [1] } });
  t.after(() => cluster.end());
  await cluster.start();
  await cluster.put(1, 'k', 'old');
  const readsAtOnce = (id: number): boolean => cluster.loop(id).requests(DEFAULT_SHARD).mayReadAtOnce();
  const read = async (id: number): Promise<string> => {
    const { kv } = await cluster.drive(cluster.node(id).kv.get(Buffer.from('k')));
    return Buffer.from(kv?.value ?? []).toString();
  };
  return { cluster, readsAtOnce, read };
}

test('a turn has a limited number of reads, and a limited time for them', () => {
  let nowMs = 0;
  const deferred: (() => void)[] = [];
  const clock = Object.assign(new ManualClock(), {
    nowMs: () => nowMs,
    defer: (run: () => void) => deferred.push(run),
  });
  const reads = new ReadsAtOnce(clock);
  const taken = Array.from({ length: READS_AT_ONCE_MAX + 2 }, () => reads.take());
  assert.deepEqual([taken.lastIndexOf(true), taken.indexOf(false)], [READS_AT_ONCE_MAX - 1, READS_AT_ONCE_MAX]);
  assert.equal(deferred.length, 1);
  deferred.pop()?.();
  const byTime = [100, 100 + READS_AT_ONCE_MS - 0.1, 100 + READS_AT_ONCE_MS].map((atMs) => {
    nowMs = atMs;
    return reads.take();
  });
  assert.deepEqual(byTime, [true, true, false]);
});

test('the only voter reads at once, also beside a learner, but no longer with a second voter', async (t) => {
  const { cluster, readsAtOnce, read } = await oneVoter(t, 2);
  for (const [text, atOnce] of [
    ['~2', [true, false]],
    ['+2', [false, false]],
    ['~1', [false, true]],
  ] as const) {
    await cluster.change(change(text));
    await cluster.settle();
    assert.deepEqual([1, 2].map(readsAtOnce), atOnce, text);
    assert.deepEqual([await read(1), await read(2)], ['old', 'old']);
  }
});

test('a node that was the only voter returns no old value when the later voters go on without it', async (t) => {
  const { cluster, read } = await oneVoter(t, 3);
  assert.equal(await read(1), 'old');
  for (const text of ['+2', '+3']) await cluster.change(change(text));
  await cluster.settle();
  for (const other of [2, 3]) cluster.cutLink(1, other);
  // It still believes that it leads.
  assert.ok(cluster.replica(1).isLeader);
  await assert.rejects(read(1), { code: /TIMEOUT|UNAVAILABLE/ });
  await cluster.put(2, 'k', 'new');
  await assert.rejects(read(1), { code: /TIMEOUT|UNAVAILABLE/ });
});

test('after a crash, a read waits for the writes whose commit index was lost', async (t) => {
  let momentsBehind = 0;
  for (let seed = 1; seed <= 5; seed += 1) {
    const { cluster, read } = await oneVoter(t, 1, seed);
    await cluster.put(1, 'k', 'new');
    const written = cluster.replica(1).machine?.appliedIndex ?? assert.fail();
    cluster.machine(1).kill();
    const life = cluster.machine(1).start();
    for (let moments = 0; life.node === undefined || cluster.leader() === undefined; moments += 1) {
      assert.ok(moments < 100_000, 'the node does not start');
      await cluster.moments(1);
      const replica = life.shards?.shard(DEFAULT_SHARD);
      if (replica?.machine === undefined || replica.machine.appliedIndex >= written) continue;
      momentsBehind += 1;
      assert.equal(life.shards?.requests(DEFAULT_SHARD).mayReadAtOnce(), false);
    }
    assert.equal(await read(1), 'new');
  }
  assert.ok(momentsBehind > 0, 'the state never lacked the write');
});
