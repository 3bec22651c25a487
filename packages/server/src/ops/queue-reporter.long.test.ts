import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { keysOf, nameAt, shortNameAt } from '@kvorum/client/internal/recipes/queue/formats/job-keys.js';
import { BACKLOG_GROUPS_MAX } from '@kvorum/client/internal/recipes/queue/reading/backlog.js';
import { bytes } from '../forwarding/testing/sharded-rig.js';
import { PlacedCluster } from '../node/replicas/testing/placed-cluster.js';
import type { StartOptions } from '../node/start.js';
import { checkOptions } from '../options/resolve-options.js';
import { AuditLog } from '../service/audit/audit-log.js';
import { LoadMeter } from '../service/load/load-meter.js';
import { operations } from '../service/operations/operations.js';
import { hostOf } from '../testing/machines/world.js';
import { EMPTY_MS, NAME_LENGTH_MAX, REPORTED_QUEUES_MAX, ROUND_MS, TAKEOVER_MS } from './queue-reporter.js';

class Rig extends PlacedCluster {
  #jobs = 0;

  static open(t: TestContext, nodes: number, node: StartOptions): Promise<Rig> {
    const rig = new Rig({ nodes, node: { heartbeatMs: 100, electionTimeoutMs: 700, ...node } });
    t.after(() => rig.end());
    return rig.start();
  }

  override async step(): Promise<void> {
    this.clock.advance(10);
    await new Promise(setImmediate);
  }

