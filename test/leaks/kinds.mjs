/**
 * The things that recur in the life of a cluster. `event(rig, n, caller)` does one from its beginning to its end, with new
 * names, so that whatever is kept by name grows. A run has at least `events` of them.
 * Slow kinds run one at a time, and too rarely to judge native memory or disk space.
 */
import assert from 'node:assert/strict';
import { connect } from '@kvorum/client';
import { requireSoon } from '../lib/until.mjs';
import { USER, WAIT_MS } from './rig.mjs';

export const kinds = {
  connection: {
    events: 1_000,
    async event({ address, options }, n) {
      const client = await connect(address(n), options);
      await client.get('key').finally(() => client.close());
    },
  },
  // `kvorum top` keeps a bounded table of the last minute's keys. Its size varies by some 100 kB, so this needs many events.
  key: {
    events: 50_000,
    event: ({ client }, n) => client.get(`key/${n}`),
  },
  'http-connection': {
    events: 1_000,
    event: ({ call }, n) => call('GET /auth/me', { n, headers: { Connection: 'close' } }),
  },
  'sign-in': {
    events: 5_000,
    async event({ call }, n) {
      const { token } = JSON.parse(await call('POST /auth/sign-in', { n, json: USER }));
      await call('GET /auth/me', { n: n + 1, headers: { Authorization: `Bearer ${token}` } });
    },
  },
  watch: {
    events: 5_000,
    async event({ client }, n) {
      const key = `watched/${n}/`;
      const watch = client.watch(n % 2 === 0 ? { key } : { prefix: key });
      await watch.started();
      await client.set(key, 'value');
      await watch[Symbol.asyncIterator]().next();
      await watch.close();
      await client.delete(key);
    },
  },
  session: {
    events: 1_000,
    async event({ address, options }, n) {
      const client = await connect(address(n), options);
      await client.increment('counter').finally(() => client.close());
    },
  },
  lease: {
    events: 10_000,
    async event({ client }, n) {
      const lease = await client.lease({ ttl: '1m' });
      await client.set(`leased/${n}`, 'value', { lease });
      await lease.revoke();
    },
  },
  'expired-lease': {
    events: 10_000,
    event: ({ call }, n) => call('POST /leases?ttl=100ms', { n }),
  },
  job: {
    events: 4_000,
    async event({ client }, n, caller) {
      // A backlog in one queue would delay compaction for five minutes.
      const queue = client.queue(`jobs-${caller}`);
      const [job] = await Promise.all([queue.take(), queue.add(n)]);
      await job.done();
    },
  },
  // Each job has its own queue.
  queue: {
    events: 2_000,
    event: (rig, n) => kinds.job.event(rig, n, n),
  },
  // Each step goes to another node.
  'http-job': {
    events: 3_000,
    async event({ client, call }, n, caller) {
      const path = `POST /queues/http-${caller}`;
      const [job] = await Promise.all([call(`${path}/take`, { n }), client.queue(`http-${caller}`).add(n)]);
      const { receipt } = JSON.parse(job);
      await call(`${path}/extend?receipt=${receipt}`, { n: n + 1, json: 50 });
      await call(`${path}/done?receipt=${receipt}`, { n: n + 2 });
    },
  },
  'http-lock': {
    events: 3_000,
    async event({ call }, n) {
      const { lease } = JSON.parse(await call(`POST /locks/${n}`, { n }));
      await call(`DELETE /leases/${lease}`, { n: n + 1 });
    },
  },
  scrape: {
    events: 2_000,
    event: ({ call }, n) => call('GET /metrics', { n }),
  },
  // A node asks each other one.
  'peer-call': {
    events: 1_000,
    event: ({ call }, n) => call('GET /cluster/history?since=9999999999999', { n }),
  },
  // A write and a read through each node. Two of the three nodes forward them.
  'forwarded-call': {
    events: 5_000,
    setUp: (rig) => createKeyspace(rig, 'far', 'replicas=1'),
    async event({ lab, call }) {
      const through = async (n) => {
        await call('DELETE /ks/far/kv/absent', { n });
        await call('GET /ks/far/kv/1', { n });
      };
      await Promise.all(lab.cluster.ids.map(through));
    },
  },
  backup: {
    isSlow: true,
    events: 100,
    setUp: (rig) => createKeyspace(rig, 'saved', 'replicas=1&shards=2'),
    event: ({ call }, n) => call('GET /backup', { n }),
  },
  election: {
    isSlow: true,
    events: 60,
    async event({ lab, call }, n) {
      const ids = [...(await lab.nodeIds()).values()];
      await call(`PUT /cluster/transfer-leader?node=${ids[n % ids.length]}`);
    },
  },
  // Both halves of a move: a node copies a shard, and one deletes its copy.
  move: {
    isSlow: true,
    events: 30,
    setUp: (rig) => createKeyspace(rig, 'moved', 'replicas=2'),
    async event(rig) {
      for (const replicas of [3, 2]) {
        await rig.call(`POST /keyspaces/moved?replicas=${replicas}`);
        await requireReplicas(rig, 'moved', replicas);
      }
    },
  },
  keyspace: {
    isSlow: true,
    events: 80,
    setUp: openForwardingConnections,
    async event(rig, n) {
      await createKeyspace(rig, `brief-${n}`, 'replicas=3');
      await rig.call(`DELETE /keyspaces/brief-${n}`, { n });
      await requireReplicas(rig, `brief-${n}`, 0);
    },
  },
};

async function createKeyspace({ lab, call }, name, query) {
  await call(`PUT /keyspaces/${name}?${query}`);
  await Promise.all(lab.cluster.ids.map((n) => call(`PUT /ks/${name}/kv/${n}`, { n, json: 'value' })));
}

/**
 * A node connects to another one when it first forwards a request to it, and keeps that connection. With new keyspaces
 * that happens only by chance, and would look like a leak. Here each node lists a keyspace with a shard on every node.
 */
async function openForwardingConnections(rig) {
  const { ids } = rig.lab.cluster;
  await createKeyspace(rig, 'spread', 'replicas=1&shards=4');
  await requireSoon(
    async () => {
      const statuses = [...(await rig.lab.cluster.statuses()).values()];
      return (
        statuses.filter(({ shards }) => shards.some(({ keyspace }) => keyspace === 'spread')).length === ids.length
      );
    },
    'a shard of spread on each node',
    { timeoutMs: WAIT_MS },
  );
  await Promise.all(ids.map((n) => rig.call('GET /ks/spread/kv/?prefix=', { n })));
  await rig.call('DELETE /keyspaces/spread');
  await requireReplicas(rig, 'spread', 0);
}

function requireReplicas({ lab }, name, count) {
  return requireSoon(
    async () => {
      const statuses = [...(await lab.cluster.statuses()).values()];
      assert.equal(statuses.length, lab.cluster.ids.length, 'all nodes answer');
      return statuses.flatMap(({ shards }) => shards).filter(({ keyspace }) => keyspace === name).length === count;
    },
    `${count} replicas of ${name}`,
    { timeoutMs: WAIT_MS },
  );
}
