import assert from 'node:assert/strict';
import { test } from 'node:test';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import * as fc from 'fast-check';
import { ManualClock } from '../../env/testing/manual-clock.js';
import type { FreshnessMessage } from '../../transport/freshness-codec.js';
import { Freshness, type FreshnessCore, FreshPoints, FRESH_POINTS_MAX } from './freshness.js';

/** A replica of three voters; its messages wait in `sent` until the test delivers them. */
class Node {
  readonly clock = new ManualClock();
  readonly sent: { readonly to: number; readonly message: FreshnessMessage }[] = [];
  readonly raw: { -readonly [Name in keyof FreshnessCore]: FreshnessCore[Name] };
  freshness: Freshness;
  applied = 0;

  constructor(id: number, leaderId: number, voters: readonly number[] = [1, 2, 3]) {
    this.raw = {
      id,
      term: 5,
      leaderId,
      isLeader: id === leaderId,
      unconfirmedReadIndex: id === leaderId ? 10 : undefined,
      confState: () => confStateOf(voters),
      isMember: (node: number) => voters.includes(node),
    };
    this.freshness = this.start(0.25);
  }

  /** A process starts, with another clock value than the previous one. */
  start(run: number): Freshness {
    const outbox = {
      notify: (to: number, _kind: string, message: unknown) =>
        this.sent.push({ to, message: message as FreshnessMessage }),
    };
    this.freshness = new Freshness({
      clock: this.clock,
      raw: this.raw,
      outbox,
      appliedIndex: () => this.applied,
      random: () => run,
    });
    return this.freshness;
  }

  take(to: number): FreshnessMessage {
    const at = this.sent.findIndex((one) => one.to === to);
    return this.sent.splice(at, 1)[0]?.message ?? assert.fail(`nothing for node ${to}`);
  }
}

function setup() {
  const leader = new Node(1, 1);
  const member = new Node(2, 1);
  const other = new Node(3, 1);
  const pass = (ms: number): void => {
    for (const { clock } of [leader, member, other]) clock.advance(ms);
  };
  const toMember = (): void => member.freshness.received(1, leader.take(2));
  const toLeader = (): void => leader.freshness.received(2, member.take(1));
  /** A round without delay. */
  const round = (): void => {
    leader.freshness.tick();
    toMember();
    toLeader();
    leader.sent.length = 0;
  };
  return { leader, member, other, pass, round, toMember, toLeader };
}

/** Possible rounding error in whole milliseconds. */
const ROUNDED_MS = 2;

function assertAbout(actual: number | undefined, expected: number): void {
  assert.ok(
    actual !== undefined && actual >= expected && actual <= expected + ROUNDED_MS,
    `${actual}, not ${expected}`,
  );
}

test('a member knows the age by the second round; a leader as soon as a quorum has answered', () => {
  const { leader, member, pass, round } = setup();
  assert.equal(member.freshness.stalenessMs(10), undefined);
  assert.equal(leader.freshness.stalenessMs(10), undefined);
  round();
  assert.equal(leader.freshness.stalenessMs(9), undefined, 'the leader has not applied all that it has committed');
  assertAbout(leader.freshness.stalenessMs(10), 0);
  assert.equal(member.freshness.stalenessMs(10), undefined);
  pass(100);
  round();
  assert.equal(member.freshness.stalenessMs(9), undefined);
  assertAbout(member.freshness.stalenessMs(10), 100);
  pass(30);
  assertAbout(member.freshness.stalenessMs(10), 130);
  assertAbout(leader.freshness.stalenessMs(10), 30);
});

test('a delayed message does not reduce the age: the member counts from its own last message', () => {
  const { leader, member, pass, round, toMember } = setup();
  round();
  pass(100);
  leader.freshness.tick();
  pass(5000);
  toMember();
  assertAbout(member.freshness.stalenessMs(10), 5100);
});

test('a delayed answer does not reduce the age either', () => {
  const { leader, member, pass, toMember, toLeader } = setup();
  leader.freshness.tick();
  pass(7);
  toMember();
  pass(3000);
  toLeader();
  assertAbout(leader.freshness.stalenessMs(10), 3007);
  leader.sent.length = 0;
  leader.freshness.tick();
  toMember();
  assert.ok((member.freshness.stalenessMs(10) ?? 0) >= 3007, 'at least the true age');
});

