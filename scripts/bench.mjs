// `npm run bench [-- [--profile] NAME…]`: runs all benches (bench/*.mjs), or those with the given names, one after the
// other. Prints each figure with its target as ok or short, and the speed of the machine, measured in the same run.
// `--profile` also prints the five most expensive functions of each bench's busiest processes. A missed target is not a
// failure: the exit code is 1 only if a bench did not run. Options after a single name, such as `etcd --keys 1000`, go
// to that bench.
//
// Set KVORUM_BENCH_DIR to measure another disk than that of the system's temporary folder.
import { spawn } from 'node:child_process';
import { mkdtempDisposableSync, readdirSync } from 'node:fs';
import { availableParallelism, cpus, loadavg, release, tmpdir, totalmem } from 'node:os';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline';
import { biggestCosts } from './lib/cpu-profile.mjs';
import { preparePackage } from './lib/prepare.mjs';
import { root } from './lib/root.mjs';

const COSTS_SHOWN = 5;
/** How many processes a profile shows, such as the nodes of a cluster. The busiest come first. */
const PROCESSES_SHOWN = 3;
/** A bench that takes longer is assumed to hang, and is killed, unless it has options. */
const BENCH_MS = 20 * 60_000;
/** Always runs first. */
const RAW = 'raw';
const WITH_OPTIONS = ['etcd', 'overload', 'queue', 'redis', 'replicated', 'socket-io', 'workers'];

function describeMachine() {
  const gibibytes = (totalmem() / 2 ** 30).toFixed(1);
  const load = loadavg()[0].toFixed(1);
  const model = cpus()[0]?.model.trim() ?? 'unknown processor';
  return [
    `${new Date().toISOString()}, Node ${process.versions.node}, ${process.platform} ${release()} ${process.arch}`,
    `${model}, ${availableParallelism()} cores, ${gibibytes} GiB, load ${load} before the start`,
  ].join('\n');
}

/** Runs one bench and prints its lines. */
async function runBench(name, options, profiles) {
  console.log(`\n${name}`);
  const flags = profiles === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profiles}`];
  const child = spawn(process.execPath, [...flags, join(root, 'bench', `${name}.mjs`), ...options], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: options.length === 0 ? BENCH_MS : undefined,
  });
  const ended = new Promise((resolve) => child.once('close', (code, signal) => resolve(code ?? signal)));
  const marks = { ok: 0, short: [] };
  for await (const line of createInterface({ input: child.stdout })) {
    console.log(line);
    if (line.startsWith('ok ')) marks.ok += 1;
    if (line.startsWith('short ')) marks.short.push(line);
  }
  const code = await ended;
  if (code !== 0) console.log(`${name} did not finish: ${code}`);
  if (profiles !== undefined) printCosts(profiles);
  return { ...marks, isRun: code === 0 };
}

function printCosts(profiles) {
  for (const { busySeconds, costs } of biggestCosts(profiles, COSTS_SHOWN).slice(0, PROCESSES_SHOWN)) {
    console.log(`       main thread of a process, busy for ${busySeconds.toFixed(1)} s:`);
    for (const { name, share } of costs) console.log(`       ${(share * 100).toFixed(1).padStart(5)} %  ${name}`);
  }
}

async function runProfiled(name, options, isProfiled) {
  using profiles = isProfiled ? mkdtempDisposableSync(join(tmpdir(), 'kvorum-profile-')) : undefined;
  return await runBench(name, options, profiles?.path);
}

await preparePackage();
const args = process.argv.slice(2);
const isProfiled = args.includes('--profile');
const words = args.filter((arg) => arg !== '--profile');
const firstOption = words.findIndex((word) => word.startsWith('-'));
const asked = firstOption === -1 ? words : words.slice(0, firstOption);
const options = words.slice(asked.length);
const known = readdirSync(join(root, 'bench'))
  .filter((name) => name.endsWith('.mjs'))
  .map((name) => basename(name, '.mjs'))
  .sort((a, b) => Number(b === RAW) - Number(a === RAW) || (a < b ? -1 : 1));
const unknown = asked.filter((name) => !known.includes(name));
if (unknown.length > 0) {
  console.error(`unknown bench: ${unknown.join(', ')}. Available: ${known.join(', ')}`);
  process.exit(2);
}
if (options.length > 0 && (asked.length !== 1 || !WITH_OPTIONS.includes(asked[0]))) {
  console.error(`${options[0]} must follow exactly one of these names: ${WITH_OPTIONS.join(', ')}`);
  process.exit(2);
}
console.log(describeMachine());
console.log('Elapsed times and rates depend on other programs on this machine, CPU times hardly do.');
const results = [];
for (const name of known) {
  if (asked.length > 0 && name !== RAW && !asked.includes(name)) continue;
  results.push(await runProfiled(name, name === RAW ? [] : options, isProfiled));
}
const short = results.flatMap((result) => result.short);
console.log(`\n${results.reduce((sum, { ok }) => sum + ok, 0)} ok, ${short.length} short`);
for (const line of short) console.log(line);
process.exitCode = results.every(({ isRun }) => isRun) ? 0 : 1;
