/** `kvorum lock` as a real process, with commands of many processes, without and with a terminal. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { startServer } from '@kvorum/server';
import { family, FAMILY, LOCK, setUp, skip } from '../testing/lock-rig.js';

describe('the command of kvorum lock', { skip, concurrency: 3 }, () => {
  for (const place of ['plain', 'inTerminal'] as const) {
    test(`${place}: the lock is held until the last background process ends`, async (t) => {
      const rig = await setUp(t, `${FAMILY}\nexit 7`);
      const lock = rig[place](`${LOCK} -- ./job`);
      await lock.printed('kvorum: ./job has ended, but left ');
      assert.ok(await rig.isHeld());
      assert.deepEqual(await rig.runningBesideNext(family, () => rig.write('end')), []);
      assert.equal(await lock.code, 7);
    });
  }

  test('if the store comes back empty, the command is killed at once, because the lock is free', async (t) => {
    const rig = await setUp(t, `exec ./worker first 'trap "" TERM'`);
    const lock = rig.plain(`${LOCK} --ttl 6s -- ./job`);
    await rig.pidOf('first');
    const { clientAddress = assert.fail() } = rig.node;
    await rig.node.close();
    const emptied = await startServer({ storage: 'memory', clientAddress, peerAddress: '127.0.0.1:0' });
    t.after(() => emptied.close());
    await lock.printed('kvorum: a was lost, because the cluster was restored');
    assert.equal(await lock.code, 137);
  });
});
