import assert from 'node:assert/strict';
import { test } from 'node:test';
import { entryBytes } from '@kvorum/core/raft/entry.js';
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import { ConfHistory } from '../configuration/applied-membership.js';
import { type FollowerProgress, LogTruncator, retentionIndex } from './log-truncator.js';
import { LogWindow } from './log-window.js';

const entry = (index: number) => ({ index, term: 1, type: 'normal', data: new Uint8Array(76) }) as const;
const size = entryBytes(entry(1));
const onSnapshot: FollowerProgress = { state: 'snapshot', match: 0, pendingSnapshot: 20, isRecentlyActive: true };

/** Node 1 leads, and keeps this many entries for slow followers. Node 2 installs a snapshot of the first 20. */
function leader(capEntries = 10) {
  const members = new Map([[2, onSnapshot]]);
  const hardState = { term: 1, vote: 1, commit: 0 };
  const start = { hardState, confState: confStateOf([1, 2]), logStart: { index: 0, term: 0 }, entries: [] };
  const log = new LogWindow(start, { windowBytes: Number.POSITIVE_INFINITY });
  const confHistory = new ConfHistory({ index: 0, confState: new Uint8Array(0) });
  const nodeLog = { compact: () => undefined, isNoSpace: false };
  const options = { shard: 1, nodeId: 1, logCapBytes: capEntries * size };
  const world: { copy?: 'running' | 'postponed'; isAlmostFull?: true } = {};
  const truncator = new LogTruncator(
    { log, confHistory, progress: () => members, snapshots: { stateOf: () => world.copy } },
    { nodeLog, isDiskAlmostFull: () => world.isAlmostFull === true },
    options,
  );
  const appendTo = (last: number): void => {
    for (let index = log.lastIndex() + 1; index <= last; index += 1) log.append([entry(index)]);
  };
  const writeTo = (last: number): void => {
    appendTo(last);
    truncator.flushed(last);
  };
  return { members, log, nodeLog, world, truncator, appendTo, writeTo };
}

test('entries after a running snapshot are kept until the follower has caught up, even above the limit', () => {
  const { members, log, truncator, writeTo } = leader();
  writeTo(100);
  assert.equal(log.startPosition.index, 20);
  members.set(2, { state: 'probe', match: 0, pendingSnapshot: 0, isRecentlyActive: false });
  writeTo(110);
  assert.equal(log.startPosition.index, 20);
  members.set(2, { state: 'replicate', match: 60, pendingSnapshot: 0, isRecentlyActive: true });
  truncator.tick(0);
  assert.equal(log.startPosition.index, 60);
  members.set(2, { state: 'replicate', match: 105, pendingSnapshot: 0, isRecentlyActive: true });
  truncator.tick(0);
  assert.equal(log.startPosition.index, 105);
});

test('the log kept for a snapshot has a separate limit', () => {
  const { log, writeTo } = leader();
  writeTo(300);
  assert.equal(log.startPosition.index, 300 - 160);
});

test('nothing is kept for a snapshot of a silent or removed node, or while the disk is full', () => {
  const silent = leader();
  silent.writeTo(100);
  silent.members.set(2, { ...onSnapshot, isRecentlyActive: false });
  for (let tick = 0; tick < 100; tick += 1) silent.truncator.tick(0);
  assert.equal(silent.log.startPosition.index, 20);
  silent.truncator.tick(0);
  silent.truncator.tick(0);
  assert.ok(silent.log.startPosition.index >= 90);

  const left = leader();
  left.writeTo(100);
  left.members.clear();
  left.truncator.tick(0);
  assert.ok(left.log.startPosition.index >= 90);

  const full = leader();
  full.writeTo(100);
  full.nodeLog.isNoSpace = true;
  full.truncator.tick(0);
  assert.equal(full.log.startPosition.index, 98, 'a quarter of the cap is left');
});

