// `.ci/run`: runs parts of `ci/parts.mjs` one after the other, and prints the time of each. Nothing runs in the
// background, because real nodes must meet real timeouts. Exit code 1 if a part failed, 2 for wrong arguments.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { chooseParts, commandsOf, extra, jobsOf, seedOfCode, shardFilter, usual } from './ci/choose.mjs';
import { parts } from './ci/parts.mjs';
import { changedInputs, dueParts, hashFiles, hashOfInputs, writeRow } from './ci/passed.mjs';
import { install, PATH } from './ci/programs.mjs';
import { majorOfImage } from './lib/node-versions.mjs';
import { preparePackage } from './lib/prepare.mjs';
import { SKIPS_FILE } from './lib/skips.mjs';

const USAGE = `usage: .ci/run [--list | --matrix] [--seed N] [--shard I/N] [all | extra | due | changed COMMIT | PART…]

  PART      usual, and the default: ${usual.join(' ')}
            extra: ${extra.join(' ')}
  due       the parts that have not passed with today's files
  --list    only print the chosen parts, and what each runs
  --matrix  only print their jobs for a workflow, as JSON
  --shard   run only the Ith of N shares of the files of long
  --seed N  for all random tests (default: derived from the committed folder packages)`;
const MINUTES_MAX = 40;
const TIMED_OUT = 124;
const PROCESS_STATE = '/proc/self/stat';
const TICKS_PER_SECOND = 100;

function readOptions() {
  try {
    const options = {
      list: { type: 'boolean' },
      matrix: { type: 'boolean' },
      seed: { type: 'string' },
      shard: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    };
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    if (!/^\d{1,9}$/.test(values.seed ?? '0')) throw new Error('--seed takes an integer of up to nine digits');
    const isDue = positionals.includes('due');
    if (isDue && positionals.length > 1) throw new Error('"due" takes no parts');
    const names = isDue ? dueParts(chooseParts(['all']), hashFiles()) : chooseParts(positionals);
    if (values.shard !== undefined) checkShard(values.shard, names);
    return { ...values, isDue, names, seed: Number(values.seed ?? seedOfCode()) };
  } catch (error) {
    console.error(`ci: ${error.message}\n${USAGE}`);
    return process.exit(2);
  }
}

function checkShard(shard, names) {
  shardFilter(shard);
  const whole = names.find((name) => parts[name].shards === undefined);
  if (whole !== undefined) throw new Error(`the part "${whole}" cannot be divided; run it without --shard`);
}

/** The command that runs now. `timeout` passes a signal on to all processes of its group. */
let running;

/** Resolves with whether it has passed. One that hangs is ended, so that the others still run. */
async function runCommand(command, minutes, variables) {
  console.log(`ci: ${command.join(' ')}`);
  const env = { ...process.env, PATH, ...variables };
  running = spawn('timeout', ['--kill-after=30', `${minutes}m`, ...command], { env, stdio: 'inherit' });
  const [code] = await once(running, 'exit');
  if (code === TIMED_OUT) console.log(`ci: ended it after ${minutes} minutes`);
  return code === 0;
}

/** All commands run, so that one failure hides no other. */
async function runPart(name, seed, shard, skipsFile) {
  const { needs = [], minutesMax = MINUTES_MAX } = parts[name];
  const problems = await install(needs);
  for (const problem of problems) console.log(`ci: ${problem}`);
  let isGood = problems.length === 0;
  writeFileSync(skipsFile, '');
  const variables = { FC_SEED: String(seed), [SKIPS_FILE]: skipsFile };
  for (const command of commandsOf(name, seed, shard))
    isGood = (await runCommand(command, minutesMax, variables)) && isGood;
  return { isGood, skipped: readFileSync(skipsFile, 'utf8').split('\n').slice(0, -1).sort() };
}

/** Of all processes that this one has waited for, and that those have waited for. 0 if the system does not tell. */
function cpuSecondsOfChildren() {
  if (!existsSync(PROCESS_STATE)) return 0;
  const [user, system] = readFileSync(PROCESS_STATE, 'utf8').split(') ').at(-1).split(' ').slice(13, 15);
  return (Number(user) + Number(system)) / TICKS_PER_SECOND;
}

/** `files` are from before the build: after a later change, it is unknown which version the part has tested. */
function record({ name, isGood, skipped, seconds, cpuSeconds }, seed, files) {
  try {
    const [changed] = changedInputs(name, files, hashFiles());
    if (isGood && changed !== undefined)
      return console.log(`ci: ${name} is not recorded, because ${changed} has changed`);
    writeRow(name, {
      inputs: hashOfInputs(name, files),
      hasPassed: isGood,
      node: parts[name].isOnImageNode ? String(majorOfImage()) : process.versions.node,
      seed,
      seconds: Math.round(seconds),
      cpuSeconds: Math.round(cpuSeconds),
      skipped,
    });
  } catch (error) {
    console.log(`ci: cannot record ${name}: ${error.message}`);
  }
}

async function runParts({ names, seed, shard }) {
  console.log(`ci: node ${process.version}, seed ${seed}, parts: ${names.join(' ')}`);
  const files = hashFiles();
  await preparePackage();
  const folder = mkdtempSync(join(tmpdir(), 'kvorum-ci-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  const results = [{ name: 'install and build', isGood: true, seconds: process.uptime() }];
  for (const name of names) {
    const started = process.uptime();
    console.log(`\nci: part ${name}, after ${started.toFixed(0)} s`);
    const cpuBefore = cpuSecondsOfChildren();
    const { isGood, skipped } = await runPart(name, seed, shard, join(folder, 'skips'));
    const result = {
      name,
      isGood,
      skipped,
      seconds: process.uptime() - started,
      cpuSeconds: cpuSecondsOfChildren() - cpuBefore,
    };
    // One shard can fail its part, but not pass it.
    if (shard === undefined || !isGood) record(result, seed, files);
    results.push(result);
  }
  console.log();
  for (const { name, isGood, seconds } of results)
    console.log(`ci: ${isGood ? 'ok    ' : 'FAILED'} ${seconds.toFixed(0).padStart(5)} s  ${name}`);
  console.log(`ci: done after ${process.uptime().toFixed(0)} s`);
  const failed = results.filter(({ isGood }) => !isGood).map(({ name }) => name);
  if (failed.length === 0) return;
  const words = shard === undefined ? failed : [...failed, '--shard', shard];
  console.log(`ci: to repeat the failed parts: .ci/run --seed ${seed} ${words.join(' ')}`);
  process.exitCode = 1;
}

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, () => {
    running?.kill(signal);
    process.exit(1);
  });
}
const options = readOptions();
if (options.help) console.log(USAGE);
else if (options.matrix) console.log(JSON.stringify(jobsOf(options.names)));
else if (options.list) for (const name of options.names) console.log(`${name.padEnd(17)} ${parts[name].about}`);
else if (options.names.length > 0) await runParts(options);
else console.log(options.isDue ? 'ci: no part is due' : 'ci: these changes call for no extra part');
