/** Gossip keys that change while complete nodes use them, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WarningCode } from '../../env/warnings.js';
import { messagesOf } from '../warnings.js';
import { ringCall } from '../../membership/calls/call-table.js';
import { askPeer } from '../../membership/calls/peer-calls.js';
import { openRing } from '../../membership/gossip-keys/ring-seal.js';
import type { Server } from '../../node/server.js';
import type { StartOptions } from '../../node/start.js';
import { fingerprintOf, keyOf } from '../../transport/gossip/testing/gossip-keys.js';
import { JoiningWorld, votersOf } from './joining-world.js';

const old: StartOptions = { gossipKeys: [keyOf(1)], deadNodeGraceMs: 600_000 };

/** Every state of a node in gossip, at every moment. */
class GossipWatch {
  readonly seen = new Set<string | undefined>();
  latest: readonly (string | undefined)[] = [];

  constructor({ clock }: JoiningWorld, nodes: readonly Server[]) {
    clock.setInterval(10, () => {
      void Promise.all(nodes.map((node) => node.cluster.members())).then((views) => {
        this.latest = views.flatMap(({ members }) => members.map(({ gossip }) => gossip));
        for (const state of this.latest) this.seen.add(state);
      });
    });
  }

  areAlive(count: number): boolean {
    return this.latest.filter((state) => state === 'alive').length === count;
  }
}

async function inCluster(
  run: (world: JoiningWorld, ...nodes: readonly Server[]) => Promise<void>,
  options: StartOptions = old,
): Promise<void> {
  const world = new JoiningWorld();
  try {
    const nodes = await world.cluster(3, options);
    await inGossip(world, nodes);
    await run(world, ...nodes);
    const secrets = [1, 2, 3].map((fill) => keyOf(fill).slice(0, 12));
    assert.ok(!secrets.some((secret) => world.lines.some((line) => line.includes(secret))), 'no key in a log');
  } finally {
    world.end();
  }
}

async function inGossip(world: JoiningWorld, nodes: readonly Server[]): Promise<void> {
  const gossip = new GossipWatch(world, nodes);
  await world.until(() => gossip.areAlive(nodes.length ** 2), 'all nodes in gossip');
}

async function refuses(world: JoiningWorld, change: Promise<unknown>, message: RegExp): Promise<void> {
  await assert.rejects(world.drive(change), message);
}

async function ringsOf(world: JoiningWorld, node: Server): Promise<readonly string[]> {
  const { nodes } = await world.drive(node.cluster.gossipKeys.list());
  return nodes.map(({ keys, error }) => error ?? keys.join());
}

async function warningsOf(world: JoiningWorld, node: Server, code: WarningCode): Promise<string> {
  return messagesOf(await world.drive(node.cluster.health()), code);
}

test('one command gives three nodes a new key, and none of them is suspected meanwhile', () =>
  inCluster(async (world, first, second, third) => {
    assert.ok(first !== undefined && second !== undefined && third !== undefined);
    const gossip = new GossipWatch(world, [first, second, third]);
    const { isSame, nodes: seen } = await world.drive(second.cluster.gossipKeys.rotate(keyOf(2)));
    assert.ok(isSame);
    assert.deepEqual(
      seen.map(({ keys, extras }) => [keys, extras]),
      [1, 2, 3].map(() => [[fingerprintOf(2)], [fingerprintOf(1)]]),
    );
    await world.pass(10_000);
    assert.deepEqual(gossip.seen, new Set(['alive']));
    for (const node of [first, second, third]) {
      assert.doesNotMatch(await world.drive(node.metricsText()), /^kvorum_gossip_refused_total.* [1-9]/m);
    }
    assert.match(
      await warningsOf(world, first, 'GOSSIP_KEY_MISSING'),
      new RegExp(
        `node 3 .* key in use \\(fingerprint ${fingerprintOf(2)}\\) is missing from gossipKeys, so new nodes .* cannot join: add it`,
      ),
    );
    const again = await world.drive(first.cluster.gossipKeys.rotate(keyOf(2)));
    assert.ok(again.isSame, 'what is done is not done again');
    await refuses(world, first.cluster.gossipKeys.rotate('no key'), /16, 24 or 32 bytes/);
    await refuses(world, first.cluster.gossipKeys.use(fingerprintOf(9)), /not installed/);
    await refuses(world, first.cluster.gossipKeys.remove(fingerprintOf(2)), /first switch to another key/);
  }));

test('a rotation stops if a node is missing, says so, and is resumed by the same command on any node', () =>
  inCluster(async (world, first, second) => {
    assert.ok(first !== undefined && second !== undefined);
    await world.machine(3).stop();
    await refuses(
      world,
      first.cluster.gossipKeys.rotate(keyOf(2)),
      /^KvorumError: nothing was changed: the request to node 3 .* failed/,
    );
    const third = await world.start(3, old);
    await inGossip(world, [first, second, third]);
    // The third one is lost in the middle: it encrypts with the new key, and is missing when the old one should be
    // removed.
    const rotation = first.cluster.gossipKeys.rotate(keyOf(2));
    rotation.catch(() => undefined);
    const taken = () =>
      world.lines.filter((line) => line === '10.0.0.3: copied newer gossip keys from another node').length;
    await world.until(() => taken() === 2, 'the new key in use');
    await world.pass(100);
    world.machine(3).kill();
    await refuses(
      world,
      rotation,
      /nodes encrypt with the new key, but not all have removed the old one: the request to node 3/,
    );
    const gossip = new GossipWatch(world, [first, second]);
    await world.pass(1000);
    const back = await world.start(3, old);
    await world.drive(back.ready(20_000));
    await inGossip(world, [first, second, back]);
    assert.ok((await world.drive(second.cluster.gossipKeys.rotate(keyOf(2)))).isSame);
    assert.deepEqual(await ringsOf(world, back), [fingerprintOf(2), fingerprintOf(2), fingerprintOf(2)]);
    assert.ok(!gossip.seen.has(undefined));
  }));