  /** The keys of new jobs, or of their dead letters. */
  keys(folder: string, count: number): string[] {
    const position = { timeMs: Math.floor(this.clock.wallMs()), chance: 0, index: 0 };
    return Array.from({ length: count }, () => folder + nameAt({ ...position, revision: this.#jobs++ }, undefined));
  }

  async put(keyspace: string, keys: readonly string[], value = '1'): Promise<void> {
    const kv = this.node(1).keyspace(keyspace);
    await this.drive(Promise.all(keys.map((key) => kv.put(bytes(key), bytes(value)))));
  }

  async delete(keyspace: string, keys: readonly string[], via = 1): Promise<void> {
    const kv = this.node(via).keyspace(keyspace);
    await this.drive(Promise.all(keys.map((key) => kv.delete(bytes(key)))));
  }

  /** The matching samples of all running nodes, without the beginning of their names. */
  async scrape(pattern: RegExp, ids = this.ids): Promise<string[]> {
    const running = ids.filter((id) => this.machine(id).life?.isAlive);
    const texts = await Promise.all(running.map((id) => this.node(id).metricsText()));
    return (texts.join('').match(/(?<=^kvorum_queue_).*/gm) ?? []).filter((line) => pattern.test(line));
  }

  async values(pattern: RegExp): Promise<number[]> {
    return (await this.scrape(pattern)).map((line) => Number(line.split(' ').at(-1)));
  }

  round(): Promise<void> {
    return this.pass(ROUND_MS + 1_000);
  }
}

test('the option takes keyspaces with prefixes, each once', () => {
  const read = (queueMetrics: unknown) => checkOptions({ queueMetrics }).options?.queueMetrics;
  const many = (length: number) => Array.from({ length }, (_, at) => `k${at}`);
  assert.deepEqual(read(undefined), []);
  assert.deepEqual(read('shop, shop:,default:a:b/'), ['shop', 'default:a:b/']);
  // As from a repeated flag.
  assert.deepEqual(read(['shop:a,b', 'c']), ['shop:a', 'b', 'c']);
  assert.deepEqual(read(many(100)), many(100));
  for (const wrong of [':a', 'shop/a', 'a,,b', '*', [7], many(101)]) assert.equal(read(wrong), undefined);
});

test('a queue shows its states, its age and its pause, and reads 0 when it has emptied', async (t) => {
  const rig = await Rig.open(t, 1, { queueMetrics: 'default:app/' });
  const queue = 'app/queues/a"\\\n/';
  const ofFirstRelease = `${queue}jobs/${shortNameAt({ timeMs: Math.floor(rig.clock.wallMs()) - 3_600_000, chance: 0 })}`;
  const names = rig.keys('', 5);
  const keys = [
    ofFirstRelease,
    ...names.map((name) => `${queue}jobs/${name}`),
    ...names.slice(0, 3).map((name) => `${queue}marks/${name}`),
    ...rig.keys(`${queue}dead/`, 4),
    `${queue}pause/all`,
  ];
  await rig.put('default', [...keys, ...rig.keys('queues/elsewhere/jobs/', 1), 'app/queues/no-queue']);
  await rig.put('default', [`${queue}active/1`], names[0]);
  await rig.round();
  const labels = String.raw`keyspace="default",prefix="app/",queue="a\"\\\n"`;
  assert.deepEqual(await rig.scrape(/^jobs|^paused/), [
    `jobs{${labels},state="waiting"} 3`,
    `jobs{${labels},state="delayed"} 2`,
    `jobs{${labels},state="active"} 1`,
    `jobs{${labels},state="dead"} 4`,
    `paused{${labels}} 1`,
  ]);
  const [age = 0] = await rig.values(/^oldest/);
  assert.ok(age > 3_600 && age < 3_620, `${age}`);
  await rig.delete('default', [...keys, `${queue}active/1`]);
  await rig.round();
  assert.deepEqual(await rig.values(/queue=/), [0, 0, 0, 0, 0, 0]);
});

test('more groups than a round reads give no age at first, and then never too low a one', async (t) => {
  const rig = await Rig.open(t, 1, { queueMetrics: 'default' });
  await rig.round();
  const keys = Array.from({ length: BACKLOG_GROUPS_MAX }, (_, at) => `queues/q/groups/m${at}`);
  while (keys.length > 0) await rig.put('default', keys.splice(0, 2_000), 'head');
  /** A job that has waited behind the head of its group. Returns its key. */
  const park = async (group: string, hours: number): Promise<string> => {
    const position = { timeMs: Math.floor(rig.clock.wallMs()) - hours * 3_600_000, revision: 1, chance: 0, index: 0 };
    const { parked = '', name } = keysOf('queues/q/', nameAt(position, undefined, group));
    await rig.put('default', [`queues/q/groups/${group}`], name);
    await rig.put('default', [parked]);
    return parked;
  };
  /** The ages in hours that the scrapes of five rounds show, without repeats. */
  const changes = async (): Promise<string[]> => {
    const hours: string[] = [];
    for (let ms = 0; ms < 5 * ROUND_MS; ms += 1_000) {
      await rig.pass(1_000);
      const [seconds] = await rig.values(/^oldest/);
      const isReported = (await rig.scrape(/^paused/)).length > 0;
      if (isReported) hours.push(seconds === undefined ? 'none' : `${Math.floor(seconds / 3_600)}`);
    }
    return hours.filter((each, at) => each !== hours[at - 1]);
  };
  const [, last] = [await park('a', 1), await park('z', 2)];
  assert.deepEqual(await changes(), ['none', '2']);
  await rig.delete('default', [last]);
  assert.deepEqual(await changes(), ['2', '1']);
});

test('without the option, there are no samples', async (t) => {
  const rig = await Rig.open(t, 1, {});
  await rig.put('default', rig.keys('queues/a/jobs/', 1));
  await rig.round();
  assert.deepEqual(await rig.scrape(/./), []);
});

test('a reported queue keeps its place, until it has been empty for a while', async (t) => {
  const rig = await Rig.open(t, 1, { queueMetrics: 'default:x/,default' });
  const keys = Array.from({ length: REPORTED_QUEUES_MAX }, (_, at) => rig.keys(`queues/q${at}/jobs/`, 1)).flat();
  await rig.put('default', keys);
  await rig.round();
  assert.equal((await rig.scrape(/^paused/)).length, REPORTED_QUEUES_MAX);
  assert.deepEqual(await rig.values(/"limit"/), [0, 0]);
  await rig.put('default', rig.keys('x/queues/first/jobs/', 1));
  await rig.delete('default', keys.slice(0, 1));
  await rig.pass(EMPTY_MS - ROUND_MS);
  assert.deepEqual([await rig.values(/"limit"/), await rig.values(/^paused.*"(q0|first)"/)], [[1, 0], [0]]);
  await rig.pass(3 * ROUND_MS);
  assert.deepEqual([await rig.values(/"limit"/), await rig.values(/"(q0|first)".*waiting"/)], [[0, 0], [1]]);
});

test('a queue is found whose keys are among the jobs or dead letters of another', async (t) => {
  const rig = await Rig.open(t, 1, { queueMetrics: 'default' });
  const folders = { 'mail/dead': 1_500, 'mail/dead/jobs': 1, 'mail/jobs': 40, 'mail/jobs/x/jobs': 2, 'next/jobs': 3 };
  for (const [folder, count] of Object.entries(folders)) await rig.put('default', rig.keys(`queues/${folder}/`, count));
  await rig.round();
  assert.deepEqual(
    (await rig.scrape(/waiting"|^sources/)).map((line) => line.replace(/.*queue=|,state.*}/g, '')).sort(),
    ['"mail" 40', '"mail/dead" 1', '"mail/jobs/x" 2', '"next" 3', 'sources 1'],
  );
});

test('a queue that is gone and cannot be read gives up its place', async (t) => {
  const rig = await Rig.open(t, 1, { queueMetrics: 'shop' });
  await rig.create('shop', 1);
  await rig.put('shop', rig.keys('queues/a/jobs/', 1));
  await rig.round();
  await rig.drive(rig.node(1).cluster.keyspaces.drop('shop'));
  await rig.create('shop', 1, { maxBytes: 2 ** 20, whenFull: 'evict' });
  await rig.round();
  assert.deepEqual(await rig.values(/unreadable/), [1]);
  await rig.pass(EMPTY_MS + ROUND_MS);
  assert.deepEqual(await rig.values(/unreadable/), [0]);
});

test('a name above the limit is left out', async (t) => {
  const rig = await Rig.open(t, 1, { queueMetrics: 'default' });
  for (const length of [NAME_LENGTH_MAX, NAME_LENGTH_MAX + 1])
    await rig.put('default', rig.keys(`queues/${'n'.repeat(length)}/jobs/`, 1));
  await rig.round();
  assert.deepEqual(await rig.values(/waiting"|"limit"/), [1, 1]);
});

test('more jobs take no more reads; no read is audited, counts as load or holds back compaction', async (t) => {
  const rig = await Rig.open(t, 1, { queueMetrics: 'default', audit: 'all' });
  const lists = t.mock.method(operations.list, 'run');
  const listsOfRound = async (jobs: number): Promise<number> => {
    await rig.put('default', [...rig.keys('queues/a/jobs/', jobs), ...rig.keys('queues/b/dead/', jobs)]);
    await rig.round();
    lists.mock.resetCalls();
    await rig.pass(ROUND_MS + 100);
    return lists.mock.callCount();
  };
  assert.equal(await listsOfRound(100), await listsOfRound(2_000));
  lists.mock.resetCalls();
  assert.deepEqual(await rig.values(/"a".*waiting"|"b".*dead/), [2_100, 2_100]);
  assert.equal(lists.mock.callCount(), 0);
  const spies = [t.mock.method(AuditLog.prototype, 'write'), t.mock.method(LoadMeter.prototype, 'count')];
  await rig.round();
  await rig.drive(rig.node(1).kv.count());
  assert.deepEqual(
    spies.map(({ mock }) => mock.callCount()),
    [1, 1],
  );
  const { revision } = await rig.drive(rig.node(1).kv.put(bytes('k'), bytes('')));
  assert.equal((await rig.drive(rig.node(1).kv.compact(revision))).compactRevision, revision);
});

test('a keyspace can be missing, created, dropped, and created again with shards', async (t) => {
  const rig = await Rig.open(t, 3, { queueMetrics: ['shop', 'shop:{t}/'] });
  const waiting = async () => (await rig.scrape(/waiting"/)).map((line) => line.replace(/.*prefix=|,state.*}/g, ''));
  await rig.pass(TAKEOVER_MS + 2 * ROUND_MS);
  assert.deepEqual(await rig.values(/unreadable/), [1, 1]);
  assert.equal(rig.alarms.filter((line) => /queueMetrics leaves out queues of keyspace shop/.test(line)).length, 2);
  await rig.create('shop', 1);
  await rig.put('shop', rig.keys('queues/a/jobs/', 2));
  await rig.round();
  assert.deepEqual([await waiting(), await rig.values(/unreadable/)], [['"",queue="a" 2'], [0, 0]]);
  await rig.drive(rig.node(1).cluster.keyspaces.drop('shop'));
  await rig.round();
  assert.deepEqual([await waiting(), await rig.values(/unreadable/)], [['"",queue="a" 0'], [1, 1]]);
  await rig.create('shop', 1, { shards: 4 });
  const folders = ['queues/{a}/', 'queues/{b}/', 'queues/{c}/', 'queues/{d}/e/', '{t}/queues/{f}/'];
  for (const folder of folders) await rig.put('shop', rig.keys(`${folder}jobs/`, 40));
  await rig.round();
  const names = ['"",queue="a"', '"",queue="b"', '"",queue="c"', '"",queue="{d}/e"', '"{t}/",queue="{f}"'];
  assert.deepEqual(
    (await waiting()).sort(),
    names.map((name) => `${name} 40`),
  );
});

test('a shard that is down hides only its own queues, which count as unreadable', async (t) => {
  const rig = await Rig.open(t, 3, { queueMetrics: 'shop' });
  await rig.create('shop', 1, { shards: 4 });
  for (let at = 0; at < 20; at += 1) await rig.put('shop', rig.keys(`queues/{q${at}}/jobs/`, 1));
  await rig.pass(TAKEOVER_MS + ROUND_MS);
  assert.equal((await rig.scrape(/^paused/)).length, 20);
  const victim = ((await rig.leader(0)) % 3) + 1;
  const shards = rig.registry(1).local().placement.keyspaces.get('shop')?.shards ?? [];
  const lost = shards.filter((shard) => rig.running(shard).includes(victim));
  rig.machine(victim).life?.kill();
  await rig.pass(3 * ROUND_MS);
  const { length } = await rig.scrape(/^paused/);
  assert.ok(length > 0 && length < 20, `${length}`);
  assert.deepEqual(await rig.values(/unreadable/), [20 - length + lost.length]);
});

for (const fault of ['killed', 'cut off'] as const) {
  test(`when the reporter is ${fault}, another one takes over after a pause for the next scrape`, async (t) => {
    const rig = await Rig.open(t, 3, { queueMetrics: 'default' });
    await rig.put('default', rig.keys('queues/a/jobs/', 7));
    await rig.pass(TAKEOVER_MS + 2_000);
    const first = await rig.leader(0);
    assert.equal((await rig.scrape(/waiting"\} 7/, [first])).length, 1);
    if (fault === 'killed') rig.machine(first).life?.kill();
    for (const other of rig.ids.filter((id) => id !== first)) {
      rig.network.cut(hostOf(first), hostOf(other));
      rig.network.cut(hostOf(other), hostOf(first));
    }
    let sums = '';
    for (let second = 0; second < 40; second += 1) {
      if (second === 30) rig.network.heal();
      sums += `${(await rig.values(/waiting"/)).reduce((sum, count) => sum + count, 0)} `;
      await rig.pass(1_000);
    }
    assert.match(sums, /^(7 ){0,3}(0 ){18,24}(7 )+$/);
  });
}
