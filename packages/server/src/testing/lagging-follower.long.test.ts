/**
 * Followers that lag further than the leader's memory reaches, and replicas that apply entries that are no longer in
 * memory.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import type { Env, Log } from '../env/env.js';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import { MemoryDisk } from '../env/testing/memory-disk.js';
import type { Server } from '../node/server.js';
import { startServer } from '../node/start.js';
import { NodeFailedError } from '../node/errors.js';
import type { ShardLoop } from '../shard/shard-loop.js';
import { MemoryStoreDisk } from '../storage/testing/memory-store-disk.js';
import { defaultShardOf, startCluster, type TestCluster } from './cluster.js';

const WINDOW_BYTES = 16 * 1024;
const value = 'v'.repeat(1000);
const PUTS = 300;

interface Setup {
  readonly cluster: TestCluster;
  readonly env: Env;
  readonly disk: MemoryDisk;
  readonly loops: ShardLoop[];
  readonly said: string[];
}

/** Three nodes on one simulated disk, with small log windows. */
async function setup(options: object = {}): Promise<Setup> {
  const disk = new MemoryDisk();
  const said: string[] = [];
  const log: Log = { ...silentLog, info: (message) => said.push(message), child: () => log };
  const env: Env = { ...createRealEnv({ log }), disk };
  const loops: ShardLoop[] = [];
  const deps = { env, storeKind: new MemoryStoreDisk(), inspect: (loop: ShardLoop) => loops.push(loop) };
  const cluster = await startCluster(3, { logWindowBytes: WINDOW_BYTES, walSegmentBytes: 32 * 1024, ...options }, deps);
  return { cluster, env, disk, loops, said };
}

/** Stops a follower and writes more than fits into a window. */
async function leaveBehind({ cluster }: Setup): Promise<{ readonly leader: Server; readonly away: number }> {
  const leader = await cluster.leader();
  const away = (await cluster.followers())[0]?.status().nodeId ?? 0;
  await cluster.stop(away);
  for (let i = 0; i < PUTS; i += 1) await leader.put(`key-${i}`, value);
  return { leader, away };
}

async function caughtUp(node: Server, revision: number): Promise<void> {
  await waitFor(() => defaultShardOf(node).revision >= revision || undefined, 'the follower to catch up');
}

const snapshotsIn = (said: readonly string[]): number => said.filter((message) => /snapshot/.test(message)).length;
const windowsOf = (loops: readonly ShardLoop[]) => loops.flatMap((loop) => [...loop.all].map((replica) => replica.log));

async function readsOf(node: Server): Promise<number> {
  return Number(/^kvorum_shard_log_reads_total (\d+)$/m.exec(await node.metricsText())?.[1]);
}

test('a follower that lags further than memory reaches gets entries from disk, and no snapshot', async () => {
  const all = await setup();
  const { cluster, loops, said } = all;
  try {
    const { leader, away } = await leaveBehind(all);
    for (const log of windowsOf(loops)) assert.ok(log.bytesInMemory <= WINDOW_BYTES, `${log.bytesInMemory} bytes`);
    assert.equal(await readsOf(leader), 0, 'what is applied at once is never read back');
    const back = await cluster.start(away);
    await caughtUp(back, PUTS + 1);
    assert.ok((await readsOf(leader)) > 0);
    assert.equal(snapshotsIn(said), 0);
    assert.equal((await back.get('key-0')).kv?.version, 1);
    for (const log of windowsOf(loops)) assert.ok(log.bytesInMemory <= WINDOW_BYTES, `${log.bytesInMemory} bytes`);
  } finally {
    await cluster.close();
  }
});

test('a restarted leader sends entries from disk that it never had in memory', async () => {
  const all = await setup();
  const { cluster, said } = all;
  try {
    const { away } = await leaveBehind(all);
    const others = [...cluster.nodes.keys()];
    for (const id of others) await cluster.stop(id);
    for (const id of others) await cluster.start(id);
    await cluster.leader();
    const back = await cluster.start(away);
    await caughtUp(back, PUTS + 1);
    assert.equal(snapshotsIn(said), 0);
  } finally {
    await cluster.close();
  }
});

test('a read by a leader that loses its leadership has no effect, and the follower catches up', async () => {
  const all = await setup();
  const { cluster, disk } = all;
  let release = (): void => undefined;
  try {
    const { leader, away } = await leaveBehind(all);
    const { nodeId } = leader.status();
    release = disk.faults.stall({ operation: 'read', path: `node-${nodeId}/wal`, count: 1000 });
    const back = await cluster.start(away);
    await waitFor(() => (defaultShardOf(back).leader === nodeId ? true : undefined), 'the follower to be seen');
    await leader.put('while it waits', 'x');
    const loop = all.loops.find((one) => one.shard(1)?.isLeader === true);
    loop?.shard(1)?.handOver();
    await waitFor(() => (defaultShardOf(leader).role === 'leader' ? undefined : true), 'another leader');
    await caughtUp(back, PUTS + 2);
    release();
    await (await cluster.leader()).put('after', 'x');
    await caughtUp(leader, PUTS + 3);
    assert.equal(leader.status().state, 'running');
  } finally {
    release();
    await cluster.close();
  }
});

