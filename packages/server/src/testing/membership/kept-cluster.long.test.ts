/** Clusters that manage their own members, with complete nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Registry } from '../../registry/registry.js';
import { newClusterSettings } from '../../registry/settings.js';
import type { ComparisonMessage } from '../../transport/comparison-codec.js';
import { version } from '../../node/version.js';
import { hostOf } from '../machines/world.js';
import { KeptCluster } from './kept-cluster.js';
import { DEAD_NODE_GRACE_MS, MemberCluster } from './member-cluster.js';

/** Writes one key after the other through any node, and remembers acknowledged ones. */
class Writer {
  readonly acknowledged: string[] = [];
  #isOver = false;
  #last = 0;
  readonly #kept: KeptCluster;
  readonly #work: Promise<void>;

  constructor(kept: KeptCluster) {
    this.#kept = kept;
    this.#work = this.#write();
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await this.#kept.cluster.drive(this.#work);
  }

  async #write(): Promise<void> {
    const { cluster } = this.#kept;
    for (; !this.#isOver; this.#last += 1) {
      const key = `key-${this.#last}`;
      const nodes = cluster.machines.flatMap(({ life }) => life?.node ?? []);
      const put = nodes[this.#last % nodes.length]?.put(key, key, { timeoutMs: 300 });
      // A dying node does not answer.
      const late = new Promise<false>((resolve) => cluster.clock.setTimer(400, () => resolve(false)));
      const isDone = await Promise.race([put?.then(() => true).catch(() => false) ?? late, late]);
      if (isDone) this.acknowledged.push(key);
    }
  }
}

test('a static cluster gets a registry; each node adds what only it knows', async () => {
  const cluster = new MemberCluster({ nodes: 4 });
  const registryOf = (id: number): Registry => cluster.registry(id).local();
  try {
    await cluster.start();
    const isWhole = ({ cluster: row, nodes }: Registry): boolean =>
      row !== undefined && [...nodes.values()].every((node) => node.version === version);
    await cluster.until(() => isWhole(registryOf(2)), 'the registry');
    const { cluster: row, nodes } = registryOf(2);
    const made = { format: 1, name: 'kvorum', wantedVoters: 5, firstVoters: [1, 2, 3, 4], minimumVoters: 0 };
    assert.deepEqual(row, { ...made, ...newClusterSettings });
    assert.deepEqual(
      [...nodes.values()].map(({ nodeId, peerAddress, state }) => [nodeId, peerAddress, state]),
      [1, 2, 3, 4].map((id) => [id, `${hostOf(id)}:2380`, 'active']),
    );
    assert.deepEqual((await cluster.settle()).voters, [1, 2, 3, 4]);
  } finally {
    cluster.end();
  }
});

test('a damaged node of a static cluster with a registry joins anew, and becomes a voter again', async () => {
  const cluster = new MemberCluster({ nodes: 3 });
  try {
    await cluster.start();
    const registry = (): Registry => cluster.registry(1).local();
    await cluster.until(() => registry().cluster !== undefined, 'the registry');
    for (let i = 0; i < 20; i += 1) await cluster.put(1, `key-${i}`, 'value');
    await cluster.settle();
    const machine = cluster.machine(2);
    machine.cut();
    const [segment] = await machine.disk.list('data/wal');
    const path = `data/wal/${segment}`;
    const bytes = await machine.disk.readFile(path);
    await machine.disk.placeFile(path, bytes.with(200, (bytes[200] ?? 0) ^ 1));
    machine.start();
    await cluster.until(() => machine.life?.node !== undefined, 'the node to join anew');
    assert.equal(machine.life?.node?.status().nodeId, 4);
    await cluster.until(() => cluster.confState(1).voters.join() === '1,3,4', 'the seat to go over');
    await cluster.until(() => registry().removed.get(2)?.why === 'replaced', 'the old row to go');
  } finally {
    cluster.end();
  }
});

