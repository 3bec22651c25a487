/**
 * Clusters created by earlier versions in different ways: they work completely, and their data directories are
 * converted to one format, whenever a node is killed.
 */
import assert from 'node:assert/strict';
import { readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import type { Failpoint } from '../env/failpoints.js';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import { MemoryNetwork } from '../env/testing/memory-network.js';
import type { Server } from './server.js';
import { type StartOptions, startServer } from './start.js';
import { decodeChecksummed } from '../storage/checksummed-file.js';
import { copyCrashImage } from '../testing/crash-image.js';
import { readFixture, unpackFiles } from '../testing/fixtures.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';

const common: StartOptions = {
  clusterName: 'fixture',
  clientAddress: 'off',
  diskReserveBytes: 0,
  walSegmentBytes: 16_384,
  heartbeatMs: 20,
  electionTimeoutMs: 200,
};
const ids = [1, 2, 3];
const peers = Object.fromEntries(ids.map((id) => [id, `10.0.0.${id}:2380`]));
/** The nodes' options in each cluster, which stay the same. */
const ways: Readonly<Record<string, readonly StartOptions[]>> = {
  alone: [{}],
  peers: ids.map((nodeId) => ({ nodeId, peers })),
  joined: ids.map((id) => ({
    peerAddress: `10.0.0.${id}:2380`,
    gossipAddress: `10.0.0.${id}:7946`,
    gossipPreset: 'local',
  })),
};
/** The steps of the conversion: two files, then the one that decides. */
const steps = /^(identity|format)/;
const STEP_COUNT = 15;

class OldCluster {
  /** The session that wrote the key `once`. */
  readonly session: number;
  readonly nodes = new Map<number, Server>();
  readonly #root: string;
  readonly #options: readonly StartOptions[];
  readonly #network = new MemoryNetwork(createRealEnv({ log: silentLog }).clock);

  private constructor(root: string, options: readonly StartOptions[], session: number) {
    this.#root = root;
    this.#options = options;
    this.session = session;
  }

  static async unpack(t: TestContext, way: string): Promise<OldCluster> {
    const root = await temporaryDirectory();
    const { session, files }: { session: number; files: Record<string, string> } = JSON.parse(
      await readFixture(`clusters/${way}.json.gz`),
    );
    await unpackFiles(root, files);
    const cluster = new OldCluster(root, ways[way] ?? [], session);
    t.after(() => cluster.close());
    return cluster;
  }

  pathOf(id: number): string {
    return join(this.#root, `${id}`);
  }

  /** @param onStep called for each step of the directory's conversion, once the node runs */
  async start(id: number, onStep: (name: Failpoint) => void = () => undefined) {
    let isUp = false;
    const failpoints = { hit: (name: Failpoint) => isUp && steps.test(name) && onStep(name) };
    const env = { ...createRealEnv({ log: silentLog }), network: this.#network.host(`10.0.0.${id}`), failpoints };
    const node = await startServer(
      { ...common, ...this.#options[id - 1], trustNetwork: true, dataDir: this.pathOf(id) },
      { env },
    );
    isUp = true;
    this.nodes.set(id, node);
    return node;
  }

  async startAll(): Promise<void> {
    await Promise.all(this.#options.map((_, at) => this.start(at + 1)));
  }

  /** Kills the node at the n-th step, with everything that it had written by then. */
  async killAt(id: number, count: number): Promise<void> {
    const rest = `${this.pathOf(id)}-${count}`;
    let hits = 0;
    await this.start(id, () => {
      hits += 1;
      if (hits !== count) return;
      copyCrashImage(this.pathOf(id), rest);
      this.#network.stopHost(`10.0.0.${id}`);
    });
    await waitFor(() => hits >= count || undefined, `step ${count} of the conversion`, { timeoutMs: 60_000 });
    await this.close(id);
    await this.replace(id, rest);
  }

  /** Makes `path` the directory of a stopped node. */
  async replace(id: number, path: string): Promise<void> {
    await rm(this.pathOf(id), { recursive: true });
    await rename(path, this.pathOf(id));
  }

  async close(...only: readonly number[]): Promise<void> {
    const ending = only.length === 0 ? [...this.nodes.keys()] : only;
    await Promise.all(ending.flatMap((id) => this.nodes.get(id)?.close() ?? []));
    for (const id of ending) this.nodes.delete(id);
  }

  /** Whether each directory has the common format, without leftovers. */
  async areOfOneFormat(): Promise<boolean> {
    for (const [at] of this.#options.entries()) {
      const { format } = decodeChecksummed('FORMAT', await readFile(join(this.pathOf(at + 1), 'FORMAT')));
      if (format !== 2 || (await readdir(this.pathOf(at + 1))).includes('INCARNATIONS')) return false;
    }
    return true;
  }
}

/** The writes that made the fixtures, from revision 2 on. One without a value deletes its key. */
const writes: readonly { readonly key: string; readonly value?: string }[] = [
  ...Array.from({ length: 20 }, (_, i) => ({ key: `key-${i % 10}`, value: `value-${i}` })),
  { key: 'key-7' },
  { key: 'once', value: 'x' },
  ...Array.from({ length: 5 }, (_, i) => ({ key: `late-${i}`, value: `${i}` })),
];

/** Checks every key, revision and session of the fixtures. */
async function requireWhole(node: Server, session: number): Promise<void> {
  await node.ready(20_000);
  assert.deepEqual(await node.kv.count(), { count: 15, revision: 28 });
  const checks = writes.map(async ({ key, value }, at) => {
    const revision = at + 2;
    const revisions = writes.flatMap((write, index) => (write.key === key ? index + 2 : []));
    const { kv } = await node.get(key, { revision });
    assert.deepEqual(
      kv && [new TextDecoder().decode(kv.value), kv.createRevision, kv.modRevision, kv.version],
      value && [value, revisions[0], revision, revisions.indexOf(revision) + 1],
    );
    if (revision === revisions.at(-1)) assert.deepEqual((await node.get(key)).kv, kv);
  });
  await Promise.all(checks);
  const text = new TextEncoder();
  const again = { session: { id: session, sequence: 1, firstUnacknowledged: 1 } };
  assert.equal((await node.kv.put(text.encode('once'), text.encode('x'), again)).revision, 23, 'the write happened');
}

async function untilOneFormat(cluster: OldCluster): Promise<void> {
  while (!(await cluster.areOfOneFormat())) await new Promise((resolve) => setTimeout(resolve, 50));
}

for (const [way, { length }] of Object.entries(ways)) {
  test(`${way}: a cluster of an earlier version is complete, also after its directories got their new format`, async (t) => {
    const cluster = await OldCluster.unpack(t, way);
    for (const _ of ['as it was', 'with the new format']) {
      await cluster.startAll();
      for (const [id, node] of cluster.nodes) {
        await requireWhole(node, cluster.session);
        assert.equal(node.status().nodeId, id);
      }
      await untilOneFormat(cluster);
      const { members } = (await cluster.nodes.get(1)?.cluster.members()) ?? {};
      assert.equal(members?.length, length);
      await cluster.close();
    }
  });
}

test('a single node that is killed at any step of the conversion is complete, and finishes it at the next start', async (t) => {
  const cluster = await OldCluster.unpack(t, 'alone');
  const left: string[] = [];
  await cluster.start(1, (name) => {
    const path = `${cluster.pathOf(1)}-${left.length}-${name}`;
    copyCrashImage(cluster.pathOf(1), path);
    left.push(path);
  });
  await untilOneFormat(cluster);
  await cluster.close();
  assert.equal(left.length, STEP_COUNT);
  for (const path of left) {
    await cluster.replace(1, path);
    await requireWhole(await cluster.start(1), cluster.session);
    await untilOneFormat(cluster);
    await cluster.close();
  }
});

test('a node of several that is killed at any step of the conversion returns as itself', async (t) => {
  const killAndReturn = async (step: number): Promise<void> => {
    const cluster = await OldCluster.unpack(t, 'peers');
    await Promise.all([cluster.start(1), cluster.start(3)]);
    await cluster.killAt(2, step);
    const node = await cluster.start(2);
    await requireWhole(node, cluster.session);
    assert.equal(node.status().nodeId, 2);
    await waitFor(() => node.status().members.every(({ isConnected }) => isConnected) || undefined, 'all connections');
    await untilOneFormat(cluster);
    await cluster.close();
  };
  // Three clusters at a time, because they mostly wait.
  for (let step = 1; step <= STEP_COUNT; step += 3) await Promise.all([step, step + 1, step + 2].map(killAndReturn));
});

for (const when of ['before', 'after']) {
  test(`${when} the conversion, a restarted node refuses a peer whose directory was wiped`, async (t) => {
    const cluster = await OldCluster.unpack(t, 'peers');
    if (when === 'after') {
      await cluster.startAll();
      await untilOneFormat(cluster);
      await cluster.close();
    }
    await rm(cluster.pathOf(3), { recursive: true });
    const witness = await cluster.start(2);
    const wiped = cluster.start(3).then((node) => node.closed);
    await assert.rejects(wiped, { kind: 'identityRefused' });
    cluster.nodes.delete(3);
    assert.equal(witness.status().isReady, false);
  });
}
