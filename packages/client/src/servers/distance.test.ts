/** Which servers get the reads when they are at different distances: scripted servers, in virtual time. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { ClientOptions } from '../base/options.js';
import type { Client } from '../client.js';
import { createClient } from '../connect.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import { followerAt } from '../testing/follower-at.js';
import { Lane } from './endpoint.js';
import { Servers } from './servers.js';

/** Round trips by the name of the server. `a` leads. */
type Distances = Record<string, number>;

const MINUTE_MS = 60_000;
const READ_METHODS = ['Get', 'Batch', 'ListPage', 'Count'];

class Rig {
  readonly cluster: FakeCluster;
  readonly client: Client;
  distances: Distances;
  /** What load, jitter and pauses add to an answer. */
  delayOf: (name: string) => number = () => 0;

  constructor(distances: Distances, options: ClientOptions = {}, seeds = Object.keys(distances)) {
    this.distances = distances;
    this.cluster = new FakeCluster(Object.keys(distances).map(addressOf));
    this.cluster.latencyOf = ([name = '']) => (this.distances[name] ?? 0) + this.delayOf(name);
    this.client = createClient(seeds.map(addressOf), options, { ...this.cluster.deps, isLazy: true });
  }

  /** Starts a read every `everyMs`, and resolves with the names of the servers that got them, in order. */
  async read(forMs: number, everyMs = 500, call: () => Promise<unknown> = () => this.client.get('k')): Promise<string> {
    const { cluster } = this;
    cluster.calls.length = 0;
    const calls: Promise<unknown>[] = [];
    for (let atMs = 0; atMs < forMs; atMs += everyMs) {
      calls.push(call());
      await cluster.clock.advance(everyMs);
    }
    await cluster.clock.until(Promise.all(calls));
    const seen = cluster.seen(...READ_METHODS);
    return seen.map(([name]) => name).join('');
  }

  /** The servers that get reads now. */
  async readers(call?: () => Promise<unknown>): Promise<string> {
    return [...new Set(await this.read(4_000, 500, call))].sort().join('');
  }
}

function addressOf(name: string): string {
  return `${name}:1`;
}

/** Numbers from 0 up to 1. */
function chanceOf(seed: number): () => number {
  let drawn = 0;
  return () => hash('sha1', `${seed} ${(drawn += 1)}`, 'buffer').readUInt32BE() / 2 ** 32;
}

function shareOf(name: string, reads: string): number {
  return (reads.split(name).length - 1) / reads.length;
}

for (const [what, distances, readers] of [
  ['a near follower, not a far one', { a: 2, b: 2, c: 150 }, 'b'],
  ['all near followers', { a: 1, b: 0.3, c: 3, d: 150, e: 80 }, 'bc'],
  ['a near leader, not far followers', { a: 2, b: 70, c: 150 }, 'a'],
  ['near followers, not a far leader', { a: 150, b: 2, c: 2 }, 'bc'],
  ['the only near node', { a: 150, b: 150, c: 1 }, 'c'],
  ['all followers if all nodes are far', { a: 140, b: 150, c: 160 }, 'bc'],
  ['a follower at twice the shortest round trip and 10 ms', { a: 5, b: 5, c: 20 }, 'bc'],
  ['no follower beyond that', { a: 5, b: 5, c: 21 }, 'b'],
] as const) {
  test(`gets and lists go to ${what}, whichever address the client was given`, async () => {
    for (const seed of Object.keys(distances)) {
      // The regular refresh would meet the other servers, too.
      const rig = new Rig(distances, { refreshMs: '1h' }, [seed]);
      await rig.read(4_000);
      assert.equal(await rig.readers(), readers, `from ${seed}`);
      assert.equal(await rig.readers(() => rig.client.get('k', { consistency: 'serializable' })), readers);
      assert.equal(await rig.readers(() => rig.client.list().toArray()), readers);
    }
  });
}

test('the first read goes to the node that has answered, and no read waits for a far one', async () => {
  for (const seed of ['a', 'b']) {
    const { cluster, client } = new Rig({ a: 2, b: 2, c: 150, d: 400 }, {}, [seed]);
    const { clock } = cluster;
    await clock.until(client.servers());
    for (let read = 0; read < 1_000; read += 1) {
      const sinceMs = clock.nowMs();
      await clock.until(client.get('k'));
      assert.equal(clock.nowMs() - sinceMs, 2, `read ${read}`);
    }
    assert.equal(cluster.seen('Get')[0], `${seed}:1 Get`);
  }
});

test('the zone counts before the distance, also for the first read', async () => {
  const rig = new Rig({ a: 2, b: 2, c: 150 }, { zone: 'east' }, ['b']);
  rig.cluster.zones = { 'c:1': 'east' };
  await rig.cluster.clock.until(rig.client.servers());
  assert.match(await rig.read(MINUTE_MS), /^c+$/);
});

test('a far node serves while the near ones are down, and they get the reads back', async () => {
  const rig = new Rig({ a: 2, b: 2, c: 150 });
  for (const [down, readers] of [
    ['', 'b'],
    ['b', 'a'],
    ['ab', 'c'],
    ['', 'b'],
  ] as const) {
    rig.cluster.fate = ({ address: [name = ''] }) => (down.includes(name) ? 'notSent' : 'ok');
    await rig.read(10_000);
    const reads = await rig.read(10_000);
    assert.deepEqual([...new Set(reads)], [readers], `without "${down}"`);
  }
});

