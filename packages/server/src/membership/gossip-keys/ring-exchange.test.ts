import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { createSeededRandom } from '../../env/testing/seeded-random.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { ringCall, takeRingCall } from '../calls/call-table.js';
import { decodeBody, encodeBody } from '../calls/peer-calls.js';
import { fakeAsk } from '../testing/fake-ask.js';
import { GossipKeys } from './gossip-keys.js';
import { RING_MS, RingExchange } from './ring-exchange.js';
import { fingerprintOf, keyOf } from '../../transport/gossip/testing/gossip-keys.js';

/** Nodes 1, 2, … with instant calls. */
/** Stores nothing. */
const forgetful = { read: () => Promise.resolve(undefined), write: () => Promise.resolve() };

class World {
  readonly clock = new ManualClock();
  /** Changes an answer in flight. */
  tamper = (answer: Uint8Array): Uint8Array => answer;
  readonly #exchanges: RingExchange[] = [];
  readonly #isPeerTls: boolean;

  constructor(isPeerTls = false) {
    this.#isPeerTls = isPeerTls;
  }

  async node(...fills: readonly number[]): Promise<{ readonly keys: GossipKeys; readonly exchange: RingExchange }> {
    const env = { clock: this.clock, disk: new MemoryDisk(), log: silentLog };
    const options = { gossipKeys: fills.map(keyOf), gossipKeysFile: undefined };
    const keys = await GossipKeys.open({ env, store: forgetful }, options);
    assert.ok(keys !== undefined);
    await keys.join();
    const own = this.#exchanges.length + 1;
    const addressOf = (nodeId: number) => [nodeId, { host: 'n', port: nodeId }] as const;
    const exchange = new RingExchange(
      {
        ...{ clock: this.clock, log: silentLog, random: createSeededRandom(own), keys },
        peers: () => new Map(this.#exchanges.map((_, index) => addressOf(index + 1)).filter(([id]) => id !== own)),
        ask: fakeAsk(async (to, name, body) => {
          const answer = this.#exchanges[Number(to.slice(2)) - 1]?.calls.get(name);
          assert.ok(answer !== undefined, name);
          return this.tamper(await answer(body));
        }),
        fail: (error) => assert.fail(String(error)),
      },
      { isPeerTls: this.#isPeerTls },
    );
    this.#exchanges.push(exchange);
    return { keys, exchange };
  }
}

test('a node with the present key takes the ring over; one without it says which key is missing', async () => {
  const world = new World();
  const { keys } = await world.node(1);
  const knowing = await world.node(2, 1);
  const stale = await world.node(1);
  await keys.take({ generation: 1, keys: [keyOf(2), keyOf(1)] });
  await knowing.exchange.follow(1);
  assert.deepEqual(knowing.keys.view, keys.view);
  await stale.exchange.follow(1);
  assert.deepEqual([stale.keys.view.generation, stale.exchange.lacking], [0, fingerprintOf(2)]);
  await stale.keys.take({ generation: 1, keys: [keyOf(2), keyOf(1)] });
  assert.equal(stale.exchange.lacking, undefined);
});

test('over mutual TLS, a node gets keys even if it has none yet', async () => {
  const world = new World(true);
  const { keys } = await world.node(1);
  const stale = await world.node(9);
  await keys.take({ generation: 4, keys: [keyOf(2)] });
  stale.exchange.start();
  while (stale.keys.view.generation === 0) {
    world.clock.advance(RING_MS / 10);
    await new Promise(setImmediate);
  }
  stale.exchange.close();
  assert.deepEqual(stale.keys.view, keys.view);
});

test('without TLS, no key is sent unencrypted, and none that is gets accepted', async () => {
  const world = new World();
  const { keys } = await world.node(1);
  const other = await world.node(1);
  await keys.take({ generation: 1, keys: [keyOf(1), keyOf(2)] });
  world.tamper = (answer) => {
    assert.equal(decodeBody(answer)['ring'], undefined);
    const text = new TextDecoder().decode(answer);
    assert.ok(![1, 2].some((fill) => text.includes(keyOf(fill).slice(0, 8))));
    return encodeBody({
      ...decodeBody(answer),
      generation: 7,
      sealed: undefined,
      ring: { generation: 7, keys: [keyOf(6)] },
    });
  };
  await other.exchange.follow(1);
  assert.equal(other.keys.view.generation, 0);
});

test('an old answer cannot be replayed', async () => {
  const world = new World();
  const { keys } = await world.node(1);
  const first = await world.node(1);
  const second = await world.node(1);
  let recorded: Uint8Array | undefined;
  world.tamper = (answer) => (recorded ??= answer);
  await keys.take({ generation: 1, keys: [keyOf(1), keyOf(2)] });
  await first.exchange.follow(1);
  assert.equal(first.keys.view.generation, 1);
  await second.exchange.follow(1);
  assert.equal(second.keys.view.generation, 0);
});

test('a node that is told to ask another one only asks known nodes', async () => {
  const world = new World();
  const { exchange } = await world.node(1);
  const take = exchange.calls.get(takeRingCall.name);
  assert.ok(take !== undefined);
  await assert.rejects(take(encodeBody({ from: 5 })), { code: 'UNREACHABLE' });
  for (const from of ['10.0.0.1:2380', 0, undefined]) await assert.rejects(take(encodeBody({ from })), PeerCallError);
});

test('a question without the fingerprints of the caller is refused', async () => {
  const { exchange } = await new World(false).node(1);
  const answer = exchange.calls.get(ringCall.name) ?? assert.fail();
  for (const holds of [undefined, ['f']]) {
    await assert.rejects(answer(encodeBody({ question: 'a'.repeat(32), holds })), { code: 'INVALID' });
  }
});
