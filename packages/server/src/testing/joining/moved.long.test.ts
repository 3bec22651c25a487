/** Clusters whose nodes all return at once at other addresses, like recreated pods. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JoiningWorld } from './joining-world.js';

const numbers = [1, 2, 3] as const;

/** The hosts after the move, by machine. */
const moves = [
  ['new addresses', ['10.0.1.1', '10.0.1.2', '10.0.1.3']],
  ['the addresses that the others had', ['10.0.0.2', '10.0.0.3', '10.0.0.1']],
  ['their own address, a new one, and the one that another had', ['10.0.0.1', '10.0.1.1', '10.0.0.2']],
] as const;

for (const [what, hosts] of moves) {
  test(`nodes that all return at once at ${what} are the same cluster`, async () => {
    const world = new JoiningWorld();
    try {
      const before = await world.cluster(3);
      const ids = before.map((node) => node.status().nodeId);
      const [first] = before;
      assert.ok(first !== undefined);
      await world.drive(first.put('key', 'value'));
      // The order does not matter: nobody is left when the first one returns.
      for (const number of numbers) world.machine(number).kill();
      await world.pass(1_000);
      for (const [at, number] of numbers.entries()) world.machine(number).host = hosts[at] ?? '';
      const beganMs = world.clock.nowMs();
      // As with one name for all of them.
      const lives = numbers.map((number) => world.machine(number).start({ join: hosts.join(',') }));
      await world.until(() => lives.every(({ node }) => node !== undefined), 'the nodes');
      const nodes = lives.flatMap(({ node }) => node ?? []);
      await world.drive(Promise.all(nodes.map((node) => node.ready(60_000))));
      assert.ok(world.clock.nowMs() - beganMs < 10_000, `ready after ${world.clock.nowMs() - beganMs} ms`);
      assert.deepEqual(
        nodes.map((node) => node.status().nodeId),
        ids,
      );
      const [, second] = nodes;
      assert.ok(second !== undefined);
      const { kv } = await world.drive(second.get('key'));
      assert.equal(Buffer.from(kv?.value ?? '').toString(), 'value');
    } finally {
      world.end();
    }
  });
}
