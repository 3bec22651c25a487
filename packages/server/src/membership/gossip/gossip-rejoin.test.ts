import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { formatAddress, parseAddress } from '../../options/address.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { encodeBody } from '../calls/peer-calls.js';
import { fakeAsk } from '../testing/fake-ask.js';
import type { GossipMeta } from '../gossip-meta.js';
import { GossipRejoin, REJOIN_ASKED_MAX, REJOIN_MS } from './gossip-rejoin.js';

const incarnation = 'b'.repeat(16);
const clusterId = 'a'.repeat(16);

function metaOf(nodeId: number): GossipMeta {
  const rest = { clusterName: '', clientAddress: '', zone: '', version: '', expectedNodes: 0 };
  return { nodeId, clusterId, incarnation, peerAddress: `n${nodeId}:2380`, ...rest };
}

/**
 * Nodes 1 to `size`, of which gossip knows `alive`; only those in `answering` report their gossip address. Resolves
 * after the first search.
 */
async function look(
  size: number,
  alive: readonly number[],
  answering: readonly number[],
  join: readonly string[] = [],
  laterMs = REJOIN_MS,
) {
  const clock = new ManualClock();
  const asked: string[] = [];
  const joined: string[] = [];
  const nothing = (): (() => void) => () => undefined;
  const ids = Array.from({ length: size }, (_, at) => at + 1);
  const rejoin = new GossipRejoin(
    {
      clock,
      log: silentLog,
      random: { float: () => 0 },
      gossip: {
        join: (addresses) => void joined.push(...addresses.map(formatAddress)),
        onChange: nothing,
        peersOf: () => alive.map(metaOf),
        rivalsOf: () => new Map(),
      },
      directory: {
        hint: () => undefined,
        lookup: () => incarnation,
        onChange: nothing,
        peers: () => new Map(ids.map((id) => [id, parseAddress(`n${id}:2380`, 1)])),
      },
      ask: fakeAsk((peer) => {
        asked.push(peer);
        const isThere = answering.some((id) => peer === `n${id}:2380`);
        if (isThere) return Promise.resolve(encodeBody({ address: peer.replace('2380', '7946') }));
        return Promise.reject(new PeerCallError('TIMEOUT', 'no answer', true));
      }),
      onUnknownPeer: () => undefined,
      fail: (error) => assert.fail(String(error)),
    },
    { clusterId, targets: join.map((host) => ({ kind: 'host', host, port: 7946 })) },
  );
  const settle = () => new Promise(setImmediate);
  rejoin.start();
  await settle();
  const first = [...asked];
  clock.advance(laterMs);
  await settle();
  rejoin.close();
  return { first, asked, joined };
}

test('if gossip knows nobody, a node asks others one by one, until one reports its gossip address', async () => {
  const { first, joined } = await look(4, [], [3, 4]);
  assert.deepEqual(first, ['n1:2380', 'n2:2380', 'n3:2380']);
  assert.equal(joined[0], 'n3:7946');
});

test('a node without known nodes tries its join addresses, so that another cluster of its name is noticed', async () => {
  assert.deepEqual((await look(0, [], [], ['there'])).joined, ['there:7946', 'there:7946']);
  assert.deepEqual((await look(2, [1], [], ['there'])).joined, []);
});

test('it asks a few nodes at once; only one if gossip knows others', async () => {
  const { first, asked } = await look(9, [], []);
  assert.equal(first.length, REJOIN_ASKED_MAX);
  assert.equal(asked.length, 2 * REJOIN_ASKED_MAX);
  assert.deepEqual((await look(9, [1, 2], [])).first, ['n3:2380']);
});

test('right after its start, a node without gossip contacts does not wait for the next interval', async () => {
  assert.equal((await look(2, [], [], [], 999)).asked.length, 2);
  assert.equal((await look(2, [], [], [], 1_000)).asked.length, 4);
  assert.equal((await look(3, [1], [], [], 1_000)).asked.length, 1);
});
