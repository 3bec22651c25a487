/** One client whose calls do not await each other, on a real node, over a line that loses and delays messages. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { startServer } from '@kvorum/server';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import * as fc from 'fast-check';
import { Deferred } from '../base/deferred.js';
import type { ClientError } from '../base/errors.js';
import type { ClientOptions } from '../base/options.js';
import type { Kv } from '../kv-interface.js';
import { SessionKeeper } from '../session/session-keeper.js';
import { failure } from '../testing/client-error.js';
import { type Tap, tappedClient } from '../testing/tapped-client.js';
import { OpenKeys } from './open-keys.js';

const lost = (): Error => Object.assign(new Error('lost'), { code: 14, delivery: 'unknown' });
const WRITES = new Set(['Set', 'Delete', 'Increment', 'Txn', 'Batch', 'StreamBatch']);
const times = <T>(count: number, call: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => call(at));

async function start(t: TestContext, options: ClientOptions = {}) {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  t.after(() => node.close());
  const tap = tappedClient(node.status().clientAddress ?? '', { timeoutMs: 60_000, ...options });
  t.after(() => tap.client.close());
  await tap.client.set('first', '');
  return { node, tap, kv: tap.client };
}

/** Keeps the next message with writes on the line. `arrive` lets it go on, and resolves when the node has answered. */
function delayNextWrite(tap: Tap): { readonly sent: Promise<void>; readonly arrive: () => Promise<void> } {
  const [sent, goOn] = [new Deferred<void>(), new Deferred<void>()];
  tap.onRequest = (method) => {
    if (!WRITES.has(method)) return undefined;
    tap.onRequest = () => undefined;
    sent.resolve();
    return goOn.promise;
  };
  const arrive = async (): Promise<void> => {
    goOn.resolve();
    await setImmediate();
    // On the same connection, so the node has had the delayed one first.
    await tap.client.set('first', '');
  };
  return { sent: sent.promise, arrive };
}

/** A lone node may get the calls in two halves. */
function assertOneRound({ calls }: Tap): void {
  assert.match(calls.filter((method) => !method.startsWith('GetS')).join(), /^Batch(,Batch)?$/);
}

type Model = Map<string, string>;
interface Step {
  readonly call: (kv: Kv) => Promise<unknown>;
  /** Changes the model, and returns the result of the call. */
  readonly apply: (model: Model) => unknown;
  readonly name: string;
}

const KEYS = ['a/1', 'a/2', 'a/b/1', 'c'];
const TOO_LARGE = new Uint8Array(1_600_000);
const withPrefix = (model: Model, prefix: string): string[] =>
  [...model.keys()].filter((key) => key.startsWith(prefix));
const add = (model: Model, key: string): number =>
  Number(model.set(key, String(Number(model.get(key) ?? 0) + 1)).get(key));

const kinds: Record<string, (key: string, other: string, value: string) => Omit<Step, 'name'>> = {
  get: (key) => ({ call: async (kv) => (await kv.get(key))?.text(), apply: (model) => model.get(key) }),
  set: (key, _, value) => ({
    call: async (kv) => void (await kv.set(key, value)),
    apply: (model) => void model.set(key, value),
  }),
  create: (key, _, value) => ({
    call: async (kv) => void (await kv.set(key, value, { ifAbsent: true })),
    apply: (model) => (model.has(key) ? 'CONDITION_FAILED' : void model.set(key, value)),
  }),
  delete: (key) => ({ call: async (kv) => (await kv.delete(key)).deleted, apply: (model) => model.delete(key) }),
  increment: (key) => ({ call: async (kv) => (await kv.increment(key)).value, apply: (model) => add(model, key) }),
  // The node refuses it before its session knows of it.
  tooLarge: (key) => ({ call: (kv) => kv.set(key, TOO_LARGE), apply: () => 'REQUEST_TOO_LARGE' }),
  cancelled: (key) => ({
    call(kv) {
      const stop = new AbortController();
      const call = kv.delete(key, { signal: stop.signal });
      stop.abort();
      return call;
    },
    apply: () => 'CANCELLED',
  }),
  txn: (key, other) => ({
    call: async (kv) =>
      (await kv.txn().get(other).increment(key).commit()).results.map((each) => each?.value.toString()),
    apply: (model) => [
      model.has(other) ? Uint8Array.from(Buffer.from(model.get(other) ?? '')).toString() : undefined,
      String(add(model, key)),
    ],
  }),
  deletePrefix(key) {
    const prefix = key.slice(0, key.lastIndexOf('/') + 1);
    return {
      call: async (kv) => (await kv.txn().deletePrefix(prefix).commit()).results[0]?.deleted,
      apply: (model) => withPrefix(model, prefix).filter((each) => model.delete(each)).length,
    };
  },
};

