// `npm test [-- FILTER…]`: installs and builds what is missing, then runs the short test files, or all whose path
// contains one of the filters. `--long` runs the long files instead, `--all` both; `--skip FILTER` leaves files out.
// `--part NAME` runs the files of a part of `.ci/run`. With `--no-skips`, a test that lacks a program fails.
// `--shard I/N` runs only the Ith of N shares of the chosen files.
// Prints a line per file with its notes (`t.diagnostic`), the reason of each skip, the details of each failure, and in
// the end `N passed, N failed, N skipped`. Exit code 1 if a test failed or none was found.
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { partOfTest, shardFilter } from './ci/choose.mjs';
import { folderInMemory } from './lib/folder-in-memory.mjs';
import { preparePackage } from './lib/prepare.mjs';
import { isAllowedSkip } from './lib/skips.mjs';
import { runTestFiles } from './lib/test-file.mjs';
import { label, testFiles } from './lib/test-files.mjs';

/**
 * Long files outside `packages`, and the demo's, start several processes that must meet real timeouts. They run first,
 * with no other test beside them.
 */
const ALONE = /^(?!packages\/).*\.(long|slow)\.test\.|^packages\/cli\/src\/demo\/demo\.slow\./;
/**
 * Files that share a process, so that code is loaded and compiled once; it must stay the same code. The groups start in
 * this order, long ones first, so that all cores are busy to the end. Each other folder of `server`, and each other
 * package, has its own process.
 */
const SHARED = [
  // With planted bugs.
  /^packages\/sim\/src\/(mutations|api-clients|groups|stale-reads)/,
  /^packages\/sim\//,
  /^packages\/server\/src\/testing\//,
  /^packages\/server\/src\/node\//,
  // Loading and warming up the server takes longer than most of these folders' short tests.
  /^packages\/server\/src\/(?!(api|env|shard|storage|transport)\/)[^.]+\.test\./,
  // Replaces the timers of its process.
  /^packages\/server\/src\/env\/dedicated-heap/,
  // Makes all suites of its process use a sharded keyspace.
  /^packages\/client\/src\/adapters\/sharded/,
];
const TEST_TIMEOUT_MS = 180_000;

/** The start and the end of an error, which often quotes a long output that ends with the cause. */
function shortened(error) {
  const text = error.replace(/^\s+at .*$/gm, '').replace(/\s+/g, ' ');
  return text.length <= 1_400 ? text : `${text.slice(0, 500)}\n         … ${text.slice(-900)}`;
}

function printFile({ path, tests, notes, output, seconds, cpuSeconds }) {
  const isGood = tests.every((test) => test.state !== 'failed');
  const count = `${tests.length}`.padStart(4);
  const times = `${seconds.toFixed(1).padStart(6)} s ${cpuSeconds.toFixed(1).padStart(6)} s CPU`;
  console.log(`${isGood ? 'ok    ' : 'FAILED'} ${times} ${count}  ${label(path)}`);
  for (const note of notes) console.log(`         ${note}`);
  // The details follow at the end, which a run that is cut short never reaches.
  for (const { state, name, error } of tests) {
    if (state === 'failed') console.log(`         ${name}: ${shortened(`${error}`)}`);
  }
  if (!isGood && output.trim() !== '') console.log(output.trimEnd());
}

/** Prints skipped and failed tests, then the counts and `ending`. Returns whether everything is fine. */
function summarize(results, ending) {
  const all = results.flatMap(({ path, tests }) =>
    tests.map((test) => ({ ...test, where: `${label(path)}: ${test.name}` })),
  );
  const of = (state) => all.filter((test) => test.state === state);
  for (const { where, reason } of of('skipped')) console.log(`skipped ${where}: ${reason}`);
  for (const { where, error } of of('failed')) console.log(`\nFAILED ${where}\n${error}`);
  const [passed, failed, skipped] = ['passed', 'failed', 'skipped'].map((state) => of(state).length);
  console.log(`${passed} passed, ${failed} failed, ${skipped} skipped${ending}`);
  return failed === 0 && all.length > 0;
}

/** The result of a test under `--no-skips`. */
function withoutSkip(test) {
  if (test.state !== 'skipped' || isAllowedSkip(test.reason)) return test;
  return { name: test.name, state: 'failed', error: `skipped in spite of --no-skips: ${test.reason}` };
}

function byProcess(paths) {
  const groups = new Map(SHARED.map((pattern) => [pattern, []]));
  for (const path of paths) {
    const name = label(path);
    const [folder] = /^packages\/(server\/src\/)?[^/]+\//.exec(name) ?? [path];
    const group = SHARED.find((pattern) => pattern.test(name)) ?? folder;
    groups.getOrInsert(group, []).push(path);
  }
  return [...groups.values()].filter((group) => group.length > 0);
}

async function runAll(paths, failsSkips) {
  const alone = byProcess(paths.filter((path) => ALONE.test(label(path))));
  const others = byProcess(paths.filter((path) => !ALONE.test(label(path))));
  const results = [];
  const onFile = (file) => {
    const result = failsSkips ? { ...file, tests: file.tests.map(withoutSkip) } : file;
    printFile(result);
    results.push(result);
  };
  const memory = folderInMemory();
  const work = async (queue) => {
    for (let group = queue.shift(); group !== undefined; group = queue.shift()) {
      // The tests in `test` and `examples` use the disk.
      const tmpdir = label(group[0]).startsWith('packages/') ? memory : undefined;
      await runTestFiles(group, { timeoutMs: TEST_TIMEOUT_MS, tmpdir, onFile });
    }
  };
  await work(alone);
  await Promise.all(Array.from({ length: availableParallelism() }, () => work(others)));
  return results;
}

function inShard(paths, shard = '1/1') {
  try {
    return paths.filter(shardFilter(shard));
  } catch (error) {
    console.error(error.message);
    return process.exit(2);
  }
}

await preparePackage();
// Test files run in their own process groups, so that a hanging one can be killed completely. When this process ends,
// it ends them, too (see test-file.mjs).
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1));

const options = { skip: { type: 'string', multiple: true }, part: { type: 'string' }, shard: { type: 'string' } };
const { values: flags, positionals: filters } = parseArgs({ options, strict: false });
const set = ['all', 'long'].find((name) => flags[name]) ?? (filters.length === 0 && !flags.part ? 'short' : 'all');
const found = testFiles(set, filters, flags.skip);
const chosen = flags.part ? found.filter((path) => partOfTest(label(path)) === flags.part) : found;
const paths = inShard(chosen, flags.shard);
if (paths.length === 0)
  console.log(`no test file${filters.length === 0 ? '' : ` with ${filters.join(' or ')} in its path`}`);
const ending = set === 'short' ? `. To include the ${testFiles('long').length} long test files: npm run test:all` : '';
process.exitCode = summarize(await runAll(paths, flags['no-skips']), ending) ? 0 : 1;
