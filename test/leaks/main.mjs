/**
 * `npm run leak-test`: counts what stays in real nodes for each event of a kind. See docs/testing.md.
 *
 * Each kind runs in rounds on three new nodes with TLS and rights. After each round, the test collects the garbage and
 * measures all nodes together. It judges the growth over five rounds. If something is above its limit, it goes on with
 * twice, then four times the events: noise then counts less for each event, and a leak counts the same.
 *
 * The test does not count the memory of clients, refused or broken connections, watches over HTTP or etcd's API,
 * scheduled backups, or a queue with a backlog.
 */
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { folderInMemory } from '../../scripts/lib/folder-in-memory.mjs';
import { createChance } from '../lib/chance.mjs';
import { readInteger, runCommand } from '../lib/command.mjs';

const USAGE = `usage: npm run leak-test -- [--times N] [KIND…]

  KIND       only these of test/leaks/kinds.mjs, or "planted": a leak in watches that the test must find
  --times N  N times as many events, which shows smaller leaks (default: 1)`;
const PROBED_COMMAND = [process.execPath, fileURLToPath(new URL('node.mjs', import.meta.url))];
const LEAKING_COMMAND = [process.execPath, fileURLToPath(new URL('leaking-node.mjs', import.meta.url))];
const KIND_MS_MAX = 1_200_000;

const memory = folderInMemory();

await runCommand({ readOptions, usage: USAGE, run });

function readOptions(args) {
  const options = { times: { type: 'string', default: '1' }, help: { type: 'boolean' } };
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
  return { names: positionals, times: readInteger('--times', values.times, 1, 1_000), isHelp: values.help };
}

async function run({ names, times }, onStarted) {
  // Loaded after the build, like the rig.
  const { kinds } = await import('./kinds.mjs');
  const all = { ...kinds, planted: { ...kinds.watch, isPlanted: true } };
  const unknown = names.find((name) => !Object.hasOwn(all, name));
  if (unknown !== undefined) throw new Error(`there is no kind ${unknown}, only ${Object.keys(all).join(', ')}`);
  console.log('What stays for each event, in three nodes together. Heap, native and disk are bytes.');
  let isGood = true;
  for (const name of names.length > 0 ? names : Object.keys(all)) {
    const kind = { ...all[name], name, events: all[name].events * times };
    if (!(await runKind(kind, KIND_MS_MAX * times, onStarted))) isGood = false;
  }
  return isGood;
}

/** Each kind gets new nodes: what an earlier one frees late would hide a leak. */
async function runKind(kind, limitMs, onStarted) {
  const { Lab } = await import('../cluster/lib/lab.mjs');
  const { measure } = await import('./measure.mjs');
  const { startRig } = await import('./rig.mjs');
  const startMs = performance.now();
  const lab = new Lab({ chance: createChance(1), memory });
  const onEnded = onStarted(() => lab.close({ keepsData: false }));
  let timer;
  const overdue = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error(`not finished in ${limitMs / 1_000} s`)), limitMs);
  });
  let isGood = false;
  try {
    const started = startRig(lab, kind.isPlanted ? LEAKING_COMMAND : PROBED_COMMAND);
    const measured = await Promise.race([started.then((rig) => measure(rig, kind)), overdue]);
    isGood = report(kind, measured, performance.now() - startMs);
  } catch (error) {
    console.log([`FAILED ${kind.name}: ${error.stack}`, ...lab.problems.lines].join('\n'));
  }
  clearTimeout(timer);
  await lab.close({ keepsData: !isGood });
  onEnded();
  if (!isGood) console.log(`  logs of the nodes: ${lab.root}`);
  return isGood;
}

function report({ name, isPlanted }, { events, stays, failures, classes }, ms) {
  const isGood = isPlanted ? 'heap' in failures : Object.keys(failures).length === 0;
  const list = (figures) =>
    Object.entries(figures)
      .map(([what, value]) => `${what} ${Number(value.toFixed(2))}`)
      .join(', ');
  console.log(`${isGood ? 'ok    ' : 'FAILED'} ${name}, ${events} in ${Math.round(ms / 1_000)} s: ${list(stays)}`);
  for (const [what, max] of Object.entries(failures)) console.log(`  a leak: ${what} must be below ${max}`);
  if (stays.objects > 0) console.log(`  objects: ${list(classes)}`);
  return isGood;
}
