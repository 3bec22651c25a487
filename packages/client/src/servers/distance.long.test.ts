/** Distances on real nodes with rights. The client's connections to one follower are slow. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Channel } from '../base/deps.js';
import { rightsOf } from '../testing/guarded-node.js';
import { realCluster } from '../testing/real-cluster.js';

const FAR_MS = 300;

test('a user with no right in the default keyspace reads from near nodes, with a password or a token', async (t) => {
  const { cluster, connectTo } = await realCluster(t, 3, { heartbeatMs: 200, electionTimeoutMs: 3_000 });
  const leader = await cluster.leader();
  const [far = assert.fail()] = await cluster.followers();
  const seed = leader.clientAddress ?? assert.fail();
  assert.ok((await fetch(`http://${seed}/keyspaces/app?shards=4`, { method: 'PUT' })).ok);
  const rights = rightsOf(t, seed);
  const grants = [{ access: 'readwrite', keyspace: 'app', prefix: 'k' }] as const;
  const users = [await rights.addUser('ann', grants, 'her-password'), await rights.addUser('job', grants)];
  await rights.enable();
  for (const user of users) {
    let farReads = 0;
    let farProbes = 0;
    const slow = (to: string, channel: Channel): Channel => ({
      async unary(path, request, attempt) {
        if (to !== far.clientAddress) return channel.unary(path, request, attempt);
        await sleep(FAR_MS);
        const answer = await channel.unary(path, request, attempt);
        if (path.endsWith('/GetServers')) farProbes += 1;
        if (/\/(Get|Batch)$/.test(path)) farReads += 1;
        return answer;
      },
      stream: (...call) => channel.stream(...call),
      close: () => channel.close(),
    });
    const client = connectTo(seed, { ...user, keyspace: 'app' }, ({ connections }) => ({
      connections: { open: (to, ...rest) => slow(to, connections.open(to, ...rest)) },
    }));
    const read = () => Promise.all(Array.from({ length: 16 }, (_, n) => client.get(`k${n}`)));
    for (const untilMs = performance.now() + 30_000; performance.now() < untilMs;) {
      await read();
      if (farProbes >= 2) break;
    }
    assert.ok(farProbes >= 2, 'the far node was not measured');
    farReads = 0;
    for (let round = 0; round < 10; round += 1) await read();
    assert.equal(farReads, 0);
  }
});
