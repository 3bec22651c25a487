/** Further cases of `resource-error.long.test.ts`. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { codes, Host, KIB, ways } from './testing/troubled-host.js';

for (const [name, way] of Object.entries(ways)) {
  test(`with ${name}: a problem at any call of a start ends it with the cause, and the next start works`, async () => {
    const host = new Host(way);
    const first = await host.start();
    await first.put('precious', 'data');
    await first.close();
    const identity = await host.identity();
    let failed = 0;
    for (let isUp = false; !isUp; failed += 1) {
      const [code, cause] = codes[failed % codes.length] ?? assert.fail();
      host.trouble(code, failed + 1);
      isUp = await host.start().then(
        (node) => node.close().then(() => true),
        (error: Error & { code?: string }) => {
          assert.equal(error.code, 'DATA_DIR_UNUSABLE', `${code} at call ${failed + 1}: ${error.stack}`);
          assert.match(error.message, cause);
          assert.doesNotMatch(error.message, /makeDir|readFile|syncDir/, 'it is for people');
          return false;
        },
      );
      host.recover();
      assert.deepEqual([await host.identity(), host.marks()], [identity, []]);
    }
    assert.ok(failed > 30, `${failed} starts`);
    const last = await host.start();
    await last.ready();
    assert.equal((await last.get('precious')).kv?.version, 1);
    await last.close();
  });
}

const canMount =
  process.platform === 'linux' && spawnSync('unshare', ['-m', 'mount', '-t', 'tmpfs', 'tmpfs', '/mnt']).status === 0;

test('a read-only file system is reported at the start, and the next start works', {
  skip: !canMount && 'mounting needs root',
}, async () => {
  const dataDir = await temporaryDirectory();
  const child = fileURLToPath(new URL('../testing/start-child.js', import.meta.url));
  const options = { dataDir, clientAddress: 'off', diskReserveBytes: 0, walSegmentBytes: 64 * KIB };
  const start = `'${process.execPath}' '${child}' '${JSON.stringify(options)}'`;
  const remount = (way: string) => `mount -o remount,${way} '${dataDir}'`;
  const steps = [`mount -t tmpfs tmpfs '${dataDir}'`, start, remount('ro'), start, remount('rw'), start];
  const { stdout } = spawnSync('unshare', ['-m', 'sh', '-c', steps.join('; ')], { encoding: 'utf8' });
  const expectedText = `the file system is read-only: cannot write ${dataDir} (EROFS). Mount the file system for writing.`;
  const [first, second, third] = stdout.split('\n');
  assert.deepEqual([first, third], ['node 1', 'node 1']);
  assert.ok(second?.startsWith(`other: DataDirectoryError: ${expectedText}`), second);
});
