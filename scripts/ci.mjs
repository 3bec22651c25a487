// `.ci/run`: runs parts of `ci/parts.mjs` one after the other, and prints the time of each. Nothing runs in the
// background, because real nodes must meet real timeouts. Exit code 1 if a part failed, 2 for wrong arguments.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { chooseParts, commandsOf, extra, jobsOf, seedOfCode, shardFilter, usual } from './ci/choose.mjs';
import { parts } from './ci/parts.mjs';
import { install, searchPath } from './ci/programs.mjs';
import { preparePackage } from './lib/prepare.mjs';

const USAGE = `usage: .ci/run [--list | --matrix] [--seed N] [--shard I/N] [all | extra | PART…]

  PART      usual, and the default: ${usual.join(' ')}
            extra: ${extra.join(' ')}
  --list    only print the chosen parts, and what each runs
  --matrix  only print their jobs for a workflow, as JSON
  --shard   run only the Ith of N shares of the files of long
  --seed N  for all random tests (default: derived from the committed folder packages)`;
const MINUTES_MAX = 40;
const TIMED_OUT = 124;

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
    const names = chooseParts(positionals);
    if (values.shard !== undefined) checkShard(values.shard, names);
    return { ...values, names, seed: Number(values.seed ?? seedOfCode()) };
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
  const env = { ...process.env, PATH: searchPath(), ...variables };
  running = spawn('timeout', ['--kill-after=30', `${minutes}m`, ...command], { env, stdio: 'inherit' });
  const [code] = await once(running, 'exit');
  if (code === TIMED_OUT) console.log(`ci: ended it after ${minutes} minutes`);
  return code === 0;
}

/** All commands run, so that one failure hides no other. */
async function runPart(name, seed, shard) {
  const { needs = [], minutesMax = MINUTES_MAX } = parts[name];
  const problems = await install(needs);
  for (const problem of problems) console.log(`ci: ${problem}`);
  let isGood = problems.length === 0;
  const variables = { FC_SEED: String(seed) };
  for (const command of commandsOf(name, seed, shard))
    isGood = (await runCommand(command, minutesMax, variables)) && isGood;
  return isGood;
}

async function runParts({ names, seed, shard }) {
  console.log(`ci: node ${process.version}, seed ${seed}, parts: ${names.join(' ')}`);
  await preparePackage();
  const results = [{ name: 'install and build', isGood: true, seconds: process.uptime() }];
  for (const name of names) {
    const started = process.uptime();
    console.log(`\nci: part ${name}, after ${started.toFixed(0)} s`);
    const isGood = await runPart(name, seed, shard);
    results.push({ name, isGood, seconds: process.uptime() - started });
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
else await runParts(options);
