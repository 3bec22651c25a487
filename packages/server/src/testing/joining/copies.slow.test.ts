/** Further cases of `copies.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Connection, NetworkError } from '../../env/network.js';
import type { JoiningWorld } from './joining-world.js';
import {
  assertRefused,
  assertWhole,
  CLONE,
  cloneOf,
  cut,
  hosts,
  inCluster,
  join,
  linesOf,
  nodeOn,
  numbers,
  runRefusedClone,
  start,
} from './clones.js';

test('a copy does not start while its original is starting', () =>
  inCluster(async (world) => {
    const original = world.machine(2);
    await original.stop();
    const clone = cloneOf(world, 2);
    original.start({ join });
    const resume = original.disk.faults.stall({ operation: 'list', path: 'wal' });
    await world.pass(500);
    assert.equal(original.life?.node, undefined);
    await assertRefused(world, clone, /node 2 already runs/);
    resume();
    await world.until(() => original.life?.node !== undefined, 'the original');
    await assertWhole(world);
  }));

for (const number of numbers) {
  for (const isSameAddress of number === 2 ? [false] : [false, true]) {
    const kind = isSameAddress ? 'the same' : 'a new';
    test(`peers refuse a clone of node ${number} with ${kind} address that does not reach its original`, () =>
      inCluster(async (world) =>
        assert.ok((await runRefusedClone(world, number, isSameAddress)).includes('SECOND_PROCESS')),
      ));
  }

  test(`peers that restart beside a refused clone of node ${number} keep to the original`, () =>
    inCluster(async (world) => {
      const clone = cloneOf(world, number);
      cut(world, CLONE, world.machine(number).host);
      assert.equal(await start(world, clone), undefined);
      const from = world.lines.length;
      for (const other of numbers.filter((one) => one !== number)) {
        world.machine(other).kill();
        await world.pass(1_000);
        // Their gossip hears of the clone first.
        assert.equal(await start(world, world.machine(other), { join: CLONE }), undefined);
        await world.pass(12_000);
        await assertWhole(world);
      }
      assert.deepEqual(linesOf(world, from, /^10.0.9.9: peer connected/), []);
    }));

  test(`a clone with the address of node ${number} stays out while each node restarts`, (t) =>
    inCluster(async (world) => {
      const clone = cloneOf(world, number);
      const { host } = world.machine(number);
      cut(world, CLONE, host);
      assert.equal(await start(world, clone, { advertisePeerAddress: `${host}:2380` }), undefined);
      const from = world.lines.length;
      await world.pass(6_000);
      for (const machine of numbers.map((one) => world.machine(one))) {
        machine.kill();
        await world.pass(6_000);
        // The original answers, but the clone is the first to connect.
        const { network } = world.machine(number).life?.env ?? {};
        const dialing =
          network && t.mock.method(network, 'connect', () => Promise.reject(new NetworkError('later', 'ETIMEDOUT')));
        assert.equal(await start(world, machine), undefined);
        await world.pass(6_000);
        dialing?.mock.restore();
        await world.pass(6_000);
        await assertWhole(world);
      }
      assert.deepEqual(linesOf(world, from, /^10.0.9.9: peer connected/), []);
    }));
}

test('a damaged clone joins as a further node, and its original stays', () =>
  inCluster(async (world) => {
    const clone = cloneOf(world, 2);
    await clone.damageLog();
    cut(world, CLONE, '10.0.0.2');
    assert.equal(await start(world, clone), undefined);
    world.network.heal();
    await world.pass(10_000);
    assert.equal(nodeOn(clone).status().nodeId, 4);
    await assertWhole(world);
  }));

/** Addresses that are no longer in use do not refuse connections: they are silent. */
function silence(world: JoiningWorld, gone: readonly string[], present: readonly string[]): void {
  for (const old of gone) for (const host of present) if (!present.includes(old)) cut(world, old, host);
}

const moves = [
  ['new addresses', ['10.0.1.1', '10.0.1.2', '10.0.1.3']],
  ['the addresses that the others had', ['10.0.0.2', '10.0.0.3', '10.0.0.1']],
  ['two swapped addresses', ['10.0.0.2', '10.0.0.1', '10.0.0.3']],
] as const;

for (const [what, next] of moves) {
  for (const pauseMs of [0, 30, 1_500]) {
    test(`all nodes return at ${what}, ${pauseMs} ms apart, and nobody is taken for a copy`, () =>
      inCluster(async (world) => {
        for (const number of numbers) world.machine(number).cut();
        silence(world, hosts, next);
        for (const [at, number] of numbers.entries()) {
          Object.assign(world.machine(number), { host: next[at] }).start({ join: next.join(',') });
          await world.pass(pauseMs);
        }
        await world.until(() => world.machines.every(({ life }) => (life?.node ?? life?.failure) !== undefined), 'all');
        await assertWhole(world);
        assert.deepEqual(linesOf(world, 0, /rejects this node/), []);
      }));
  }
}

for (const number of [1, 3]) {
  test(`node ${number} crashes again and again, also with new addresses, and is never taken for a copy`, () =>
    inCluster(async (world) => {
      const machine = world.machine(number);
      for (const [round, runMs] of [5, 20, 50, 300, 1_010, 1_050, 1_500, 2_100, 2_500, 5, 4_000, 20].entries()) {
        machine.cut();
        const old = machine.host;
        if (round % 3 !== 0) machine.host = `10.0.2.${round}`;
        silence(world, [old], [...hosts.filter((_, at) => at + 1 !== number), machine.host]);
        const life = machine.start({ join });
        await world.pass(runMs);
        assert.equal(life.failure, undefined);
      }
      await world.until(() => machine.life?.node !== undefined, 'the last start');
      await assertWhole(world);
      assert.deepEqual(linesOf(world, 0, /rejects this node|refused a connection/), []);
    }));

  test(`node ${number} gets a second address, and is not taken for a copy of itself`, () =>
    inCluster(async (world) => {
      const machine = world.machine(number);
      await machine.stop();
      // It still listens at the address that the others know.
      assert.equal(await start(world, machine, { advertisePeerAddress: 'proxy:2380' }), undefined);
      const proxy = world.network.host('proxy');
      const relay = async (near: Connection): Promise<void> => {
        const far = await proxy.connect({ host: machine.host, port: 2380 }, 100);
        for (const [from, to] of [
          [near, far],
          [far, near],
        ] as const)
          from.setHandler({ onData: (chunk) => void to.write(chunk.slice()), onDrain() {}, onClose: () => to.end() });
      };
      await proxy.listen({ host: 'proxy', port: 2380 }, (near) => void relay(near));
      await assertWhole(world);
      assert.deepEqual(linesOf(world, 0, /rejects this node|refused a connection/), []);
    }));
}

test('a start waits for no silent address if the node has not moved', () =>
  inCluster(async (world) => {
    const machine = world.machine(1);
    await machine.stop();
    // Like the name of a pod that still leads to its former address.
    for (const host of hosts) world.network.cut(host, machine.host);
    world.network.mend('10.0.0.2', machine.host);
    const beganMs = world.clock.nowMs();
    assert.equal(await start(world, machine), undefined);
    await world.until(() => nodeOn(machine).status().members[1]?.isConnected === true, 'a connection');
    assert.ok(world.clock.nowMs() - beganMs < 200, `connected after ${world.clock.nowMs() - beganMs} ms`);
  }));
