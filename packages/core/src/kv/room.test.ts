import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeDelete, encodeGrantLease, encodePut } from './command.js';
import { roomNeeded } from './command-table.js';
import { withCaller } from './owners.js';
import { roomOfTransaction } from './room.js';
import type { Compare, Operation } from './transaction.js';
import { encodeTransaction } from './transaction-codec.js';

const value = new Uint8Array();
const keyOf = (rest: string) => new TextEncoder().encode(`shop/queues/mail/${rest}`);
const stamp = { session: 1, sequence: 1, firstUnacknowledged: 1 };
const ofUser = (command: Uint8Array) => withCaller(command, { id: 7, isRoot: false });
const put = (rest: string): Operation => ({ kind: 'put', key: keyOf(rest), value, lease: 0n, ttlMs: undefined });
const count = (rest: string): Operation => ({ kind: 'increment', key: keyOf(rest), by: 1, min: 0, max: 9, ttlMs: 1 });
const remove: Operation = { kind: 'delete', key: keyOf('jobs/1'), rangeEnd: undefined };
const range = { prefix: keyOf('jobs/'), marks: keyOf('marks/'), tries: undefined, namesKey: undefined };
const claim = (lease: bigint): Operation => ({ kind: 'claim', ...range, limit: 1, value, lease });
const txn = (success: Operation[], failure: Operation[] = []) => encodeTransaction({ compares: [], success, failure });
const exists = (rest: string): Compare => ({
  key: keyOf(rest),
  rangeEnd: undefined,
  target: 'version',
  result: 'greater',
  operand: 0,
});
const comparing = (rest: string, success: Operation[]) => ({ compares: [exists(rest)], success, failure: [] });
const marked = (success: Operation[]) => encodeTransaction(comparing('marks/1', success));
const move = [{ ...remove, key: keyOf('parked/~a') }, put('jobs/2'), put('groups/a'), put('ids/2')];
const moving = (success: Operation[]) => encodeTransaction(comparing('parked/~a', success));

for (const [name, command, expected] of [
  ['a delete', encodeDelete(keyOf('jobs/1')), 'none'],
  ['a job that is done', txn([remove]), 'none'],
  ['a claim', txn([remove, claim(1n)]), 'reserve'],
  ['the take of an old client', marked([put('marks/1'), put('tries/1'), put('active/1')]), 'reserve'],
  ['a take with a rate', marked([put('marks/1'), count('rate/1000')]), 'reserve'],
  ['another counter', marked([put('marks/1'), count('sent/1000')]), 'room'],
  ['a look at the queue', encodePut(keyOf('look/now'), value, { ttlMs: 1 }), 'reserve'],
  ['a look with a lease', ofUser(encodePut(keyOf('look/now'), value, { lease: 1n, session: stamp })), 'reserve'],
  ['a look that stays', encodePut(keyOf('look/now'), value), 'room'],
  ['the room for a long reason', encodePut(keyOf('look/1'), keyOf('a'), { lease: 1n }), 'room'],
  ['the lease of a worker', ofUser(encodeGrantLease(0xf710_0000_0000_0001n, 1)), 'reserve'],
  ['another lease', encodeGrantLease(0xf720_0000_0000_0001n, 1), 'lease'],
  ['a retry', marked([put('marks/1'), put('uncounted/1')]), 'reserve'],
  ['a dead letter', marked([put('dead/1'), put('oversized/1'), remove]), 'reserve'],
  ['a claim without a lease', txn([claim(0n)]), 'room'],
  ['a put', encodePut(keyOf('marks/1'), value), 'room'],
  ['a value that is like a look', encodePut(keyOf('a'), keyOf('look/now'), { ttlMs: 1 }), 'room'],
  ['a delayed job', marked([put('marks/1'), put('jobs/1')]), 'room'],
  ['a job in the other branch', txn([claim(1n)], [put('jobs/1')]), 'room'],
  ['a key outside of queues', marked([{ ...put(''), key: new TextEncoder().encode('a/dead/1') } as Operation]), 'room'],
  ['a job of the queue mail/dead', marked([put('dead/jobs/1')]), 'room'],
  ['a rate that is given back', txn([count('rate/1000')]), 'reserve'],
  ["keys like a worker's without a mark", txn([put('active/1')]), 'room'],
  ['the move of a parked job', moving(move), 'reserve'],
  ['a move beside a dead letter', moving([put('dead/1'), ...move]), 'reserve'],
  ['a move beside a result', moving([put('results/1'), ...move]), 'room'],
  ['a move into another queue', moving([...move, put('other/jobs/1')]), 'room'],
  ['a move that deletes nothing', moving(move.slice(1)), 'room'],
  ['a move that compares nothing', txn(move), 'room'],
] as const) {
  test(`${name} needs ${expected}`, () => assert.equal(roomNeeded(command), expected));
}

test('below level 8, only the names of the written keys count', () => {
  const transactions = [comparing('other/1', [put('active/1')]), comparing('parked/~a', move)];
  const needs = (level: number) => transactions.map((transaction) => roomOfTransaction(transaction, level));
  assert.deepEqual(needs(7), ['reserve', 'room']);
  assert.deepEqual(needs(8), ['room', 'reserve']);
});
