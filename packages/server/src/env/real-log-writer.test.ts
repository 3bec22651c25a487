import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { openRealLogWriter } from './real-log-writer.js';

async function withEmptyFile(t: TestContext) {
  const directory = await mkdtemp(join(tmpdir(), 'kvorum-log-writer-'));
  const path = join(directory, 'log');
  const writer = await openRealLogWriter();
  t.after(async () => {
    await writer.close();
    await rm(directory, { recursive: true });
  });
  await writeFile(path, '');
  await writer.openFile(path);
  return { writer, path };
}

test('the worker sees each request while their 32-bit counter wraps', async (t) => {
  const { writer, path } = await withEmptyFile(t);
  const counts = [2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 32 + 1];
  let position = 0;
  const add = t.mock.method(Atomics, 'add', (words: Int32Array, at: number) =>
    Atomics.store(words, at, counts[position] ?? 0),
  );
  for (; position < counts.length; position += 1) {
    const bytes = Uint8Array.of(position);
    assert.equal(await new Promise((resolve) => writer.append({ path, position, bytes }, resolve)), undefined);
  }
  assert.equal(add.mock.callCount(), counts.length);
  assert.deepEqual([...(await readFile(path))], [0, 1, 2, 3, 4]);
});

test('appends from other memory are written exactly, and the worker gets a buffer only when their size doubles', async (t) => {
  const { writer, path } = await withEmptyFile(t);
  const own = writer.allocate(50).fill(99).subarray(10);
  const posts = t.mock.method(Worker.prototype, 'postMessage');
  const appends = [100, 200, 1, 201, 150, 402].flatMap((length, at) => [Buffer.alloc(length, at + 1), own]);
  let position = 0;
  for (const bytes of appends) {
    assert.equal(await new Promise((resolve) => writer.append({ path, position, bytes }, resolve)), undefined);
    position += bytes.length;
  }
  assert.deepEqual(await readFile(path), Buffer.concat(appends));
  assert.equal(posts.mock.callCount(), 2);
});
