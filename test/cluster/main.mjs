/**
 * `npm run cluster-test`: clusters of real processes with failures, partitions and upgrades; see README.md. Exit code 0
 * only if no scenario fails. If possible, everything runs in a separate network namespace; this process enters it by
 * starting itself again.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { folderInMemory } from '../../scripts/lib/folder-in-memory.mjs';
import { preparePackage } from '../../scripts/lib/prepare.mjs';
import { buildGo } from '../oracles/lib/build-go.mjs';
import { cpuLimitProblem } from './dull/cpu-limit.mjs';
import { Network, networkProblem, OWN_NETWORK } from './lib/network.mjs';
import { LAST_RELEASE, prepareOldVersion } from './lib/old-version.mjs';
import { removeLeftovers } from './lib/scratch.mjs';
import { seconds } from './lib/words.mjs';

/** Set for the inner process: the results of the outer one, as JSON. */
const INSIDE = 'KVORUM_CLUSTER_TEST_INSIDE';

if (process.env[INSIDE] === undefined) await preparePackage();
// These load the new build.
const { OptionsError, readOptions, USAGE } = await import('./options.mjs');
const { runScenarios } = await import('./runner.mjs');
const { SERVERS, storageProblem } = await import('../off-site/storage.mjs');
const { slowLineProblem } = await import('./dull/slow-line.mjs');
const { pythonProblem } = await import('../lib/python.mjs');
const { MUTEX_PROGRAM } = await import('./scenarios/etcd-mutex.mjs');

/** Prepares what needs the machine's own network, then continues in a separate one. */
async function outside(args) {
  const { isHelp, isInMemory, scenarios } = readOptions(args);
  if (isHelp) {
    console.log(USAGE);
    return 0;
  }
  removeLeftovers();
  const network = await networkProblem();
  const missing = { network, linux: process.platform === 'linux' ? undefined : 'needs Linux' };
  missing.python = pythonProblem;
  missing.cgroups = cpuLimitProblem();
  missing['slow line'] = await slowLineProblem();
  for (const server of SERVERS) missing[server] = storageProblem(server);
  const versions = {};
  if (scenarios.some(({ needs }) => needs.includes(LAST_RELEASE))) {
    versions[LAST_RELEASE] = await prepareOldVersion(LAST_RELEASE);
    missing[LAST_RELEASE] = versions[LAST_RELEASE].problem;
  }
  if (scenarios.some(({ needs }) => needs.includes(MUTEX_PROGRAM))) {
    const folder = mkdtempSync(join(tmpdir(), 'kvorum-go-'));
    process.once('exit', () => rmSync(folder, { recursive: true }));
    versions[MUTEX_PROGRAM] = await buildGo(MUTEX_PROGRAM, folder, { timeoutMs: 600_000 });
    missing[MUTEX_PROGRAM] = versions[MUTEX_PROGRAM].reason;
  }
  const memory = isInMemory ? folderInMemory() : undefined;
  if (isInMemory && memory === undefined)
    console.log(`no room in memory, or TMPDIR is set: the data is in ${tmpdir()}`);
  const found = JSON.stringify({ missing, versions, memory });
  const again = [process.execPath, fileURLToPath(import.meta.url), ...args];
  const [program, ...rest] = network === undefined ? ['unshare', ...OWN_NETWORK, ...again] : again;
  const child = spawn(program, rest, {
    env: { ...process.env, [INSIDE]: found },
    // The channel ends the inner process when this one ends, for whatever reason.
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
  });
  // A terminal sends Ctrl-C to both processes; signals to this one alone are passed on.
  process.on('SIGINT', () => undefined);
  for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));
  const [code] = await once(child, 'exit');
  return code ?? 1;
}

async function inside(args, { missing, versions, memory }) {
  const { scenarios, seed, allowsSkips, ...sizes } = readOptions(args);
  const network = missing.network === undefined ? await Network.open() : undefined;
  let lab;
  let ending;
  const end = (why) => {
    ending ??= (async () => {
      console.log(`\n${why}: ending the nodes`);
      await lab?.close({ keepsData: false });
      await network?.close();
      return 1;
    })();
    void ending.then((code) => process.exit(code));
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => end(signal));
  process.once('disconnect', () => end('the starting process has ended'));
  const startedMs = performance.now();
  const what = `${scenarios.length} scenarios on Node.js ${process.versions.node}`;
  console.log(`cluster test: ${what}, seed ${seed} (repeat with --seed ${seed})`);
  const onLab = (current) => {
    lab = current;
  };
  const isOver = () => ending !== undefined;
  const counts = await runScenarios({
    scenarios,
    seed,
    sizes,
    network,
    versions,
    memory,
    missing,
    allowsSkips,
    onLab,
    isOver,
  });
  if (ending !== undefined) return ending;
  const { passed, short, failed, skipped } = counts;
  await network?.close();
  console.log(
    `${passed} passed, ${short} missed a target, ${failed} failed, ${skipped} skipped in ${seconds(performance.now() - startedMs)}`,
  );
  return failed === 0 ? 0 : 1;
}

try {
  const args = process.argv.slice(2);
  const found = process.env[INSIDE];
  delete process.env[INSIDE];
  const code = found === undefined ? await outside(args) : await inside(args, JSON.parse(found));
  process.exit(code);
} catch (error) {
  console.error(error instanceof OptionsError ? `${error.message}\n${USAGE}` : error);
  process.exit(2);
}
