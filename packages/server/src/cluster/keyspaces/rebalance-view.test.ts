import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type FakeKeyspace, fakeKeyspaces } from '../testing/fake-keyspaces.js';
import { describeAll } from './keyspace-view.js';
import { rebalanceOf } from './rebalance-view.js';

const on = [1, 2, 3];
const all = [1, 2, 3, 4];
const planned = [1, 2, 4];
/** Each has 1,000 bytes. */
const waiting: FakeKeyspace = { on, row: { planned } };
const started: FakeKeyspace = { on, row: { planned, wanted: planned, holders: all } };
const halfSent: FakeKeyspace = { ...started, reports: { 1: { sending: [{ to: 4, bytes: 500, ms: 5_000 }] } } };

function rebalance(given: Record<string, FakeKeyspace>, { up = all, isPaused = false } = {}) {
  const { placement, reports } = fakeKeyspaces(given, up, isPaused);
  const keyspaces = describeAll({ shard: 1, voters: on, wantedVoters: 3 }, placement, reports);
  return rebalanceOf(keyspaces, placement, reports);
}

test('running moves come first, and their speed gives the time', () => {
  assert.deepEqual(rebalance({ a: waiting, b: halfSent, c: { on } }), {
    isPaused: false,
    movesLeft: 2,
    bytesLeft: 1_500,
    msLeft: 16_000,
    moves: [
      { keyspace: 'b', shard: 3, from: 3, to: 4, state: 'running', bytes: 1_000, copiedBytes: 500 },
      { keyspace: 'a', shard: 2, from: 3, to: 4, state: 'waiting', bytes: 1_000, copiedBytes: 0 },
    ],
    splits: [],
  });
});

for (const [what, given, options, state, bytesLeft, msLeft] of [
  ['before a measurement, the time is unknown', started, {}, 'running', 1_000, null],
  ['a copy that has arrived counts', { ...started, reports: { 4: {} } }, {}, 'running', 0, null],
  ['a removal copies nothing', { on, row: { planned: [1, 2], wanted: [1, 2] } }, {}, 'running', 0, null],
  ['a pause holds a move that waits', waiting, { isPaused: true }, 'paused', 1_000, null],
  ['a pause does not hold a running move', halfSent, { isPaused: true }, 'running', 500, 6_000],
  ['the new node is down', started, { up: on }, 'blocked', 1_000, null],
  ['the shard has no majority', started, { up: [1, 4] }, 'blocked', 1_000, null],
] as const) {
  test(`rebalance: ${what}`, () => {
    const seen = rebalance({ a: given }, { ...options, up: [...('up' in options ? options.up : all)] });
    assert.deepEqual([seen.moves.map((move) => move.state), seen.bytesLeft, seen.msLeft], [[state], bytesLeft, msLeft]);
  });
}
