/** When gets go to the leader, and when the followers share them: scripted servers, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClientOptions } from '../base/options.js';
import type { Client } from '../client.js';
import { createClient } from '../connect.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import { followerAt } from '../testing/follower-at.js';
import { Lane } from './endpoint.js';
import { GETS_AFTER_BUSY, LIGHT_GETS_MAX } from './read-load.js';
import { Servers } from './servers.js';

interface Setting {
  readonly options?: ClientOptions;
  readonly seed?: string;
  readonly featureLevel?: number;
  /** Round trips by the name of the server. Default: 1 ms. */
  readonly distances?: Readonly<Record<string, number>>;
}

/** The servers a, b and c, of which a leads, and a client that has met them. */
async function rigOf({ options, seed = 'b', featureLevel = 9, distances = {} }: Setting = {}) {
  const cluster = new FakeCluster(['a:1', 'b:1', 'c:1']);
  cluster.featureLevel = featureLevel;
  cluster.zones = { 'a:1': 'west', 'b:1': 'east', 'c:1': 'west' };
  cluster.latencyOf = ([name = '']) => distances[name] ?? 1;
  const client = createClient(`${seed}:1`, { refreshMs: '1h', ...options }, cluster.deps);
  /** Makes the call several times, one after the other. Resolves with the name of the server of each message. */
  const read = async (times: number, call: (kv: Client) => Promise<unknown> = gets(1)): Promise<string> => {
    cluster.calls.length = 0;
    for (let at = 0; at < times; at += 1) await cluster.clock.until(call(client));
    const seen = cluster.seen('Get', 'Batch', 'ListPage', 'Count');
    return seen.map(([name]) => name).join('');
  };
  for (let round = 0; round < 4; round += 1) {
    await read(2, gets(round % 2 === 0 ? 1 : 8));
    await cluster.clock.advance(1_000);
  }
  return { cluster, client, read };
}

function gets(count: number): (kv: Client) => Promise<unknown> {
  return (kv) => Promise.all(Array.from({ length: count }, () => kv.get('k')));
}

function distinct(names: string): string {
  return [...new Set(names)].sort().join('');
}

for (const [what, setting, call, readers] of [
  ['a lone get goes to the leader', {}, gets(1), 'a'],
  ['a lone get goes to the leader if the client was given its address', { seed: 'a' }, gets(1), 'a'],
  ['a few gets go to the leader', {}, gets(LIGHT_GETS_MAX), 'a'],
  ['with one more, the followers share them', {}, gets(LIGHT_GETS_MAX + 1), 'bc'],
  ['a client with a zone reads from a follower there', { options: { zone: 'east' } }, gets(1), 'b'],
  ['it also does so if the leader is in its zone', { options: { zone: 'west' } }, gets(1), 'c'],
  ['a leader at twice the shortest round trip and 10 ms is near', { distances: { a: 12 } }, gets(1), 'a'],
  ['a leader beyond that gets no reads', { distances: { a: 13 } }, gets(1), 'bc'],
  ['the leader gets them if all nodes are far', { distances: { a: 160, b: 150, c: 140 } }, gets(1), 'a'],
  [
    'followers get them while a node of 0.7.0 may lead, which never says it is busy',
    { featureLevel: 8 },
    gets(1),
    'bc',
  ],
  ['reads of old data go to followers', {}, (kv) => kv.get('k', { consistency: 'serializable' }), 'bc'],
  ['lists go to followers', {}, (kv) => kv.list().toArray(), 'bc'],
] satisfies [string, Setting, (kv: Client) => Promise<unknown>, string][]) {
  test(what, async () => {
    const { read } = await rigOf(setting);
    assert.equal(distinct(await read(8, call)), readers);
  });
}

test('gets that have ended are no load, however they ended', async () => {
  const { read } = await rigOf();
  await read(1, gets(1_000));
  await read(8, (kv) => assert.rejects(kv.get('k', { signal: AbortSignal.abort() }), { code: 'CANCELLED' }));
  await read(8, (kv) => assert.rejects(kv.get(''), { code: 'INVALID_ARGUMENT' }));
  assert.equal(await read(3), 'aaa');
});

test('a busy leader gets few reads, none while the followers are busy, and all again afterwards', async () => {
  const { cluster, read } = await rigOf();
  cluster.busy = ['a:1'];
  assert.match(await read(2 * GETS_AFTER_BUSY + 2), new RegExp(`^(a(bc|cb){${GETS_AFTER_BUSY / 2}}){2}$`));
  cluster.busy = cluster.addresses;
  assert.match(await read(3 * GETS_AFTER_BUSY), /^a[bc]+$/);
  cluster.busy = [];
  assert.match(await read(GETS_AFTER_BUSY + 3), /^[bc]+aaa$/);
});

test('a get does not wait for room at the leader', async () => {
  const { cluster, read } = await rigOf({ options: { maxBatchesInFlight: 1 } });
  const overlapping = async (kv: Client): Promise<unknown> => {
    const first = kv.get('k');
    await new Promise<void>((resolve) => cluster.clock.schedule(0, resolve));
    return Promise.all([first, kv.get('k')]);
  };
  assert.match(await read(1, overlapping), /^a[bc]$/);
});

test('gets leave a leader that fails, and find the next one', async () => {
  const { cluster, read } = await rigOf({ options: { refreshMs: '5s' } });
  cluster.fate = ({ address }) => (address === 'a:1' ? 'notSent' : 'ok');
  assert.match(await read(10), /^a[bc]{10}$/);
  Object.assign(cluster, { leader: 'c:1', term: 2 });
  await cluster.clock.advance(10_000);
  assert.equal(await read(3), 'ccc');
});

test('a lone get goes to the leader of its shard, unless that is far', async () => {
  const cluster = new FakeCluster(['a:1', 'b:1', 'c:1']);
  cluster.latencyOf = (address) => (address === 'c:1' ? 100 : 1);
  const servers = new Servers(cluster.deps, { seeds: cluster.addresses, zone: undefined, keyspace: 'app' });
  const infos = cluster.addresses.map(followerAt);
  const shards = ['a', 'b', 'c'].map((leader, id) => {
    return { id, firstSlot: id, endSlot: id + 1, term: 1, leader, replicas: ['a', 'b', 'c'] };
  });
  const list = { servers: infos, unmet: [], clusterId: 1n, term: 0, historyId: 0, shards };
  for (const endpoint of servers.endpoints) servers.update(list, endpoint);
  servers.featureLevel = 9;
  const picked = (): string[] | undefined =>
    servers.shards?.all.map((shard) =>
      distinct([0, 1, 2, 3].map(() => servers.pickFor(shard, Lane.read, () => true)?.info?.id).join('')),
    );
  picked();
  await cluster.clock.advance(1_000);
  assert.deepEqual(picked(), ['a', 'b', 'ab']);
  for (let open = 0; open <= LIGHT_GETS_MAX; open += 1) servers.readLoad.began();
  assert.deepEqual(picked(), ['b', 'a', 'ab']);
});
