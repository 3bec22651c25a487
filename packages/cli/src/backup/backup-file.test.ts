import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { spoolBackup } from './backup-file.js';

const OPEN_FILES = '/proc/self/fd';
const skip = !existsSync(OPEN_FILES) && 'needs /proc';

test('the temporary copy of a backup is private, has no name, and is compressed and encrypted', { skip }, async (t) => {
  // Compression alone would leave random bytes as they are.
  const secret = randomBytes(256 * 1024);
  const chunks = Array.from({ length: 40 }, (_, at) => (at < 20 ? secret : Buffer.alloc(secret.length)));
  const notes: string[] = [];
  const spool = await spoolBackup(Readable.from(chunks), (line) => notes.push(line));
  t.after(spool.close);
  assert.ok((await buffer(Readable.from(spool.chunks))).equals(Buffer.concat(chunks)));
  if (notes.length > 0) return t.skip(notes.join());
  const files = readdirSync(OPEN_FILES).map((name) => `${OPEN_FILES}/${name}`);
  const file = files.find((path) => existsSync(path) && readlinkSync(path).includes('/.kvorum-')) ?? assert.fail();
  const { mode, nlink, size } = statSync(file);
  assert.deepEqual([mode & 0o777, nlink], [0o600, 0]);
  assert.ok(size > secret.length && size < 6 * secret.length, `${size} bytes`);
  assert.ok(!readFileSync(file).includes(secret.subarray(1_000, 1_032)));
});
