/** What ticks cost, and who adds them. In virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TxnBuilder } from '../../../kv/txn.js';
import { never, numbers, setUp } from '../../../testing/queue-workers.js';

for (const [schedules, apartMs] of [
  [1, 0],
  [100, 0],
  [30, 7],
] as const) {
  test(`eight workers compete only for the first tick of ${schedules} schedules, ${apartMs} ms apart`, async (t) => {
    const { node, queue, start, errors } = await setUp(t);
    await queue.pause();
    await queue.add(0);
    for (const _ of numbers(8)) start(() => undefined);
    for (const at of numbers(schedules))
      await queue.repeat(`r${at}`, at, { every: '1s' }).then(() => node.advance(apartMs));
    const { mock } = t.mock.method(TxnBuilder.prototype, 'commit');
    await node.advance('3s');
    assert.deepEqual(
      [(await queue.counts()).waiting - 1, mock.callCount(), errors],
      [3 * schedules, 3 * schedules + 7, []],
    );
  });
}

for (const [schedule, periodMs] of [
  [{ every: 100 }, 100],
  [{ every: '1h' }, 3_600_000],
  [{ cron: '* * * * * *' }, 1_000],
] as const) {
  test(`${JSON.stringify(schedule)}: no tick is missed while the workers die one by one`, async (t) => {
    const { node, queue, start } = await setUp(t);
    await queue.pause();
    for (const _ of numbers(4)) start(() => undefined);
    await queue.repeat('r', 0, schedule);
    await node.advance(periodMs);
    for (const at of numbers(3)) {
      // The winner hangs for good. Like a worker whose process has died, it tells nobody.
      const { mock } = t.mock.method(TxnBuilder.prototype, 'commit', never, { times: 1 });
      await node.advance(3 * periodMs);
      assert.equal(mock.callCount(), 1);
      assert.equal((await queue.counts()).waiting, 1 + 3 * (at + 1));
    }
  });

  for (const order of ['0123', '3210', '1302']) {
    for (const way of ['signal', 'close'] as const) {
      test(`${JSON.stringify(schedule)}: no tick is late while the workers ${order} stop by ${way}`, async (t) => {
        const { node, queue, start } = await setUp(t);
        await queue.pause();
        const workers = numbers(4).map(() => start(() => undefined));
        for (const name of ['a', 'b']) await queue.repeat(name, 0, schedule);
        for (const [at, number] of order.split('').entries()) {
          await node.advance(periodMs);
          assert.equal((await queue.counts()).waiting, 2 * (at + 1));
          const { stop, crash, working } = workers[Number(number)] ?? assert.fail();
          if (way === 'signal') stop.abort();
          else void crash();
          await working;
        }
      });
    }
  }
}

test('no tick is late if each worker stops with its first job', async (t) => {
  const { node, queue, start, runs } = await setUp(t);
  for (const _ of numbers(4)) {
    const { stop } = start(() => stop.abort());
  }
  await queue.repeat('r', 0, { every: '1h' });
  for (const at of numbers(4)) {
    await node.advance('1h');
    assert.equal(runs.length, at + 1);
  }
});

test('a frequent tick behind many rare ones is not missed when its worker dies', async (t) => {
  const { node, queue, start } = await setUp(t);
  await queue.pause();
  for (const _ of numbers(2)) start(() => undefined);
  for (const at of numbers(40)) await queue.repeat(`rare${at}`, 0, { every: '1s' });
  await node.advance(10);
  await queue.repeat('frequent', 0, { every: 100 });
  await node.advance(950);
  const { mock } = t.mock.method(TxnBuilder.prototype, 'commit', never);
  await node.advance(45);
  assert.notEqual(mock.callCount(), 0);
  mock.restore();
  await node.advance(605);
  assert.equal((await queue.counts()).waiting, 40 + 16);
});
