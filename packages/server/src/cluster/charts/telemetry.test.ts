import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Log } from '../../env/env.js';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { historyCall } from '../../membership/calls/call-table.js';
import { encodeBody } from '../../membership/calls/peer-calls.js';
import { type TelemetrySource, Telemetry } from './telemetry.js';

const idle: TelemetrySource = {
  ...{ requests: 0, writes: 0, requestCounts: [0, 0], syncCounts: [0, 0], boundsMs: [1], memoryBytes: 0, dataBytes: 0 },
  ...{ behindEntries: 0, missingEntries: undefined, isLeader: true, compactRevision: 5, diskBytes: undefined },
};

function hourOf(read: (seconds: number) => Partial<TelemetrySource>) {
  const clock = new ManualClock();
  const history = new Telemetry(clock);
  history.start(() => ({ ...idle, ...read(clock.nowMs() / 1_000) }));
  clock.advance(3_600_000);
  return history.since(0);
}

test('the leader records compactions, at most one in five minutes', () => {
  const { lines } = hourOf((seconds) => ({ compactRevision: seconds }));
  assert.deepEqual([lines.length, lines[0]?.fields, lines[1]?.fields], [12, { revision: '10' }, { revision: '310' }]);
  assert.deepEqual(hourOf((seconds) => ({ compactRevision: seconds, isLeader: false })).lines, []);
  assert.deepEqual(hourOf(() => ({})).lines, []);
});

test('the current load shows new requests before the next sample does, also to other nodes', () => {
  const clock = new ManualClock();
  const history = new Telemetry(clock);
  // 100 requests a second, from the 12th second on.
  history.start(() => ({ ...idle, requests: Math.max(0, clock.nowMs() - 12_000) / 10 }));
  const rates = [1, 11, 16, 21, 22].map((second) => {
    clock.advance(second * 1_000 - clock.nowMs());
    const { samples, current } = historyCall.answer.decode(encodeBody(history.since(0)));
    return [samples.at(-1), current].map((sample) => sample?.requestsPerS ?? '-').join(' ');
  });
  assert.deepEqual(rates, ['- -', '0 0', '0 66.7', '80 81.8', '80 100']);
  history.close();
  assert.equal(history.since(0).current, undefined);
});

test('elections in the shards of keyspaces are not remembered, but their other lines are', () => {
  const history = new Telemetry(new ManualClock());
  const ignore = (): void => undefined;
  const quiet: Log = { isDebug: false, debug: ignore, info: ignore, warn: ignore, error: ignore, child: () => quiet };
  const log = history.listenTo(quiet);
  for (const shard of [1, 2]) log.info('role changed', { event: 'roleChanged', shard });
  log.warn('corrupt', { shard: 3 });
  assert.deepEqual(
    history.since(-1).lines.map(({ fields }) => fields['shard']),
    ['1', '3'],
  );
});

test('the lines of a large split push out each other, and the history says up to when lines are missing', () => {
  const clock = new ManualClock();
  const history = new Telemetry(clock);
  const log = history.listenTo(silentLog);
  log.info('role changed', { event: 'roleChanged', shard: 1 });
  assert.equal(history.since(-1).droppedMs, undefined);
  for (let shard = 2; shard < 500; shard += 1) {
    clock.advance(1);
    log.info('split a shard', { shard });
  }
  const { lines, droppedMs } = historyCall.answer.decode(encodeBody(history.since(-1)));
  assert.deepEqual([lines.length, lines[0]?.message, droppedMs], [200, 'role changed', (lines[1]?.atMs ?? 0) - 1]);
  for (let line = 0; line < 200; line += 1) log.warn('other');
  assert.equal(history.since(-1).lines.filter(({ message }) => message === 'other').length, 200);
});

test('the callers of an overload are only in the log', () => {
  const history = new Telemetry(new ManualClock());
  history.listenTo(silentLog).info('the overload has ended', { refused: 7, busiestCallers: 'ann' });
  assert.deepEqual(history.since(-1).lines[0]?.fields, { refused: '7' });
});

test('samples of other nodes are read with and without missing entries, if those are numbers', () => {
  const [sample] = hourOf(() => ({})).samples;
  const samples = [undefined, { 2: 7 }, { 2: 'seven' }, null].map((missingEntries) => ({ ...sample, missingEntries }));
  assert.deepEqual(historyCall.answer.decode(encodeBody({ samples })).samples, asSent(samples.slice(0, 2)));
});

test('samples of other nodes are read with and without disk use, if that is a number', () => {
  const [sample] = hourOf(() => ({ diskBytes: 4_096 })).samples;
  assert.equal(sample?.diskBytes, 4_096);
  const samples = [4_096, undefined, 'much', null].map((diskBytes) => ({ ...sample, diskBytes }));
  assert.deepEqual(historyCall.answer.decode(encodeBody({ samples })).samples, asSent(samples.slice(0, 2)));
});

/** Without undefined fields. */
function asSent(value: object): unknown {
  return JSON.parse(JSON.stringify(value));
}