test('a leader that found a node corrupt in one keyspace makes it a voter in none, even if its process still runs', async () => {
  const kept = new KeptCluster(2, 1);
  const { cluster } = kept;
  const votersOf = (shard: number): string | undefined => cluster.loop(1).shard(shard)?.raw.confState().voters.join();
  const hashReport = (appliedIndex: number, low: number): ComparisonMessage => {
    const hash = { low, high: 0 };
    const state = { appliedTerm: 1, currentRevision: 1, compactRevision: 0, isCompacting: false, chainHash: hash };
    return { hashes: { appliedIndex, ...state, contentHash: hash }, accusation: undefined };
  };
  try {
    await kept.found(1);
    const introduction = await kept.introductionOf(2);
    await kept.ask((registry) => registry.admit({ ...introduction, nodeId: 2 }));
    await cluster.until(() => cluster.isSettled() && cluster.confState(1).learners.length === 1, 'a learner');
    const { comparison } = cluster.replica(1);
    comparison.received(1, hashReport(1000, 1));
    comparison.received(2, hashReport(1000, 2));
    await kept.ask((registry) => registry.update(2, { pin: 'voter' }));
    await cluster.steps(500);
    assert.deepEqual([votersOf(0), votersOf(1)], ['1', '1']);
    comparison.received(1, hashReport(1001, 1));
    comparison.received(2, hashReport(1001, 1));
    await cluster.until(() => votersOf(0) === '2' && votersOf(1) === '2', 'both seats to go over');
  } finally {
    cluster.end();
  }
});

for (const seed of [1, 2]) {
  test(`a cluster grows to five, replaces a lost voter and shrinks to three, with a restart at every step and nothing lost (seed ${seed})`, async () => {
    const kept = new KeptCluster(6, seed);
    const { cluster } = kept;
    const votersAre = async (expected: readonly number[], learners: readonly number[] = []): Promise<void> => {
      const isSo = (): boolean =>
        [0, 1].every((shard) => {
          const leader = cluster.machines
            .map(({ life }) => life?.node && life.shards?.shard(shard))
            .find((replica) => replica?.isLeader);
          const confState = leader?.raw.confState();
          return (
            confState?.voters.join() === expected.join() &&
            confState.learners.join() === learners.join() &&
            confState.votersOutgoing.length === 0
          );
        });
      await cluster.until(isSo, `voters ${expected.join()} and learners ${learners.join()}`);
    };
    const restart = (id: number): void => {
      cluster.machine(id).cut();
      cluster.machine(id).start();
    };
    const admit = async (nodeId: number) => {
      const introduction = await kept.introductionOf(nodeId);
      return kept.ask((registry) => registry.admit({ ...introduction, nodeId }));
    };
    try {
      await kept.found(3);
      const writer = new Writer(kept);
      await admit(2);
      await votersAre([1], [2]);
      restart(2);
      await admit(3);
      restart(1);
      await votersAre([1, 2, 3]);
      await kept.ask((registry) => registry.setCluster({ wantedVoters: 5 }));
      await admit(4);
      await admit(5);
      restart(3);
      await votersAre([1, 2, 3, 4, 5]);
      const lostMs = cluster.clock.nowMs();
      cluster.machine(2).cut();
      await admit(6);
      restart(4);
      await votersAre([1, 3, 4, 5, 6], [2]);
      assert.ok(cluster.clock.nowMs() - lostMs > DEAD_NODE_GRACE_MS);
      await kept.ask((registry) => registry.update(2, { state: 'lost' }));
      await votersAre([1, 3, 4, 5, 6]);
      await cluster.until(() => kept.registry()?.local().removed.has(2) === true, 'the row of node 2 to go');
      await kept.ask((registry) => registry.setCluster({ wantedVoters: 3 }));
      restart(5);
      const voters = (): readonly number[] => cluster.confState(cluster.leader() ?? 0).voters;
      await cluster.until(() => cluster.leader() !== undefined && voters().length === 3, 'three voters');
      await writer.end();
      assert.ok(writer.acknowledged.length > 100, `${writer.acknowledged.length} writes`);
      await cluster.until(() => cluster.leader() !== undefined, 'a leader');
      const node = cluster.node(cluster.leader() ?? 0);
      for (const key of writer.acknowledged) {
        const { kv } = await cluster.drive(node.get(key));
        assert.ok(kv !== undefined, `${key} is lost`);
      }
    } finally {
      cluster.end();
    }
  });
}
