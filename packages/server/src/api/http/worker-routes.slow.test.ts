/** Further cases of `worker-routes.long.test.ts`, on three nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@kvorum/client';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { startCluster } from '../../testing/cluster.js';
import { callerOf } from './testing/json-caller.js';

const [GROUPS, JOBS_OF_GROUP, WORKERS] = [20, 20, 30];

test('workers send each step to another node, and keep the order of groups while each node restarts', async (t) => {
  const cluster = await startCluster(3, { clientAddress: '127.0.0.1:0', electionTimeoutMs: 1_000 });
  t.after(() => cluster.close());
  let turn = 0;
  const call = (request: string) =>
    waitFor(
      async () => {
        const nodes = [...cluster.nodes.values()];
        const answer = await callerOf(nodes[(turn += 1) % nodes.length]?.clientAddress)(request).catch(() => undefined);
        return answer?.status !== 503 && answer;
      },
      request,
      { timeoutMs: 60_000 },
    );
  await cluster.leader();
  assert.equal((await call('PUT /keyspaces/far?replicas=3&shards=2')).status, 200);
  for (const keyspace of ['default', 'far']) {
    const client = await connect(
      [...cluster.nodes.values()].map(({ clientAddress = '' }) => clientAddress),
      { keyspace },
    );
    const steps = [...Array(JOBS_OF_GROUP).keys()];
    for (let group = 0; group < GROUPS; group += 1) await client.queue('q').addMany(steps, { group: `${group}` });
    await client.close();
    const [path, runs] = [`/ks/${keyspace}/queues/q`, new Map<string, number[]>()];
    let ended = 0;
    const work = async (): Promise<void> => {
      while (ended < GROUPS * JOBS_OF_GROUP) {
        const job = await call(`POST ${path}/take?wait=1s&timeout=5s&attempts=20`);
        if (job.status === 204) continue;
        const run = runs.getOrInsert(job.group, []);
        if (run.at(-1) !== job.value) ended += Math.sign(run.push(job.value));
        assert.ok([200, 409].includes((await call(`POST ${path}/extend?receipt=${job.receipt}`)).status));
        assert.equal((await call(`POST ${path}/done?receipt=${job.receipt}`)).status, 200);
      }
    };
    const working = Promise.all(Array.from({ length: WORKERS }, work));
    for (const id of [1, 2, 3]) {
      await waitFor(() => ended >= id * 80, 'more jobs', { timeoutMs: 60_000 });
      await cluster.stop(id);
      await cluster.start(id);
      await cluster.leader();
    }
    await working;
    assert.deepEqual([...runs.values()], Array(GROUPS).fill(steps));
    await waitFor(async () => (await call(`GET /ks/${keyspace}/leases`)).leases.length === 0, 'the end of all leases');
  }
});

test('those who wait at a node that stops leave the line at once, and the others keep their place', async (t) => {
  const cluster = await startCluster(3, { clientAddress: '127.0.0.1:0', electionTimeoutMs: 1_000 });
  t.after(() => cluster.close());
  for (const isLeader of [false, true]) {
    const [leader, [follower = assert.fail(), other = assert.fail()]] = [
      await cluster.leader(),
      await cluster.followers(),
    ];
    const stopping = isLeader ? leader : follower;
    const [leaving, staying] = [callerOf(stopping.clientAddress), callerOf(other.clientAddress)];
    const inLine = (count: number) =>
      waitFor(async () => (await staying('GET /leases')).leases.length === count, 'the line');
    const { lease } = await staying('POST /locks/a?ttl=1h');
    const stopped = leaving('POST /locks/a?ttl=1h');
    await inLine(2);
    const last = staying('POST /locks/a?ttl=1h');
    await inLine(3);
    const [id = 0] = [...cluster.nodes].find(([, node]) => node === stopping) ?? [];
    await cluster.stop(id);
    assert.equal((await stopped).error.code, 'STOPPED');
    await staying(`DELETE /leases/${lease}`);
    assert.equal((await staying(`DELETE /leases/${(await last).lease}`)).status, 200);
    await cluster.start(id);
  }
});
