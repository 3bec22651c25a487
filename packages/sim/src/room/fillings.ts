/**
 * The operator fills memory, a quota or a cache, and then does what `health` advises. Writes must resume, all nodes must
 * become ready, and history must stay wherever giving it up would not help.
 */
import { START_WORKERS } from '@kvorum/server/internal/cluster/health/words.js';
import type { Quota } from '@kvorum/core/kv/meta.js';
import { hasWarning } from '@kvorum/server/internal/env/warnings.js';
import { SYSTEM_SHARD } from '@kvorum/server/internal/registry/placement.js';
import type { Replica } from '@kvorum/server/internal/shard/replica.js';
import { shardsOn } from '../keyspaces/unplaced.js';
import type { Knobs } from '../knobs.js';
import type { Machine } from '../machine/machine.js';
import type { AtNode } from '../rights/node-calls.js';
import { chance, integerIn, pick, shuffled, spread } from '../world/chance.js';
import { Backlog, QUEUES } from './backlog.js';
import { DATA_BYTES, Filling, type FillingDeps } from './filling.js';
import { JUNK, Keys } from './keys.js';
import { KIB, MIB, type Shortage, shortages } from './room-knobs.js';

/** About this many steps fill the memory for keys, or a quota. */
const STEPS = 30;
/** A node may reach 150 % of the memory for keys, and the last step comes on top. */
const MEMORY_SHARE_MAX = 1.7;
/** For a node that cannot pause: the reserve of workers ends here at the latest. */
const NEEDED_MEMORY_SHARE_MAX = 2.15;
/** A leader looks at its history every second. */
const COMPACTS_WITHIN_MS = 3_000;
const PAUSES_WITHIN_MS = 3_000;
/** A refusal can be seen this long after the split that caused it has freed its memory. */
const REFUSES_AFTER_SPLIT_MS = 1_000;
const NOTHING_DELETED = 'no key was deleted, so that freed no memory';
const MEMORY_CODES = ['MEMORY_FULL', 'MEMORY_ALMOST_FULL'] as const;
const CACHE_POLICIES = ['evict', 'evict-oldest'] as const;

/** Each resolves with the keys that must still be there. */
const plans: Record<Shortage, (filling: Filling) => Promise<Keys | undefined>> = {
  keys: (filling) => fillMemory(filling, pick(filling.deps.random, [2, 3, 4])),
  'small node': (filling) => fillMemory(filling, 1),
  backlog: fillMemoryWithJobs,
  quota: fillQuota,
  'backlog at a quota': (filling) => fillQuotaWithJobs(filling, 0),
  'dead letters': (filling) => fillQuotaWithJobs(filling, pick(filling.deps.random, [0.5, 1])),
  cache: fillCache,
  'large delete': deleteByMistake,
};

export async function runFillings(deps: FillingDeps, knobs: Knobs, settle: () => Promise<void>): Promise<void> {
  const { cluster, faults, random } = deps;
  const left: Shortage[] = [];
  for (let number = 1; number <= (knobs.fillings ?? 0); number += 1) {
    if (left.length === 0) left.push(...shuffled(random, shortages));
    const shortage = knobs.shortage ?? left.pop() ?? 'keys';
    const filling = new Filling(deps, `filled-${number}`);
    cluster.log.add('--', `the operator begins a filling: ${shortage}`);
    const keys = await plans[shortage](filling);
    await filling.calm();
    await expectRecovery(filling);
    await settle();
    await keys?.check();
    await filling.end();
    faults.add(`filling: ${shortage}`);
  }
}

