import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Channel } from '../base/deps.js';
import { VirtualClock } from '../testing/virtual-clock.js';
import { type Endpoint, Lane, type ServerInfo } from './endpoint.js';
import type { ServerList } from './server-list.js';
import { Servers } from './servers.js';

/** Counts the connections of a client. */
function start(...seeds: string[]): {
  readonly servers: Servers;
  readonly clock: VirtualClock;
  readonly open: string[];
} {
  const clock = new VirtualClock();
  const open: string[] = [];
  const never = (): never => {
    throw new Error('nothing is called here');
  };
  const channelTo = (address: string): Channel => {
    open.push(address);
    const close = (): Promise<void> => {
      open.splice(open.indexOf(address), 1);
      return Promise.resolve();
    };
    return { unary: never, stream: never, close };
  };
  const servers = new Servers(
    { clock, connections: { open: channelTo } },
    { seeds, zone: undefined, keyspace: 'default' },
  );
  servers.tryOut = (endpoint) => Promise.resolve().then(() => endpoint.succeeded());
  return { servers, clock, open };
}

function list(addresses: readonly string[], { leader = addresses[0], clusterId = 1n } = {}): ServerList {
  const servers = addresses.map((address, at): ServerInfo => {
    const isLeader = address === leader;
    const role = isLeader ? 'leader' : 'follower';
    return { id: String(at), address, isLeader, role, zone: '', version: '', isConnected: true };
  });
  return { servers, unmet: [], historyId: 0, clusterId, term: 1 };
}

function at(servers: Servers, address: string): Endpoint {
  const found = servers.endpoints.find((endpoint) => endpoint.address === address);
  assert.ok(found !== undefined, address);
  return found;
}

async function picked(servers: Servers, lane: 0 | 1 | 2): Promise<string[]> {
  const addresses = new Set<string>();
  for (let turn = 0; turn < 6; turn += 1) addresses.add((await servers.choose(lane)).address);
  return [...addresses].sort();
}

test('servers that share an address share a connection, however often the list is fetched', () => {
  const { servers, open } = start('seed:1');
  const advertised = list(['lb:1', 'lb:1', 'lb:1'], { leader: 'nobody' });
  const withLeader = {
    ...advertised,
    servers: advertised.servers.map((each) => ({ ...each, isLeader: each.id === '2' })),
  };
  for (let round = 0; round < 5; round += 1) {
    servers.update({ ...withLeader, term: round }, at(servers, 'seed:1'));
    for (const endpoint of servers.endpoints) void endpoint.channel;
  }
  assert.deepEqual(open.sort(), ['lb:1', 'seed:1']);
  assert.equal(at(servers, 'lb:1').info?.isLeader, true);
});

test('a wildcard address is never used: here it would be this machine', async () => {
  const { servers } = start('seed:1');
  servers.update(list(['0.0.0.0:2379', '[::]:2379', '10.0.0.3:2379']), at(servers, 'seed:1'));
  assert.deepEqual(servers.endpoints.map(({ address }) => address).sort(), ['10.0.0.3:2379', 'seed:1']);
  assert.equal(servers.list.length, 3);
  assert.deepEqual(await picked(servers, Lane.write), ['10.0.0.3:2379']);
});

test('no call goes to an address of another cluster while there is a server of this one', async () => {
  const { servers, clock } = start('a:1', 'seed:1');
  const known = list(['a:1', 'b:1', 'c:1']);
  servers.update(known, at(servers, 'a:1'));
  assert.equal(servers.update(list(['x:1'], { clusterId: 2n }), at(servers, 'b:1')), false);
  servers.update(known, at(servers, 'a:1'));
  assert.deepEqual(await picked(servers, Lane.read), ['c:1']);
  for (const address of ['a:1', 'c:1']) at(servers, address).failed(clock.nowMs(), false);
  assert.deepEqual(
    await picked(servers, Lane.read),
    ['a:1', 'c:1'],
    'nor to a seed that has not told where it belongs',
  );
  assert.equal(servers.update(list(['x:1'], { clusterId: 2n }), at(servers, 'seed:1')), false);
  assert.deepEqual(await picked(servers, Lane.write), ['a:1', 'c:1']);
  servers.update(known, at(servers, 'seed:1'));
  assert.deepEqual(await picked(servers, Lane.write), ['seed:1']);
  assert.equal(servers.update(known, at(servers, 'b:1')), true);
  assert.deepEqual(await picked(servers, Lane.read), ['b:1'], 'it has become one of this cluster again');
});

test('a call that waits for one server is not woken by answers of others', async () => {
  const { servers, clock } = start('seed:1');
  let answer = (): void => undefined;
  servers.tryOut = async (endpoint) => {
    await (endpoint.address === 'leader:1' ? new Promise<void>((resolve) => (answer = resolve)) : undefined);
    endpoint.succeeded();
  };
  servers.update(list(['leader:1', 'follower:1']), at(servers, 'seed:1'));
  const writes = [servers.choose(Lane.write)];
  assert.equal((await servers.choose(Lane.localRead)).address, 'follower:1');
  writes.push(servers.choose(Lane.write));
  await clock.settle();
  answer();
  assert.deepEqual(
    (await Promise.all(writes)).map(({ address }) => address),
    ['leader:1', 'leader:1'],
  );
  assert.equal(clock.timers, 0);
});

test('a connection to a server that has left is closed, also if an idle keyspace has opened it again', () => {
  const { servers, open } = start('seed:1');
  const update = (each: Servers, term: number, addresses: readonly string[]): void => {
    each.update({ ...list(addresses), term }, at(each, 'seed:1'));
    for (const endpoint of each.endpoints) void endpoint.channel;
  };
  update(servers, 1, ['a:1', 'b:1']);
  const idle = servers.forKeyspace('idle');
  update(idle, 1, ['a:1']);
  assert.deepEqual(open.sort(), ['a:1', 'b:1', 'seed:1'], 'the main keyspace still uses it');
  update(idle, 2, ['a:1', 'b:1']);
  update(servers, 2, ['a:1']);
  void at(idle, 'b:1').channel;
  update(idle, 3, ['a:1']);
  assert.deepEqual(open.sort(), ['a:1', 'seed:1']);
});
