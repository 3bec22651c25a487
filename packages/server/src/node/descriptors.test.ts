import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Env } from '../env/env.js';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import { checkDescriptors, connectionsBeside, replicasWithin } from './descriptors.js';
import { resolveOptions } from '../options/resolve-options.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';

const peers = Object.fromEntries(Array.from({ length: 9 }, (_, at) => [at + 1, `10.0.0.${at + 1}:2380`]));

test('clients get the file descriptors that the node does not need, and a limit below maxConnections is logged once', () => {
  const lines: string[] = [];
  const env = createRealEnv({ log: { ...silentLog, warn: (message) => void lines.push(message) } });
  const clients = (limit: number, options = {}): number => {
    const machine: Env = { ...env, descriptors: { limit, open: 20 } };
    const resolved = resolveOptions(options);
    checkDescriptors(machine, resolved);
    return Math.min(resolved.maxConnections, connectionsBeside(0, machine, resolved));
  };
  assert.equal(clients(20_000), 10_000);
  assert.equal(clients(1024, { maxConnections: 500 }), 500);
  assert.deepEqual(lines, []);
  assert.equal(clients(1024), 916);
  assert.deepEqual(lines, [
    'only 916 clients can connect, because the open file limit is 1024 and the node itself needs 108: to allow 10000 clients (maxConnections), raise the limit to 10108 (ulimit -n, or LimitNOFILE in systemd)',
  ]);
  assert.equal(clients(1024, { nodeId: 1, peers }), 904, 'more nodes need more');
  assert.equal(clients(124), 16);
  const refusal = { code: 'OPEN_FILES_LIMIT', message: /of 123 is too low: raise it to 124 or more \(ulimit -n/ };
  assert.throws(() => clients(123), refusal);
  assert.equal(connectionsBeside(0, { descriptors: undefined }, resolveOptions({})), Number.POSITIVE_INFINITY);
});

const skip = process.platform !== 'linux' && 'only Linux tells its limits';

test('a node without free file descriptors refuses clients, continues to write, and accepts clients again later', {
  skip,
}, async () => {
  const child = fileURLToPath(new URL('../testing/few-files-child.js', import.meta.url));
  // Enough for Node.js to load all modules, which it opens together.
  const script = `ulimit -n 256 && exec "$0" "${child}" "$1"`;
  const { stdout, stderr } = spawnSync('sh', ['-c', script, process.execPath, await temporaryDirectory()], {
    encoding: 'utf8',
  });
  assert.equal(stderr, '');
  const { warnings, ...reported }: { warnings: string[] } = JSON.parse(stdout);
  assert.deepEqual(reported, {
    isTakenBefore: true,
    isTakenWithout: false,
    isTakenAfter: true,
    state: 'running',
    errors: [],
  });
  assert.match(warnings.join(), /^only \d+ clients can connect, because the open file limit is 256/);
});

test('placed replicas may take half of the spare file descriptors, and clients get the rest', () => {
  const options = resolveOptions({});
  const within = (limit: number) => ({ descriptors: { limit, open: 20 } });
  assert.deepEqual(
    [124, 1024, 2155, 2156].map((limit) => replicasWithin(within(limit), options)),
    [2, 114, 255, undefined],
  );
  assert.deepEqual(
    [0, 1, 114].map((replicas) => connectionsBeside(replicas, within(1024), options)),
    [916, 904, 452],
  );
  assert.equal(connectionsBeside(256, within(20_000), options), 18_860);
});