/** Where a majority has room, nothing is refused, so the keys grow far beyond the memory of the others. */
async function fillMemory(filling: Filling, smallNodes: number): Promise<Keys> {
  const { cluster, counts, random, script, signals, splitFreedMs } = filling.deps;
  const largeNodes = cluster.machines.length - smallNodes;
  await limitMemory(filling, smallNodes);
  const keys = longKeys(filling);
  const expectHistory = await writeHistory(filling);
  const fill = async (): Promise<void> => {
    if (!(await filling.untilRefused(3 * STEPS, keys.step))) script.end('limits hold', 'no key is refused');
  };
  filling.disturb(5_000);
  if (largeNodes >= 2) {
    // A full leader refuses writes until it has handed over.
    const step = async () => ((await filling.untilRefused(1, keys.step)) ? 'most voters have room' : undefined);
    for (let left = STEPS * spread(random, 1.5, 3); left > 0; left -= 1) await signals.reach('shards serve', step);
    counts.add('fillings beyond the memory of a minority');
  } else await fill();
  const filledMs = cluster.queue.nowMs;
  await expectHistory(NOTHING_DELETED);
  // A split holds its keys twice, which can fill the memory until it is cancelled or the parent shard is deleted.
  // After any other refusal, a node must warn: `freeMemory` checks that.
  const hasSplitFreedMemory = splitFreedMs() >= filledMs - REFUSES_AFTER_SPLIT_MS;
  if (largeNodes < 2 && hasSplitFreedMemory && !cluster.machines.some(warnsOfMemory)) {
    counts.add('fillings repeated after a split');
    await fill();
    await expectHistory(NOTHING_DELETED);
  }
  await expectMemoryKept(filling);
  // A node that has given its replicas away has nothing to warn of.
  if (largeNodes < 3 || filling.keyspace === 'default') await freeMemory(filling);
  else await filling.setMemory([]);
  return keys;
}

function warnsOfMemory({ node }: Machine): boolean {
  return MEMORY_CODES.some((code) => hasWarning(node?.status(), code));
}

/** Other keys take the memory up to the warning. The workers alone must end the refusal. */
async function fillMemoryWithJobs(filling: Filling): Promise<Keys> {
  const { cluster, random, script, signals } = filling.deps;
  await limitMemory(filling, cluster.machines.length - integerIn(random, 0, 1));
  const keys = longKeys(filling);
  const backlog = new Backlog(filling, {
    nameBytes: 4 * KIB,
    valueBytes: 10,
    jobs: 16,
    failing: pick(random, [0, 0.05]),
  });
  const isWarned = async () =>
    (await signals.health())?.problems.some(({ code }) => code.startsWith('MEMORY_')) === true;
  while (!(await isWarned())) await filling.untilRefused(1, keys.step);
  filling.disturb(5_000);
  if (!(await filling.untilRefused(10 * STEPS, backlog.step))) script.end('limits hold', 'no job is refused');
  await filling.expectAdvice(MEMORY_CODES, START_WORKERS, 'kvorum del');
  await backlog.work();
  await expectMemoryKept(filling);
  // The history of the jobs gives way only to refused writes. A node that holds more shards than others can stay full.
  const held = cluster.machines.map((machine) => new Set(shardsOn(machine)).size).filter((count) => count > 0);
  await (new Set(held).size > 1 ? expectWrites(filling) : expectRecovery(filling));
  await filling.setMemory([]);
  return keys;
}

async function fillQuota(filling: Filling): Promise<Keys> {
  const maxBytes = await limitSize(filling, 'refuse');
  const keys = new Keys(filling, { keyBytes: 20, valueBytes: Math.ceil(maxBytes / STEPS / 4), keys: 4 });
  await filling.untilRefused(2 * STEPS, keys.step);
  await expectSize(filling, 'countedBytes', maxBytes);
  await freeQuota(filling, maxBytes, JUNK);
  return keys;
}

async function fillQuotaWithJobs(filling: Filling, failing: number): Promise<undefined> {
  const maxBytes = await limitSize(filling, 'refuse');
  const valueBytes = Math.round(spread(filling.deps.random, maxBytes / 1000, maxBytes / 100));
  const backlog = new Backlog(filling, { nameBytes: 0, valueBytes, jobs: 32, failing });
  await filling.untilRefused(2 * STEPS, backlog.step);
  await expectSize(filling, 'countedBytes', maxBytes);
  await filling.expectAdvice(['QUOTA_ALMOST_FULL'], START_WORKERS);
  await backlog.work();
  if (failing > 0) await freeQuota(filling, maxBytes, QUEUES, false);
}

