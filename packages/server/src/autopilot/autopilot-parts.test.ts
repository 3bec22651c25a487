/** The parts of the autopilot that need no cluster; testing/membership tests the whole. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConfState } from '@kvorum/core/raft/snapshot.js';
import { silentLog } from '../env/silent-log.js';
import type { MemberProgress } from '../shard/configuration/membership.js';
import { EMPTY_REGISTRY, type NodeRow, type Registry } from '../registry/registry.js';
import { RegistryError } from '../registry/registry-error.js';
import { newShardRow } from '../placement/keyspace-changes.js';
import { CoalescedTask } from './coalesced-task.js';
import { CAUGHT_UP_ENTRIES_MAX, memberState, memberViews } from './member-views.js';
import { LastContact } from './last-contact.js';
import { cleanupTask } from './registry-cleanup.js';

test('a member is silent after two checks without an answer, for as long as that is certain; a new term starts again', () => {
  const lastContact = new LastContact();
  const look = (term: number, isRecentlyActive: boolean): number | undefined => {
    lastContact.look(term, [{ nodeId: 2, isRecentlyActive }]);
    return lastContact.intervalsOf(2);
  };
  const looks: readonly (readonly [term: number, isActive: boolean, silent: number | undefined])[] = [
    [1, false, 0],
    [1, false, 1],
    [1, true, undefined],
    [1, false, undefined],
    [1, true, undefined],
    [1, false, undefined],
    [1, false, 1],
    [1, false, 2],
    [2, false, 0],
    [2, true, undefined],
  ];
  for (const [term, isActive, silent] of looks) assert.equal(look(term, isActive), silent);
  lastContact.look(2, []);
  assert.equal(lastContact.intervalsOf(2), 0, 'no member');
});

test('a member has caught up when it reports so, and is dead when the grace time is over and gossip does not say that it is alive', () => {
  const lastIndex = 100;
  const progress = (
    nodeId: number,
    match = lastIndex,
    state: MemberProgress['state'] = 'replicate',
  ): MemberProgress => {
    return { nodeId, match, state, isLearner: false, next: match + 1, pendingSnapshot: 0, isRecentlyActive: true };
  };
  const silent: Readonly<Record<number, number>> = { 5: 999, 6: 1000, 7: 1000 };
  const members = [
    progress(1, 0, 'probe'),
    progress(2, lastIndex - CAUGHT_UP_ENTRIES_MAX),
    progress(3, lastIndex - CAUGHT_UP_ENTRIES_MAX - 1),
    progress(4, lastIndex, 'probe'),
    progress(5),
    progress(6),
    progress(7),
    progress(8, 0, 'snapshot'),
  ];
  const stateOf = (id: number) => memberState(silent[id], 1000, id === 7);
  const views = memberViews({ leader: 1, lastIndex, sinceIndex: 1, progress: members }, stateOf);
  assert.deepEqual(
    [...views].map(([id, { state, isLive, isCaughtUp }]) => `${id} ${state} ${isLive} ${isCaughtUp}`),
    [
      '1 heard true true',
      '2 heard true true',
      '3 heard true false',
      '4 heard false false',
      '5 silent false false',
      '6 dead false false',
      '7 silent false false',
      '8 heard false false',
    ],
  );
});

test('a member that has what the leader had recently has caught up, but never without the entry that added it', () => {
  for (const [recentIndex, matchMin] of [
    [undefined, 984],
    [499, 984],
    [500, 500],
    [900, 900],
    [1000, 984],
  ] as const) {
    const isCaughtUp = (match: number) => {
      const progress = [{ nodeId: 2, match, state: 'replicate', isRecentlyActive: true }] as const;
      return memberViews({ leader: 1, sinceIndex: 500, lastIndex: 1000, recentIndex, progress }).get(2)?.isCaughtUp;
    };
    assert.deepEqual([matchMin - 1, matchMin].map(isCaughtUp), [false, true], `recent index ${recentIndex}`);
  }
});

function registry(...rows: readonly (Partial<NodeRow> & { readonly nodeId: number })[]): Registry {
  const rest = { incarnation: '', peerAddress: '', clientAddress: '', zone: '', version: '', state: 'active' } as const;
  return { ...EMPTY_REGISTRY, nodes: new Map(rows.map((row) => [row.nodeId, { ...rest, ...row }])) };
}

function confState(
  voters: readonly number[],
  learners: readonly number[],
  votersOutgoing: readonly number[] = [],
): ConfState {
  return { voters, learners, votersOutgoing, learnersNext: [], autoLeave: false };
}

test('a row is removed when no shard has its node; a learner that has been dead for days is dismissed', () => {
  const leaving = registry({ nodeId: 1 }, { nodeId: 2, state: 'leaving' });
  const lost = registry({ nodeId: 1 }, { nodeId: 2, state: 'lost' });
  const replaced = registry({ nodeId: 1 }, { nodeId: 2, state: 'lost' }, { nodeId: 3, replaces: 2 });
  const none = (): boolean => false;
  const gone = [confState([1], [3]), confState([1], [3])];
  assert.deepEqual(cleanupTask(leaving, gone, none), { kind: 'retire', nodeId: 2, why: 'left' });
  assert.deepEqual(cleanupTask(lost, gone, none), { kind: 'retire', nodeId: 2, why: 'operator' });
  assert.deepEqual(cleanupTask(replaced, gone, none), { kind: 'retire', nodeId: 2, why: 'replaced' });
  const leaver = { nodeId: 2, state: 'leaving', peerAddress: 'a:1' } as const;
  for (const [peerAddress, why] of [
    ['a:1', 'replaced'],
    ['b:1', 'left'],
  ] as const) {
    const rows = registry({ nodeId: 1 }, leaver, { nodeId: 3, replaces: 2, peerAddress });
    assert.deepEqual(cleanupTask(rows, gone, none), { kind: 'retire', nodeId: 2, why });
  }
  for (const still of [confState([1, 2], []), confState([1], [2]), confState([1], [], [2])]) {
    assert.equal(cleanupTask(leaving, [confState([1], []), still], none), undefined);
  }
  const all = registry({ nodeId: 1 }, { nodeId: 2 }, { nodeId: 3 }, { nodeId: 4 });
  const dead = ({ nodeId }: NodeRow): boolean => nodeId !== 1;
  assert.deepEqual(cleanupTask(all, [confState([1, 2], [3]), confState([1], [2, 3])], dead), {
    kind: 'dismiss',
    nodeId: 3,
  });
  assert.equal(cleanupTask(all, [confState([1, 2, 3], [])], dead), undefined, 'a voter keeps its seat');
});

test('a node that holds a placed replica is neither retired nor dismissed', () => {
  const placement = { ...EMPTY_REGISTRY.placement, shards: new Map([[2, newShardRow(2, 'a', 'empty', [2, 3])]]) };
  const rows = registry({ nodeId: 1 }, { nodeId: 2, state: 'lost' }, { nodeId: 3 });
  assert.equal(
    cleanupTask({ ...rows, placement }, [confState([1], [3])], () => true),
    undefined,
  );
});

test('a task runs one at a time, and once more if requested meanwhile; an unreachable registry is not a bug, other errors are', async () => {
  const bugs: unknown[] = [];
  let runs = 0;
  let release = (): void => undefined;
  const task = new CoalescedTask({ log: silentLog, fail: (error) => bugs.push(error) }, async () => {
    runs += 1;
    await new Promise<void>((resolve) => (release = resolve));
    if (runs === 1) throw new RegistryError('UNAVAILABLE', 'no leader');
    if (runs === 2) throw new TypeError('a bug');
  });
  const pass = async (): Promise<void> => {
    release();
    for (let tick = 0; tick < 10; tick += 1) await Promise.resolve();
  };
  task.ask();
  assert.equal(runs, 0);
  await pass();
  task.ask();
  task.ask();
  assert.equal(runs, 1);
  await pass();
  assert.equal(runs, 2);
  await pass();
  assert.deepEqual([runs, bugs.length], [2, 1]);
  task.ask();
  await pass();
  const closed = task.close();
  task.ask();
  release();
  await closed;
  assert.equal(runs, 3);
});
