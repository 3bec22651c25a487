/** LMDB ends the process if it cannot open its files halfway, so these tests open stores in separate processes. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../testing/temporary-directory.js';

const program = fileURLToPath(new URL('../testing/open-store-child.js', import.meta.url));
const isLinux = process.platform === 'linux';

/**
 * The output of a shell that runs `before` and then opens the store in `$1`; includes a signal that ends the process.
 */
function opens(before: string, directory: string, left = ''): string {
  const script = `${before} && exec "$0" "${program}" "$1" ${left}`;
  const { stdout, signal, status } = spawnSync('sh', ['-c', script, process.execPath, directory], { encoding: 'utf8' });
  return stdout.trim() || `ended by ${signal ?? status}`;
}

test('opening a store waits for free file descriptors, however few are left', {
  skip: !isLinux && 'Linux only',
}, async () => {
  const root = await temporaryDirectory();
  for (let left = 0; left < 9; left += 1) assert.equal(opens('ulimit -n 80', root, String(left)), 'opened');
});

const canMount = isLinux && spawnSync('unshare', ['-m', 'mount', '-t', 'tmpfs', 'tmpfs', '/mnt']).status === 0;

test('on a full disk, a new store is refused, and so is one without its lock file', {
  skip: !canMount && 'mounting needs root',
}, async () => {
  const root = await temporaryDirectory();
  const inside = (script: string): string => {
    const mounted = `mount -t tmpfs -o size=256k tmpfs '${root}' && mkdir '${root}/store' && ${script}`;
    const { stdout } = spawnSync('unshare', ['-m', 'sh', '-c', mounted], { encoding: 'utf8' });
    return stdout.trim();
  };
  const open = `'${process.execPath}' '${program}' '${join(root, 'store')}'`;
  const fill = `cat /dev/zero >'${root}/rest' 2>/dev/null`;
  for (const room of [0, 4, 8, 12, 16, 40]) {
    assert.equal(inside(`(${fill}; truncate -s -${room}K '${root}/rest'; ${open})`), 'ENOSPC', `${room} KiB`);
  }
  assert.equal(inside(`(${open}; ${fill}; ${open})`), 'opened\nopened');
  assert.equal(inside(`(${open}; rm '${root}/store/lock.mdb'; ${fill}; ${open})`), 'opened\nENOSPC');
});
