import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from '../testing/cluster.js';

test('nodes of a real cluster report their health to each other, and transfer leadership whichever is asked', async (t) => {
  // `ready` waits only five election timeouts for the system shard, and a replica is behind after three. With the usual
  // 100 ms, a busy machine passes both, and health rightly says that no node may fail.
  const cluster = await startCluster(3, { heartbeatMs: 100, electionTimeoutMs: 1_000 });
  t.after(() => cluster.close());
  const leader = await cluster.leader();
  const [asked, other] = await cluster.followers();
  assert.ok(asked !== undefined && other !== undefined);
  const { members } = await asked.cluster.members();
  assert.deepEqual(
    members.map(({ nodeId, membership, isConnected }) => [nodeId, membership, isConnected]),
    [1, 2, 3].map((nodeId) => [nodeId, 'voter', true]),
  );
  assert.ok(members.every(({ incarnation }) => /^[0-9a-f]{16}$/.test(incarnation)));

  await Promise.all([leader, asked, other].map((node) => node.ready()));
  const well = await asked.cluster.health();
  assert.equal(well.toleratedFailures, 1);
  assert.ok(well.nodes.every(({ isReady, syncMs }) => isReady && syncMs !== undefined));

  const to = other.status().nodeId;
  assert.equal(await asked.cluster.transferLeader(to), to);
  assert.equal((await cluster.leader()).status().nodeId, to);

  const gone = leader.status().nodeId;
  await cluster.stop(gone);
  const { status, toleratedFailures, problems } = await asked.cluster.health();
  assert.deepEqual([status, toleratedFailures], ['degraded', 0]);
  // A busy machine may also report slow disks.
  const down = problems.find(({ code }) => code === 'NODE_DOWN');
  assert.equal(down?.nodeId, gone);
  assert.match(down.message, /\(connection refused\)/);
});
