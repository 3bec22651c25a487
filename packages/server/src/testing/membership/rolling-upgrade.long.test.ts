/**
 * Nodes are upgraded one at a time; a node that only supports the peer protocol of its time simulates an older version.
 * {@link PROTOCOL_MIN} is that of 0.7.0.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BASE_LEVEL, FEATURE_LEVEL_MAX } from '@kvorum/core/kv/feature-level.js';
import { NodeFailedError } from '../../node/errors.js';
import { decodeChecksummed } from '../../storage/checksummed-file.js';
import { PROTOCOL_MAX, PROTOCOL_MIN } from '../../transport/handshake-codec.js';
import { change, MemberCluster } from './member-cluster.js';

function levelOf(cluster: MemberCluster, id: number): number | undefined {
  return cluster.replica(id).machine?.featureLevel;
}

function restart(cluster: MemberCluster, id: number, protocolMax: number | undefined): void {
  const machine = cluster.machine(id);
  machine.cut();
  machine.protocolMax = protocolMax;
  machine.start();
}

for (const seed of [1, 2, 3]) {
  test(`the feature level rises when the last member is upgraded, including learners, and then excludes old versions (seed ${seed})`, async () => {
    const cluster = new MemberCluster({ nodes: 4, first: { voters: [1, 2], learners: [3] }, seed });
    try {
      for (const machine of cluster.machines) machine.protocolMax = PROTOCOL_MIN;
      await cluster.start();
      await cluster.until(() => [1, 2, 3].every((id) => levelOf(cluster, id) === BASE_LEVEL), 'the base level');
      const order =
        [
          [1, 2, 3],
          [3, 1, 2],
          [2, 3, 1],
        ][seed - 1] ?? [];
      for (const id of order) {
        await cluster.put(id, `key-${id}`, 'before');
        await cluster.settle();
        assert.deepEqual(
          [1, 2, 3].map((node) => levelOf(cluster, node)),
          [BASE_LEVEL, BASE_LEVEL, BASE_LEVEL],
        );
        restart(cluster, id, undefined);
        await cluster.until(() => cluster.machine(id).life?.node !== undefined, `node ${id}`);
      }
      await cluster.until(
        () => [1, 2, 3].every((id) => levelOf(cluster, id) === FEATURE_LEVEL_MAX),
        'the newest level everywhere',
      );
      await cluster.settle();
      assert.equal(
        cluster
          .node(1)
          .status()
          .shards.find(({ keyspace }) => keyspace === 'default')?.featureLevel,
        FEATURE_LEVEL_MAX,
      );

      // Node 4 is no member and was not asked. It is accepted again once it is upgraded, too.
      restart(cluster, 4, PROTOCOL_MAX - 1);
      await cluster.until(() => cluster.machine(4).life?.node !== undefined, 'node 4');
      await cluster.steps(400);
      const isIn = (): boolean =>
        cluster
          .node(1)
          .status()
          .members.some(({ nodeId, isConnected }) => nodeId === 4 && isConnected);
      assert.equal(isIn(), false);
      restart(cluster, 4, undefined);
      await cluster.until(() => cluster.machine(4).life?.node !== undefined && isIn(), 'node 4 to be let in');
      await cluster.change(change('+4'));
      await cluster.until(() => levelOf(cluster, 4) === FEATURE_LEVEL_MAX, 'the newest level on node 4');
    } finally {
      cluster.end();
    }
  });
}

test('an old version on data of a newer level stops, says what to do, and leaves the data intact', async () => {
  const cluster = new MemberCluster({ nodes: 3, first: { voters: [1, 2, 3] } });
  try {
    await cluster.start();
    await cluster.put(1, 'key', 'value');
    await cluster.until(() => levelOf(cluster, 2) === FEATURE_LEVEL_MAX, 'the newest level');
    await cluster.settle();
    const isFlushed = (): boolean => cluster.replica(2).flushedIndex === cluster.replica(2).machine?.appliedIndex;
    await cluster.until(isFlushed, 'a flush');
    const machine = cluster.machine(2);
    machine.cut();
    machine.protocolMax = PROTOCOL_MAX - 1;
    const life = machine.start();
    for (let step = 0; step < 2000 && life.failure === undefined; step += 1) {
      cluster.clock.advance(2);
      for (let tick = 0; tick < 20; tick += 1) await Promise.resolve();
    }
    assert.ok(life.failure instanceof NodeFailedError, String(life.failure));
    assert.equal(life.failure.kind, 'tooOld');
    assert.match(life.failure.message, /written by a newer version of kvorum .*: upgrade kvorum/);
    restart(cluster, 2, undefined);
    await cluster.until(() => machine.life?.node !== undefined, 'node 2');
    await cluster.put(2, 'more', 'value');
    await cluster.settle();
  } finally {
    cluster.end();
  }
});

test('the data directories of a cluster of fixed peers get format 2', async () => {
  const cluster = new MemberCluster({ nodes: 3 });
  const formats = async (): Promise<readonly unknown[]> => {
    const files = cluster.machines.map(({ disk }) => disk.readFile('data/FORMAT'));
    return (await Promise.all(files)).map((content) => decodeChecksummed('FORMAT', content)['format']);
  };
  try {
    await cluster.start();
    await cluster.steps(2000);
    assert.deepEqual(await formats(), [2, 2, 2]);
  } finally {
    cluster.end();
  }
});