/** A cache needs the operator only to split: one half may be larger than its part of the quota. */
async function fillCache(filling: Filling): Promise<Keys> {
  const { counts, policyRandom, script } = filling.deps;
  const [first, second] = [pick(policyRandom, CACHE_POLICIES), pick(policyRandom, CACHE_POLICIES)];
  const maxBytes = await limitSize(filling, first);
  // With one ttl for all, both policies would evict the same keys.
  const optionsOf = (number: number) => ({ ttl: `${2 + (number % 5)}h` });
  const keys = new Keys(filling, { keyBytes: 20, valueBytes: maxBytes / 64, keys: 8, optionsOf });
  for (const whenFull of [first, second]) {
    if (whenFull !== first)
      await filling.atNode('alter', ({ node }) => node.cluster.keyspaces.alter(filling.keyspace, { whenFull }));
    if (await filling.untilRefused(STEPS / 2, keys.step)) script.end('caches make room', 'a write is refused');
    counts.add(`fillings of a cache with ${whenFull}`);
  }
  if (second === 'evict-oldest') await expectNewestKept(filling, maxBytes);
  await expectSize(filling, 'countedBytes', maxBytes);
  await expectSize(filling, 'historyBytes', maxBytes / 4);
  await filling.calm();
  await filling.atNode('raise', async ({ node: { cluster } }) => {
    const { movesLeft } = await cluster.keyspaces.describe(filling.keyspace);
    if (movesLeft > 0) await cluster.keyspaces.alter(filling.keyspace, { maxBytes: 2 * maxBytes });
  });
  return keys;
}

/** The key needs room, and its ttl ends before that of all others. */
async function expectNewestKept(filling: Filling, maxBytes: number): Promise<void> {
  const key = `${JUNK}newest`;
  await filling.repeat('shards serve', 'put', (kv) => kv.set(key, 'v'.repeat(maxBytes / 32), { ttl: '1h' }));
  if (await filling.repeat('shards serve', 'get', async (kv) => (await kv.get(key)) === undefined))
    filling.deps.script.end('caches make room', 'the newest key was evicted');
}

/** The keys are larger than `history-bytes`. */
async function deleteByMistake(filling: Filling): Promise<undefined> {
  const setLimit = (historyBytes: string) =>
    filling.atNode('set history-bytes for', ({ node }) => node.cluster.changeSettings({ historyBytes }));
  await filling.setMemory([]);
  await filling.create({});
  await setLimit('1MiB');
  const expectHistory = await writeHistory(filling);
  filling.disturb(5_000);
  await filling.untilRefused(10, new Keys(filling, { keyBytes: 20, valueBytes: 32 * KIB, keys: 8 }).step);
  await filling.sleep(spread(filling.deps.random, 1_500, 3_000));
  await filling.deleteKeys('{');
  await expectHistory('it is the only copy of keys that were just deleted');
  await filling.compact();
  await expectSize(filling, 'historyBytes', KIB);
  await setLimit('64MiB');
}

async function limitMemory(filling: Filling, smallNodes: number): Promise<void> {
  const { cluster, random } = filling.deps;
  await filling.setMemory(shuffled(random, cluster.machines).slice(0, smallNodes));
  await filling.create();
}

/** Resolves with the quota. */
async function limitSize(filling: Filling, whenFull: Quota['whenFull']): Promise<number> {
  const maxBytes = pick(filling.deps.random, [128 * KIB, 256 * KIB, MIB]);
  await filling.create({ maxBytes, whenFull });
  filling.disturb(4_000);
  return maxBytes;
}

/** A long key counts about 1.3 times its length. */
function longKeys(filling: Filling): Keys {
  const keys = pick(filling.deps.random, [6, 12, 24]);
  return new Keys(filling, { keyBytes: Math.round(DATA_BYTES / 1.3 / STEPS / keys), valueBytes: 1, keys });
}

/** Either of the remedies that `health` names. */
async function freeMemory(filling: Filling): Promise<void> {
  const flag = filling.keyspace === 'default' ? '' : ` --keyspace ${filling.keyspace}`;
  await filling.expectAdvice(MEMORY_CODES, 'memoryBytes', `kvorum del PREFIX --prefix${flag} && kvorum compact${flag}`);
  if (chance(filling.deps.random, 0.25)) return filling.setMemory([]);
  await filling.deleteKeys(JUNK);
  await filling.compactAll();
}