test('a node that was down during a forced rotation says which key it lacks, and returns once it has it', () =>
  inCluster(async (world, first, second) => {
    assert.ok(first !== undefined && second !== undefined);
    await world.machine(3).stop();
    const { isSame } = await world.drive(first.cluster.gossipKeys.rotate(keyOf(2), { isForced: true }));
    assert.equal(isSame, false);
    const stale = await world.start(3, old);
    await world.drive(stale.ready(20_000));
    await world.pass(1000);
    assert.deepEqual(await ringsOf(world, first), [fingerprintOf(2), fingerprintOf(2), fingerprintOf(1)]);
    const warned = await warningsOf(world, first, 'GOSSIP_KEY_MISSING');
    assert.match(
      warned,
      new RegExp(`node 3 .*: other nodes use a gossip key .* ${fingerprintOf(2)} to gossipKeys, and restart the node`),
    );
    assert.match(await warningsOf(world, first, 'GOSSIP_KEYS_DIFFER'), /node 3 .* node 1 /);
    await world.machine(3).stop();
    const back = await world.start(3, { ...old, gossipKeys: [keyOf(2)] });
    await inGossip(world, [first, second, back]);
    assert.deepEqual(await ringsOf(world, first), [fingerprintOf(2), fingerprintOf(2), fingerprintOf(2)]);
    await world.drive(back.ready(20_000));
    assert.doesNotMatch((await world.drive(back.cluster.health())).warnings.join(), /node 3/);
  }));

test('a removed node returns with the key of its old data, even if its options have the previous one', () =>
  inCluster(async (world, first, second, third) => {
    assert.ok(first !== undefined && second !== undefined);
    await world.drive(first.cluster.gossipKeys.rotate(keyOf(2)));
    const fourth = await world.start(4, { ...old, join: '10.0.0.1', gossipKeys: [keyOf(2)] });
    await inGossip(world, [first, second, fourth].concat(third ?? []));
    await world.machine(3).stop();
    await world.drive(first.cluster.remove(3));
    const fifth = await world.start(3, old);
    assert.equal(fifth.status().nodeId, 5);
    await inGossip(world, [first, second, fourth, fifth]);
    await world.machine(3).stop();
    const again = await world.start(3, old);
    await inGossip(world, [first, second, fourth, again]);
    assert.deepEqual(
      await ringsOf(world, again),
      [1, 2, 4, 5].map(() => fingerprintOf(2)),
    );
  }));

test('nodes that started with different keys agree at the first change', () =>
  inCluster(
    async (world, first, second) => {
      assert.ok(first !== undefined && second !== undefined);
      await world.machine(3).stop();
      world.machine(3).wipe();
      const other = await world.start(3, { ...old, join: '10.0.0.1', gossipKeys: [keyOf(3), keyOf(1)] });
      await world.until(() => votersOf(first).length === 3, 'a new third node');
      assert.match(await warningsOf(world, first, 'GOSSIP_KEYS_DIFFER'), /node 4 .* node 1 /);
      await world.drive(first.cluster.remove(3));
      assert.ok((await world.drive(second.cluster.gossipKeys.install(keyOf(2)))).isSame);
      const ring = [fingerprintOf(1), fingerprintOf(2)].join();
      assert.deepEqual(await ringsOf(world, other), [ring, ring, ring]);
    },
    { ...old, gossipKeys: [keyOf(1), keyOf(3)] },
  ));

test('an outsider with the old key learns no new one that the nodes have from their options', () =>
  inCluster(
    async (world, first) => {
      assert.ok(first !== undefined);
      const env = { clock: world.clock, network: world.network.host('10.0.0.9') };
      const question = 'a'.repeat(32);
      const learned = new Set<number>();
      let answers = 0;
      const thief = world.clock.setInterval(5, () => {
        const asked = askPeer(env, 1000)('10.0.0.2:2380', ringCall, {
          question,
          holds: [fingerprintOf(1), fingerprintOf(2)],
        });
        void asked.then(({ sealed }) => {
          answers += 1;
          const ring = openRing(sealed ?? '', [keyOf(1)], question);
          if (ring !== undefined) learned.add(ring.keys.length);
        });
      });
      assert.ok((await world.drive(first.cluster.gossipKeys.rotate(keyOf(2)))).isSame);
      thief.cancel();
      await world.pass(100);
      assert.ok(answers > 100);
      assert.deepEqual(learned, new Set([1]), 'the old ring only');
    },
    { ...old, gossipKeys: [keyOf(1), keyOf(2)] },
  ));

test('two simultaneous rotations end with one ring, at the latest when one of them is repeated', () =>
  inCluster(async (world, first, second) => {
    assert.ok(first !== undefined && second !== undefined);
    const both = [first.cluster.gossipKeys.rotate(keyOf(2)), second.cluster.gossipKeys.rotate(keyOf(3))];
    await world.drive(Promise.allSettled(both));
    assert.ok((await world.drive(second.cluster.gossipKeys.rotate(keyOf(3)))).isSame);
    assert.deepEqual(await ringsOf(world, first), [fingerprintOf(3), fingerprintOf(3), fingerprintOf(3)]);
  }));

test('a cluster without gossip keys says how to add some', async () => {
  const world = new JoiningWorld();
  try {
    const node = await world.start(1, { bootstrap: true });
    await refuses(
      world,
      node.cluster.gossipKeys.list(),
      /gossip without encryption\. .* gossipKeysFile or KVORUM_GOSSIP_KEYS/,
    );
  } finally {
    world.end();
  }
});
