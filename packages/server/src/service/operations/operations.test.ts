/** What holds for every row of the table: its name, its ranges, and the steps of `execute`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { type Call, createExecute, type Execute } from '../execute.js';
import { noChecks } from '../authorizer.js';
import { defaultLimits } from '../request-limits.js';
import type { Txn } from '../kv-service.js';
import type { Operation } from '../operation.js';
import { operations } from './operations.js';
import type { ShardKvService } from '../shard-kv-service.js';
import type { WholeTxn } from './whole-txn.js';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (key: Uint8Array | undefined): string => new TextDecoder().decode(key);
const key = bytes('k');
const remote: Call = { keyspace: '', caller: 'anonymous', timeoutMs: undefined };

interface Example {
  readonly name: string;
  readonly access: string;
  readonly ranges: () => string[];
  readonly expected: readonly string[];
  readonly send: (execute: Execute, call: Call) => Promise<unknown>;
}

/** @param expected the ranges, each as `access start..end` */
function example<Request, Result>(row: Operation<Request, Result>, request: Request, ...expected: string[]): Example {
  return {
    name: row.name,
    access: row.access,
    ranges: () => row.ranges(request).map(({ access, start, end }) => `${access} ${text(start)}..${text(end)}`),
    expected,
    send: (execute, call) => execute(row, request, call),
  };
}

const innermost: Txn & WholeTxn = {
  compares: [],
  success: [],
  failure: [{ kind: 'delete', key: bytes('x'), rangeEnd: bytes('\0') }],
};
const inner: Txn & WholeTxn = {
  compares: [{ key: bytes('c'), rangeEnd: bytes('d'), result: 'equal', target: 'version', operand: 0 }],
  success: [{ kind: 'transaction', transaction: innermost }],
  failure: [{ kind: 'get', key: bytes('g'), rangeEnd: bytes('h'), limit: 0, keysOnly: false }],
};
const txn: Txn & WholeTxn = {
  compares: [{ key: bytes('a'), rangeEnd: undefined, result: 'equal', target: 'version', operand: 0 }],
  success: [{ kind: 'put', key: bytes('p'), value: bytes('value'), lease: 0n, ttlMs: undefined }],
  failure: [{ kind: 'transaction', transaction: inner }],
};

const put = { kind: 'put', key, value: bytes(''), lease: 0n, ttlMs: undefined } as const;
const readingWrites = [
  { ...put, prevKv: true },
  { ...put, existing: 'replaceValue' },
  { ...put, existing: 'keepValue' },
  { kind: 'delete', key, rangeEnd: undefined, prevKv: true },
] as const;

const jobs = { prefix: bytes('j/'), marks: bytes('m/') };
const claim = { kind: 'claim', ...jobs, limit: 1, value: key, lease: 0n, tries: bytes('t/'), namesKey: key } as const;

