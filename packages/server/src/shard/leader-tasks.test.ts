import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  encodeExpireSessions,
  encodeGrantLease,
  encodeOpenSession,
  encodePut,
  encodeSetFeatureLevel,
  encodeSetHistoryId,
  KEY_BYTES_MAX,
} from '@kvorum/core/kv/command.js';
import { BATCH_BYTES_MAX, buildBatch } from '@kvorum/core/kv/entry-codec.js';
import { EMPTY_STORE } from '@kvorum/core/kv/ports.js';
import { SESSION_IDLE_MS } from '@kvorum/core/kv/session-codec.js';
import { createStateMachine } from '@kvorum/core/kv/state-machine.js';
import type { BasicStatus } from '@kvorum/core/raft/status.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { FeatureLevelRaiser, KeyExpiry, SESSION_CHECK_MS, SessionExpiry } from './leader-tasks.js';
import { PROPOSAL_RESERVE_BYTES } from './proposals/leader-entries.js';

/** A time that is the same for keys and leases. */
const timeOf = (ms: () => number) => ({ now: () => ({ shardMs: ms(), keyMs: ms() }) });

test('only a leader proposes to end idle sessions, once per check, and only if there are any', () => {
  const machine = createStateMachine({ store: EMPTY_STORE });
  const proposed: (readonly (readonly Uint8Array[])[])[] = [];
  let isLeader = true;
  let nowMs = 0;
  const replica = {
    machine,
    time: timeOf(() => nowMs),
    get isLeader() {
      return isLeader;
    },
  };
  const expiry = new SessionExpiry(replica, {
    propose: (batches) => {
      proposed.push(batches);
      return 'full';
    },
  });
  const at = (ms: number): number => {
    nowMs = ms;
    expiry.tick(ms);
    return proposed.length;
  };
  assert.equal(at(0), 0);
  machine.apply(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, [encodeOpenSession(1)]), 1, 1);
  assert.equal(at(SESSION_IDLE_MS - 1), 0);
  assert.equal(at(SESSION_IDLE_MS), 0);
  const later = SESSION_IDLE_MS - 1 + SESSION_CHECK_MS;
  assert.equal(at(later), 1);
  assert.equal(at(later + SESSION_CHECK_MS - 1), 1);
  isLeader = false;
  assert.equal(at(later + SESSION_CHECK_MS), 1);
  isLeader = true;
  assert.equal(at(later + SESSION_CHECK_MS), 2);
  assert.deepEqual(proposed[0], [[encodeExpireSessions(SESSION_IDLE_MS)]]);
});

test('while keys or leases can expire, every check writes the time to the log', () => {
  const machine = createStateMachine({ store: EMPTY_STORE });
  let proposals = 0;
  const expiry = new SessionExpiry(
    { machine, isLeader: true, time: timeOf(() => 0) },
    {
      propose: () => {
        proposals += 1;
        return 'full';
      },
    },
  );
  expiry.tick(0);
  assert.equal(proposals, 0);
  machine.apply(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, [encodeGrantLease(1n, 1e9)]), 1, 1);
  for (const ms of [SESSION_CHECK_MS, SESSION_CHECK_MS + 1, 2 * SESSION_CHECK_MS]) expiry.tick(ms);
  assert.equal(proposals, 2);
});

test('the nearer the end of a lease, the more often an idle shard writes the time to the log', () => {
  const machine = createStateMachine({ store: EMPTY_STORE });
  let nowMs = 0;
  const written: number[] = [];
  const apply = (commands: readonly Uint8Array[]): void =>
    void machine.apply(buildBatch({ shardTimeMs: nowMs, wallClockMs: 0 }, commands), machine.appliedIndex + 1, 1);
  const propose = (batches: readonly (readonly Uint8Array[])[]) => {
    written.push(nowMs);
    apply(batches.flat());
    return { index: machine.appliedIndex, term: 1 };
  };
  const expiry = new SessionExpiry({ machine, isLeader: true, time: timeOf(() => nowMs) }, { propose });
  apply([encodeGrantLease(1n, 8_000)]);
  for (; nowMs < 8_000; nowMs += 100) expiry.tick(nowMs);
  assert.deepEqual(written, [0, 2_000, 3_500, 4_700, 5_700, 6_700, 7_700]);
});

