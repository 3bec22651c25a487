import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { idleTicksChild, idleTicksFlags } from './testing/idle-ticks.js';

/** The smallest object takes 16 bytes, so an object per tick would be far above this. */
const BYTES_PER_TICK_MAX = 1;

test('ticks of an idle replica allocate nothing: follower, leader between heartbeats, leader with quorum checks', (t) => {
  const child = spawnSync(process.execPath, [...idleTicksFlags, fileURLToPath(idleTicksChild)], { encoding: 'utf8' });
  // Node exits with code 9 if it doesn't know a flag.
  if (child.status === 9) {
    t.skip(`this Node can't hold its collector back: ${child.stderr.trim()}`);
    return;
  }
  assert.equal(child.status, 0, child.stderr);
  const { follower, leader, single } = JSON.parse(child.stdout);
  for (const [replica, bytes] of Object.entries({ follower, leader, single })) {
    assert.ok(Number(bytes) < BYTES_PER_TICK_MAX, `${replica}: ${bytes} bytes per tick`);
  }
});
