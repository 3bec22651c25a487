import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import type { NodeAnswer } from './diagnose.js';
import { isQuorumShort, VoterSpace, voterSpaceWarnings } from './voter-space.js';

const stats = {
  ...{ nodeId: 1, incarnation: '', clusterId: '', isReady: true, role: 'follower', leader: 1 },
  ...{ appliedIndex: 0, lastIndex: 0, syncs: undefined, gossipHealthScore: undefined, warnings: [] },
};
const answers: Readonly<Record<string, NodeAnswer>> = {
  room: { stats: { ...stats, isNoSpace: false } },
  full: { stats: { ...stats, isNoSpace: true } },
  old: { stats },
  hung: { stats: { ...stats, isNoSpace: false, isLogHung: true } },
  hungStore: { stats: { ...stats, isNoSpace: false, isStoreHung: true } },
  away: { error: 'no answer in time', absence: 'unheard' },
};

test("puts are refused if one voter's disk is full and fewer than a quorum have space", () => {
  const cases: readonly [string, boolean][] = [
    ['room', false],
    ['room room room', false],
    ['room room full', false],
    ['room full full', true],
    ['full full full', true],
    // An absent voter does not count as having space, but is no reason by itself.
    ['room away full', true],
    ['room room away', false],
    ['room away away', false],
    ['room hung full', true],
    ['room hungStore full', true],
    ['room room hung', false],
    ['room old full', false],
    ['old old old', false],
    ['room full', true],
    ['room room full full', true],
    ['room room room full full', false],
    ['room room full full full', true],
    ['room room full full away', true],
    // Both halves of a joint configuration need a quorum with space.
    ['room room full / room full full', true],
    ['room room full / room room full', false],
  ];
  for (const [voters, isShort] of cases) {
    const halves = voters.split(' / ').map((half) => half.split(' '));
    const ids = halves.map((half, at) => half.map((_, i) => at * 10 + i));
    const reported = halves.flatMap((half, at) => half.map((kind, i) => [at * 10 + i, answers[kind]] as const));
    const map = new Map(reported.flatMap(([id, answer]) => (answer === undefined ? [] : [[id, answer] as const])));
    assert.equal(isQuorumShort({ voters: ids[0] ?? [], votersOutgoing: ids[1] ?? [] }, map), isShort, voters);
  }
});

/** Node 1 leads three voters, with a reserve of 16 MiB. */
function leader(...full: readonly number[]) {
  const clock = new ManualClock();
  const cluster = new FakeCluster([1, 2, 3]);
  const world = { loggedBytes: 0, position: 0 };
  for (const nodeId of full) cluster.full.add(nodeId);
  const deps = {
    ...{ ...cluster.partsOf(1), clock, log: silentLog, shard: 1, fail: assert.ifError },
    members: async () => (await cluster.service(1).members()).members,
    loggedBytes: () => world.loggedBytes,
    position: () => world.position,
    hasFullVoter: () => cluster.full.size > 0,
  };
  const space = new VoterSpace(deps, 16 << 20);
  /** Returns the number of checks in that time. `each` runs four times a second. */
  const pass = async (seconds: number, each: () => void = () => void space.refusesPuts()): Promise<number> => {
    const before = cluster.calls;
    for (let quarter = 1; quarter <= 4 * seconds; quarter += 1) {
      clock.advance(250);
      each();
      if (quarter % 4 === 0) space.tick();
      await new Promise(setImmediate);
    }
    return (cluster.calls - before) / 2;
  };
  return { cluster, world, space, pass };
}

test('beside a full voter, checks slow down, except those that written bytes cause', async () => {
  const { world, space, pass } = leader(3);
  await pass(64);
  assert.equal(await pass(128), 4);
  const write = (): void => {
    world.loggedBytes += 1 << 20;
    space.refusesPuts();
  };
  assert.equal(await pass(10, write), 40);
});

test('a change of a voter ends the pause, so a refusal begins and ends at once', async () => {
  const { cluster, world, space, pass } = leader(3);
  await pass(64);
  cluster.full.add(2);
  space.endPause();
  await pass(0.25);
  assert.equal(space.refusesPuts(), true);
  const idle = (): void => undefined;
  await pass(96, idle);
  assert.equal(await pass(128, idle), 4);
  assert.equal(await pass(10, () => void (world.position += 1)), 10, 'deletes may free room');
  cluster.full.delete(2);
  space.endPause();
  await new Promise(setImmediate);
  assert.equal(space.refusal, undefined);
});

test('health advises larger disks only if neither an absent voter nor a reader is the cause', async () => {
  const adviceOf = async (dead: readonly number[], full: readonly number[], holder?: string) => {
    const { cluster, space, pass } = leader(...full);
    for (const nodeId of dead) cluster.dead.add(nodeId);
    await pass(1);
    return voterSpaceWarnings([{ name: 'default', voterSpace: space }], holder)[0]
      ?.message.split('. ')
      .at(-1);
  };
  assert.equal(await adviceOf([], [2, 3]), 'Free some space, or enlarge the disks; deletes and compaction still work');
  assert.match((await adviceOf([2], [3])) ?? '', /^Bring back node 2 \(.*\), or free some space;/);
  assert.equal(await adviceOf([], [2, 3], 'Stop that reader'), 'Stop that reader');
});