test('a leader proposes deleting expired keys and leases: in small entries, each once, and again under a new leader', () => {
  const machine = createStateMachine({ store: EMPTY_STORE });
  const apply = (shardTimeMs: number, commands: readonly Uint8Array[]): void => {
    machine.apply(buildBatch({ shardTimeMs, wallClockMs: 0 }, commands), machine.appliedIndex + 1, state.term);
  };
  const state = { isLeader: true, term: 4, nowMs: 9 };
  let proposed: (readonly (readonly Uint8Array[])[])[] = [];
  const replica = {
    machine,
    time: timeOf(() => state.nowMs),
    get isLeader() {
      return state.isLeader;
    },
    raw: {
      get term() {
        return state.term;
      },
    },
    guard: { reportDamage: () => assert.fail('nothing is corrupt') },
  };
  const expiry = new KeyExpiry(replica, {
    propose: (batches) => {
      proposed.push(batches);
      return { index: machine.appliedIndex + 1, term: state.term };
    },
  });
  const puts = Array.from({ length: 150 }, (_, n) => encodePut(Buffer.from(`k${n}`), Buffer.from(''), { ttlMs: 10 }));
  apply(0, [...puts, encodeGrantLease(7n, 10)]);
  expiry.tick();
  state.nowMs = 10;
  state.isLeader = false;
  expiry.tick();
  assert.equal(proposed.length, 0);
  state.isLeader = true;
  expiry.tick();
  expiry.tick();
  assert.deepEqual(
    proposed.map((batches) => batches.map((commands) => commands.length)),
    [[100, 51]],
  );
  state.term = 5;
  expiry.tick();
  assert.equal(proposed.length, 2);
  for (const commands of proposed[1] ?? []) apply(10, commands);
  assert.deepEqual([machine.keyCount, machine.leaseCount], [0, 0]);
  proposed = [];
  expiry.tick();
  assert.equal(proposed.length, 0);
});

test('remaining expirations are proposed as soon as the previous entries are applied; new ones wait for the next tick', () => {
  const machine = createStateMachine({ store: EMPTY_STORE });
  const apply = (shardTimeMs: number, commands: readonly Uint8Array[]): void => {
    machine.apply(buildBatch({ shardTimeMs, wallClockMs: 0 }, commands), machine.appliedIndex + 1, 1);
  };
  const guard = { reportDamage: () => assert.fail('nothing is corrupt') };
  let nowMs = 10;
  let waiting: (readonly Uint8Array[])[] = [];
  const sizes: number[] = [];
  let isFull = false;
  const expiry = new KeyExpiry(
    { machine, isLeader: true, raw: { term: 1 }, guard, time: timeOf(() => nowMs) },
    {
      propose: (batches) => {
        sizes.push(batches.flat().length);
        if (isFull) return 'full';
        waiting = [...batches];
        return { index: machine.appliedIndex + 1, term: 1 };
      },
    },
  );
  const applyWaiting = (): void => {
    for (const commands of waiting.splice(0)) {
      apply(nowMs, commands);
      expiry.applied();
    }
  };
  for (let n = 0; n < 4_500; n += 1) apply(0, [encodeGrantLease(BigInt(n + 1), 10)]);
  apply(0, [encodeGrantLease(9_999n, 11)]);
  expiry.applied();
  assert.deepEqual(sizes, []);
  expiry.tick();
  expiry.applied();
  assert.deepEqual(sizes, [2_000]);
  applyWaiting();
  assert.deepEqual(sizes, [2_000, 2_000]);
  isFull = true;
  applyWaiting();
  expiry.applied();
  assert.deepEqual(sizes, [2_000, 2_000, 500], 'a log that is full is asked again at the next tick');
  isFull = false;
  expiry.tick();
  nowMs = 11;
  applyWaiting();
  assert.deepEqual([sizes, machine.leaseCount], [[2_000, 2_000, 500, 500], 1]);
  expiry.tick();
  applyWaiting();
  assert.deepEqual([sizes, machine.leaseCount], [[2_000, 2_000, 500, 500, 1], 0]);
});

test('the longest keys expire in entries that fit into the log, within the reserve', () => {
  const machine = createStateMachine({ store: EMPTY_STORE });
  const apply = (shardTimeMs: number, commands: readonly Uint8Array[]): number => {
    const batch = buildBatch({ shardTimeMs, wallClockMs: 0 }, commands);
    machine.apply(batch, machine.appliedIndex + 1, 1);
    return batch.length;
  };
  const guard = { reportDamage: () => assert.fail('nothing is corrupt') };
  const expiry = new KeyExpiry(
    { machine, isLeader: true, raw: { term: 1 }, guard, time: timeOf(() => 10) },
    {
      propose: (batches) => {
        const index = machine.appliedIndex + 1;
        const sizes = batches.map((commands) => apply(10, commands));
        assert.ok(Math.max(...sizes) <= BATCH_BYTES_MAX);
        assert.ok(sizes.reduce((sum, size) => sum + size) <= PROPOSAL_RESERVE_BYTES);
        return { index, term: 1 };
      },
    },
  );
  for (let n = 0; n < 40; n += 1) {
    const key = new Uint8Array(KEY_BYTES_MAX).fill(n);
    apply(0, [encodePut(key, Buffer.from(''), { ttlMs: 10 })]);
  }
  for (let ticks = 0; ticks < 10; ticks += 1) expiry.tick();
  assert.equal(machine.keyCount, 0);
});