const names = Object.keys(kinds);
const steps = fc
  .tuple(
    fc.constantFrom(...names, ...names.filter((name) => name !== 'tooLarge'), 'get', 'get', 'get'),
    fc.constantFrom(...KEYS),
    fc.constantFrom(...KEYS),
    fc.nat(999),
  )
  .map(([kind, key, other, value]): Step => {
    const step = kinds[kind]?.(key, other, String(value)) ?? assert.fail(kind);
    return Object.assign(step, { name: kind, [fc.toStringMethod]: () => `${kind} ${key} ${other} ${value}` });
  });

for (const maxBatchOperations of [1, 3, 256]) {
  test(`calls have the results of calls that await each other, with ${maxBatchOperations} in a message`, async (t) => {
    const { tap, kv } = await start(t, { maxBatchOperations });
    const fates = fc.array(fc.constantFrom('ok', 'ok', 'ok', 'late', 'late', 'lost', 'unanswered'), { maxLength: 8 });
    const bursts = fc.array(fc.array(steps, { maxLength: 12, size: 'max' }), { minLength: 1, maxLength: 4 });
    let run = 0;
    const property = fc.property(bursts, fates, async (program, givenFates) => {
      const [view, left] = [kv.prefix(`run${(run += 1)}/`), [...givenFates]];
      let unanswered = 0;
      tap.onRequest = async () => {
        const fate = left.shift();
        if (fate === 'lost') throw lost();
        if (fate === 'unanswered') unanswered += 1;
        if (fate === 'late') for (let turn = 0; turn < 5; turn += 1) await setImmediate();
      };
      tap.onAnswer = () => {
        if (unanswered === 0) return;
        unanswered -= 1;
        throw lost();
      };
      const results: Promise<unknown>[] = [];
      for (const burst of program) {
        for (const { call } of burst) results.push(call(view).catch(({ code }: ClientError) => code));
        await setImmediate();
      }
      const rows = view.list().toArray();
      const model: Model = new Map();
      assert.deepEqual(
        await Promise.all(results),
        program.flat().map(({ apply }) => apply(model)),
      );
      assert.deepEqual(new Map((await rows).map((row) => [row.keyText(), row.text()])), model);
    });
    await fc.assert(property, { numRuns: 40 });
  });
}

test('a new embedded node keeps the order from its first call, also in a sharded keyspace', async (t) => {
  const node = await testNode();
  t.after(() => node.close());
  const run = async (kv: Kv) => {
    const [, between, , after] = await Promise.all([
      kv.set('k', 'v', { ttl: '1h' }),
      kv.get('k'),
      kv.delete('k'),
      kv.get('k'),
    ]);
    assert.deepEqual([between?.text(), Math.round((between?.ttlMs ?? 0) / 60_000), after], ['v', 60, undefined]);
  };
  await run(node);
  await node.cluster.keyspaces.create('app', { shards: 4 });
  await run(node.keyspace('app'));
});

test('calls on one key share their messages', async (t) => {
  const { tap, kv } = await start(t, { maxBatchOperations: 1_000 });
  tap.calls.length = 0;
  const calls = [() => kv.increment('k'), () => kv.get('k'), () => kv.txn().increment('k').commit()];
  await Promise.all(times(100, () => calls.map((call) => call())).flat());
  assertOneRound(tap);
});

test('a write with an unknown outcome never lands after a later one, also after a split', async (t) => {
  const { node, tap } = await start(t, { refreshMs: 100 });
  await node.cluster.keyspaces.create('app', { shards: 1 });
  const kv = tap.client.keyspace('app');
  await kv.set('first', '');
  for (const splits of [false, true]) {
    const [stop, delayed] = [new AbortController(), delayNextWrite(tap)];
    const early = failure(kv.set('k', 'early', { signal: stop.signal }));
    await delayed.sent;
    stop.abort();
    assert.equal((await early).mayHaveHappened, true);
    if (splits) {
      await node.cluster.keyspaces.alter('app', { shards: 2 });
      tap.calls.length = 0;
      while (tap.calls.filter((method) => method === 'GetShards').length < 2) await kv.get('first');
    }
    await kv.set('k', 'late');
    await delayed.arrive();
    await kv.set('{k}next', '');
    assert.equal((await kv.get('k'))?.text(), 'late');
  }
  await Promise.all(times(100, (at) => kv.increment(`n${at % 50}`)));
  assert.deepEqual(new Set((await kv.list({ prefix: 'n' }).toArray()).map((row) => row.text())), new Set(['2']));
});

