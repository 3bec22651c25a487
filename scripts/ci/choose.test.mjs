import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { readOptions } from '../../test/cluster/options.mjs';
import { scenarios } from '../../test/cluster/scenarios/all.mjs';
import { root } from '../lib/root.mjs';
import { run } from '../lib/run.mjs';
import { listFiles } from '../lib/source.mjs';
import { label, testFiles } from '../lib/test-files.mjs';
import { chooseParts, commandsOf, jobsOf, partOfTest, seedOfCode, shardFilter } from './choose.mjs';
import { parts } from './parts.mjs';
import { programNames } from './programs.mjs';

const read = (path) => readFileSync(join(root, path), 'utf8');
const callsOf = (words) =>
  chooseParts(words)
    .flatMap((name) => commandsOf(name, 1))
    .map((command) => command.slice(command.indexOf('run') + 1))
    .map(([script, , ...args]) => ({ script, args }));
const scenariosOf = (words) =>
  callsOf(words).flatMap(({ script, args }) => (script === 'cluster-test' ? readOptions(args).scenarios : []));
const namesOf = (list) => list.map(({ name }) => name).sort();

test('all parts together run each scenario once, except soak and overwrite', () => {
  const names = chooseParts(['all']);
  assert.deepEqual([...namesOf(scenariosOf(names)), 'overwrite', 'soak'].sort(), namesOf(scenarios));
});

test('each test file is in exactly one job of the workflows', () => {
  const files = testFiles('all').map(label);
  const jobs = jobsOf(chooseParts(['all'])).map((job) => job.split(' --shard '));
  const inJobs = jobs.flatMap(([name, shard = '1/1']) =>
    files.filter((path) => partOfTest(path) === name).filter(shardFilter(shard)),
  );
  assert.deepEqual(inJobs.sort(), files.sort());
  assert.deepEqual([...new Set(jobs.map(([name]) => name))], chooseParts(['all']));
  assert.equal(jobsOf(['long']).length, 4);
});

test('a shard is one of up to 999', () => {
  for (const text of ['1/1', '999/999']) shardFilter(text);
  for (const text of ['0/4', '5/4', '1/0', '1/1000', '2', '', '1/4 x'])
    assert.throws(() => shardFilter(text), /takes I\/N/);
});

test('a part whose scenarios make a network installs the programs for that itself', () => {
  for (const [name, { needs = [] }] of Object.entries(parts)) {
    const hasNetwork = scenariosOf([name]).some((scenario) => scenario.needs.includes('network'));
    assert.ok(!hasNetwork || (needs.includes('iproute2') && needs.includes('nftables')), name);
  }
});

test('each npm script for tests has a part', () => {
  const called = callsOf(['all']).map(({ script }) => script);
  const scripts = Object.keys(JSON.parse(read('package.json')).scripts);
  const left = scripts.filter((script) => script.endsWith('test') && !called.includes(script));
  assert.deepEqual(left, ['failover-test'], 'it runs the scenario "failover"');
});

test('a test file belongs to the part with the longest matching path, also in a new folder', () => {
  for (const [path, part] of [
    ['packages/sim/src/a.test.ts', 'test'],
    ['packages/sim/src/a.long.test.ts', 'seeds'],
    ['packages/new/src/a.long.test.ts', 'long'],
    ['packages/new/src/a.slow.test.ts', 'slow'],
    ['packages/grpc/src/interop/a.long.test.ts', 'oracles'],
    ['test/deploy/a.long.test.mjs', 'chart'],
    ['test/deploy/docker.long.test.mjs', 'docker'],
    ['test/new/a.long.test.mjs', 'docs'],
  ])
    assert.equal(partOfTest(path), part, path);
});

test('the usual parts read the data of all releases', () => {
  const files = listFiles(root).filter((path) => path.includes('.test.'));
  const ofData = files.filter((path) => /fixture|old-clusters/.test(path));
  assert.deepEqual(new Set(ofData.map(partOfTest)), new Set(['test', 'long']));
});

test('each part names only paths and programs that exist, and says what it runs', () => {
  const files = listFiles(root);
  for (const [name, { about, tests = [], needs = [] }] of Object.entries(parts)) {
    const paths = tests.filter((start) => !files.some((path) => path.startsWith(start)));
    assert.deepEqual([...paths, ...needs.filter((need) => !programNames.includes(need))], [], name);
    assert.match(about, /^.{10,100}$/, name);
  }
});

test('a word names a part, the extra ones or all; the whole Kubernetes test replaces the short one', () => {
  assert.deepEqual(chooseParts([]), ['check', 'test', 'long', 'sim', 'crash', 'upgrade', 'readme', 'pack']);
  assert.deepEqual(chooseParts(['all']), [...chooseParts([]), ...chooseParts(['extra'])]);
  assert.deepEqual(chooseParts(['kubernetes-short', 'sim', 'kubernetes', 'sim']), ['sim', 'kubernetes']);
  assert.throws(() => chooseParts(['toString']), /there is no part "toString"/);
});

test('only committed code changes the seed', async (t) => {
  if ((await run('git', ['--version'])).code !== 0) return t.skip('needs git');
  const folder = mkdtempSync(join(tmpdir(), 'kvorum-ci-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const settings = ['user.name=a', 'user.email=a@example.org', 'commit.gpgsign=false'].flatMap((one) => ['-c', one]);
  const git = (...args) => execFileSync('git', [...settings, ...args], { cwd: folder, stdio: 'pipe' });
  const write = (path) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), path);
  };
  const commit = () => {
    git('add', '.');
    git('commit', '-m', 'a');
    return seedOfCode(folder);
  };
  git('init');
  write('packages/dashboard/a.ts');
  const seed = commit();
  write('docs/größe.md');
  assert.equal(commit(), seed);
  git('mv', 'packages/dashboard', 'packages/sim');
  assert.notEqual(commit(), seed);
});