test('a follower whose entries are freed during the read gets a snapshot', async () => {
  const all = await setup({ logRetainBytes: 128 * 1024, logRetainBytesNode: 256 * 1024 });
  const { cluster, disk, said } = all;
  let release = (): void => undefined;
  try {
    const leader = await cluster.leader();
    const away = (await cluster.followers())[0]?.status().nodeId ?? 0;
    await cluster.stop(away);
    for (let i = 0; i < 60; i += 1) await leader.put(`key-${i}`, value);
    release = disk.faults.stall({ operation: 'read', path: `node-${leader.status().nodeId}/wal`, count: 1000 });
    const back = await cluster.start(away);
    await waitFor(() => (defaultShardOf(back).leader === undefined ? undefined : true), 'the follower to be seen');
    for (let i = 0; i < PUTS; i += 1) await leader.put(`more-${i}`, value);
    await waitFor(() => (defaultShardOf(leader).flushedIndex > 300 ? true : undefined), 'a flush');
    release();
    await caughtUp(back, 60 + PUTS + 1);
    assert.ok(snapshotsIn(said) > 0);
    assert.equal(leader.status().state, 'running');
  } finally {
    release();
    await cluster.close();
  }
});

test('a write through a follower that is installing a snapshot gets its result afterwards', async () => {
  const all = await setup({ logRetainBytes: 32 * 1024, electionTimeoutMs: 1_000 });
  const { cluster, disk, loops } = all;
  let release: (() => void) | undefined;
  try {
    const { away } = await leaveBehind(all);
    for (const node of cluster.nodes.values()) {
      await waitFor(() => defaultShardOf(node).flushedIndex > PUTS || undefined, 'a flush');
    }
    const hit = (name: string): void => {
      if (name !== 'snapshotBeforeRecord') return;
      release ??= disk.faults.stall({ operation: 'append', path: `node-${away}/wal`, count: 1000 });
    };
    const deps = cluster.depsOf(away);
    cluster.depsOf = () => ({ ...deps, env: { ...all.env, failpoints: { hit } } });
    const back = await cluster.start(away);
    const resume = await waitFor(() => release, 'the install to begin');
    const replica = loops.at(-1)?.shard(1);
    const answered = waitFor(() => replica?.proposer.placed.commands === 1 || undefined, "the leader's answer");
    const [{ version }] = await Promise.all([
      back.put('during the install', 'x'),
      answered.then(() => {
        assert.equal(replica?.machine, undefined);
        resume();
      }),
    ]);
    assert.equal(version, 1);
  } finally {
    release?.();
    await cluster.close();
  }
});

test('a leader that cannot read its log stops, and the others continue', async () => {
  const all = await setup();
  const { cluster, disk } = all;
  try {
    const { leader, away } = await leaveBehind(all);
    const { nodeId } = leader.status();
    disk.faults.fail({ operation: 'read', path: `node-${nodeId}/wal` }, 'EIO');
    const back = await cluster.start(away);
    await assert.rejects(leader.closed, (error) => error instanceof NodeFailedError && error.kind === 'disk');
    cluster.nodes.delete(nodeId);
    await caughtUp(back, PUTS + 1);
    await back.put('after', 'x');
  } finally {
    await cluster.close();
  }
});

test('entries committed but not applied before a stop are applied from disk if they do not fit into memory', async () => {
  const disk = new MemoryDisk();
  const env: Env = { ...createRealEnv({ log: silentLog }), disk };
  const options = { dataDir: 'data', clientAddress: 'off', diskReserveBytes: 0, logWindowBytes: 4096 } as const;
  // Nothing is ever flushed: the log has everything.
  const flushPolicy = { rows: 1e9, bytes: 1e9, ageMsMax: 1e9 };
  const node = await startServer(options, { env, storeKind: new MemoryStoreDisk(), flushPolicy });
  // More than is applied at once.
  const large = 'v'.repeat(100_000);
  for (let i = 0; i < 80; i += 1) await node.put(`key-${i}`, large);
  await node.put('last', 'x');
  const left = disk.copy();
  const again = await startServer(options, {
    env: { ...env, disk: left },
    storeKind: new MemoryStoreDisk(),
    flushPolicy,
  });
  await again.ready();
  assert.equal((await again.get('key-0')).kv?.version, 1);
  assert.equal(defaultShardOf(again).revision, 82);
  assert.ok((await readsOf(again)) > 0);
  await Promise.all([node.close(), again.close()]);
});