test('a leader that was paused only knows the age from before the pause', () => {
  const { leader, member, pass, round, toMember } = setup();
  round();
  pass(60_000);
  assertAbout(leader.freshness.stalenessMs(10), 60_000);
  leader.freshness.tick();
  toMember();
  assertAbout(member.freshness.stalenessMs(10), 60_000);
});

test('only rounds of the present term count, and only from its leader', () => {
  const { leader, member, other, pass, round } = setup();
  round();
  pass(100);
  leader.freshness.tick();
  const late = leader.take(2);
  member.raw.term = 6;
  member.freshness.received(1, late);
  assert.equal(member.freshness.stalenessMs(10), undefined, 'another term');
  assert.equal(member.sent.length, 0, 'nor is it answered: a quorum of such answers says that nobody else led');
  member.raw.term = 5;
  member.freshness.received(3, late);
  assert.equal(member.freshness.stalenessMs(10), undefined, 'not of the leader');
  // An answer from the previous term.
  leader.raw.term = 6;
  other.freshness.received(1, late);
  leader.freshness.received(3, other.take(1));
  assertAbout(leader.freshness.stalenessMs(10), 100);
});

test('messages to a former process of the member are ignored', () => {
  const { leader, member, pass, round, toMember } = setup();
  member.clock.advance(1_000_000);
  round();
  pass(100);
  member.start(0.75);
  leader.freshness.tick();
  toMember();
  assert.equal(member.freshness.stalenessMs(10), undefined);
  round();
  pass(100);
  round();
  assert.ok(member.freshness.stalenessMs(10) !== undefined);
});

test('a leader without a commit in its term proves nothing, nor does one with a minority of answers', () => {
  const { leader, member, pass, round } = setup();
  leader.raw.unconfirmedReadIndex = undefined;
  round();
  pass(100);
  round();
  assert.equal(leader.freshness.stalenessMs(10), undefined);
  assert.equal(member.freshness.stalenessMs(10), undefined);
  const alone = new Node(1, 1);
  alone.freshness.tick();
  assert.equal(alone.freshness.stalenessMs(10), undefined);
});

test('a single voter always knows the age, and its learner by the second round', () => {
  const leader = new Node(1, 1, [1]);
  leader.clock.advance(50);
  assertAbout(leader.freshness.stalenessMs(10), 0);
  leader.clock.advance(5000);
  assertAbout(leader.freshness.stalenessMs(10), 0);
});

test('with any delays, no reported age is below the true one, up to the drift of the clocks', async () => {
  const action = fc.record({
    kind: fc.constantFrom('tick', 'toMember', 'toMember', 'toLeader', 'toLeader', 'pass', 'apply'),
    ms: fc.nat(400),
  });
  const rate = fc.double({ min: 0.5, max: 1.5, noNaN: true });
  let known = 0;
  await fc.assert(
    fc.property(fc.array(action, { minLength: 40, maxLength: 120 }), rate, rate, (actions, leaderRate, memberRate) => {
      const leader = new Node(1, 1, [1, 2]);
      const member = new Node(2, 1, [1, 2]);
      let trueMs = 0;
      /** The commit time of each index: one per step. */
      const committedMs: number[] = [];
      const applied = new Map([leader, member].map((node): [Node, number] => [node, 0]));
      for (const { kind, ms } of actions) {
        committedMs.push(trueMs);
        leader.raw.unconfirmedReadIndex = committedMs.length;
        if (kind === 'tick') leader.freshness.tick();
        if (kind === 'toMember' && leader.sent.length > 0) member.freshness.received(1, leader.take(2));
        if (kind === 'toLeader' && member.sent.length > 0) leader.freshness.received(2, member.take(1));
        if (kind === 'pass') {
          trueMs += ms;
          leader.clock.advance(ms * leaderRate);
          member.clock.advance(ms * memberRate);
        }
        for (const [node, index] of applied) {
          if (kind === 'apply') applied.set(node, Math.min(committedMs.length, index + ms));
          node.applied = index;
          const ageMs = node.freshness.stalenessMs(index);
          if (ageMs === undefined) continue;
          known += 1;
          // The first missing write is no older than the reported age.
          const lackedMs = committedMs[index] ?? trueMs;
          assert.ok(trueMs - lackedMs <= ageMs / Math.min(leaderRate, memberRate, 1) + ROUNDED_MS);
        }
      }
    }),
    { numRuns: 500 },
  );
  assert.ok(known > 1000, `only ${known} ages were told`);
});