const idle: BasicStatus = {
  ...{ id: 1, role: 'leader', leaderId: 1, term: 4, vote: 1, commit: 9, applied: 9, firstIndex: 1, lastIndex: 9 },
  ...{ stableIndex: 9, hasCommittedInTerm: true, leadTransferee: 0, uncommittedBytes: 0, pendingConfIndex: 9 },
};

/** Node 1 leads 1, 2 and 3, with learner 4; all support `ownLevel`. */
function setup(ownLevel = 9) {
  const state = {
    isLeader: true,
    term: 4,
    status: idle,
    machine: { featureLevel: 8, historyId: 5 },
    levels: new Map([2, 3, 4].map((id) => [id, ownLevel])),
    isFull: false,
  };
  const proposed: (readonly (readonly Uint8Array[])[])[] = [];
  const replica = {
    raw: {
      id: 1,
      get term() {
        return state.term;
      },
      confState: () => confStateOf([1, 2, 3], [4]),
      basicStatus: () => state.status,
    },
    get isLeader() {
      return state.isLeader;
    },
    get machine() {
      return state.machine;
    },
    outbox: { featureLevelOf: (id: number, mayBeAway: boolean) => state.levels.get(id) ?? (mayBeAway ? 9 : undefined) },
  };
  const entries = {
    propose: (batches: readonly (readonly Uint8Array[])[]) => {
      if (state.isFull) return 'full';
      proposed.push(batches);
      return { index: 10, term: state.term };
    },
  } as const;
  const raiser = new FeatureLevelRaiser(
    replica,
    entries,
    () => ownLevel,
    () => 0.5,
  );
  return { state, proposed, raiser };
}

test('a level is proposed once when every member supports it, in a separate entry', () => {
  const { proposed, raiser } = setup();
  raiser.tick();
  raiser.tick();
  assert.deepEqual(proposed, [[[encodeSetFeatureLevel(9)]]]);
});

test('nothing is proposed while a member is away, old or about to join, nor by a follower', () => {
  const reasons: readonly ((state: ReturnType<typeof setup>['state']) => void)[] = [
    ({ levels }) => levels.delete(2),
    ({ levels }) => levels.set(4, 8),
    (state) => (state.status = { ...idle, pendingConfIndex: 10 }),
    (state) => (state.isLeader = false),
    (state) => (state.machine = { featureLevel: 9, historyId: 5 }),
  ];
  for (const change of reasons) {
    const { state, proposed, raiser } = setup();
    change(state);
    raiser.tick();
    assert.deepEqual(proposed, [], String(change));
  }
});

test('the base level is proposed while members are away, and the next one when they are back', () => {
  const { state, proposed, raiser } = setup();
  state.machine = { featureLevel: 4, historyId: 5 };
  state.levels.delete(2);
  raiser.beginTerm();
  raiser.tick();
  assert.deepEqual(proposed, [[[encodeSetFeatureLevel(8)]]]);
  state.levels.set(2, 9);
  raiser.tick();
  assert.deepEqual(proposed.slice(1), [[[encodeSetFeatureLevel(9)]]]);
});

test('a new shard gets the level of the last handshake of a member that is away', () => {
  const { state, proposed, raiser } = setup();
  state.machine = { featureLevel: 1, historyId: 5 };
  state.levels.delete(2);
  raiser.beginTerm();
  assert.deepEqual(proposed, [[[encodeSetFeatureLevel(9)]]]);
});

test('the lowest level counts; a higher one follows when the last member supports it; a new term asks again', () => {
  const { state, proposed, raiser } = setup(10);
  state.levels.set(3, 9);
  state.isFull = true;
  raiser.tick();
  state.isFull = false;
  raiser.tick();
  state.levels.set(3, 10);
  raiser.tick();
  raiser.tick();
  state.term = 5;
  raiser.tick();
  assert.deepEqual(
    proposed,
    [9, 10, 10].map((level) => [[encodeSetFeatureLevel(level)]]),
  );
});

test('a history without an id gets one once, as soon as a term begins', () => {
  const id = encodeSetHistoryId(2 ** 52);
  const cases = [
    [{ featureLevel: 1, historyId: 0 }, [[[encodeSetFeatureLevel(8), id]]]],
    [{ featureLevel: 3, historyId: 0 }, [[[encodeSetFeatureLevel(8), id]]]],
    [{ featureLevel: 8, historyId: 0 }, [[[id]]]],
    [{ featureLevel: 8, historyId: 7 }, []],
  ] as const;
  for (const [machine, expected] of cases) {
    const { state, proposed, raiser } = setup(8);
    state.machine = machine;
    raiser.beginTerm();
    assert.deepEqual(proposed, expected);
    raiser.tick();
    assert.deepEqual(proposed, expected);
  }
});
