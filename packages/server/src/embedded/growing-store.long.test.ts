/** A write that fails inside LMDB must not damage the heap of the application, as it did before lmdb 3.5.9. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { startNode } from './node.js';

const program = fileURLToPath(new URL('./testing/growing-store-child.js', import.meta.url));
const skip = process.platform !== 'linux' && 'Linux only';
/** `ulimit -f` of sh counts blocks of this size. */
const BLOCK_BYTES = 512;

for (const [valueBytes, limitMib] of [
  [1_050_000, 12],
  [1_050_000, 17],
  [100_000, 12],
  [3_000, 12],
] as const) {
  test(`a store of ${valueBytes}-byte values that cannot grow above ${limitMib} MiB ends the node, not the application`, {
    skip,
  }, async (t) => {
    const dataDir = await temporaryDirectory();
    const script = `ulimit -c 0 && ulimit -f ${(limitMib * 2 ** 20) / BLOCK_BYTES} && exec "$@"`;
    const args = ['-c', script, 'sh', process.execPath, program, dataDir, `${valueBytes}`];
    const { signal, status, stdout, stderr } = spawnSync('sh', args, { encoding: 'utf8', timeout: 120_000 });
    assert.deepEqual([signal, status], [null, 0], stderr);
    const { kind, message, writing, written } = JSON.parse(stdout);
    assert.deepEqual([kind, writing], ['disk', 'rejected']);
    assert.match(message, /write to .*store/);

    const node = await startNode({ dataDir, clientAddress: 'off', diskReserveBytes: 0 });
    t.after(() => node.close());
    assert.ok(written > 0 && (await node.count()) >= written, `the ${written} acknowledged keys are there`);
  });
}
