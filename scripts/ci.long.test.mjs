// Runs a copy of `.ci/run` in a small repository with its own lock. Its four parts each run the shell code in `PART`.
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { root } from './lib/root.mjs';

const hasPrograms = process.platform === 'linux' && spawnSync('git', ['--version']).status === 0;
const skip = !hasPrograms && 'needs Linux and git';

const COPIED =
  'ci.mjs ci/choose.mjs ci/passed.mjs ci/programs.mjs lib/node-versions.mjs lib/root.mjs lib/run.mjs lib/skips.mjs';
const STAND_INS = {
  'scripts/ci/parts.mjs': `
    export const OTHERS = 'others', MANUAL = ['docs/'], SIMULATOR = 'packages/sim/';
    const part = (name, reads) => ({ about: name, scripts: () => [name], reads });
    export const parts = { a: part('a'), b: part('b', MANUAL), c: part('c'), d: part('d') };`,
  'scripts/lib/prepare.mjs': 'export function preparePackage() {}',
  'bin/npm': '#!/bin/sh\nname=$2\necho "ran $name"\neval "$PART"',
  'packages/core/a.ts': 'a',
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
  const due = async () => (await start('--list due').ended).output.match(/^\w+/gm)?.join(' ') ?? '';
  const rows = () => JSON.parse(readFileSync(join(folder, '.ci/passed.json'), 'utf8'));
  return { write, start, due, rows };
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

test('after a kill in its third part, `due` goes on there, even if that part still runs', { skip }, async (t) => {
  const { start, due } = makeRepository(t);
  const killed = start('due', `if [ $name = c ]; then ${HANG}; fi`);
  const [, pid] = await killed.printed(/hangs as (\d+)\./);
  killed.child.kill('SIGKILL');
  try {
    assert.equal(await due(), 'c d');
    assert.equal((await start('due').ended).ran, 'c d');
  } finally {
    process.kill(Number(pid));
  }
  assert.match((await start('due').ended).output, /no part is due/);
});

test('a row has the version of Node.js, and the tests that its part has skipped', { skip }, async (t) => {
  const { write, start, rows } = makeRepository(t);
  write('skip.mjs', "import { noteSkip } from './scripts/lib/skips.mjs'; noteSkip('a test', 'needs\\nroot');");
  await start('a b', 'if [ $name = a ]; then node skip.mjs; fi').ended;
  const { inputs, seconds, cpuSeconds, ...rest } = rows().a;
  assert.match(`${inputs} ${seconds} ${cpuSeconds}`, /^\w{64} \d+ \d+$/);
  const node = execFileSync('node', ['--print', 'process.versions.node'], { encoding: 'utf8' }).trim();
  assert.deepEqual(rest, { hasPassed: true, node, seed: 7, skipped: ['a test: needs root'], failures: 0 });
  assert.deepEqual(rows().b.skipped, []);
});

test('a row counts the failures with its inputs, also after a pass', { skip }, async (t) => {
  const { write, start, due, rows } = makeRepository(t);
  const after = async (code) => {
    await start('a', `exit ${code}`).ended;
    return [rows().a.failures, await due()];
  };
  assert.deepEqual(await after(1), [1, 'a b c d']);
  assert.deepEqual(await after(1), [2, 'a b c d']);
  assert.deepEqual(await after(0), [2, 'b c d']);
  write('packages/core/a.ts', 'changed');
  assert.deepEqual(await after(0), [0, 'b c d']);
});

test('a part is due again after a change of its inputs, a failure, or damage to the record', { skip }, async (t) => {
  const { write, start, due } = makeRepository(t);
  assert.equal((await start('all').ended).code, 0);
  write('packages/sim/a.ts', 'new');
  write('docs/a.md', 'new');
  assert.equal(await due(), 'b');
  assert.equal((await start('d', 'exit 1').ended).code, 1);
  assert.equal(await due(), 'b d');
  write('packages/core/a.ts', 'changed');
  assert.equal(await due(), 'a b c d');
  write('.ci/passed.json', '{ "a"');
  assert.equal((await start('a').ended).code, 0);
  assert.equal(await due(), 'b c d');
});

test('a part whose inputs change while it runs is recorded neither for the old nor the new', { skip }, async (t) => {
  const { write, start, due } = makeRepository(t);
  write('docs/a.md', 'old');
  const { code, output } = await start('all', 'if [ $name = b ]; then echo new > docs/a.md; fi').ended;
  assert.equal(code, 0);
  assert.match(output, /b is not recorded.*docs\/a\.md/);
  assert.equal(await due(), 'b');
  write('docs/a.md', 'old');
  assert.equal(await due(), 'b');
});

test('a shard can fail its part, but not pass it', { skip }, async (t) => {
  const { write, start, due } = makeRepository(t);
  write('scripts/ci/parts.mjs', `${STAND_INS['scripts/ci/parts.mjs']} parts.a = { tests: [''], shards: 2 };`);
  assert.deepEqual(JSON.parse((await start('--matrix a b').ended).output), ['a --shard 1/2', 'a --shard 2/2', 'b']);
  assert.equal((await start('b --shard 1/2').ended).code, 2);
  assert.match((await start('a --shard 1/2').ended).output, /npm run test .*--part a --shard 1\/2/);
  assert.equal(await due(), 'a b c d');
  await start('a').ended;
  assert.equal(await due(), 'b c d');
  assert.match((await start('a --shard 2/2', 'exit 1').ended).output, /--seed 7 a --shard 2\/2/);
  assert.equal(await due(), 'a b c d');
});

test('a record that cannot be written fails no run', { skip }, async (t) => {
  const { write, start } = makeRepository(t);
  write('.ci/passed.json/in-the-way', '');
  const { code, output } = await start('a').ended;
  assert.equal(code, 0);
  assert.match(output, /cannot record a/);
});

test('a second run waits for the first, and only then looks at what is due', { skip }, async (t) => {
  const { start, due } = makeRepository(t);
  const first = start('b a c', `if [ $name = b ]; then ${HANG}; fi`);
  const [, pid] = await first.printed(/hangs as (\d+)\./);
  const second = start('due');
  await second.printed(/waiting for another run/);
  assert.equal(await due(), 'a b c d');
  assert.equal((await start('nothing').ended).code, 2);
  process.kill(Number(pid));
  assert.equal((await second.ended).ran, 'b d');
});

test('a run inside a run does not wait', { skip }, async (t) => {
  const { start } = makeRepository(t);
  const { code, ran } = await start('a', 'PART= bash .ci/run --seed 7 b').ended;
  assert.deepEqual([code, ran], [0, 'a b']);
});
