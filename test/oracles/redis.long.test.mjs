// Compares the slots of keys with those of Redis Cluster.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { slotOf } from '@kvorum/protocol';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import * as fc from 'fast-check';
import { ServerProcess } from '../lib/server-process.mjs';

const isMissing = ['redis-server', 'redis-cli'].some((name) => spawnSync(name, ['--version']).status !== 0);

test('every key has the slot that `redis-cli cluster keyslot` gives', {
  skip: isMissing && 'Redis is not installed',
}, async (t) => {
  const socket = await startRedis(t);
  const byte = fc.oneof(fc.constantFrom(...Buffer.from('{}a')), fc.nat(255));
  const keys = await fc.sample(fc.array(byte, { minLength: 1, maxLength: 40, size: 'medium' }), {
    seed: 1,
    numRuns: 5_000,
  });
  const quoted = (key) => `"${key.map((one) => `\\x${one.toString(16).padStart(2, '0')}`).join('')}"`;
  const input = keys.map((key) => `cluster keyslot ${quoted(key)}\n`).join('');
  const { stdout } = spawnSync('redis-cli', ['-s', socket], { input, encoding: 'utf8' });
  assert.deepEqual(
    keys.map((key) => String(slotOf(Uint8Array.from(key)))),
    stdout.trim().split('\n'),
  );
});

/** Resolves with the path of its socket. */
async function startRedis(t) {
  const folder = mkdtempSync(join(tmpdir(), 'kvorum-redis-'));
  const socket = join(folder, 'socket');
  // In cluster mode Redis also listens on a port for other nodes.
  const ports = ['--port', '0', '--bind', '127.0.0.1', '--cluster-port', String(await freePorts(1))];
  const flags = [...ports, '--cluster-enabled', 'yes', '--unixsocket', socket, '--save', ''];
  const redis = new ServerProcess(['redis-server', ...flags], { cwd: folder });
  t.after(async () => {
    await redis.kill();
    rmSync(folder, { recursive: true });
  });
  await redis.untilPrinted(/ready to accept connections/i);
  return socket;
}
