import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { test } from 'node:test';
import type { Operation } from '@kvorum/core/kv/transaction.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { startWithRights } from '../rights/testing/closed-node.js';
import { checkMayWait, WRITTEN_MS_MAX } from '../service/answer-room.js';
import { ROOM_MS_MAX, TransferPool } from '../shard/transfer-pool.js';
import { waitingWatch } from './paced-streams.js';
import { RUNNING_MS_MAX, Transfers } from './transfers.js';
import { as, ignore, key, MIB, rangeEnd, reads, smallNode, testLargeAnswers, value } from './testing/small-node.js';

test('slow uploads of one user wait for each other, and delay no reads and no other user', {
  timeout: 60_000,
}, async (t) => {
  const { url, call, status, untilUsed } = await smallNode(t);
  const uploads = Array.from({ length: 10 }, () =>
    request(url, { method: 'PUT', agent: false, headers: { ...as('shop'), 'content-length': MIB } }).on(
      'error',
      ignore,
    ),
  );
  for (const upload of uploads) upload.write(value.subarray(1));
  await untilUsed('uploads', 4);
  await call('Get', 'shop', { key });
  await call('Set', 'shop', { key, value });
  assert.equal(await status('PUT', 'blog'), 200);
  for (const upload of [uploads.shift(), uploads.pop()]) upload?.destroy();
  const answers = await Promise.all(uploads.map((upload) => once(upload.end('x'), 'response')));
  assert.deepEqual(new Set(answers.map(([answer]) => answer.resume().statusCode)), new Set([200]));
  await untilUsed('uploads', 0);
  await call('Set', 'shop', { key, value });
  await untilUsed('uploads', 0);
});

testLargeAnswers('Get', reads['Get'] ?? assert.fail());

function smallTransfers() {
  const clock = new ManualClock({ isStepped: true });
  const pool = new TransferPool(4 * MIB);
  const budget = { uploads: pool, answers: pool };
  const deps = { budget, requestQueueBytes: 4 * MIB, clock, userOf: () => 1, disconnect: () => assert.fail() };
  return { clock, pool, transfers: new Transfers(deps) };
}

test('answers above the whole part take turns, however the earlier one ends', async () => {
  const { clock, pool, transfers } = smallTransfers();
  const request = () => ({ bytes: 0, isWritten: false });
  const grown = () => {
    const room = transfers.openRoom({ connection: {} });
    assert.equal(room.take(1, request()), undefined);
    assert.equal(room.growTo(4 * MIB, request), undefined);
    return { room, wait: room.growTo(5 * MIB, request) };
  };
  const refusal = { code: 'TOO_MANY_REQUESTS' };
  const first = grown();
  const onSent = first.room.handOver(5 * MIB);
  first.room.close();
  const late = grown();
  clock.advance(ROOM_MS_MAX);
  await assert.rejects(late.wait ?? assert.fail(), refusal);
  const [gone, cancelled, last] = [grown(), grown(), grown()];
  gone.room.close();
  await assert.rejects(gone.wait ?? assert.fail(), refusal);
  onSent?.();
  await (cancelled.wait ?? assert.fail());
  cancelled.room.close();
  await assert.rejects(cancelled.room.growTo(1, request) ?? assert.fail('a cancelled read goes on'), refusal);
  await (last.wait ?? assert.fail());
  for (const { room } of [late, last]) room.close();
  assert.deepEqual([pool.usedBytes, grown().wait], [0, undefined]);
});

test('whole uploads run when earlier ones have ended or take long, and never after their own end', () => {
  const { clock, transfers } = smallTransfers();
  const ran: number[] = [];
  const ends = Array.from({ length: 8 }, (_, at) => transfers.admit({ connection: {} }, MIB, () => ran.push(at)));
  for (const at of [2, 0, 3]) ends[at]?.();
  clock.runDeferred();
  assert.deepEqual(ran, [0, 1, 4]);
  clock.advance(RUNNING_MS_MAX);
  clock.runDeferred();
  assert.deepEqual(ran, [0, 1, 4, 5, 6]);
});

test('an upload is refused if too many of its user wait, or after a minute', () => {
  const { clock, pool, transfers } = smallTransfers();
  const refused: number[] = [];
  for (let at = 0; at < 5; at += 1)
    transfers.takeUpload({ connection: {} }, 'grpc', MIB, {
      pause: () => MIB,
      resume: ignore,
      refuse: () => refused.push(at),
    });
  clock.advance(ROOM_MS_MAX - 1);
  assert.deepEqual([refused, pool.mayWait(2)], [[4], true]);
  clock.advance(1);
  assert.deepEqual([refused, pool.hasWaiters], [[4, 2, 3], false]);
});

test('when too many answers wait, a write is refused before it happens, but not afterwards', async () => {
  const { clock, pool, transfers } = smallTransfers();
  const openRoom = () => transfers.openRoom({ connection: {} });
  const take = async (isWritten: boolean) =>
    openRoom()
      .take(MIB, { bytes: MIB, isWritten })
      ?.then(
        () => 'room',
        () => 'refused',
      );
  const unread = pool.take(1, MIB);
  const ends = [false, false, false, false, true, true].map(take);
  const check = (operation: Operation) =>
    checkMayWait({ transfers, room: openRoom() }, { compares: [], success: [operation], failure: [] });
  check({ kind: 'delete', key, rangeEnd });
  assert.throws(() => check({ kind: 'get', key, rangeEnd }), { details: { mayHaveHappened: false } });
  assert.equal(transfers.openItemRoom({ connection: {} }).take(1, waitingWatch), undefined, 'a watch goes on');
  clock.advance(WRITTEN_MS_MAX - 1);
  unread();
  clock.advance(1);
  assert.deepEqual(await Promise.all(ends), [undefined, 'refused', 'refused', 'refused', 'room', 'refused']);
  assert.equal(pool.hasWaiters, false);
});

test('a small node allows fewer watches, and one with a long key counts as several', async (t) => {
  const { node } = await startWithRights(t, { memoryBytes: '64MiB' });
  await node.kv.watch({ key: Buffer.alloc(3 * 4_096) });
  for (let count = 7; count < 546; count += 1) await node.kv.watch({ key });
  await assert.rejects(node.kv.watch({ key }), /too many watches on this node; allowed: 546/);
});
