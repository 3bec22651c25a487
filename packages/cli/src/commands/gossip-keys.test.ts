import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { startTestApi } from '@kvorum/server/internal/api/http/testing/test-api.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { exitCodes } from '../exit-codes.js';
import { run } from '../testing/run.js';

const key = Buffer.alloc(32, 1).toString('base64');

test('a key is read from a file or stdin, and only fingerprints are printed', async (t) => {
  const api = await startTestApi(t);
  const { gossipKeys } = api.cluster;
  const folder = await temporaryDirectory();
  const file = join(folder, 'new.key');
  await writeFile(file, `${key}\n`);
  for (const [args, asked] of [
    [
      ['rotate', file],
      ['rotate', key, { isForced: undefined }],
    ],
    [
      ['rotate', '-', '--force'],
      ['rotate', key, { isForced: true }],
    ],
    [
      ['install', file],
      ['install', key, { isForced: undefined }],
    ],
    [
      ['use', '0123456789ab'],
      ['use', '0123456789ab', { isForced: undefined }],
    ],
    [
      ['remove', '0123456789ab'],
      ['remove', '0123456789ab', { isForced: undefined }],
    ],
    [['list'], ['list']],
  ] as const) {
    const command = ['gossip-keys', ...args, '-e', `127.0.0.1:${api.port}`];
    const { code, out, err } = await run(command, { stdin: `${key}\n` });
    assert.deepEqual([code, err], [0, ''], args.join(' '));
    assert.deepEqual(gossipKeys.asked.at(-1), asked);
    assert.match(out, /^1 +10\.0\.0\.1:2380 +0123456789ab +- +-$/m);
    assert.ok(!out.includes(key.slice(0, 8)));
  }
});

test('list shows where nodes differ, and then ends with exit code 1', async (t) => {
  const api = await startTestApi(t);
  const at = (nodeId: number) => ({ nodeId, peerAddress: `10.0.0.${nodeId}:2380`, error: undefined });
  api.cluster.gossipKeys.report = {
    isSame: false,
    nodes: [
      { ...at(1), keys: ['aaaaaaaaaaaa', 'bbbbbbbbbbbb'], extras: [] },
      { ...at(2), keys: ['bbbbbbbbbbbb'], extras: ['cccccccccccc'] },
      { ...at(3), keys: [], extras: [], error: 'nobody was reached' },
    ],
  };
  const { code, out, err } = await run(['gossip-keys', 'list', '-e', `127.0.0.1:${api.port}`]);
  assert.equal(code, exitCodes.failed.code);
  assert.equal(
    err,
    'kvorum: the nodes have different gossip keys\n  If a key change was interrupted, run its command again.\n',
  );
  assert.equal(
    out,
    `NODE  PEER           ENCRYPTS WITH  ALSO ACCEPTS  ONLY IN OPTIONS
1     10.0.0.1:2380  aaaaaaaaaaaa   bbbbbbbbbbbb  -
2     10.0.0.2:2380  bbbbbbbbbbbb   -             cccccccccccc
3     10.0.0.3:2380  no answer

node 3: nobody was reached
ONLY IN OPTIONS: the node accepts these keys because they are in its options, but no node encrypts with them. If a key is new, switch to it with kvorum gossip-keys rotate. If it is old, remove it from the options.
`,
  );
});

test('a key is never sent unencrypted over a network, nor printed', async () => {
  const far = await run(['gossip-keys', 'rotate', '-', '-e', '203.0.113.1:2379'], { stdin: key });
  assert.deepEqual([far.code, far.out], [exitCodes.usage.code, '']);
  assert.match(far.err, /refusing to send gossip keys unencrypted to http:\/\/203\.0\.113\.1:2379/);
  const slip = await run(['gossip-keys', 'use', key]);
  assert.equal(slip.code, exitCodes.usage.code);
  assert.ok(!slip.err.includes(key.slice(0, 8)));
  for (const verb of ['rotate', 'install']) {
    const content = await run(['gossip-keys', verb, key]);
    assert.equal(content.code, exitCodes.usage.code);
    assert.match(
      content.err,
      /^kvorum: expected the path of a file, or "-" for stdin, but got what looks like a key itself /,
    );
    assert.ok(!content.err.includes(key.slice(0, 8)));
  }
  assert.match(
    (await run(['gossip-keys', 'rotate', 'no/such/file'])).err,
    /cannot read no\/such\/file \(no such file or directory\)/,
  );
});

test('generate prints a different key each time', async () => {
  const one = await run(['gossip-keys', 'generate']);
  const other = await run(['gossip-keys', 'generate', '--json']);
  assert.match(one.out, /^[A-Za-z0-9+/]{43}=\n$/);
  assert.match(other.out, /^\{"key":"[A-Za-z0-9+/]{43}="\}\n$/);
  assert.ok(!other.out.includes(one.out.trim()));
});
