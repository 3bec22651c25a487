import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { messagesOf } from './warnings.js';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import { MemoryDisk } from '../env/testing/memory-disk.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import type { Server } from '../node/server.js';
import { startServer } from '../node/start.js';
import type { FirstMembers } from '../node/start-deps.js';
import { DEFAULT_SHARD } from '../registry/placement.js';
import type { ComparisonCadence } from '../shard/state-comparison/state-comparison.js';
import { MemoryStoreDisk } from '../storage/testing/memory-store-disk.js';
import type { StoreKind } from '../storage/revision-store.js';
import { defaultShardOf, startCluster, type TestCluster } from './cluster.js';
import { misreadPut } from './misread.js';

const often: ComparisonCadence = { entries: 20, ms: 100 };

/**
 * Each of the nodes in `masks` gets one value wrong, each differently, after `corrupt` was called; again when it
 * reapplies that entry.
 */
class Corrupter {
  readonly #masks: ReadonlyMap<number, number>;
  #isOn = false;
  readonly #hits = new Map<number, number>();

  constructor(nodes: readonly number[], mask?: number) {
    this.#masks = new Map(nodes.map((node) => [node, mask ?? node]));
  }

  corrupt(): void {
    this.#isOn = true;
  }

  depsOf(node: number, comparison: ComparisonCadence) {
    const mask = this.#masks.get(node);
    if (mask === undefined) return { comparison };
    const misread = (shard: number, entry: Uint8Array, index: number): Uint8Array => {
      const hit = this.#hits.get(node);
      if (!this.#isOn || shard !== DEFAULT_SHARD || (hit !== undefined && hit !== index)) return entry;
      const misreadEntry = misreadPut(entry, mask);
      if (misreadEntry === undefined) return entry;
      this.#hits.set(node, index);
      return misreadEntry;
    };
    return { comparison, misread };
  }
}

/** All vote, and the cluster does not manage its members: otherwise a corrupt node would stop, to join anew. */
function allVote(size: number): FirstMembers {
  return { voters: Array.from({ length: size }, (_, at) => at + 1) };
}

async function corruptCluster(
  size: number,
  wrong: readonly number[],
  run: (cluster: TestCluster, corrupter: Corrupter) => Promise<void>,
  options: { readonly mask?: number; readonly comparison?: ComparisonCadence; readonly logRetainBytes?: number } = {},
): Promise<void> {
  const { mask, comparison = often, logRetainBytes = 1 << 20 } = options;
  const corrupter = new Corrupter(wrong, mask);
  const cluster = await startCluster(size, { logRetainBytes }, (id) => {
    return { ...corrupter.depsOf(id, comparison), firstMembers: allVote(size) };
  });
  try {
    await run(cluster, corrupter);
  } finally {
    await cluster.close();
  }
}

function nodeOf(cluster: TestCluster, id: number): Server {
  const node = cluster.nodes.get(id);
  assert.ok(node !== undefined, `node ${id} runs`);
  return node;
}

const isCorrupt = (node: Server): boolean => defaultShardOf(node).corruption !== undefined;

async function isStopped(node: Server): Promise<void> {
  await waitFor(() => (isCorrupt(node) ? true : undefined), 'a corrupt replica to stop');
  await assert.rejects(node.get('key'), { code: 'CORRUPT' });
  await assert.rejects(node.get('key', { consistency: 'serializable' }), { code: 'CORRUPT' });
  await assert.rejects(node.put('key', 'x'), { code: 'CORRUPT', details: { mayHaveHappened: false } });
  await assert.rejects(node.list(), { code: 'CORRUPT' });
  await assert.rejects(node.kv.backup({ consistency: 'serializable' }), { code: 'CORRUPT' });
  await assert.rejects(node.ready(), { code: 'CORRUPT' });
  assert.equal(node.status().isReady, false);
  assert.match(messagesOf(node.status(), 'REPLICA_CORRUPT'), /"default"/);
  assert.match(await node.metricsText(), /kvorum_shard_corrupt\{shard="1",keyspace="default"\} 1/);
}

/** Repeats a put until it succeeds, because leadership may be changing. */
async function putSoon(node: Server, value: string, key = 'key'): Promise<void> {
  for (let attempt = 0; ; attempt += 1) {
    try {
      await node.put(key, value, { timeoutMs: 2000 });
      return;
    } catch (error) {
      if (attempt === 5) throw error;
    }
  }
}

async function serves(node: Server, value: string): Promise<void> {
  await putSoon(node, value);
  assert.equal(Buffer.from((await node.get('key')).kv?.value ?? []).toString(), value);
  assert.equal(isCorrupt(node), false);
}

test('a follower with a corrupt state stops serving, also after a restart, and the others continue', async () => {
  await corruptCluster(3, [], async (cluster) => {
    const [victim, other] = await cluster.followers();
    const leader = await cluster.leader();
    assert.ok(victim !== undefined && other !== undefined);
    const id = victim.status().nodeId;
    await leader.put('key', 'before');
    const wrong = new Corrupter([id]);
    await cluster.stop(id);
    cluster.depsOf = (node) => ({ ...wrong.depsOf(node, often), firstMembers: allVote(3) });
    const restarted = await cluster.start(id);
    await restarted.ready();
    wrong.corrupt();
    await putSoon(leader, 'told wrong');
    await isStopped(restarted);
    await serves(leader, 'more');
    await serves(other, 'and more');
    await cluster.stop(id);
    await isStopped(await cluster.start(id));
    await serves(other, 'still');
    assert.match(defaultShardOf(nodeOf(cluster, id)).corruption ?? '', /differs from that of most other nodes/);
  });
});

test('a leader with a corrupt state transfers leadership and stops', async () => {
  await corruptCluster(3, [], async (cluster) => {
    const leader = await cluster.leader();
    const id = leader.status().nodeId;
    const wrong = new Corrupter([id]);
    await cluster.stop(id);
    cluster.depsOf = (node) => ({ ...wrong.depsOf(node, often), firstMembers: allVote(3) });
    const victim = await cluster.start(id);
    await victim.ready();
    await victim.cluster.transferLeader(id);
    await waitFor(() => defaultShardOf(victim).role === 'leader' || undefined, 'its leadership');
    assert.equal(await cluster.leader(), victim);
    wrong.corrupt();
    await putSoon(victim, 'told wrong');
    await isStopped(victim);
    const others = [...cluster.nodes.values()].filter((node) => node !== victim);
    for (const node of others) await serves(node, 'more');
    assert.notEqual(defaultShardOf(victim).role, 'leader');
  });
});

test('two of five with corrupt states stop, three continue', async () => {
  await corruptCluster(5, [2, 4], async (cluster, corrupter) => {
    await putSoon(nodeOf(cluster, 1), 'before');
    corrupter.corrupt();
    await putSoon(nodeOf(cluster, 1), 'told wrong');
    for (const id of [2, 4]) await isStopped(nodeOf(cluster, id));
    for (const id of [1, 3, 5]) await serves(nodeOf(cluster, id), `by ${id}`);
  });
});

test('if all replicas differ, nobody is known to be right, and all stop', async () => {
  await corruptCluster(3, [1, 2, 3], async (cluster, corrupter) => {
    await putSoon(nodeOf(cluster, 1), 'before');
    corrupter.corrupt();
    await putSoon(nodeOf(cluster, 1), 'told wrong');
    for (const id of [1, 2, 3]) await isStopped(nodeOf(cluster, id));
    assert.match(defaultShardOf(nodeOf(cluster, 1)).corruption ?? '', /no majority agrees/);
    const warnings = messagesOf(nodeOf(cluster, 1).status(), 'REPLICA_CORRUPT');
    assert.match(warnings, /cannot be repaired automatically/);
    assert.doesNotMatch(warnings, /is repaired automatically/);
  });
});

test('two voters that differ both stop', async () => {
  await corruptCluster(2, [2], async (cluster, corrupter) => {
    await putSoon(nodeOf(cluster, 1), 'before');
    corrupter.corrupt();
    await putSoon(nodeOf(cluster, 1), 'told wrong');
    for (const id of [1, 2]) await isStopped(nodeOf(cluster, id));
  });
});

test('a corrupt state replaced by a snapshot is correct again, and equal at the next comparison', async () => {
  const comparison = { entries: 1000, ms: 60_000 };
  await corruptCluster(
    3,
    [3],
    async (cluster, corrupter) => {
      await putSoon(nodeOf(cluster, 1), 'before');
      corrupter.corrupt();
      await putSoon(nodeOf(cluster, 1), 'told wrong');
      await waitFor(() => (valueIn(nodeOf(cluster, 3)) === undefined ? undefined : true), 'node 3 to apply');
      await cluster.stop(3);
      // Node 3 may have been the leader.
      for (let i = 0; i < 300; i += 1) await putSoon(nodeOf(cluster, 1), 'x'.repeat(1000), `more ${i}`);
      // Only flushed entries are removed from the log. With a full log, node 3 would catch up without a snapshot, and
      // stay corrupt.
      for (const id of [1, 2]) await waitFor(() => isFlushed(nodeOf(cluster, id)) || undefined, `node ${id} to flush`);
      const behind = await cluster.start(3);
      await serves(behind, 'after');
      cluster.depsOf = () => ({ comparison: often, firstMembers: allVote(3) });
      for (const id of [1, 2, 3]) {
        await cluster.stop(id);
        await (await cluster.start(id)).ready();
      }
      for (let puts = 0; (await comparisons(cluster)) < 2; puts += 1) {
        assert.ok(puts < 2000, 'states are compared');
        await putSoon(nodeOf(cluster, 1), `${puts}`);
      }
      for (const id of [1, 2, 3]) await serves(nodeOf(cluster, id), `by ${id}`);
    },
    { comparison, logRetainBytes: 32 * 1024 },
  );
});

/** Comparisons that found a quorum equal, as counted by the leaders. */
async function comparisons(cluster: TestCluster): Promise<number> {
  const texts = await Promise.all([...cluster.nodes.values()].map((node) => node.metricsText()));
  const counts = texts.map((text) => Number(/kvorum_shard_state_comparisons_total (\d+)/.exec(text)?.[1] ?? 0));
  return counts.reduce((sum, count) => sum + count, 0);
}

function isFlushed(node: Server): boolean {
  const { flushedIndex, lastIndex } = defaultShardOf(node);
  return flushedIndex === lastIndex;
}

function valueIn(node: Server): string | undefined {
  return defaultShardOf(node).revision > 2 ? 'applied' : undefined;
}

test('a read that finds a contradiction stops the replica, also after a restart', async () => {
  const disk = new MemoryDisk();
  const stores = new MemoryStoreDisk();
  let isBroken = false;
  const storeKind: StoreKind = {
    checkExisting: () => stores.checkExisting(),
    open: async (path) => {
      const store = await stores.open(path);
      const get = store.get.bind(store);
      store.get = (main, sub) => (isBroken ? undefined : get(main, sub));
      return store;
    },
  };
  const env = { ...createRealEnv({ log: silentLog }), disk, random: createSeededRandom(1) };
  const options = { dataDir: 'data', clientAddress: 'off', diskReserveBytes: 0, ringBytes: 4 << 20 } as const;
  const node = await startServer(options, { env, storeKind });
  await node.put('key', 'early');
  // Enough to remove the first record from memory.
  for (let i = 0; i < 12; i += 1) await node.put(`filler ${i}`, 'x'.repeat(512 * 1024));
  isBroken = true;
  await assert.rejects(node.get('key'), { code: 'CORRUPT' });
  await isStopped(node);
  await node.close();
  isBroken = false;
  const again = await startServer(options, { env, storeKind });
  await isStopped(again);
  await again.close();
});
