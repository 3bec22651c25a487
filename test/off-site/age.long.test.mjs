// The built command and the program `age` open each other's files. Also runs the lines of docs/backups.md.
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { root } from '../../scripts/lib/root.mjs';
import { commandLines, FOR_AGE } from '../docs/command-lines.mjs';

const skip = spawnSync('age-keygen', ['--version']).status !== 0 && 'age is not installed';
const tooOld = spawnSync('age-keygen', ['-pq']).status !== 0 && 'age 1.3 or newer is not installed';

/** Resolves with a function that runs a line in bash, in a new folder, and resolves with its output. */
async function setUp(t) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  await node.set('large', randomBytes(500_000));
  const cwd = await temporaryDirectory();
  const env = {
    ...{ PATH: process.env.PATH, HOME: cwd, KVORUM_ENDPOINTS: node.clientAddress },
    ...{ NODE: process.execPath, BIN: join(root, 'lib', 'bin.js') },
  };
  return async (line) => {
    const script = `set -o pipefail; kvorum() { "$NODE" "$BIN" "$@"; }; ${line}`;
    return (await promisify(execFile)('bash', ['-c', script], { cwd, env })).stdout;
  };
}

test('age opens the backup that the manual makes, and one from a pipe', { skip }, async (t) => {
  const run = await setUp(t);
  const lines = commandLines().filter(({ name }) => FOR_AGE.test(name));
  await run(lines.map(({ command }) => command).join(' && '));
  await run('age -d -i backup.key monday.backup.age | cmp - monday.backup');
  await run('age-keygen -o second.key');
  const recipients = '"$(age-keygen -y backup.key),$(age-keygen -y second.key)"';
  await run(`kvorum backup - --recipient ${recipients} | age -d -i second.key -o piped.backup`);
  assert.match(await run('kvorum backup verify piped.backup'), /^ok, revision 2, /);
});

test('the command opens what age has encrypted, and names what it cannot open', { skip }, async (t) => {
  const run = await setUp(t);
  await run('age-keygen -o key && age-keygen -o other && kvorum backup plain');
  await run('age -e -i key -o binary plain && age -e -i key --armor -o text plain');
  await run('kvorum backup fetch binary - --identity <(cat other key) | cmp - plain');
  assert.match(await run('kvorum import - --only large --identity key < binary'), /^imported 1 key/);
  await assert.rejects(run('kvorum backup verify binary --identity other'), { code: 9 });
  await assert.rejects(run('kvorum backup verify text --identity key'), { code: 2, stderr: /as text\n.*age -d/ });
});

test('post-quantum keys work in both directions', { skip: tooOld }, async (t) => {
  const run = await setUp(t);
  await run('age-keygen -pq -o key');
  await run('kvorum backup ours --recipient "$(age-keygen -y key)" && age -d -i key -o plain ours');
  await run('age -e -i key -o theirs plain && kvorum backup fetch theirs - --identity key | cmp - plain');
});
