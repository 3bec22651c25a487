/** `Admission` in virtual time. Its limits are 8 operations, and 4 while it is tight. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { WAITING_CALL_BYTES } from './admission.js';
import { CALM_MS } from './overload-report.js';
import { RunningCalls } from './running-calls.js';
import { type Call, Rig } from './testing/rig.js';

const count = (calls: readonly Call[], state: Call['state']) => calls.filter((call) => call.state === state).length;

test('a lone call starts at once, without a timer or a further turn', () => {
  const rig = new Rig();
  rig.clock.defer = () => assert.fail('deferred work');
  const call = rig.call('a', { timeoutMs: 100 });
  assert.deepEqual([call.state, call.place.started(), rig.clock.timerCount], ['running', undefined, 0]);
});

test('calls beyond the limit wait, and start in order as others end', () => {
  const rig = new Rig();
  const calls = rig.calls(11, 'a');
  rig.turn();
  assert.deepEqual([count(calls, 'running'), rig.metrics.waitingCalls, rig.compilerLimits], [8, 3, 3]);
  rig.finish(2);
  rig.turn();
  assert.deepEqual(rig.started, calls.slice(0, 10));
});

test('calls that end at once do not make a turn longer than the limit', () => {
  const rig = new Rig();
  for (let n = 0; n < 20; n += 1) {
    rig.call('a');
    rig.finish(1);
  }
  assert.equal(rig.started.length, 8);
  rig.turn();
  assert.equal(rig.started.length, 16);
});

test('a turn that has taken 150 ms starts no more calls', () => {
  const rig = new Rig({}, { wide: 1_000, tight: 500 });
  rig.calls(100, 'a');
  rig.clock.advance(149);
  assert.equal(rig.call('a').state, 'running');
  rig.clock.advance(1);
  const call = rig.call('a');
  assert.equal(call.state, 'waiting');
  rig.turn();
  assert.equal(call.state, 'running');
});

test('a batch of any size starts whole, and counts as its operations', () => {
  const rig = new Rig();
  const calls = [rig.call('a'), rig.call('a', { operations: 1_000 }), rig.call('b')];
  rig.turn();
  assert.deepEqual(
    calls.map(({ state }) => state),
    ['running', 'running', 'waiting'],
  );
});

test('connections start equally many operations, whatever they send', () => {
  const rig = new Rig();
  rig.calls(2_000, 'singles');
  rig.calls(100, 'batches', { operations: 20 });
  const quiet = rig.call('quiet');
  while (rig.started.length < 420) {
    rig.finish(1);
    rig.turn();
  }
  const ofBatches = 20 * rig.started.filter(({ source }) => source === 'batches').length;
  assert.ok(ofBatches >= 380 && ofBatches <= 420, `${ofBatches}`);
  assert.ok(rig.started.indexOf(quiet) <= 17);
});

test('a connection that sends one batch at a time gets no more than its share', () => {
  const rig = new Rig();
  rig.calls(500, 'singles');
  let batch = rig.call('batches', { operations: 100 });
  while (rig.started.length < 420) {
    if (batch.state !== 'waiting') batch = rig.call('batches', { operations: 100 });
    rig.finish(1);
    rig.turn();
  }
  assert.ok([3, 4].includes(rig.started.filter(({ source }) => source === 'batches').length));
});

test('a cancelled call is dropped if it waits, and keeps its place if it runs', () => {
  const rig = new Rig();
  const calls = rig.calls(10, 'a');
  for (const call of calls.slice(7, 9)) rig.cancel(call);
  rig.turn();
  assert.deepEqual(rig.metrics, { waitingCalls: 1, refusedCalls: 0, droppedCalls: 1 });
  rig.finish(8);
  rig.turn();
  assert.deepEqual([calls[8]?.state, calls[9]?.state], ['dropped', 'running']);
});

test('a call that waits for something else stops counting: at once if it says so, or else after a second', () => {
  const rig = new Rig();
  const batch = rig.call('a', { operations: 8 });
  const others = rig.calls(8, 'b');
  batch.place.leave(3);
  rig.turn();
  assert.equal(count(others, 'running'), 3);
  for (let ms = 0; ms < 1_100; ms += 50) rig.turn(50);
  rig.turn();
  assert.ok(count(others, 'running') >= 7);
  batch.place.end(true);
  assert.equal(rig.gate.runningOperations, count(others, 'running') - 3);
});

test('while turns are long, slow calls go on counting, and a few slow syncs do not extend the time', () => {
  for (const turnMs of [200, 400, 900, 3_000]) {
    const rig = new Rig();
    const calls = rig.calls(30, 'a');
    for (let turn = 0; turn < 11; turn += 1) rig.turn(turnMs);
    assert.equal(count(calls, 'running'), 8, `turns of ${turnMs} ms`);
    rig.turn(turnMs);
    // The tight limit applies by now, so two calls start in a turn.
    assert.equal(count(calls, 'running'), 10, `turns of ${turnMs} ms`);

    const running = new RunningCalls(() => rig.syncMs);
    for (let turn = 0; turn < 30; turn += 1) {
      rig.syncMs = turn % 10 < 5 ? 2 : turnMs;
      running.advance(turn * turnMs);
      assert.equal(running.allowanceMs, 8, `turn ${turn} of ${turnMs} ms`);
    }
  }
});

test('as many calls run as have ended in 300 ms; a slow disk and distant nodes extend that time', () => {
  const runningAtEnd = (syncMs: number, hasWrite: boolean): number => {
    const rig = new Rig();
    rig.syncMs = syncMs;
    for (let ms = 0; ms < 10_000; ms += 10) {
      const calls = rig.calls(200 - rig.gate.runningOperations - rig.metrics.waitingCalls, 'a');
      for (const { place } of calls) place.hasWrite = hasWrite;
      rig.finish(200, 400);
      for (let turn = 0; turn < 10; turn += 1) rig.turn(1);
    }
    return rig.gate.runningOperations;
  };
  assert.ok(runningAtEnd(0, false) <= 8);
  assert.ok(runningAtEnd(200, false) >= 150);
  assert.ok(runningAtEnd(0, true) >= 150);
});

test('waiting that ends in time is no overload', () => {
  for (const timeoutMs of [60_000, undefined]) {
    const rig = new Rig();
    const calls = rig.calls(1_000, 'a', { timeoutMs });
    rig.serve(50_000);
    assert.deepEqual([count(calls, 'ended'), rig.lines, rig.gate.warnings()], [1_000, [], []]);
  }
});

test('under a lasting overload, the flooder is refused, and the calls that start end in time', () => {
  const rig = new Rig();
  const flood = () => rig.calls(3, 'flood', { timeoutMs: 2_000 });
  assert.equal(count(rig.serve(1_900, flood), 'refused'), 0, 'no deadline was missed yet');
  rig.serve(4_000, flood);
  const patient = rig.calls(5, 'flood', { timeoutMs: 60_000 });
  const quiet = rig.call('quiet', { timeoutMs: 2_000 });
  const late = rig.serve(5_000, flood);
  assert.deepEqual([count(patient, 'ended'), quiet.state, count(late, 'dropped')], [5, 'ended', 0]);
  assert.ok(count(late, 'ended') >= 70 && late.every(({ place }) => place.waitedMs <= 2_000 / 3));
  assert.ok(count(late, 'refused') >= 190);
  rig.serve(2_000);
  const burst = rig.calls(30, 'flood', { timeoutMs: 2_000 });
  rig.serve(2_000);
  assert.equal(count(burst, 'ended'), 30, 'it is over when the load is over');
});

test('a flooder that connects again is refused before it misses another deadline', () => {
  const rig = new Rig();
  rig.serve(6_000, () => rig.calls(3, 'first', { timeoutMs: 2_000 }));
  const patient = [...rig.calls(10, 'patient', { timeoutMs: 60_000 }), ...rig.calls(10, 'untimed')];
  const calls = rig.serve(10_000, () =>
    rig.calls(3, `at ${Math.floor(rig.clock.nowMs() / 1_500)}`, { timeoutMs: 2_000 }),
  );
  assert.deepEqual([count(patient, 'ended'), count(calls, 'dropped')], [20, 0]);
  assert.ok(count(calls, 'ended') >= 150);
});

test('a client without deadlines is refused once it keeps giving up on its oldest calls', () => {
  const rig = new Rig();
  const flood = () => rig.calls(3, 'flood');
  const first = rig.serve(3_000, flood);
  assert.equal(count(first, 'refused'), 0);
  const cancelOldest = () => rig.cancel(first.find(({ state }) => state === 'waiting') ?? assert.fail());
  for (const call of first.slice(-15)) rig.cancel(call);
  for (let n = 0; n < 20; n += 1) cancelOldest();
  assert.equal(count(rig.serve(500, flood), 'refused'), 0, 'quick cancels, and one wave of them, prove nothing');
  cancelOldest();
  assert.ok(count(rig.serve(100, flood), 'refused') > 0);
});

test('cancels get no call refused whose caller still waits, whether they are behind it or before it', () => {
  for (const isBefore of [false, true]) {
    const rig = new Rig();
    rig.calls(8, 'a');
    const early = isBefore ? rig.calls(2_000, 'a') : [];
    const puts = rig.calls(400, 'a');
    const reads = isBefore ? early : rig.calls(200, 'a');
    rig.serve(600);
    for (const call of reads) rig.cancel(call);
    rig.serve(25_000);
    assert.deepEqual([...new Set(puts.map(({ state }) => state))], ['ended']);
  }
});

test('calls count as what their connection has cost, also when a part of a batch leaves', () => {
  const rig = new Rig();
  rig.cost = 4;
  const connection = {};
  const places = [1, 1, 1].map((requests) => rig.gate.enter(connection, requests, 0, undefined));
  assert.deepEqual(
    places.map(({ isWaiting }) => isWaiting),
    [false, false, true],
  );
  places[2]?.abandon();
  for (const place of places) place.end(true);
  rig.turn();
  const batch = rig.gate.enter(connection, 3, 0, undefined);
  batch.leave(1);
  assert.equal(rig.gate.runningOperations, 8);
  batch.end(true);
  assert.equal(rig.gate.runningOperations, 0);
});

test('a crowd with time stays in its socket before the memory is used up; few, hurried or late calls do not', () => {
  const rig = new Rig({ requestQueueBytes: 400 * WAITING_CALL_BYTES });
  const holdsBack = (source: string, timeoutMs?: number, unreadMs = 0) =>
    rig.gate.holdsBack(source, timeoutMs, unreadMs);
  rig.calls(8 + 80, 'crowd');
  assert.equal(holdsBack('crowd'), false);
  rig.calls(20, 'few');
  assert.deepEqual([holdsBack('crowd'), holdsBack('few'), holdsBack('crowd', 60_000, 20_000)], [true, false, false]);
  rig.serve(1_000, () => rig.calls(2, 'crowd'));
  assert.deepEqual([holdsBack('crowd', 60_000), holdsBack('crowd', 2_000)], [true, false]);
  rig.serve(1_000, () => rig.calls(5, 'hurried', { timeoutMs: 300 }));
  assert.equal(holdsBack('crowd', 60_000), false);
});

test('a crowd stays in its socket for only a second if keep-alives may wait there', () => {
  const rig = new Rig({ requestQueueBytes: 400 * WAITING_CALL_BYTES });
  const connection = {};
  for (let n = 0; n < 200; n += 1) rig.gate.enter(connection, 1, 0, 60_000);
  const holdsBack = () => [999, 1_000].map((unreadMs) => rig.gate.holdsBack(connection, 60_000, unreadMs));
  assert.deepEqual(holdsBack(), [true, true]);
  rig.withLeases.add(connection);
  assert.deepEqual(holdsBack(), [true, false]);
});

test('deadlines that are missed in an outage, or right after it, refuse nothing', () => {
  const rig = new Rig();
  const send = () => rig.calls(3, 'a', { timeoutMs: 1_000 });
  for (let ms = 0; ms < 10_000; ms += 50) {
    send();
    rig.turn(50);
  }
  assert.ok(rig.metrics.droppedCalls > 100);
  rig.outages.electionMs = rig.clock.nowMs();
  rig.serve(2_900, send);
  rig.outages.connectionMs = rig.outages.electionMs;
  rig.serve(12_000, send);
  assert.deepEqual([rig.metrics.refusedCalls, rig.lines], [0, []]);
  rig.serve(2_000, send);
  assert.ok(rig.metrics.refusedCalls > 0);
});

test('an election alone excuses missed deadlines for 3 s, because the overload may have caused it', () => {
  const rig = new Rig();
  rig.outages.electionMs = 0;
  rig.serve(3_500, () => rig.calls(3, 'a', { timeoutMs: 1_000 }));
  assert.ok(rig.metrics.refusedCalls > 0);
});

test('elections that follow each other delay refusals by 15 s at most', () => {
  const rig = new Rig();
  rig.serve(18_000, () => {
    rig.outages.electionMs = rig.clock.nowMs();
    return rig.calls(3, 'a', { timeoutMs: 1_000 });
  });
  assert.ok(rig.metrics.refusedCalls > 0);
});

test('a late connection that is read too slowly is refused until its old calls are gone', () => {
  const rig = new Rig();
  assert.equal(rig.gate.refusesNew('a', 1_000, 60_000), false, 'no deadline was missed');
  rig.serve(4_000, () => rig.calls(3, 'a', { timeoutMs: 1_000 }));
  rig.serve(400);
  const isRefused = (unreadMs: number) => rig.gate.refusesNew('a', 1_000, unreadMs);
  assert.deepEqual([isRefused(250), isRefused(251)], [false, true]);
});

test('past requestQueueBytes, the newest calls of the connection that holds most are refused', () => {
  for (const refuseOverload of [true, false]) {
    const rig = new Rig({ requestQueueBytes: 10 * (1_000 + WAITING_CALL_BYTES), refuseOverload });
    rig.calls(8, 'running');
    const large = rig.calls(10, 'large', { bytes: 1_000 });
    assert.equal(rig.metrics.refusedCalls, 0);
    assert.equal(rig.call('large', { bytes: 0 }).state, 'refused');
    const small = rig.calls(2, 'small', { bytes: 1_000 });
    assert.deepEqual(
      [count(small, 'waiting'), count(large.slice(0, 8), 'waiting'), count(large, 'refused')],
      [2, 8, 2],
    );
  }
});

test('the operator gets one line at the start, a warning meanwhile, and one line at the end', () => {
  const cases = [
    [true, /^this node is overloaded, and refuses calls\. /, /calls refused: \d+, in the last \d+ s/],
    [false, /^this node is overloaded, and calls time out while they wait\. /, /timed out while they waited: \d+/],
  ] as const;
  for (const [refuseOverload, line, warning] of cases) {
    const rig = new Rig({ refuseOverload });
    rig.serve(20_000, () => rig.calls(3, 'a', { timeoutMs: 1_000 }));
    assert.equal(rig.metrics.refusedCalls > 0, refuseOverload);
    assert.match(rig.lines.join('\n'), line);
    assert.match(rig.gate.warnings()[0]?.message ?? '', warning);
    assert.equal(rig.gate.warnings()[0]?.code, 'OVERLOADED');
    rig.serve(CALM_MS + 1_500);
    assert.deepEqual([rig.lines.length, rig.gate.warnings(), rig.clock.timerCount], [2, [], 0]);
    assert.match(rig.lines[1] ?? '', new RegExp(`^the overload has ended .*"refused":${rig.metrics.refusedCalls}\\b`));
    for (const each of rig.lines) assert.match(each, /"busiestCallers":"ann"/);
  }
});

test('a refused batch counts as its operations, for its connection', () => {
  const rig = new Rig({ requestQueueBytes: 1 });
  const connection = {};
  rig.calls(9, 'a');
  assert.equal(rig.gate.enter('a', 5, 0, undefined, connection).isRefused, true);
  assert.deepEqual(rig.refusals, [[connection, 5]]);
});

test('a promise of the start rejects at the deadline, and says that nothing has happened', async () => {
  const rig = new Rig();
  rig.calls(8, 'a');
  const started = rig.gate.enter('a', 1, 0, 100).started();
  rig.turn(100);
  await assert.rejects(started ?? assert.fail(), { code: 'TIMEOUT', details: { mayHaveHappened: false } });
});

test('whatever happens, each call gets one result, a connection keeps its order, and nothing is left', async () => {
  const wanted = fc.record({
    operations: fc.constantFrom(1, 1, 3, 50),
    bytes: fc.nat(3_000),
    timeoutMs: fc.constantFrom(undefined, 60, 200, 5_000),
  });
  const step = fc.tuple(fc.constantFrom('call', 'call', 'cancel', 'leave', 'finish', 'turn'), fc.nat(200), wanted);
  const property = fc.property(fc.array(step, { maxLength: 300, size: 'max' }), (steps) => {
    const rig = new Rig({ requestQueueBytes: 30_000 });
    const calls: Call[] = [];
    for (const [what, n, given] of steps) {
      const some = calls[n % calls.length];
      if (what === 'call') calls.push(...rig.calls(1 + (n % 4), `source ${n % 3}`, given));
      else if (what === 'finish') rig.finish(n % 5);
      else if (what === 'turn') rig.turn(n);
      else if (some !== undefined && what === 'cancel') rig.cancel(some);
      else some?.place.leave(1);
    }
    while (count(calls, 'waiting') + count(calls, 'running') > 0) rig.serve(50);
    const [refusedCalls, droppedCalls] = [count(calls, 'refused'), count(calls, 'dropped')];
    assert.deepEqual([rig.metrics, rig.gate.runningOperations], [{ waitingCalls: 0, refusedCalls, droppedCalls }, 0]);
    for (const name of ['source 0', 'source 1', 'source 2']) {
      const own = (all: readonly Call[]) => all.filter(({ source, state }) => source === name && state === 'ended');
      assert.ok(own(calls).every((call, at) => call === own(rig.started)[at]));
    }
  });
  await fc.assert(property, { numRuns: 50 });
});