test('a far node stays far while it is overloaded', async () => {
  const rig = new Rig({ a: 2, b: 2, c: 150 });
  await rig.read(4_000);
  const chance = chanceOf(1);
  rig.delayOf = (name) => (name === 'c' ? 800 * chance() : 0);
  assert.match(await rig.read(2 * MINUTE_MS), /^b+$/);
});

for (const [what, delayOf] of [
  ['jitter', (chance) => 30 * chance()],
  ['overload', (chance) => 20 + 400 * chance()],
  ['pauses of a second', (chance) => (chance() < 0.3 ? 1_000 : 0)],
] satisfies [string, (chance: () => number) => number][]) {
  test(`followers at the same distance share the reads despite ${what}, of one or both`, async () => {
    for (const [seed, troubled] of ['b', 'c', 'bc', 'bc', 'abc'].entries()) {
      const rig = new Rig({ a: 1, b: 1, c: 1 });
      await rig.read(4_000);
      const chance = chanceOf(seed);
      rig.delayOf = (name) => (troubled.includes(name) ? delayOf(chance) : 0);
      const reads = await rig.read(3 * MINUTE_MS, 1_100);
      for (const name of 'bc') assert.ok(shareOf(name, reads) > 0.45, `${troubled}: ${reads}`);
    }
  });
}

test('with any distances and jitter, reads follow each change within a minute', async () => {
  const distance = fc.oneof(fc.integer({ min: 0, max: 3 }), fc.integer({ min: 80, max: 400 }));
  const layout = fc
    .record({ a: distance, b: distance, c: distance, d: distance })
    .filter((distances) => Object.values(distances).some((ms) => ms <= 3));
  const layouts = fc.array(layout, { minLength: 2, maxLength: 4 });
  await fc.assert(
    fc.asyncProperty(layouts, fc.nat(), async (changes, seed) => {
      const rig = new Rig({ a: 1, b: 1, c: 1, d: 1 });
      const chance = chanceOf(seed);
      rig.delayOf = (name) => (5 + (rig.distances[name] ?? 0) / 10) * chance();
      for (const distances of changes) {
        rig.distances = distances;
        await rig.read(MINUTE_MS - 5_000, 1_000);
        const followers = (['b', 'c', 'd'] as const).filter((name) => distances[name] <= 3);
        assert.equal(await rig.readers(), followers.join('') || 'a');
      }
    }),
    { numRuns: 25 },
  );
});

test('only a client that reads from several nodes measures, and a near node only every 10 s', async () => {
  const asked = async (distances: Distances, call: (client: Client) => Promise<unknown>): Promise<number> => {
    const rig = new Rig(distances, { refreshMs: '1h' });
    rig.cluster.historyOf = () => 7;
    await rig.cluster.clock.until(rig.client.set('k', 'v'));
    await rig.read(4_000);
    await rig.read(MINUTE_MS, 500, () => call(rig.client));
    const count = rig.cluster.seen('GetServers').length;
    await rig.cluster.clock.until(rig.client.close());
    await rig.cluster.clock.advance(1_000);
    assert.equal(rig.cluster.clock.timers, 0);
    return count;
  };
  assert.equal(await asked({ a: 1, b: 1, c: 150 }, () => Promise.resolve()), 0);
  assert.equal(await asked({ a: 1, b: 1, c: 150 }, (client) => client.set('k', 'v')), 0);
  assert.equal(await asked({ a: 150 }, (client) => client.get('k')), 0);
  assert.ok((await asked({ a: 1, b: 1, c: 1 }, (client) => client.get('k'))) <= 3 * 6);
});

test('each shard is read and watched at its nearest replicas, and keyspaces share the measurements', async () => {
  const distances: Distances = { a: 1, b: 1, c: 60, d: 200 };
  const cluster = new FakeCluster(Object.keys(distances).map(addressOf));
  cluster.latencyOf = ([name = '']) => distances[name] ?? 0;
  const main = new Servers(cluster.deps, { seeds: cluster.addresses, zone: undefined, keyspace: 'default' });
  const infos = cluster.addresses.map(followerAt);
  // The first replica leads.
  const shards = ['abc', 'acd', 'dc'].map((replicas, id) => {
    return { id, firstSlot: id, endSlot: id + 1, term: 1, leader: replicas.charAt(0), replicas: replicas.split('') };
  });
  const open = (name: string): Servers => {
    const servers = main.forKeyspace(name);
    const list = { servers: infos, unmet: [], clusterId: 1n, term: 0, historyId: 0, shards };
    for (const endpoint of servers.endpoints) servers.update(list, endpoint);
    return servers;
  };
  const picked = (servers: Servers): string[] =>
    [...(servers.shards?.all ?? []), undefined].map((shard) => {
      const names = [0, 1, 2, 3].map(() => servers.pickFor(shard, Lane.read, () => true)?.info?.id ?? '-');
      return [...new Set(names)].sort().join('');
    });
  picked(open('first'));
  await cluster.clock.advance(1_000);
  cluster.calls.length = 0;
  const second = open('second');
  assert.deepEqual(picked(second), ['b', 'a', 'c', 'ab']);
  const left = second.shards?.all.map((shard) =>
    shard.replicas.flatMap((replica) => (second.isFar(replica, shard) ? [replica.info?.id] : [])).join(''),
  );
  assert.deepEqual(left, ['c', 'cd', 'd']);
  assert.deepEqual(cluster.calls, []);
});
