import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BEHIND_TURN_CALLS, BUSY_CALLS, Reading, SocketPacer, SLOW_TURN_MS, TURN_CALLS } from './socket-pacer.js';

function start() {
  let nowMs = 0;
  const atEnd: (() => void)[] = [];
  const paused = new Set<string>();
  const timers: (() => void)[] = [];
  const setTimer = (_ms: number, run: () => void) => ({ index: timers.push(run), cancel: () => assert.fail() });
  const turns = new SocketPacer({ now: () => nowMs, setTimer, endOfTurn: (run) => atEnd.push(run) });
  return {
    turns,
    atEnd,
    timers,
    paused: () => [...paused].join(' '),
    open: (name: string) => new Reading({ pause: () => paused.add(name), resume: () => paused.delete(name) }),
    read: (reading: Reading, calls: number) => {
      for (let n = 0; n < calls; n += 1) turns.noteCall(reading);
    },
    endTurn: (tookMs = 100) => {
      nowMs += tookMs;
      for (const run of atEnd.splice(0)) run();
    },
  };
}

test('a turn below the limit pauses nothing, and a few calls need no callback', () => {
  const { atEnd, paused, open, read, endTurn } = start();
  const a = open('a');
  read(a, BUSY_CALLS - 1);
  assert.equal(atEnd.length, 0);
  read(a, TURN_CALLS - BUSY_CALLS);
  endTurn();
  read(a, TURN_CALLS - 1);
  assert.equal(paused(), '');
  read(a, 1);
  assert.equal(paused(), 'a');
});

test('a connection stays paused while its gate holds it back, without a busy loop, and others go on', () => {
  const { turns, atEnd, timers, paused, open, read, endTurn } = start();
  const [held, busy] = [open('held'), open('busy')];
  turns.pause(held, (behindMs) => behindMs < 350);
  read(busy, TURN_CALLS);
  endTurn();
  endTurn();
  assert.deepEqual([paused(), atEnd.length, timers.length], ['held', 0, 1]);
  timers.pop()?.();
  endTurn(200);
  assert.deepEqual([paused(), held.behindMs], ['', 400]);
});

test('busy connections take turns, two at a time, and quiet or closed ones do not wait', () => {
  const { turns, paused, open, read, endTurn } = start();
  const [a, b, c, d, e] = [open('a'), open('b'), open('c'), open('d'), open('e')];
  for (const reading of [a, b, c, d, e]) read(reading, TURN_CALLS);
  read(open('quiet'), BUSY_CALLS - 1);
  assert.equal(paused(), 'a b c d e');
  turns.forget(c);
  endTurn();
  assert.equal(paused(), 'c d e');
  read(a, BEHIND_TURN_CALLS);
  endTurn();
  assert.equal(paused(), 'c a');
  endTurn();
  assert.equal(paused(), 'c');
});

test('after a slow turn, only one connection goes on', () => {
  const { paused, open, read, endTurn } = start();
  for (const name of 'abcd') read(open(name), TURN_CALLS);
  endTurn(SLOW_TURN_MS);
  assert.equal(paused(), 'b c d');
  endTurn(SLOW_TURN_MS - 1);
  assert.equal(paused(), 'd');
});

test('a connection is behind until a turn has read all of its calls', () => {
  const { open, read, endTurn } = start();
  const a = open('a');
  const behindMs = [TURN_CALLS, TURN_CALLS, TURN_CALLS, 10, TURN_CALLS].map((calls) => {
    read(a, calls);
    endTurn();
    return a.behindMs;
  });
  assert.deepEqual(behindMs, [100, 200, 300, 0, 100]);
});
