/** Further cases of `queue-routes.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@kvorum/client';
import { startCluster } from '../../testing/cluster.js';
import { callerOf } from './testing/json-caller.js';

test('200 callers post to all nodes at once, and the jobs of each keep their order', async (t) => {
  const cluster = await startCluster(3, { storage: 'memory', clientAddress: '127.0.0.1:0', electionTimeoutMs: 2_000 });
  t.after(() => cluster.close());
  const address = (await cluster.leader()).clientAddress ?? assert.fail();
  const callers = [...cluster.nodes.values()].map((node) => callerOf(node.clientAddress));
  const callAt = (at: number) => callers[at % callers.length] ?? assert.fail();
  assert.equal((await callAt(0)('PUT /keyspaces/far?replicas=1&shards=2')).status, 200);
  const client = await connect(address);
  t.after(() => client.close());
  for (const keyspace of ['default', 'far']) {
    const postAll = async (_: unknown, caller: number): Promise<void> => {
      for (const step of [0, 1, 2]) {
        const answer = await callAt(caller + step)(
          `POST /ks/${keyspace}/queues/q/jobs?timeout=60000`,
          `[${caller},${step}]`,
        );
        assert.equal(answer.added, true, JSON.stringify(answer));
      }
    };
    await Promise.all(Array.from({ length: 200 }, postAll));
    for (const call of callers) assert.equal((await call(`GET /ks/${keyspace}/queues/q`)).waiting, 600);
    const { jobs } = await client.keyspace(keyspace).queue<[number, number]>('q').list('waiting', { limit: 1_000 });
    const next = new Map<number, number>();
    for (const {
      value: [caller, step],
    } of jobs) {
      assert.equal(step, next.get(caller) ?? 0);
      next.set(caller, step + 1);
    }
  }
  await client.close();
  for (const id of [2, 3]) await cluster.stop(id);
  const { status, error } = await callAt(0)('POST /queues/q/jobs?timeout=300', '1');
  assert.deepEqual([status, error.mayHaveHappened], [503, false]);
});

test('through all nodes, 600 callers replace one job, 300 wait over a change of leader, and 200,000 jobs are cleared', async (t) => {
  const cluster = await startCluster(3, { storage: 'memory', clientAddress: '127.0.0.1:0', electionTimeoutMs: 2_000 });
  t.after(() => cluster.close());
  const leader = await cluster.leader();
  const client = await connect([...cluster.nodes.values()].map((node) => node.clientAddress ?? ''));
  t.after(() => client.close());
  const followers = [...cluster.nodes.values()].filter((node) => node !== leader);
  const callAt = (at: number) => callerOf([...followers, leader][at]?.clientAddress);
  const timed = async <T>(what: string, running: Promise<T>): Promise<T> => {
    const sinceMs = performance.now();
    return running.finally(() => t.diagnostic(`${what}: ${Math.round(performance.now() - sinceMs)} ms`));
  };
  const finish = (keyspace: string): Promise<void> => {
    const stop = new AbortController();
    const run = (): number => {
      stop.abort();
      return 7;
    };
    return client.keyspace(keyspace).queue('q').work(run, { keep: '1h', signal: stop.signal });
  };
  await callAt(0)('PUT /keyspaces/far?replicas=1&shards=2');
  for (const keyspace of ['far', 'default']) {
    const path = `/ks/${keyspace}/queues/q`;
    const posts = Array.from({ length: 600 }, (_, at) =>
      callAt(at % 3)(`POST ${path}/jobs?id=a&replace&timeout=60s`, '1'),
    );
    for (const answer of await timed('replace', Promise.all(posts)))
      assert.deepEqual(answer, { status: 200, id: 'a', added: true });
    assert.equal((await callAt(0)(`GET ${path}`)).waiting, 1);
    const waits = Array.from({ length: 300 }, (_, at) => callAt(at % 2)(`GET ${path}/result?id=a&wait=60s`));
    assert.equal((await callAt(0)(`GET ${path}/result?id=a&wait=500ms`)).status, 202);
    if (keyspace === 'default') for (const [id, node] of cluster.nodes) if (node === leader) await cluster.stop(id);
    await finish(keyspace);
    for (const answer of await Promise.all(waits))
      assert.deepEqual(answer, { status: 200, id: 'a', done: true, result: 7 });
  }
  await client.queue('q').addMany(Array.from({ length: 200_000 }, () => 1));
  assert.deepEqual(await timed('clear', callAt(0)('POST /queues/q/clear?state=waiting')), {
    status: 200,
    deleted: 200_000,
  });
});