test('the age is known at once after a long time with writes and without such reads', () => {
  const { leader, member, pass, round } = setup();
  for (let index = 11; index <= 100; index += 1) {
    leader.raw.unconfirmedReadIndex = index;
    round();
    pass(100);
    leader.applied = index;
    member.applied = index;
  }
  round();
  assert.ok((leader.freshness.stalenessMs(100) ?? Number.NaN) <= 200);
  assert.ok((member.freshness.stalenessMs(100) ?? Number.NaN) <= 300);
});

test('the age is known from the newest point whose index is applied', () => {
  // Points as [asOfMs, index], then the known age at 1000 ms with this applied index.
  const cases: readonly (readonly [string, (readonly [number, number])[], applied: number, number | undefined])[] = [
    ['nothing is known', [], 100, undefined],
    ['not applied', [[900, 5]], 4, undefined],
    ['applied', [[900, 5]], 5, 100],
    [
      'the first of two',
      [
        [800, 5],
        [900, 7],
      ],
      6,
      200,
    ],
    [
      'both',
      [
        [800, 5],
        [900, 7],
      ],
      7,
      100,
    ],
    [
      'a later one that asks for less',
      [
        [800, 9],
        [900, 7],
      ],
      7,
      100,
    ],
    [
      'a late message tells nothing new',
      [
        [900, 7],
        [800, 5],
      ],
      9,
      100,
    ],
    ['of this very moment', [[1000, 1]], 1, 0],
  ];
  for (const [what, added, applied, expected] of cases) {
    const points = new FreshPoints();
    for (const [asOfMs, index] of added) points.add(asOfMs, index, 0);
    assert.equal(points.stalenessMs(applied, 1000), expected, what);
  }
});

test('the known age grows with the clock, and a reached point stays valid', () => {
  const points = new FreshPoints();
  points.add(10, 3, 0);
  assert.equal(points.stalenessMs(3, 15), 5);
  assert.equal(points.stalenessMs(3, 500), 490);
  points.add(400, 9, 8);
  assert.equal(points.stalenessMs(8, 500), 490, 'index 9 is not applied');
  assert.equal(points.stalenessMs(9, 501), 101);
});

test('a replica that always lags reaches its points: later ones are left out, not earlier ones', () => {
  const points = new FreshPoints();
  for (let n = 1; n <= 10 * FRESH_POINTS_MAX; n += 1) points.add(n, n, 0);
  assert.equal(points.stalenessMs(1, 1000), 999);
  assert.equal(points.stalenessMs(10 * FRESH_POINTS_MAX, 1000), 1000 - FRESH_POINTS_MAX);
  points.add(500, 1, 0);
  assert.equal(points.stalenessMs(10 * FRESH_POINTS_MAX, 1000), 500);
});

test('reached points are removed, even without a read', () => {
  const points = new FreshPoints();
  for (let n = 1; n <= 10 * FRESH_POINTS_MAX; n += 1) points.add(n, n, n - 1);
  assert.equal(points.stalenessMs(10 * FRESH_POINTS_MAX, 10 * FRESH_POINTS_MAX), 0);
});

test('a member is behind while it hears its leader, and lacks what that had committed 300 ms ago', () => {
  const { leader, member, pass, round } = setup();
  const after = (ms: number): boolean => {
    pass(ms);
    round();
    return member.freshness.isBehind;
  };
  assert.deepEqual([0, 0, 299, 1].map(after), [false, false, false, true]);
  pass(1_001);
  assert.deepEqual([member.freshness.isBehind, after(0)], [false, true]);
  // Under load, a member always lacks the newest entries.
  for (member.applied = 10; member.applied < 20; member.applied += 1) {
    leader.raw.unconfirmedReadIndex = member.applied + 2;
    assert.equal(after(100), false);
  }
});
