// Runs a copy of `.ci/run` in a small repository with its own lock. Its four parts each run the shell code in `PART`.
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { root } from './lib/root.mjs';

const hasPrograms = process.platform === 'linux' && spawnSync('git', ['--version']).status === 0;
const skip = !hasPrograms && 'needs Linux and git';

const COPIED = 'ci.mjs ci/choose.mjs ci/programs.mjs lib/root.mjs lib/run.mjs';
const STAND_INS = {
  'scripts/ci/parts.mjs': `
    export const OTHERS = 'others';
    const part = (name) => ({ about: name, scripts: () => [name] });
    export const parts = { a: part('a'), b: part('b'), c: part('c'), d: part('d') };`,
  'scripts/lib/prepare.mjs': 'export function preparePackage() {}',
  'bin/npm': '#!/bin/sh\nname=$2\necho "ran $name"\neval "$PART"',
};
/** Shell code that names its process, and goes on until that is ended. */
const HANG = 'echo "hangs as $$."; exec tail -f /dev/null';

function makeRepository(t) {
  const folder = mkdtempSync(join(tmpdir(), 'kvorum-ci-'));
  const runs = [];
  t.after(async () => {
    for (const run of runs) run.child.kill();
    await Promise.all(runs.map((run) => run.ended));
    rmSync(folder, { recursive: true });
  });
  const write = (path, text) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text, { mode: 0o755 });
  };
  for (const path of ['.ci/run', ...COPIED.split(' ').map((name) => `scripts/${name}`)])
    cpSync(join(root, path), join(folder, path));
  for (const [path, text] of Object.entries(STAND_INS)) write(path, text);
  execFileSync('git', ['init'], { cwd: folder, stdio: 'pipe' });
  const env = {
    ...process.env,
    PATH: `${folder}/bin:${process.env.PATH}`,
    KVORUM_CI_LOCK: `${folder}/.git/ci.lock`,
    TMPDIR: `${folder}/.git`,
  };
  const start = (words, PART = '') => {
    runs.push(startRun(words, { cwd: folder, env: { ...env, PART } }));
    return runs.at(-1);
  };
  return { write, start };
}

function startRun(words, options) {
  const child = spawn('bash', ['.ci/run', '--seed', '7', ...words.split(' ')], options);
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => {
      output += chunk;
    });
  const ended = once(child, 'close').then(([code]) => {
    const ran = output.match(/(?<=^ran )\w+/gm)?.join(' ') ?? '';
    return { code, output, ran };
  });
  const printed = async (pattern) => {
    while (!pattern.test(output)) {
      const hasEnded = await Promise.race([once(child.stdout, 'data').then(() => false), ended]);
      if (hasEnded) assert.match(output, pattern);
    }
    return pattern.exec(output);
  };
  return { child, ended, printed };
}

test('a failed part hides no other, and the run says how to repeat it', { skip }, async (t) => {
  const { start } = makeRepository(t);
  const { code, ran, output } = await start('all', '[ $name != b ]').ended;
  assert.deepEqual([code, ran], [1, 'a b c d']);
  assert.match(output, /to repeat the failed parts: \.ci\/run --seed 7 b$/m);
});

test('a killed run frees the lock, even if its part still runs', { skip }, async (t) => {
  const { start } = makeRepository(t);
  const killed = start('a', HANG);
  const [, pid] = await killed.printed(/hangs as (\d+)\./);
  killed.child.kill('SIGKILL');
  try {
    assert.equal((await start('b').ended).ran, 'b');
  } finally {
    process.kill(Number(pid));
  }
});

test('only a part with shards can be divided', { skip }, async (t) => {
  const { write, start } = makeRepository(t);
  write('scripts/ci/parts.mjs', `${STAND_INS['scripts/ci/parts.mjs']} parts.a = { tests: [''], shards: 2 };`);
  assert.deepEqual(JSON.parse((await start('--matrix a b').ended).output), ['a --shard 1/2', 'a --shard 2/2', 'b']);
  assert.equal((await start('b --shard 1/2').ended).code, 2);
  assert.match((await start('a --shard 1/2').ended).output, /npm run test .*--part a --shard 1\/2/);
  assert.match((await start('a --shard 2/2', 'exit 1').ended).output, /--seed 7 a --shard 2\/2/);
});

test('a second run waits for the first, unless it only lists parts or has wrong arguments', { skip }, async (t) => {
  const { start } = makeRepository(t);
  const first = start('a', HANG);
  const [, pid] = await first.printed(/hangs as (\d+)\./);
  const second = start('b d');
  await second.printed(/waiting for another run/);
  assert.equal((await start('--list all').ended).code, 0);
  assert.equal((await start('nothing').ended).code, 2);
  process.kill(Number(pid));
  assert.equal((await second.ended).ran, 'b d');
});

test('a run inside a run does not wait', { skip }, async (t) => {
  const { start } = makeRepository(t);
  const { code, ran } = await start('a', 'PART= bash .ci/run --seed 7 b').ended;
  assert.deepEqual([code, ran], [0, 'a b']);
});
