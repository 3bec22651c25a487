/** Which of three real nodes get the gets of one client, and of many clients that have one get open each. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import type { Client } from '../client.js';
import { realCluster } from '../testing/real-cluster.js';
import { BUSY_LEVEL } from './read-load.js';

const CLIENTS = 100;

/** Each client makes this many gets, one after the other. Resolves with the share of them that `address` got. */
async function shareOf(address: string, clients: readonly Client[], gets: number): Promise<number> {
  const sent = (): number =>
    clients
      .flatMap((client) => client.stats().servers)
      .reduce((sum, server) => sum + (server.address === address ? server.reads : 0), 0);
  const before = sent();
  const read = async (client: Client): Promise<void> => {
    for (let at = 0; at < gets; at += 1) assert.equal((await client.get('k'))?.text(), 'v');
  };
  await Promise.all(clients.map(read));
  return (sent() - before) / (clients.length * gets);
}

test('the leader gets the reads of one client, and the followers those of a hundred', async (t) => {
  const { cluster, connectTo } = await realCluster(t, 3, { heartbeatMs: 200, electionTimeoutMs: 10_000 });
  const leader = (await cluster.leader()).clientAddress ?? assert.fail();
  // The clocks of the clients stand still, so they would not hear of a later feature level.
  const shards = () => [...cluster.nodes.values()].flatMap((node) => node.status().shards);
  await waitFor(() => shards().every(({ featureLevel }) => featureLevel >= BUSY_LEVEL), 'the feature level');
  // Servers and clients share a process here, so a busy moment must not look like distance.
  const still = { nowMs: () => 0 };
  const clients = Array.from({ length: CLIENTS }, () =>
    connectTo(leader, { timeoutMs: '1m' }, ({ clock }) => ({ clock: { ...clock, ...still } })),
  );
  const [first = assert.fail()] = clients;
  await first.set('k', 'v');
  await Promise.all(clients.map((client) => client.servers()));
  for (const client of clients) await shareOf(leader, [client], 3);
  assert.equal(await shareOf(leader, clients.slice(-1), 20), 1);
  await shareOf(leader, clients, 10);
  const share = await shareOf(leader, clients, 20);
  assert.ok(share < 0.2, `the leader got a share of ${share}`);
  await waitFor(async () => (await shareOf(leader, [first], 20)) === 1, 'the return to the leader');
});