async function freeQuota(filling: Filling, maxBytes: number, prefix: string, isFull = true): Promise<void> {
  const { keyspace } = filling;
  if (isFull) await filling.expectAdvice(['QUOTA_ALMOST_FULL'], `kvorum keyspace alter ${keyspace} --max-bytes`);
  if (chance(filling.deps.random, 0.5)) await filling.deleteKeys(prefix);
  else if (keyspace !== 'default') await filling.setQuota(32 * maxBytes);
  else {
    await filling.setQuota('none');
    await filling.repeat('writes resume', 'put', (kv) => kv.set(`${JUNK}large`, 'v'.repeat(maxBytes)));
  }
}

/** Overwrites a key. The result ends the run if the old value can no longer be read. */
async function writeHistory(filling: Filling): Promise<(why: string) => Promise<void>> {
  const write = () => filling.repeat('shards serve', 'put', (kv) => kv.set('{old}', ''));
  const { revision } = await write();
  await write();
  return async (why) => {
    await filling.sleep(COMPACTS_WITHIN_MS);
    await filling.deps.signals.reach('shards serve', async () => {
      const { code, problem } = await filling.call('read history', (kv) => kv.get('{old}', { revision }));
      if (code === 'COMPACTED') filling.deps.script.end('history is kept', `revision ${revision} is gone, but ${why}`);
      return problem;
    });
  };
}

async function expectRecovery(filling: Filling): Promise<void> {
  const { cluster, signals } = filling.deps;
  await expectWrites(filling);
  await signals.reach('nodes become ready', () => signals.whyNotReady(cluster.machines));
}

async function expectWrites(filling: Filling): Promise<void> {
  // These tags are in all four quarters of the slots.
  for (const key of ['{a}', '{b}', '{c}', '{d}']) await filling.repeat('writes resume', 'put', (kv) => kv.set(key, ''));
}

/**
 * A node counts its memory once per tick, in which simulated workers and replicas can add any amount. Then it must pause.
 * If it has missed nothing and its shards need it, it cannot pause. It must then warn, and limit what its replicas take.
 */
async function expectMemoryKept({ deps: { calls, signals } }: Filling): Promise<void> {
  const excess = async ({ node }: AtNode, { shards }: Machine): Promise<string | undefined> => {
    const text = await node.metricsText();
    const bytesOf = (name: string) => Number(new RegExp(`memory_${name}_bytes{part="data"} (\\d+)`).exec(text)?.[1]);
    const [used, limit, status] = [bytesOf('used'), bytesOf('limit'), node.status()];
    if (used <= MEMORY_SHARE_MAX * limit || hasWarning(status, 'REPLICA_PAUSED')) return undefined;
    const isLimited = ({ shard, intake }: Replica): boolean => shard === SYSTEM_SHARD || intake.limit === 'essential';
    const isNeeded = hasWarning(status, 'MEMORY_FULL') && shards !== undefined && [...shards.all].every(isLimited);
    if (isNeeded && used <= NEEDED_MEMORY_SHARE_MAX * limit) return undefined;
    return `node ${status.nodeId} uses ${used} of ${limit} bytes, and has paused no replica`;
  };
  for (const machine of calls.up.filter(({ moreOptions }) => moreOptions.memoryBytes !== undefined))
    await signals.reach(
      'limits hold',
      async () => (await calls.call('metrics', (at) => excess(at, machine), machine)).value,
      PAUSES_WITHIN_MS,
    );
}

function expectSize(
  { deps, keyspace }: Filling,
  field: 'countedBytes' | 'historyBytes',
  bytesMax: number,
): Promise<void> {
  return deps.signals.reach('limits hold', async () => {
    const { value, problem } = await deps.calls.call('describe', ({ node }) =>
      node.cluster.keyspaces.describe(keyspace),
    );
    const bytes = value === undefined ? 0 : (value[field] ?? Number.POSITIVE_INFINITY);
    return bytes <= bytesMax ? problem : `${field} is ${bytes}, above ${bytesMax}`;
  });
}
