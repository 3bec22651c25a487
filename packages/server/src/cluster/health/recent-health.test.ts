import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { FakeClusterService } from '../../membership/testing/fake-cluster-service.js';
import { EMPTY_REGISTRY } from '../../registry/registry.js';
import { RecentHealth, type Survey } from './recent-health.js';

const result: Survey = {
  health: new FakeClusterService().report,
  reports: new Map(),
  placement: EMPTY_REGISTRY.placement,
};

function setUp(t: TestContext, answer: () => Promise<Survey>) {
  const clock = new ManualClock();
  const [survey, error] = [t.mock.fn(answer), t.mock.fn()];
  const recent = new RecentHealth({ clock, log: { ...silentLog, error }, survey });
  const pass = async (seconds: number): Promise<number> => {
    for (let second = 0; second < seconds; second += 1) {
      await setImmediate();
      clock.advance(1_000);
      recent.tick();
    }
    return survey.mock.callCount();
  };
  return { recent, pass, error };
}

test('nodes are asked only while somebody scrapes, and not more often for more scrapes', async (t) => {
  const { recent, pass } = setUp(t, () => Promise.resolve(result));
  assert.equal(await pass(60), 0);
  for (let scrape = 0; scrape < 100; scrape += 1) assert.equal(recent.forScrape(), undefined);
  assert.equal(await pass(59), 4);
  assert.equal(recent.forScrape(), result);
  assert.equal(await pass(600), await pass(600));
  assert.equal(recent.forScrape(), undefined, 'an old result is not shown');
});

test('a survey that does not end gets no second one beside it, and one that fails is logged', async (t) => {
  const hung = setUp(t, () => new Promise(() => undefined));
  hung.recent.forScrape();
  assert.equal(await hung.pass(60), 1);
  const failing = setUp(t, () => Promise.reject(new Error('a bug')));
  failing.recent.forScrape();
  assert.deepEqual([await failing.pass(20), failing.error.mock.callCount()], [2, 2]);
});
