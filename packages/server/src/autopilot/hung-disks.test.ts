import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Log } from '../env/env.js';
import { HungDisks } from './hung-disks.js';

test('after a lost connection, a report counts again only if it is repeated, and its grace time goes on', () => {
  const peers = [{ nodeId: 2, peerAddress: 'b:1' }];
  const self = { clusterId: 'c', nodeId: 1, incarnation: 'i' };
  const disks = new HungDisks(
    {
      clock: { nowMs: () => 0 },
      log: { warn: () => undefined } as unknown as Log,
      ownDisk: () => 'working',
      connected: () => peers,
      incarnationOf: () => 'i',
      tell: () => assert.fail('this disk works'),
      fail: assert.ifError,
    },
    { self, pollMs: 100, periodMs: 1_000 },
  );
  const report = () => disks.answer({ ...self, nodeId: 2, isHung: true });
  const states = [report, () => disks.look(), () => peers.pop() && disks.look(), report].map((step) => {
    step();
    return disks.stateOf(2, 100);
  });
  assert.deepEqual(states, ['silent', 'dead', 'heard', 'dead']);
});