test('a get sees a write that had to move to a new session, although the one after it was cancelled', async (t) => {
  const { node, tap, kv } = await start(t);
  const opened = t.mock.method(SessionKeeper.prototype, 'current');
  await kv.set('k', 'old');
  await node.kv.closeSession(opened.mock.calls[0]?.result?.id ?? 0);
  const [stop, delayed] = [new AbortController(), delayNextWrite(tap)];
  const calls = Promise.all([kv.set('k', 'new'), failure(kv.set('k', 'new', { signal: stop.signal })), kv.get('k')]);
  await delayed.sent;
  stop.abort();
  await delayed.arrive();
  assert.equal((await calls)[2]?.text(), 'new');
});

test('many transactions with one prefix keep few keys open', async (t) => {
  const { kv } = await start(t);
  const { mock } = t.mock.method(OpenKeys.prototype, 'overlapping');
  await Promise.all(times(200, (at) => kv.txn().set(`r/${at}`, '').list({ prefix: 'r/', limit: 1 }).commit()));
  assert.deepEqual(new Set(mock.calls.map(({ result }) => result?.length)), new Set([2]));
});

test('behind an open write, only the newest reads of its key wait, and each within its limits', async (t) => {
  const { tap, kv } = await start(t);
  const delayed = delayNextWrite(tap);
  const write = kv.set('a/k', 'v');
  await delayed.sent;
  const old = { consistency: 'serializable' } as const;
  const others = [
    kv.get('a/k', old),
    kv.get('a/k', { revision: 1 }),
    kv.count({ prefix: 'a/', ...old }),
    kv.get('a/l'),
  ];
  assert.deepEqual(await Promise.all([...others, kv.count({ prefix: 'b/' })]), [undefined, undefined, 0, undefined, 0]);
  await kv.set('a/l', '');
  const stop = new AbortController();
  const ended = [{ timeoutMs: 20 }, { signal: stop.signal }].flatMap((limit) => [
    failure(kv.get('a/k', limit)),
    failure(kv.count({ prefix: 'a/', ...limit })),
  ]);
  stop.abort();
  const errors = await Promise.all(ended);
  assert.deepEqual(
    errors.map(({ code }) => code),
    ['TIMEOUT', 'TIMEOUT', 'CANCELLED', 'CANCELLED'],
  );
  assert.match(errors[1]?.message ?? '', /it waited for earlier writes of this client/);
  const waiting = Promise.all([kv.get('a/k').then((row) => row?.text()), kv.count({ start: 'a/a', end: 'a/z' })]);
  await Promise.all([delayed.arrive(), write]);
  assert.deepEqual(await waiting, ['v', 2]);
});

test('a transaction follows more open writes than `after` can name', async (t) => {
  const { tap, kv } = await start(t);
  const delayed = delayNextWrite(tap);
  const sets = times(40, (at) => kv.set(`a/${at}`, ''));
  const deleting = kv.txn().deletePrefix('a/').commit();
  await delayed.sent;
  await Promise.all([delayed.arrive(), ...sets]);
  assert.equal((await deleting).results[0]?.deleted, 40);
});

test('the gets between two writes of a large value all get it, although a batch has no room for that', async (t) => {
  const { kv } = await start(t);
  await kv.set('large', new Uint8Array(1_400_000));
  const calls = times(30, () =>
    Promise.all([kv.expire('large', '1h'), kv.get('large'), kv.txn().get('large').increment('n').commit()]),
  );
  const sizes = (await Promise.all(calls)).map(([, row, { results }]) => [
    row?.value.length,
    results[0]?.value.length,
    results[1]?.value,
  ]);
  assert.deepEqual(
    sizes,
    times(30, (at) => [1_400_000, 1_400_000, at + 1]),
  );
});

test('writes that a quota refuses end together, and the delete behind them happens', async (t) => {
  const { node, tap } = await start(t, { maxBatchOperations: 1_000 });
  await node.cluster.keyspaces.create('small', { maxBytes: '64KiB' });
  const kv = tap.client.keyspace('small');
  await kv.set('k', '');
  await kv.set('filler', new Uint8Array(60_000));
  tap.calls.length = 0;
  const refused = Promise.all(times(50, () => failure(kv.set('k', new Uint8Array(10_000)))));
  assert.equal((await kv.delete('k')).deleted, true);
  assert.deepEqual(new Set((await refused).map(({ code }) => code)), new Set(['NO_SPACE']));
  assertOneRound(tap);
});

test('a watch reports the write that follows it at once', async (t) => {
  const { kv } = await start(t);
  for (const keys of [{ key: 'a/k' }, { prefix: 'a/' }, { start: 'a/a', end: 'a/z' }, {}]) {
    const watch = kv.watch(keys);
    const { revision } = await kv.txn().set('a/k', '').commit();
    await watch.started();
    await kv.set('a/k', '');
    assert.equal((await watch.next()).value?.events[0]?.revision, revision);
    await watch.close();
  }
});
