import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import type { LoadTable } from '../../membership/load-report.js';
import { NO_RIGHTS } from '../../rights/rights.js';
import { Counters, NAMES_MAX, noCounts } from './counters.js';
import { LoadMeter } from './load-meter.js';
import type { Sender } from './sender.js';

function setUp() {
  const clock = new ManualClock();
  const rights = { local: () => NO_RIGHTS, keyspaceId: () => 0 };
  const meter = new LoadMeter({ clock, log: silentLog, nodeId: 1, rights, addressOf: String });
  const connect = (address: string) => {
    const connection = [address];
    const sender = meter.senderOn(connection, 'anonymous');
    const write = (key: string, times = 1, bytes = 100): void => {
      const encoded = Buffer.from(key);
      for (let at = 0; at < times; at += 1) sender.count('write', '', encoded, 0, bytes);
    };
    return { connection, sender, write };
  };
  const forSeconds = (seconds: number, each: () => void): void => {
    for (let at = 0; at < seconds; at += 1) {
      each();
      clock.advance(1_000);
    }
  };
  const row = (by: LoadTable, part: string) =>
    meter.report(by).rows.find(({ name }) => name.includes(part)) ?? noCounts();
  return { clock, meter, connect, forSeconds, row };
}

function assertNear(actual: number, expected: number, share: number): void {
  assert.ok(Math.abs(actual - expected) <= share * expected, `${actual} is not near ${expected}`);
}

test('a request is likely to cost what the recent ones of its connection did, but watches and refusals add nothing', () => {
  const { meter, connect } = setUp();
  const costAfter = (each: (sender: Sender, at: number) => void, requests = 500): number => {
    const { connection, sender } = connect('a');
    for (let at = 0; at < requests; at += 1) {
      sender.noteRequest(1);
      each(sender, at);
    }
    return meter.costOf(connection, 100);
  };
  assert.deepEqual([meter.costOf({}, 100), costAfter(() => undefined)], [100, 100]);
  assert.equal(
    costAfter((sender) => sender.count('write', '', undefined, 0, 40_960)),
    1_100,
  );
  assertNear(
    costAfter((sender, at) => at % 10 === 5 && sender.count('more', '', undefined, 160, 0)),
    200,
    0.05,
  );
  assert.equal(
    costAfter((sender) => sender.countRefused(5, 'gate')),
    100,
  );
  assert.equal(
    costAfter((sender) => sender.count('more', '', undefined, 1, 999, sender.factorOf(1, 999))),
    100,
  );
  const hugeList = (sender: Sender, at: number) => at === 0 && sender.count('more', '', undefined, 1e6, 1e9);
  assert.deepEqual([costAfter(hugeList, 1), costAfter(hugeList) < 105], [6_400, true]);
});

test('a connection has leases once it has granted or renewed one', () => {
  const { meter, connect } = setUp();
  const hasLeasesAfter = (name: string): boolean => {
    const { connection, sender } = connect('a');
    void meter.count(sender, name, '', {}, Promise.resolve({}));
    return meter.hasLeases(connection);
  };
  assert.deepEqual(['grantLease', 'keepLease', 'position'].map(hasLeasesAfter), [true, true, false]);
});

test('rates are near the true ones at any load, and exact for quiet callers and large calls', () => {
  for (const rate of [20, 300, 20_000]) {
    const { connect, forSeconds, row } = setUp();
    const [busy, quiet] = [connect('busy'), connect('quiet')];
    forSeconds(75, () => {
      busy.write('hot', rate);
      busy.write('large', 1, 100_000);
      quiet.write('rare', 2);
    });
    assertNear(row('caller', 'busy').writes, rate + 1, 0.1);
    assertNear(row('key', 'hot').bytes, 100 * rate, 0.1);
    assertNear(row('key', 'large').bytes, 100_000, 1e-9);
    assertNear(row('caller', 'quiet').writes, 2, 1e-9);
  }
});

test('a single sample makes no key look hot', () => {
  const { connect, meter } = setUp();
  const { write } = connect('ann');
  for (let at = 0; at < 20_000; at += 1) write(`session/${at}`);
  assert.equal(meter.report('key').rows[0]?.writes, 1);
});

test('one list of 5,000 keys outweighs fifty small writes', () => {
  const { connect, meter } = setUp();
  connect('writer').write('a', 50);
  connect('lister').sender.count('read', '', undefined, 5_000, 0);
  assert.equal(meter.busiestCallers(60_000), 'lister: 86 %, writer: 14 %');
});

test('a load is forgotten after a minute, also on a node that has run for a year', () => {
  const { clock, connect, meter, row } = setUp();
  clock.advance(365 * 86_400_000);
  connect('ann').write('a/b', 59);
  clock.advance(59_000);
  assertNear(row('prefix', 'a/').writes, 1, 1e-9);
  clock.advance(1_000);
  assert.deepEqual(meter.report('key'), { total: noCounts(), rows: [] });
});

test('a connection is counted exactly again after its burst', () => {
  const { clock, connect, meter, row } = setUp();
  const { write } = connect('ann');
  write('burst', 100_000);
  clock.advance(3_600_000);
  meter.tick();
  write('calm', 50);
  assertNear(row('key', 'calm').writes, 1, 1e-9);
});

test('a transaction that times out counts as its first branch', async () => {
  const { connect, meter, row } = setUp();
  const put = { kind: 'put', key: Buffer.from('jobs/1'), value: Buffer.alloc(94) };
  const txn = { compares: [], success: [put, put], failure: [] };
  await assert.rejects(meter.count(connect('ann').sender, 'txn', '', { txn }, Promise.reject(new Error('timeout'))));
  assert.deepEqual([row('prefix', 'jobs/').writes, row('prefix', 'jobs/').bytes], [2, 200]);
});

test('the log names three callers, and a burst before a steady load', () => {
  const { connect, forSeconds, meter } = setUp();
  const steady = connect('steady');
  forSeconds(54, () => steady.write('a', 5));
  for (const [name, times] of Object.entries({ burst: 60, third: 15, fourth: 5 })) connect(name).write('a', times);
  assert.equal(meter.busiestCallers(3_000), 'burst: 60 %, steady: 20 %, third: 15 %');
});

test('a refusal counts for the last caller and prefix of its connection, and for a key only if that repeats', () => {
  const { connect, meter, row } = setUp();
  const [one, many] = [connect('one'), connect('many')];
  for (const at of [1, 2]) {
    one.write('hot/key');
    many.write(`cold/${at}`);
  }
  meter.countRefused(one.connection, 7);
  meter.countRefused(many.connection, 3);
  meter.countRefused(['new'], 1);
  const refused = (by: LoadTable, ...parts: string[]) => parts.map((part) => row(by, part).refused);
  assert.deepEqual(refused('caller', 'one', 'many', 'new'), [7, 3, 1]);
  assert.deepEqual(refused('prefix', 'hot/', 'cold/'), [7, 3]);
  assert.deepEqual(refused('key', 'hot/key', 'cold/2'), [7, 0]);
});

test('a million names take a fixed number of counters, and one that becomes busy late is found', () => {
  const counters = new Counters();
  const one = { ...noCounts(), work: 1 };
  for (let at = 0; at < 1_000_000; at += 1) counters.add(0, at >= 900_000 && at % 100 === 0 ? 'late' : `${at}`, one, 1);
  assert.ok(counters.since(0).size <= NAMES_MAX);
  assertNear(counters.since(0).get('late')?.work ?? 0, 1_000, 0.01);
  for (let period = 1; period < 100; period += 1) counters.add(period, `${period}`, one, 1);
  assert.equal(counters.since(0).size, 6);
});
