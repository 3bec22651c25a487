import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createNodeMetrics } from '../env/node-metrics.js';
import { silentLog } from '../env/silent-log.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { MemoryNodeLog } from './log/node-log.js';
import type { Replica } from './replica.js';
import { ShardLoop } from './shard-loop.js';

/** A loop that ticks every 100 ms; `tickAfter` returns the effects of one tick and the next turn on its one replica. */
function setup(isActive = true) {
  const clock = new ManualClock({ isStepped: true });
  const done: string[] = [];
  const warnings: unknown[] = [];
  let fire = (): void => assert.fail('no timer');
  const timers = {
    nowMs: () => clock.nowMs(),
    wallMs: () => clock.wallMs(),
    setTimer: clock.setTimer.bind(clock),
    defer: clock.defer.bind(clock),
    setInterval: (_ms: number, run: () => void) => {
      fire = run;
      return { cancel: () => undefined };
    },
  };
  const nodeLog = Object.defineProperty(new MemoryNodeLog(clock), 'syncStartedMs', {
    get: () => void done.push('disk'),
  });
  const loop = new ShardLoop(
    {
      clock: timers,
      log: { ...silentLog, warn: (_message, fields) => warnings.push(fields?.['ms']) },
      nodeLog,
      metrics: createNodeMetrics().shard,
      flushTransport: () => undefined,
      onRefusedBy: () => undefined,
      onFailed: (error) => assert.fail(String(error)),
    },
    { tickMs: 100, electionTimeoutMs: 1000 },
  );
  loop.add({
    shard: 1,
    role: { campaignIfAlone: () => undefined },
    firstElection: { ask: () => undefined },
    proposer: { queuedCommands: 0 },
    expire: () => done.push('expire'),
    restartElectionTimer: () => done.push('restart'),
    tick: () => done.push('tick'),
    turn: () => [],
    apply: () => false,
  } as unknown as Replica);
  if (isActive) loop.activate();
  const tickAfter = (ms: number): string[] => {
    clock.advance(ms);
    fire();
    done.push('turn');
    clock.runDeferred();
    return done.splice(0);
  };
  return { loop, tickAfter, warnings };
}

test('a late tick restarts election timers, after waiting input was read', () => {
  const { tickAfter } = setup();
  assert.deepEqual(tickAfter(100), ['expire', 'tick', 'disk', 'turn']);
  assert.deepEqual(tickAfter(300), ['expire', 'tick', 'disk', 'turn'], 'two ticks late is no stall');
  assert.deepEqual(tickAfter(301), ['expire', 'disk', 'turn', 'restart', 'tick']);
});

test('a blocked loop is logged again after a minute, or when it was blocked for twice as long', () => {
  const { tickAfter, warnings } = setup();
  for (const ms of [500, 899, 900, 1_000, 60_000, 500, 59_500, 500]) {
    tickAfter(ms);
    tickAfter(100);
  }
  assert.deepEqual(warnings, [400, 800, 59_900, 59_400]);
});

test('a loop that is always late still holds elections: the fourth late tick in a row counts', () => {
  const { tickAfter } = setup();
  for (let stalls = 0; stalls < 3; stalls += 1) assert.ok(tickAfter(500).includes('restart'));
  assert.deepEqual(tickAfter(500), ['expire', 'tick', 'disk', 'turn']);
  tickAfter(100);
  assert.ok(tickAfter(500).includes('restart'), 'one in time begins the count anew');
});

test('before a node takes part, a tick only ends expired requests, and the wait is not a blocked loop', () => {
  const { loop, tickAfter } = setup(false);
  assert.deepEqual(tickAfter(5000), ['expire', 'turn']);
  loop.activate();
  assert.deepEqual(tickAfter(100), ['expire', 'tick', 'disk', 'turn']);
});
