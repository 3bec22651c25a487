/** Tests the tools of the cluster test. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { run } from '../../scripts/lib/run.mjs';
import { Problems } from '../failover/problems.mjs';
import { requireSoon } from '../lib/until.mjs';
import { idleVerdict } from './lib/idle-verdict.mjs';
import { networkProblem } from './lib/network.mjs';
import { prepareOldVersion } from './lib/old-version.mjs';
import { makeScratch, removeLeftovers } from './lib/scratch.mjs';
import { follow } from './lib/witness.mjs';
import { OptionsError, readOptions } from './options.mjs';
import { runScenarios } from './runner.mjs';
import { scenarios } from './scenarios/all.mjs';
import { judgeKills } from './scenarios/speed.mjs';
import { Faults } from './soak/faults.mjs';
import { growthOf } from './soak/growth.mjs';
import { Stalls } from './soak/stalls.mjs';
import { retry } from './soak/timeouts.mjs';
import { judgeUsage, RESOURCES } from './soak/usage.mjs';

const names = (args) => readOptions(args).scenarios.map(({ name }) => name);

test('names select scenarios, in their usual order; an unknown one is refused', () => {
  const all = scenarios.map(({ name }) => name).filter((name) => name !== 'soak' && name !== 'overwrite');
  assert.deepEqual(names([]), all);
  assert.equal(new Set(all).size, all.length);
  assert.deepEqual(names([all[2], all[0]]), [all[0], all[2]]);
  assert.deepEqual(names(['overwrite']), ['overwrite']);
  assert.equal(readOptions(['--seed', '7']).seed, 7);
  assert.deepEqual([readOptions([]).megabytes, readOptions(['--megabytes', '5']).megabytes], [200, 5]);
  assert.deepEqual([readOptions([]).minutes, readOptions(['--minutes', '20']).minutes], [60, 20]);
  assert.throws(() => readOptions(['--minutes', '0']), OptionsError);
  for (const wrong of [['nothing'], ['--seed', 'x'], ['--seed', '-1'], ['--megabytes', '0'], ['--what']])
    assert.throws(() => readOptions(wrong), OptionsError);
});

test('dull runs the named phases in their usual order', () => {
  assert.deepEqual(readOptions(['--phase', 'short-cpu', '--phase', 'no-dns']).phases, ['no-dns', 'short-cpu']);
  assert.throws(() => readOptions(['--phase', 'nothing']), /--phase must be one of lossy-dns, /);
});

test('--skip leaves scenarios out, but neither unknown ones nor all', () => {
  assert.deepEqual(
    names(['--skip', 'join', '--skip', 'dns']),
    names([]).filter((name) => name !== 'join' && name !== 'dns'),
  );
  assert.throws(() => names(['--skip', 'nothing']), /there is no scenario nothing/);
  assert.throws(() => names(['join', '--skip', 'join']), /leaves no scenario/);
});

test('with --no-skips, a missing program or build fails, and missing rights or commits still skip', async () => {
  const outcome = async (args, missing) => {
    const scenario = { name: 'needy', about: 'cannot run', needs: Object.keys(missing) };
    const counts = await runScenarios({ ...readOptions(args), scenarios: [scenario], missing });
    return Object.keys(counts).find((name) => counts[name] > 0);
  };
  for (const [missing, expected] of [
    [{ release: 'cannot be built' }, 'failed'],
    [{ release: (await prepareOldVersion('00000000')).problem }, 'skipped'],
    [{ network: 'needs nft (Debian: nftables)' }, 'failed'],
    [{ network: 'needs root' }, 'skipped'],
    [{ network: 'unshare --net fails here' }, 'skipped'],
    [{ linux: 'needs Linux' }, 'skipped'],
  ]) {
    assert.equal(await outcome(['--no-skips'], missing), expected);
    assert.equal(await outcome([], missing), 'skipped');
  }
});

test('a scenario that fails with its data in memory frees the memory, and leaves its logs', async (t) => {
  const memory = makeScratch();
  t.after(() => rmSync(memory, { recursive: true }));
  let used;
  const fail = async (lab) => {
    used = lab;
    t.after(() => rmSync(lab.root, { recursive: true }));
    await lab.startStatic({ size: 1 });
    assert.fail('on purpose');
  };
  const scenario = { name: 'doomed', about: 'fails', needs: [], limitMs: 60_000, run: fail };
  await runScenarios({ scenarios: [scenario], seed: 1, memory, onLab: () => undefined, isOver: () => false });
  assert.ok(used.dataDir(1).startsWith(memory));
  assert.deepEqual(readdirSync(memory), []);
  assert.match(readFileSync(join(used.root, 'node-1.log'), 'utf8'), /"event"/);
});

test('a failover has a limit for the first writer, and one for every writer', () => {
  judgeKills([{ firstMs: 1500, lastMs: 2500 }]);
  assert.throws(() => judgeKills([{ firstMs: 1501, lastMs: 2500 }]), /median/);
  assert.throws(() => judgeKills([{ firstMs: 100, lastMs: 2501 }]), /a writer waited/);
});

test('folders of ended runs are removed, those of other runs stay', (t) => {
  const parent = mkdtempSync(join(tmpdir(), 'kvorum-parts-'));
  t.after(() => rmSync(parent, { recursive: true }));
  const own = makeScratch(parent);
  const foreign = join(parent, 'kvorum-something');
  // No process has this id: it is above the maximum of Linux.
  const left = join(parent, 'kvorum-cluster-test-4194305-abcdef');
  for (const folder of [foreign, left]) mkdirSync(folder);
  assert.equal(removeLeftovers(parent), 1);
  assert.deepEqual([own, foreign, left].map(existsSync), [true, true, false]);
});

test('idle nodes above their target are short if a simple process also uses much, and failed otherwise', () => {
  const marks = [
    [[0.01, 0.009], 0.001],
    [[0.009, 0.0101], 0.0026],
    [[0.009, 0.0101], 0.0025],
  ].map(([shares, bare]) => idleVerdict(shares, bare).mark);
  assert.deepEqual(marks, ['ok', 'short', 'failed']);
  const { text } = idleVerdict([0.012], 0.005);
  assert.match(text, /^1\.20 % of a core, target 1\.00 %: missed; .*0\.50 %.*4 times/);
});

test('a soak sees a slow leak, also below a sawtooth, and ignores the warm-up and peaks', () => {
  const growth = (at) => growthOf(Array.from({ length: 30 }, (_, n) => at(n))).growth;
  const shapes = [(n) => 50 + n, (n) => n + 20 * (n % 2), (n) => 9 * Math.min(n, 10), (n) => (n === 28 ? 900 : 50)];
  assert.deepEqual(shapes.map(growth), [10, 10, 0, 0]);
});

test('a soak judges memory and files on the lasting nodes, and the disk on all together', () => {
  const failures = (resource, slopes) => {
    const steady = Object.fromEntries(Object.keys(RESOURCES).map((key) => [key, 100]));
    const samples = Array.from({ length: 30 }, (_, n) =>
      slopes.map((slope, at) => ({ ...steady, id: at + 1, [resource]: 100 + slope * n })),
    );
    return judgeUsage(samples, [1]).failures.map((text) => text.split(':')[0]);
  };
  assert.deepEqual(failures('live', [1, 1]), ['MiB of live objects and buffers, node 1']);
  assert.deepEqual(failures('files', [3, 0]), ['file descriptors, node 1']);
  assert.deepEqual(failures('disk', [1, -1]), []);
  assert.deepEqual(failures('disk', [0, 1]), ['MiB on disk, mean']);
});

test('a soak excuses only the time of its faults', () => {
  const faults = new Faults();
  faults.begin(10);
  assert.deepEqual([faults.anySince(15), faults.calmMsSince(0, 15)], [true, 10]);
  faults.end(20);
  faults.end(30);
  assert.deepEqual([faults.anySince(20), faults.anySince(21), faults.calmMsSince(15, 50)], [true, false, 30]);
});

function startStalls(t, faults = new Faults()) {
  const problems = new Problems();
  const stalls = new Stalls({ problems, faults, say: () => undefined });
  t.after(() => stalls.close());
  return { stalls, reported: () => problems.byKind.get('stall')?.texts ?? [] };
}

test('a pause of the machine excuses only its own time, and not twice in a fault', async (t) => {
  const faults = new Faults();
  faults.begin(10);
  faults.end(20);
  const { stalls, reported } = startStalls(t, faults);
  stalls.pauses.push({ fromMs: 15, toMs: 30 });
  await stalls.judge('at the limit', 0, 20, 40);
  await stalls.judge('around', 0, 19, 40);
  await stalls.judge('before', 0, 1, 5);
  await stalls.judge('within', 22, 0, 28);
  // Without the timer, stalls are still reported.
  await stalls.close();
  await stalls.judge('after', 25, 1, 37);
  assert.deepEqual(
    reported(),
    ['around took 20', 'before took 5', 'after took 7'].map((text) => `${text} ms outside faults`),
  );
});

test('a stall that the timer shares does not count, also if the timer wakes up last', async (t) => {
  const { stalls, reported } = startStalls(t);
  await stalls.askTimer();
  stalls.timer.kill('SIGSTOP');
  const sinceMs = performance.now();
  await requireSoon(() => performance.now() - sinceMs > 1_000, 'a pause of a second', { timeoutMs: 60_000 });
  const judged = stalls.judge('the step', sinceMs, 500);
  stalls.timer.kill('SIGCONT');
  await judged;
  assert.deepEqual(reported(), []);
});

test('a stall counts if the timer runs meanwhile', async (t) => {
  const { stalls, reported } = startStalls(t);
  await stalls.askTimer();
  const sinceMs = performance.now();
  await requireSoon(() => performance.now() - sinceMs > 1_000, 'a stall of a second', { timeoutMs: 60_000 });
  await stalls.judge('the step', sinceMs, 100);
  assert.match(reported().join(), /^the step took \d+ ms outside faults$/);
});

test('a soak does not try again after INTERNAL', async () => {
  for (const bug of [{ code: 'INTERNAL' }, { message: '{"code":"INTERNAL"}' }, { message: 'exit code 70' }]) {
    const errors = [new Error('not yet'), Object.assign(new Error(), bug)];
    await assert.rejects(
      retry(() => errors.length > 0 && Promise.reject(errors.shift()), 0),
      bug,
    );
  }
});

test('a witness notices a missing or repeated event', () => {
  const see = (versions) => {
    const seen = new Map();
    for (const version of versions) follow(seen, 'key', version);
  };
  see([1, 2, undefined, 1]);
  for (const wrong of [[2], [1, 1], [1, 3], [1, undefined, undefined]]) assert.throws(() => see(wrong));
});

const problem = await networkProblem();

test('a cut separates only two places, until it is healed', { skip: problem ?? false }, async () => {
  const check = fileURLToPath(new URL('network-check.mjs', import.meta.url));
  const { output } = await run('unshare', ['--net', '--', process.execPath, check]);
  // A connection needs both directions, so one blocked direction is enough to separate two places.
  assert.deepEqual(JSON.parse(output), {
    before: [true, true, true],
    during: [false, false, true],
    after: [true, true, true],
  });
});
