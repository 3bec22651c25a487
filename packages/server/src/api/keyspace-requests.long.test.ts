/** How HTTP and gRPC select a keyspace, on a real node. */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { test, type TestContext } from 'node:test';
import { FEATURE_LEVEL_MAX } from '@kvorum/core/kv/feature-level.js';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { historyIdHeader } from '@kvorum/protocol';
import { ServerRole } from '@kvorum/protocol/kvorum/v1/servers.js';
import { startServer } from '../node/start.js';
import { startCluster } from '../testing/cluster.js';
import { ForeignClient } from './grpc/testing/foreign-client.js';

const KV = 'kvorum.v1.KV';

async function start(t: TestContext) {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  await node.ready();
  await node.cluster.keyspaces.create('a', { replicas: 1 });
  const id = node.status().shards.find(({ keyspace }) => keyspace === 'a')?.historyId ?? 0;
  const ask = async (method: string, path: string, init: RequestInit = {}): Promise<string> => {
    const response = await fetch(`http://${node.clientAddress}${path}`, { method, ...init });
    return `${response.status} ${await response.text()}`.trim();
  };
  return { node, id, ask };
}

test('every data route answers under /ks/{name}/ as it does for default, with its own data', async (t) => {
  const { ask } = await start(t);
  const useAll = async (at: string): Promise<string[]> => {
    const answers = [
      await ask('GET', `${at}/kv/x/y`),
      await ask('PUT', `${at}/kv/x/y`, { body: 'v' }),
      await ask('PUT', `${at}/kv/x/y`, { body: 'w', headers: { 'If-None-Match': '*' } }),
      await ask('POST', `${at}/kv/n?increment`),
      await ask('POST', `${at}/kv/n?expire=never`),
      await ask('POST', `${at}/kv/n`),
      await ask('POST', `${at}/txn`, { body: '{"then":[{"get":"n"}]}' }),
      await ask('POST', `${at}/leases?ttl=1m&id=7`),
      await ask('POST', `${at}/leases/7/keep-alive`),
      await ask('DELETE', `${at}/leases/7`),
      await ask('GET', `${at}/leases`),
      await ask('GET', `${at}/kv/?count`),
      await ask('GET', `${at}/kv/?limit=1`),
    ];
    answers.push(await ask('GET', `${at}/kv/?cursor=${/"cursor":"(.*)"/.exec(answers.at(-1) ?? '')?.[1]}`));
    answers.push(await ask('DELETE', `${at}/kv/n`), await ask('POST', `${at}/compact?revision=3`));
    return [...answers, await ask('GET', `${at}/kv/?watch&from=1`)];
  };
  const expected = await useAll('');
  assert.deepEqual(
    expected.map((answer) => Number(answer.slice(0, 3))),
    [404, 200, 412, 200, 200, 405, 200, 200, 200, 200, 200, 200, 200, 200, 200, 200, 410],
  );
  assert.deepEqual(await useAll('/ks/a'), expected);
  await ask('PUT', '/ks/default/kv/only', { body: 'here' });
  assert.equal(await ask('GET', '/kv/only'), '200 here');
  assert.match(await ask('GET', '/ks/a/kv/only'), /^404 .*KEY_NOT_FOUND/);
});

test('other routes do not exist under /ks/, and an unknown keyspace is named', async (t) => {
  const { ask } = await start(t);
  for (const path of ['/ks/a/health', '/ks/a/backup', '/ks/a', '/ks/a/', '/ks//kv/k', '/ks/a/ks/a/kv/k'])
    assert.match(
      await ask('GET', path),
      /^404 .*"no such route; the keys of a keyspace are under \/ks\/\{name\}\/kv\/"/,
    );
  assert.match(await ask('PUT', '/ks/b/kv/k'), /^404 .*KEYSPACE_NOT_FOUND.*keyspace \\"b\\".*"mayHaveHappened":false/);
});

test('over HTTP, the history id is that of the keyspace', async (t) => {
  const { node, id, ask } = await start(t);
  for (const [at, claimed, answer] of [
    ['/ks/a', id, /^200/],
    ['/ks/a', node.historyId(), /^409 .*HISTORY_CHANGED/],
    ['/ks/a', 'x', /^400 .*INVALID_ARGUMENT/],
    ['/ks/default', node.historyId(), /^200/],
    ['/ks/default', id, /^409 .*HISTORY_CHANGED/],
  ] as const)
    assert.match(await ask('PUT', `${at}/kv/k`, { headers: { [historyIdHeader]: String(claimed) } }), answer);
});

test('over gRPC, a node without a replica names the leader and the id of the keyspace, and checks that id', async (t) => {
  const cluster = await startCluster(2, { storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => cluster.close());
  const first = await cluster.leader();
  await Promise.all([...cluster.nodes.values()].map((node) => node.ready(20_000)));
  const { shards } = await first.cluster.keyspaces.create('a', { replicas: 1 });
  const holder = shards[0]?.leader ?? 0;
  const historyId = cluster.nodes.get(holder)?.status().shards.at(-1)?.historyId;
  const client = new ForeignClient(Number(cluster.nodes.get(3 - holder)?.clientAddress?.split(':')[1]));
  t.after(() => client.close());
  const servers = async () => {
    const answer = await client.call(KV, 'GetServers', { keyspace: 'a' });
    const roles = (answer['servers'] as readonly { role: number }[]).map(({ role }) => role);
    return [answer['historyId'], answer['featureLevel'], roles[holder - 1], roles[2 - holder]];
  };
  const set = { keyspace: 'a', key: Buffer.from('k') };
  const own = { metadata: { [historyIdHeader]: String(historyId) } };
  const watch = client.watch({ keyspace: 'a' });
  await watch.begun();
  const level = () => cluster.nodes.get(holder)?.status().shards.at(-1)?.featureLevel;
  await waitFor(() => level() === FEATURE_LEVEL_MAX || undefined, 'the level');
  assert.deepEqual(await servers(), [historyId, FEATURE_LEVEL_MAX, ServerRole.LEADER, ServerRole.NO_REPLICA]);
  assert.equal(watch.responses[0]?.['historyId'], historyId);
  const { results } = await client.call(KV, 'Batch', { operations: [{ set }, { set: { key: set.key } }] }, own);
  assert.deepEqual(
    (results as readonly { error?: { code: string } }[]).map(({ error }) => error?.code),
    [undefined, 'HISTORY_CHANGED'],
  );
  await watch.until('put k=@2');
  watch.cancel();
  const ofDefault = { metadata: { [historyIdHeader]: String(first.historyId()) } };
  for (const method of ['Set', 'GetServers'])
    assert.equal((await client.failure(KV, method, set, ofDefault)).error.code, 'HISTORY_CHANGED');

  await cluster.stop(holder);
  const members = () => cluster.nodes.get(3 - holder)?.status().members;
  await waitFor(() => members()?.find(({ isConnected }) => !isConnected), 'the lost connection');
  assert.deepEqual(await servers(), [historyId, 4, ServerRole.FOLLOWER, ServerRole.NO_REPLICA]);
});
