// Each comparison starts as a program.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

for (const name of ['etcd', 'overload', 'queue', 'redis', 'replicated', 'socket-io', 'workers']) {
  test(`${name} lists its options after an unknown one`, () => {
    const path = fileURLToPath(new URL(`../${name}.mjs`, import.meta.url));
    const { status, stderr } = spawnSync(process.execPath, [path, '--help'], { encoding: 'utf8' });
    assert.match(stderr, /^Unknown option '--help'.* This bench takes:\n {2}--/);
    assert.equal(status, 2);
  });
}
