/** A write that fails inside LMDB must not damage the heap of the application, as it did before lmdb 3.5.9. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { startNode } from './node.js';

const program = fileURLToPath(new URL('./testing/growing-store-child.js', import.meta.url));
const skip = process.platform !== 'linux' && 'Linux only';
/** `ulimit -f` of sh counts blocks of this size. */
const BLOCK_BYTES = 512;
const OPTIONS = { clientAddress: 'off', diskReserveBytes: 0, walSegmentBytes: 2 ** 20 } as const;
const FIRST_KEYS = 12;

// At the limit, a write fails, and LMDB describes it. That text overflowed its buffer if the values were large. Below
// the limit, a write is cut short.
for (const [valueBytes, roomBytes] of [
  [1_050_000, 0],
  [1_500_000, 0],
  [1_050_000, 2 ** 20],
  [10_000, 0],
] as const) {
  test(`a store that can grow by only ${roomBytes} bytes ends the node, not the application, with values of ${valueBytes}`, {
    skip,
  }, async (t) => {
    const dataDir = await temporaryDirectory();
    const limitBytes = (await createStore(dataDir)) + roomBytes;
    const script = `ulimit -c 0 && ulimit -f ${limitBytes / BLOCK_BYTES} && exec "$@"`;
    const args = ['-c', script, 'sh', process.execPath, program, dataDir, `${valueBytes}`];
    const { signal, status, stdout, stderr } = spawnSync('sh', args, { encoding: 'utf8', timeout: 120_000 });
    assert.deepEqual([signal, status], [null, 0], stderr);
    const { kind, message, writing, written } = JSON.parse(stdout);
    assert.deepEqual([kind, writing], ['disk', 'rejected']);
    assert.match(message, /write to .*store/);

    const node = await startNode({ ...OPTIONS, dataDir });
    t.after(() => node.close());
    assert.ok((await node.count()) >= FIRST_KEYS + written, 'the acknowledged keys are there');
  });
}

/** Resolves with the size of the store's file. */
async function createStore(dataDir: string): Promise<number> {
  const node = await startNode({ ...OPTIONS, dataDir });
  for (let at = 0; at < FIRST_KEYS; at += 1) await node.set(`first/${at}`, new Uint8Array(1_050_000));
  await node.close();
  const files = readdirSync(dataDir, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.mdb'));
  return Math.max(...files.map((path) => statSync(join(dataDir, path)).size));
}
