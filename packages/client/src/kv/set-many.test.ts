import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Init, requestBytesCeiling, requestBytesMax } from '@kvorum/protocol';
import type { TxnRequest } from '@kvorum/protocol/kvorum/v1/txn.js';
import { type Bytes, toText } from '../base/bytes.js';
import { ClientError } from '../base/errors.js';
import { KeyPrefix } from '../base/key-prefix.js';
import type { WriteOperation, WriteRequest } from '../calls/operation.js';
import { type Entries, setMany, type SetManyOptions } from './set-many.js';

const empty = new Uint8Array(0);

/** Records the writes, the keys of each command, and how many writes were open at once. */
class Writer {
  readonly sent: [Bytes, Bytes][] = [];
  readonly commands: Bytes[][] = [];
  openMost = 0;
  isSharded = false;
  errorOf = (_key: Bytes): ClientError | undefined => undefined;
  #open = 0;

  setMany(entries: Entries, options: SetManyOptions = {}): ReturnType<typeof setMany> {
    const clock = { nowMs: () => 0, schedule: () => assert.fail(), defer: setImmediate };
    const dispatcher = { submit: (operation: WriteOperation) => void this.#send(operation) };
    const verbs = { prefix: KeyPrefix.none, isSharded: () => this.isSharded, isStep: true, timeoutMs: 1, dispatcher };
    return setMany(Object(verbs), clock, entries, options);
  }

  async #send(operation: WriteOperation): Promise<void> {
    const { txn, ...single }: Init<TxnRequest> & WriteRequest = operation.request;
    const sets = txn?.success?.map(({ set }) => set) ?? [single];
    const writes = sets.map((set): [string, Uint8Array] => [toText(set?.key ?? empty), set?.value ?? empty]);
    this.commands.push(writes.map(([key]) => key));
    const revision = this.sent.push(...writes);
    this.#open += writes.length;
    this.openMost = Math.max(this.openMost, this.#open);
    await Promise.resolve();
    this.#open -= writes.length;
    const error = writes.map(([key]) => this.errorOf(key)).find((each) => each !== undefined);
    if (error !== undefined) operation.reject(error);
    else operation.resolve({ revision, succeeded: true, results: writes.map(() => ({ set: { revision } })) });
  }
}

function* numbered(count: number, value: Bytes = ''): Generator<[string, Bytes]> {
  for (let at = 0; at < count; at += 1) yield [String(at), value];
}

test('many keys or large values are written in steps, so that no write times out while it waits for its turn', async () => {
  for (const [count, value, openMost] of [
    [25_000, '', 1_000],
    [20, new Uint8Array(1_000_000), 8],
    [0, '', 0],
  ] as const) {
    const writer = new Writer();
    assert.deepEqual(await writer.setMany(numbered(count, value)), { written: count, revision: count });
    assert.equal(writer.openMost, openMost);
  }
});

test('a command has up to 128 keys and 64 KiB, and a larger value has its own', async () => {
  const sized = (...sizes: number[]): Entries => sizes.map((size, at) => [String(at), new Uint8Array(size - 1)]);
  for (const [entries, counts] of [
    [numbered(128), [128]],
    [numbered(129), [128, 1]],
    [numbered(1_000), [128, 128, 128, 128, 128, 128, 128, 104]],
    [sized(65_535, 1), [2]],
    [sized(65_536, 1), [1, 1]],
    [sized(1, 1, 100_000, 1, 1), [2, 1, 2]],
  ] as const) {
    const writer = new Writer();
    await writer.setMany(entries);
    assert.deepEqual(
      writer.commands.map(({ length }) => length),
      counts,
    );
  }
});

test('in a sharded keyspace, a command has the keys of one slot', async () => {
  const writer = new Writer();
  writer.isSharded = true;
  const keys = ['{a}1', 'x', '{b}1', '{a}2', 'y', '{b}2', 'a'];
  assert.deepEqual(await writer.setMany(keys.map((key) => [key, ''])), { written: 7, revision: 0 });
  assert.deepEqual(writer.commands, [['{a}1', '{a}2', 'a'], ['x'], ['{b}1', '{b}2'], ['y']]);
});

test('the keys of recipes are written singly, in the order given', async () => {
  const writer = new Writer();
  const keys = ['a', 'b', 'queues/q/jobs/1', 'app/locks/l/1', 'elections/e/1', 'queues', 'lock/s', 'ocks/'];
  await writer.setMany(keys.map((key) => [key, '']));
  assert.deepEqual(writer.commands, [keys.slice(0, 2), ...keys.slice(2, 5).map((key) => [key]), keys.slice(5)]);
});

test('the keys of a command are sent again one by one only if it has surely not happened', async () => {
  for (const [error, commands] of [
    [new ClientError('NO_SPACE', 'full'), [['a', 'b'], ['a'], ['b']]],
    [new ClientError('PERMISSION_DENIED', 'denied'), [['a', 'b'], ['a'], ['b']]],
    [new ClientError('NO_SPACE', 'full', { mayHaveHappened: true }), [['a', 'b']]],
    [new ClientError('TOO_MANY_REQUESTS', 'overloaded'), [['a', 'b']]],
  ] as const) {
    const writer = new Writer();
    writer.errorOf = (key) => (key === 'b' ? error : undefined);
    await assert.rejects(writer.setMany({ a: '', b: '' }), { code: error.code });
    assert.deepEqual(writer.commands, commands);
  }
});

test('of a key that is given twice, as text or bytes, only the last value is sent', async () => {
  const writer = new Writer();
  const keys = ['ü', Uint8Array.of(0xff), Uint8Array.of(0xfe), 'base64:/w==', Buffer.from('ü'), Uint8Array.of(0xff)];
  const { written } = await writer.setMany(keys.map((key, at) => [key, String(at)] as const));
  assert.deepEqual([written, writer.sent.map(([, value]) => String(Buffer.from(value)))], [4, ['4', '5', '2', '3']]);
});

test('nothing is written if an entry or an option is invalid', async () => {
  const allowed = 'allowed: an array of [key, value] pairs, a Map, or an object';
  const after = (entry: unknown): unknown[] => [...numbered(1_500), entry];
  const largest = new Uint8Array(requestBytesCeiling - 1);
  for (const [entries, options, message] of [
    [after(['', 'v']), {}, 'nothing was written; entry 1500: the key has 0 bytes; allowed: 1 to 65536 bytes'],
    [after('kv'), {}, 'nothing was written; entry 1500: it is not a [key, value] pair'],
    [after(['k', 'v', { ttl: 1 }]), {}, 'nothing was written; entry 1500: it is not a [key, value] pair'],
    [after(['kk', largest]), {}, /entry 1500: key and value together have 10485761 bytes/],
    [{ a: 'v', b: 7 }, {}, /entry 1: value must be text or a Uint8Array/],
    ['kv', {}, `entries is of type string; ${allowed}`],
    [undefined, {}, `entries is of type undefined; ${allowed}`],
    [Promise.resolve([]), {}, `entries is a promise or an async iterable; ${allowed}`],
    [[], { ifAbsent: true }, 'unknown option ifAbsent; allowed: lease, signal, timeoutMs, ttl'],
    [[], { ttl: 'soon' }, /^ttl is "soon"/],
    [[], { timeoutMs: 0 }, /^timeoutMs is 0/],
  ] as const) {
    const writer = new Writer();
    await assert.rejects(writer.setMany(entries as Entries, Object(options)), { message, mayHaveHappened: false });
    assert.deepEqual(writer.sent, []);
  }
  assert.equal((await new Writer().setMany({ k: largest })).written, 1);
});

test('nothing is written if the cluster refuses the largest entry', async () => {
  const writer = new Writer();
  writer.errorOf = (key) => (key === 'cc' ? new ClientError('REQUEST_TOO_LARGE', 'too large') : undefined);
  const large = new Uint8Array(requestBytesMax);
  await assert.rejects(writer.setMany({ a: '1', b: large, cc: large }), { mayHaveHappened: false });
  assert.equal(writer.sent.length, 1);
  assert.equal((await writer.setMany({ a: '1', b: large })).written, 2);
});

test('it stops at the step that fails, and says whether keys were written', async () => {
  const refusal = new ClientError('UNAVAILABLE', 'no leader');
  const inDoubt = new ClientError('TIMEOUT', 'no answer', { mayHaveHappened: true });
  const partly =
    'only some keys were written (at least 1872 of 3000); call setMany again to write all. The step that failed: no leader';
  for (const [errorOf, sent, expected] of [
    [() => refusal, 1_000, { message: 'no leader', mayHaveHappened: false }],
    [(key: Bytes) => (key === '640' ? inDoubt : refusal), 1_000, { message: 'no answer', mayHaveHappened: true }],
    [(key: Bytes) => (key === '1500' ? refusal : undefined), 2_000, { message: partly, mayHaveHappened: true }],
  ] as const) {
    const writer = new Writer();
    writer.errorOf = errorOf;
    await assert.rejects(writer.setMany(numbered(3_000)), expected);
    assert.equal(writer.sent.length, sent);
  }
});

test('many entries are checked in slices, all before the first write, and as they were at the call', async () => {
  const writer = new Writer();
  const entries = [...numbered(50_000)];
  let [turns, isOver] = [0, false];
  const count = (): void => {
    turns += 1;
    if (!isOver) setImmediate(count);
  };
  setImmediate(count);
  await assert.rejects(writer.setMany([...entries, ['', '']]), { message: /^nothing was written; entry 50000: / });
  isOver = true;
  assert.deepEqual([writer.sent.length, turns > 20], [0, true]);
  const written = writer.setMany(entries);
  entries.pop()?.fill('changed');
  await written;
  assert.deepEqual([writer.sent.length, writer.sent.at(-1)?.[0]], [50_000, '49999']);
});
