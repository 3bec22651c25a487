import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DeferredWork, SteppedClock } from '../env/stepped-clock.js';
import { CLOSE_WRITES_MIN, CommitNotifier, NOTICE_DELAY_MS } from './commit-notifier.js';

function leader() {
  const clock = new SteppedClock(new DeferredWork());
  const raw = {
    hasCommitNotices: false,
    sendCommitNotices() {
      raw.hasCommitNotices = false;
    },
  };
  const notifier: CommitNotifier = new CommitNotifier({ raw, schedule: () => notifier.turn() }, clock);
  /** Appends and commits; returns whether the notice waits. */
  const write = () => {
    notifier.appended();
    raw.hasCommitNotices = true;
    notifier.turn();
    return raw.hasCommitNotices;
  };
  const pass = (ms: number) => {
    for (let left = ms; left > 0; left -= 1) {
      clock.move(1);
      clock.runDue();
    }
  };
  const writeClosely = () => Array.from({ length: CLOSE_WRITES_MIN + 1 }, write);
  return { clock, raw, notifier, write, writeClosely, pass };
}

test('notices wait only after enough close writes, and a pause starts the count again', () => {
  const { writeClosely, pass } = leader();
  const expected = [...Array.from({ length: CLOSE_WRITES_MIN }, () => false), true];
  assert.deepEqual(writeClosely(), expected);
  pass(NOTICE_DELAY_MS);
  assert.deepEqual(writeClosely(), expected);
});

test('the last notice leaves after the delay, although an earlier write has set the timer', () => {
  const { raw, write, writeClosely, pass } = leader();
  writeClosely();
  pass(NOTICE_DELAY_MS - 1);
  write();
  pass(NOTICE_DELAY_MS - 1);
  assert.equal(raw.hasCommitNotices, true);
  pass(1);
  assert.equal(raw.hasCommitNotices, false);
});

test('no timer is left after the stop', () => {
  const { clock, notifier, writeClosely } = leader();
  writeClosely();
  notifier.stop();
  assert.equal(clock.nextInMs, Number.POSITIVE_INFINITY);
});
