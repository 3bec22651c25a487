import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeListRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import { HELD_MS_MAX, IDLE_MS } from '../../compaction/limits.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { BYTES_PER_WEIGHT, OPEN_LISTS_MAX, OpenLists, WEIGHT_MAX } from './open-lists.js';

function start() {
  const clock = new ManualClock();
  const lists = new OpenLists(clock);
  const closed: number[] = [];
  const final: number[] = [];
  let count = 0;
  const keep = (cursor = '', connection = {}, keptBytes = 0) => {
    const number = ++count;
    const request = { ...decodeListRequest(new Uint8Array(0)), pageToken: lists.newToken(0) };
    const pages = {
      next: () => assert.fail(),
      async return() {
        closed.push(number);
        return { done: true, value: undefined } as const;
      },
    };
    const markFinal = () => void final.push(number);
    lists.keep({ revision: 1, cursor, pages, markFinal }, { userId: 1 }, request, connection, keptBytes);
    return request;
  };
  return { clock, lists, closed, final, keep };
}

test('only the same caller with the same request gets a list, and only once', () => {
  const { lists, keep } = start();
  const request = keep();
  const taken = [
    lists.take({ userId: 2 }, request),
    lists.take({ userId: 1 }, { ...request, reverse: true }),
    lists.take({ userId: 1 }, request),
    lists.take({ userId: 1 }, request),
  ];
  assert.deepEqual(
    taken.map((list) => list?.revision),
    [undefined, undefined, 1, undefined],
  );
});

test('above the limit, the oldest lists are closed', () => {
  const { closed, keep } = start();
  for (let count = 0; count <= OPEN_LISTS_MAX; count += 1) keep();
  assert.deepEqual(closed, [1]);
  const closedBy = (keptBytes: number): number => {
    const before = closed.length;
    keep('of several slots', {}, keptBytes);
    return closed.length - before;
  };
  assert.deepEqual([BYTES_PER_WEIGHT, BYTES_PER_WEIGHT + 1, 2 ** 30].map(closedBy), [1, 2, WEIGHT_MAX]);
  assert.deepEqual(
    closed,
    Array.from({ length: 4 + WEIGHT_MAX }, (_, at) => 1 + at),
  );
});

test('a list is closed after five minutes, and when the node stops', () => {
  const { clock, lists, closed, keep } = start();
  keep();
  clock.advance(HELD_MS_MAX - 1);
  keep();
  clock.advance(1);
  assert.deepEqual(closed, [1]);
  lists.close();
  keep();
  assert.deepEqual(closed, [1, 2, 3]);
});

test('an idle list whose connection has closed ends for good, and that of a slow reader can be continued', () => {
  const { clock, closed, final, keep } = start();
  const [early, late] = [{ isClosed: true }, { isClosed: false }];
  for (const connection of [early, late, { isClosed: false }]) for (const cursor of ['', 'c']) keep(cursor, connection);
  clock.advance(IDLE_MS - 1);
  assert.deepEqual(closed, []);
  clock.advance(1);
  assert.deepEqual([closed.join(), final.join()], ['1,2,4,6', '1,2']);
  late.isClosed = true;
  clock.advance(HELD_MS_MAX);
  assert.deepEqual([closed.join(), final.join()], ['1,2,4,6,3,5', '1,2,3']);
});
