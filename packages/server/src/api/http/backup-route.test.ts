import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { readUntil, startTestApi } from './testing/test-api.js';

const chunks = [1, 2, 3].map((byte) => new Uint8Array(100_000).fill(byte));

test('a backup is streamed with its revision and an estimated size', async (t) => {
  const api = await startTestApi(t);
  api.node.backupChunks = chunks;
  const asked: unknown[] = [];
  api.node.gate = (operation, options) => {
    if (operation === 'backup') asked.push(options);
    return undefined;
  };
  const { status, headers, body } = await api.call('GET', '/backup?keyspace=default&timeout=700');
  assert.equal(status, 200);
  assert.equal(headers['content-type'], 'application/octet-stream');
  assert.equal(headers['x-kvorum-revision'], '1');
  assert.equal(headers['x-kvorum-bytes-estimate'], '300000');
  assert.ok(body.equals(Buffer.concat(chunks)));
  await api.call('GET', '/backup?serializable');
  assert.deepEqual(asked, [
    { consistency: 'linearizable', timeoutMs: 700 },
    { consistency: 'serializable', timeoutMs: undefined },
  ]);
  assert.equal(api.node.openBackups, 0);
});

test('a backup that fails early has its own status, one that fails late is truncated', async (t) => {
  const api = await startTestApi(t);
  api.node.backupChunks = chunks;
  api.node.gate = (operation) => {
    if (operation === 'backup') throw new KvorumError('TOO_MANY_REQUESTS', 'one at a time');
    return undefined;
  };
  assert.equal((await api.call('GET', '/backup')).status, 429);
  let passed = 0;
  api.node.gate = (operation) => {
    if (operation === 'chunk' && (passed += 1) === 3) throw new Error('too slow');
    return undefined;
  };
  await assert.rejects(api.call('GET', '/backup'), { code: 'ECONNRESET' });
  assert.equal(api.node.openBackups, 0);
});

test('a disconnected client ends its backup', async (t) => {
  const api = await startTestApi(t);
  api.node.backupChunks = Array.from({ length: 1000 }, () => new Uint8Array(256 * 1024));
  const socket = await api.open();
  socket.write('GET /backup HTTP/1.1\r\nHost: x\r\n\r\n');
  await new Promise((resolve) => socket.once('data', resolve));
  socket.destroy();
  while (api.node.openBackups > 0) await new Promise((resolve) => setImmediate(resolve));
});

test('invalid methods, parameters and keyspaces are refused', async (t) => {
  const api = await startTestApi(t);
  const put = await api.call('PUT', '/backup');
  assert.deepEqual([put.status, put.headers.allow], [405, 'GET']);
  assert.equal((await api.call('GET', '/backup?keyspace=other')).error['code'], 'KEYSPACE_NOT_FOUND');
  assert.equal((await api.call('GET', '/backup?prefix=a')).status, 400);
});

test('a backup has format 2, which the command of 0.7.0 also asks for', async (t) => {
  const api = await startTestApi(t);
  const formatOf = async (path: string) => (await api.call('GET', path)).body.readUInt32LE(24);
  assert.deepEqual([await formatOf('/backup'), await formatOf('/backup?format=2')], [2, 2]);
  assert.equal((await api.call('GET', '/backup?format=3')).error['field'], 'format');
});

test('only the upload of a backup may take longer than the time limit for a request', async (t) => {
  const api = await startTestApi(t, { receiveTimeoutMs: 50, headersTimeoutMs: 50 });
  const [upload, put] = [await api.open(), await api.open()];
  const answer = readUntil(upload, (text) => text.endsWith('}\n'));
  upload.write('POST /restore?keyspace=a HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\n\r\nab');
  put.write('PUT /kv/a HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\n\r\nab');
  assert.match(await readUntil(put, (text) => text.endsWith('}\n')), /REQUEST_TOO_SLOW/);
  upload.write('cd');
  assert.match(await answer, /^HTTP\/1.1 200 .*"revision":4/s);
  for (const socket of [upload, put]) socket.destroy();
});