const examples = [
  example(operations.get, { key, options: {} }, 'read k..k\0'),
  example(operations.put, { key, value: key, options: {} }, 'write k..k\0'),
  example(operations.put, { key, value: key, options: { ifAbsent: true } }, 'read k..k\0', 'write k..k\0'),
  example(operations.delete, { key, options: { ifAbsent: false } }, 'write k..k\0'),
  example(operations.delete, { key, options: { ifModRevision: 1 } }, 'read k..k\0', 'write k..k\0'),
  example(operations.increment, { key, options: {} }, 'read k..k\0', 'write k..k\0'),
  example(operations.expire, { key, ttlMs: 'never', options: {} }, 'read k..k\0', 'write k..k\0'),
  example(operations.txn, { txn, options: {} }, 'read a..a\0', 'write p..p\0', 'read c..d', 'write x..', 'read g..h'),
  example(operations.range, { key, rangeEnd: bytes('\0') }, 'read k..'),
  example(operations.wholeTxn, { txn }, 'read a..a\0', 'write p..p\0', 'read c..d', 'write x..', 'read g..h'),
  ...readingWrites.map((write) =>
    example(
      operations.wholeTxn,
      { txn: { compares: [], success: [write], failure: [] } },
      'read k..k\0',
      'write k..k\0',
    ),
  ),
  example(
    operations.txn,
    { txn: { compares: [], success: [], failure: [claim] }, options: {} },
    ...['read j/..j0', 'read m/..m0', 'write m/..m0', 'read t/..t0', 'write t/..t0', 'write k..k\0'],
  ),
  example(operations.waitUnclaimed, jobs, 'read j/..j0', 'read m/..m0'),
  example(operations.hashRecords, {}, 'read ..'),
  example(operations.position, { prefix: key, ageMs: 1 }, 'read k..l'),
  example(operations.getPage, { keys: [key, bytes('m')], options: {}, bytesMax: 1 }, 'read k..k\0', 'read m..m\0'),
  example(operations.list, {}, 'read ..'),
  example(operations.list, { prefix: key, from: bytes('k1'), end: bytes('k5') }, 'read k1..k5'),
  example(operations.list, { prefix: key, from: bytes('a'), end: bytes('z') }, 'read k..l'),
  example(operations.count, { prefix: key }, 'read k..l'),
  example(operations.watch, {}, 'read ..'),
  example(operations.watch, { key }, 'read k..k\0'),
  example(operations.watch, { prefix: key }, 'read k..l'),
  example(operations.watch, { range: { start: key } }, 'read k..'),
  example(operations.watch, { range: { start: key, end: bytes('m') } }, 'read k..m'),
  example(operations.backup, {}, 'read ..'),
  example(operations.compact, { revision: 1 }, 'write ..'),
  example(operations.grantLease, { ttlMs: 1000, id: 0n }),
  example(operations.keepLease, { id: 1n }),
  example(operations.revokeLease, { id: 1n }),
  example(operations.listLeases, {}),
  example(operations.listLeaseKeys, { id: 1n }),
  example(operations.openSession, {}),
  example(operations.keepSession, { id: 1 }),
  example(operations.closeSession, { id: 1 }),
  example(operations.findKeyspace, {}),
];

test('every row has the name of its key, and an example here', () => {
  for (const [name, row] of Object.entries(operations)) assert.equal(row.name, name);
  assert.deepEqual(new Set(examples.map(({ name }) => name)), new Set(Object.keys(operations)));
});

test('every row names the keys that a request may touch, also in nested transactions', () => {
  for (const { name, ranges, expected } of examples) assert.deepEqual(ranges(), expected, name);
});

test('every row is refused while the node starts', async () => {
  const refusal = new KvorumError('UNAVAILABLE', 'this node is still starting');
  const execute = createExecute({
    authorizer: noChecks,
    limits: defaultLimits,
    findService: () => assert.fail(),
    refusal: () => refusal,
  });
  for (const { name, send } of examples) await assert.rejects(send(execute, remote), refusal, name);
});

test('every row is refused in an unknown keyspace; all but reads say that nothing has happened', async () => {
  const execute = createExecute({ authorizer: noChecks, limits: defaultLimits, findService: () => undefined });
  for (const { access, send } of examples) {
    await assert.rejects(send(execute, { ...remote, keyspace: 'other' }), {
      code: 'KEYSPACE_NOT_FOUND',
      message: 'unknown keyspace "other"; to create it: kvorum keyspace create other',
      details: access === 'read' ? { field: 'keyspace' } : { field: 'keyspace', mayHaveHappened: false },
    });
  }
});

test('every row is refused with an invalid timeout, before it runs', async () => {
  const execute = createExecute({
    authorizer: noChecks,
    limits: defaultLimits,
    findService: () => ({}) as ShardKvService,
  });
  for (const { name, send } of examples)
    await assert.rejects(send(execute, { ...remote, timeoutMs: 0 }), /timeoutMs is 0/, name);
});

test('writes and compactions of remote callers have spans; sessions, reads and local calls have none', async () => {
  const spans: string[] = [];
  const inside = <T>(name: string, work: () => Promise<T>): Promise<T> => {
    spans.push(name);
    return work();
  };
  const execute = createExecute({
    authorizer: noChecks,
    limits: defaultLimits,
    findService: () => undefined,
    tracer: { inside },
  });
  for (const { send } of examples) await assert.rejects(send(execute, { ...remote, caller: 'local' }));
  assert.equal(spans.length, 0);
  for (const { send } of examples) await assert.rejects(send(execute, remote));
  const names = [
    'put',
    'delete',
    'increment',
    'expire',
    'txn',
    'wholeTxn',
    'compact',
    'grantLease',
    'keepLease',
    'revokeLease',
  ];
  assert.deepEqual(
    [...new Set(spans)],
    names.map((name) => `kvorum.${name}`),
  );
});
