import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { formatAddress, parseAddress } from '../../options/address.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { encodeBody } from '../calls/peer-calls.js';
import { fakeAsk } from '../testing/fake-ask.js';
import type { GossipMeta } from '../gossip-meta.js';
import { GossipRejoin, type GossipRejoinDeps, REJOIN_ASKED_MAX, REJOIN_MS } from './gossip-rejoin.js';

const incarnation = 'b'.repeat(16);
const clusterId = 'a'.repeat(16);

function metaOf(nodeId: number): GossipMeta {
  const rest = { clusterName: '', clientAddress: '', zone: '', version: '', expectedNodes: 0 };
  return { nodeId, clusterId, incarnation, peerAddress: `n${nodeId}:2380`, ...rest };
}

const settle = () => new Promise(setImmediate);

/** Nodes 1 to `size`, of which gossip knows `alive`; only those in `answering` report their gossip address. */
function rejoinOf(
  size: number,
  alive: readonly number[],
  answering: readonly number[],
  join: readonly string[] = [],
  others: Partial<GossipRejoinDeps> = {},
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
      inquiry: { unknownPeerSeen: () => undefined, askOneOf: () => Promise.resolve(undefined) },
      hasLeader: () => true,
      isConnected: () => false,
      fail: (error) => assert.fail(String(error)),
      ...others,
    },
    { clusterId, targets: join.map((host) => ({ kind: 'host', host, port: 7946 })) },
  );
  return { rejoin, clock, asked, joined };
}

/** `first`: the nodes that the first search has asked. */
async function look(
  size: number,
  alive: readonly number[],
  answering: readonly number[],
  join: readonly string[] = [],
  laterMs = REJOIN_MS,
) {
  const { rejoin, clock, asked, joined } = rejoinOf(size, alive, answering, join);
  rejoin.start();
  await settle();
  const first = [...asked];
  clock.advance(laterMs);
  await settle();
  rejoin.close();
  return { first, asked, joined };
}

test('if gossip knows no other node, a node asks others one by one, until one reports its gossip address', async () => {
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

/**
 * Gossip takes nodes 1 to 3 for alive, but only node 1 is connected. It reports that nodes 2 and 3 have moved to n12 and
 * n13, and a node that this one does not know.
 */
function withMovedNodes(hasLeader: () => boolean) {
  const inquired: string[] = [];
  const reported = [1, 12, 13, 14].map((host, at) => ({ ...metaOf(host), nodeId: at + 1 }));
  const askOneOf = (peers: readonly string[]) => {
    inquired.push(...peers);
    return Promise.resolve(reported);
  };
  const inquiry = { unknownPeerSeen: () => undefined, askOneOf };
  return { inquired, ...rejoinOf(3, [1, 2, 3], [13], [], { inquiry, hasLeader, isConnected: (id) => id === 1 }) };
}

test('without a leader at two searches in a row, a node joins the gossip at the addresses that a connected node reports', async () => {
  let hasLeader = false;
  const { rejoin, clock, inquired, asked, joined } = withMovedNodes(() => hasLeader);
  rejoin.start();
  for (hasLeader of [true, false]) {
    clock.advance(REJOIN_MS);
    await settle();
  }
  assert.deepEqual({ inquired, asked }, { inquired: [], asked: [] });
  clock.advance(REJOIN_MS);
  await settle();
  rejoin.close();
  assert.deepEqual(
    { inquired, asked, joined },
    { inquired: ['n1:2380'], asked: ['n12:2380', 'n13:2380'], joined: ['n13:7946'] },
  );
});

test('the search for a leader calls no further node after the close', async () => {
  const { rejoin, clock, inquired, asked } = withMovedNodes(() => false);
  rejoin.start();
  clock.advance(REJOIN_MS);
  rejoin.close();
  await settle();
  assert.deepEqual({ inquired, asked }, { inquired: ['n1:2380'], asked: [] });
});