test('when the disk gets full, entries that all members have are removed at once, unless a node is away', () => {
  const { members, log, nodeLog, truncator, writeTo } = leader(160);
  const follower = { state: 'replicate', match: 100, pendingSnapshot: 0, isRecentlyActive: true } as const;
  members.set(2, follower);
  writeTo(100);
  assert.equal(log.startPosition.index, 60);
  nodeLog.isNoSpace = true;
  members.set(2, { ...follower, isRecentlyActive: false });
  truncator.tick(0);
  assert.equal(log.startPosition.index, 90);
  members.set(2, follower);
  truncator.tick(0);
  assert.equal(log.startPosition.index, 100);
});

for (const [name, match, isNoSpace, kept] of [
  ['has missed nothing: a quarter of the limit', 200, false, 40],
  ['has missed as much as the limit: all of that', 40, false, 160],
  ['has missed more: the limit', 39, false, 160],
  ['has never answered this leader: the limit', 0, false, 160],
  ['has missed entries on a full disk: a sixteenth of the limit', 170, true, 10],
] as const) {
  test(`the log kept for a follower that is away and ${name}`, () => {
    const { members, log, nodeLog, writeTo } = leader(160);
    members.set(2, { state: 'probe', match, pendingSnapshot: 0, isRecentlyActive: false });
    nodeLog.isNoSpace = isNoSpace;
    writeTo(200);
    assert.equal(log.startPosition.index, 200 - kept);
  });
}

test('a node that starts on a full disk truncates its log before anything is written', () => {
  const { members, log, nodeLog, truncator, appendTo } = leader();
  appendTo(100);
  members.set(2, { state: 'replicate', match: 100, pendingSnapshot: 0, isRecentlyActive: true });
  nodeLog.isNoSpace = true;
  truncator.tick(90);
  assert.equal(log.startPosition.index, 90, 'what the store holds');
});

const base = {
  flushedIndex: 100,
  logStartIndex: 0,
  logBytes: 1000,
  followersNeed: 100,
  capBytes: 800,
  bytesAt: () => 10,
};

test('entries that all followers have are removed, except for a quarter of the limit', () => {
  assert.equal(retentionIndex(base), 80);
});

test('entries that a follower needs stay up to the limit', () => {
  assert.equal(retentionIndex({ ...base, followersNeed: 5 }), 20);
});

test('a dead follower never fills the disk: beyond the limit it needs a snapshot', () => {
  assert.equal(retentionIndex({ ...base, followersNeed: 0, logBytes: 5000, bytesAt: () => 50 }), 84);
});

test('unflushed entries stay, whatever the limit', () => {
  assert.equal(retentionIndex({ ...base, flushedIndex: 3, followersNeed: 0 }), 3);
});

test('a follower keeps entries up to the limit, because it may lead soon', () => {
  assert.equal(retentionIndex({ ...base, followersNeed: undefined }), 20);
});

test('a small log is kept complete', () => {
  assert.equal(retentionIndex({ ...base, logBytes: 200 }), 0);
});

test('the log is kept while a snapshot runs, also without answers, and not for one that is postponed', () => {
  const { members, log, truncator, world, writeTo } = leader();
  members.set(2, { ...onSnapshot, isRecentlyActive: false });
  world.copy = 'running';
  writeTo(100);
  for (let tick = 0; tick < 1_000; tick += 1) truncator.tick(0);
  assert.equal(log.startPosition.index, 20);
  members.set(2, onSnapshot);
  world.copy = 'postponed';
  truncator.tick(0);
  assert.equal(log.startPosition.index, 90);
});

test('what is kept for a snapshot, or for a node that is away, goes before the disk is full', () => {
  const away: FollowerProgress = { state: 'probe', match: 0, pendingSnapshot: 0, isRecentlyActive: false };
  for (const [progress, withRoom, without] of [
    [onSnapshot, 20, 91],
    [away, 90, 99],
  ] as const) {
    const { members, log, world, writeTo } = leader();
    members.set(2, progress);
    writeTo(100);
    assert.equal(log.startPosition.index, withRoom);
    world.isAlmostFull = true;
    writeTo(101);
    assert.equal(log.startPosition.index, without);
  }
});
