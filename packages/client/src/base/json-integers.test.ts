import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { type TestContext, test } from 'node:test';
import { inspect } from 'node:util';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import * as fc from 'fast-check';
import { z } from 'zod';
import { kvorumStore } from '../adapters/express-session.js';
import { letterOf } from '../recipes/queue/formats/stored-values.js';
import { exactJson, mayHaveUnsafeInteger, parseExactJson } from './json-integers.js';
import { encodeJson } from './json-value.js';

const ID = 1234567890123456789n;
const STORED = `{"id":${ID},"size":1e+18}`;
const EXACT = { id: ID, size: 1e18 };
const ROUNDED = { id: Number(ID), size: 1e18 };
const modes = [
  [true, EXACT],
  [false, ROUNDED],
] as const;

async function start(t: TestContext, strictJson = true) {
  const kv = await testNode({ strictJson });
  t.after(() => kv.close());
  return kv;
}

/** Each leaf is a pair of what is written and what must come back. */
type Pair = readonly [written: unknown, read: unknown];
const nearLimit = fc.bigInt(2n ** 53n - 3n, 2n ** 53n + 3n).chain((each) => fc.constantFrom(each, -each));
const digits = fc.stringMatching(/^["\\.: -]?\d{0,24}[".e]?$/);
const leaves: fc.Arbitrary<Pair> = fc.oneof(
  fc
    .oneof(fc.bigInt(), fc.bigInt(-(2n ** 64n), 2n ** 64n), fc.bigInt(-9n, 9n), nearLimit)
    .map((each): Pair => [each, Number.isSafeInteger(Number(each)) ? Number(each) : each]),
  fc
    .oneof(
      fc.double({ noNaN: true, noDefaultInfinity: true }).filter((each) => !Object.is(each, -0)),
      fc.oneof(fc.bigInt(-(2n ** 72n), 2n ** 72n), nearLimit).map(Number),
      ...[fc.maxSafeInteger(), digits, fc.string(), fc.constantFrom(null, true)],
    )
    .map((each): Pair => [each, each]),
);
const { pair: pairs } = fc.letrec<{ pair: Pair }>((tie) => ({
  pair: fc.oneof(
    { maxDepth: 3 },
    leaves,
    fc.array(tie('pair')).map((items): Pair => [items.map(([a]) => a), items.map(([, b]) => b)]),
    fc.array(fc.tuple(fc.oneof(digits, fc.constant('__proto__')), tie('pair'))).map((fields): Pair => {
      const side = (at: number): unknown => Object.fromEntries(fields.map(([name, each]) => [name, each[at]]));
      return [side(0), side(1)];
    }),
  ),
}));

test('any value comes back as it was written, except that a small bigint becomes a number', async () => {
  await fc.assert(
    fc.asyncProperty(pairs, fc.nat(32), async ([written, read], indent) => {
      const text = encodeJson(written, true);
      assert.deepEqual(parseExactJson(' '.repeat(indent) + text), read);
      assert.equal(exactJson(read), text);
    }),
    { numRuns: 1_000 },
  );
});

test('only digits alone are a bigint, even if a number would print the same digits', () => {
  assert.deepEqual(
    parseExactJson(
      '[9007199254740991,9007199254740992,-1234567890123456800,10000000000000000000.0,10000000000000000e1]',
    ),
    [2 ** 53 - 1, 2n ** 53n, -1234567890123456800n, 1e19, 1e17],
  );
  assert.equal(parseExactJson('9'.repeat(400)), 10n ** 400n - 1n);
  assert.equal(exactJson([Object(ID), Object(1e18), JSON.rawJSON(`${ID}`)]), `[${ID},1e+18,${ID}]`);
});

test('fractions, ids in quotes and times in microseconds need no reviver', () => {
  assert.equal(mayHaveUnsafeInteger(`[0.30000000000000004,"${ID}",1799544000000000]`), false);
  // A search that took quadratic time would not end within the test's time limit.
  assert.equal(mayHaveUnsafeInteger(`"${'1'.repeat(10_000_000)}"`), false);
});

test("the program's own BigInt.prototype.toJSON counts", (t) => {
  t.after(() => Reflect.deleteProperty(BigInt.prototype, 'toJSON'));
  const toJSON = function (this: bigint): string {
    return String(this);
  };
  Reflect.set(BigInt.prototype, 'toJSON', toJSON);
  assert.equal(encodeJson(EXACT, true), `{"id":"${ID}","size":1e+18}`);
  assert.equal(encodeJson([ID], false), `["${ID}"]`);
});

test('without JSON.rawJSON, as in an older browser, a large number is still shown', (t) => {
  const { rawJSON } = JSON;
  t.after(() => Reflect.set(JSON, 'rawJSON', rawJSON));
  Reflect.deleteProperty(JSON, 'rawJSON');
  assert.equal(exactJson([1e18]), '[1000000000000000000]');
});

for (const [strictJson, expected] of modes) {
  test(`with strictJson: ${strictJson}, every way to read a key gives the same value`, async (t) => {
    const kv = (await start(t, strictJson)).prefix('app/');
    const { revision } = await kv.set('a', STORED);
    const listed = await kv.mirror('a');
    const mirrored = [listed.json.get('a')?.value, listed.get('a')?.json()];
    await kv.set('a', STORED);
    await listed.sync();
    const from = { key: 'a', fromRevision: revision + 1, prevKv: true };
    const { value: event } = await kv.watch(from).events().next();
    const { value: jsonEvent } = await kv.json.watch(from).events().next();
    const { results } = await kv.txn().get('a').json.get('a').commit();
    const [, between] = await Promise.all([kv.set('a', STORED), kv.get('a'), kv.set('a', STORED)]);
    const many = await kv.getMany(Array.from({ length: 200 }, () => 'a'));
    const rows = [await kv.get('a'), between, ...(await kv.list().toArray()), ...(await kv.getMany(['a'])), many[199]];
    const parsed = [await kv.json.get('a'), ...(await kv.json.list().toArray()), results[1], listed.json.get('a')];
    const values = [
      ...[...rows, results[0], event?.kv, event?.prevKv].map((row) => row?.json()),
      ...[...parsed, jsonEvent?.kv, jsonEvent?.prevKv].map((row) => row?.value),
      ...mirrored,
      (await kv.json.update('a', (old) => old)).value,
    ];
    assert.deepEqual(values, Array(17).fill(expected));
    assert.equal((await kv.get('a'))?.text(), strictJson ? STORED : JSON.stringify(ROUNDED));
  });

  test(`with strictJson: ${strictJson}, every way to read a job gives the same value`, async (t) => {
    const queue = (await start(t, strictJson)).queue('q');
    const raw = { id: JSON.rawJSON(`${ID}`), size: JSON.rawJSON('1e+18') };
    const given = strictJson ? EXACT : raw;
    const id = await queue.add(given);
    const values: unknown[] = [(await queue.get(id))?.value, (await queue.list('waiting')).jobs[0]?.value];
    const [stop, progress] = [new AbortController(), queue.progress(id)];
    const work = queue.work(
      async (job) => {
        if (job.id !== id) throw new Error('no');
        await job.progress(given);
        values.push(job.value, (await progress.next()).value, (await queue.get(id))?.progress);
        return given;
      },
      { keep: '1m', signal: stop.signal, onError: () => undefined },
    );
    const result = await queue.result(id);
    await assert.rejects(queue.result(await queue.add(given, { attempts: 1 })), { code: 'JOB_FAILED' });
    stop.abort();
    await work;
    await queue.repeat('r', given, { every: '1h' });
    values.push(result, (await queue.deadLetters())[0]?.value, (await queue.repeating())[0]?.value);
    assert.deepEqual(values, Array(8).fill(expected));
  });

  test(`with strictJson: ${strictJson}, a repeating job keeps its digits from tick to tick`, async (t) => {
    const kv = await start(t, strictJson);
    const queue = kv.queue('q');
    await queue.repeat('r', { id: JSON.rawJSON(`${ID}`), size: JSON.rawJSON('1e+18') }, { every: '1s' });
    const [stop, texts] = [new AbortController(), [] as string[]];
    const work = queue.work((job) => void texts.push(job.json), { signal: stop.signal });
    await kv.advance('2500ms');
    stop.abort();
    await work;
    assert.deepEqual(texts, [STORED, STORED]);
  });

  test(`with strictJson: ${strictJson}, a setting takes a 64-bit integer for a number`, async (t) => {
    const kv = await start(t, strictJson);
    await kv.set('app/a', STORED);
    assert.deepEqual((await kv.config('app/', { a: { id: 1, size: 1 } })).values, { a: expected });
  });
}

test('every call that writes JSON stores the digits of a bigint, and strictJson: false refuses it', async (t) => {
  for (const [strictJson] of modes) {
    const kv = await start(t, strictJson);
    const config = await kv.config('', { a: { id: 1n, size: 1 } });
    for (const write of [
      () => kv.json.set('a', EXACT),
      () => kv.json.update('a', () => EXACT),
      () => kv.txn().json.set('a', EXACT).commit(),
      () => config.set('a', EXACT),
    ]) {
      await kv.delete('a');
      if (strictJson) await write();
      else await assert.rejects(async () => write(), { code: 'INVALID_ARGUMENT', message: /^value\.id is a BigInt/ });
      assert.equal((await kv.get('a'))?.text(), strictJson ? STORED : undefined);
    }
  }
});

test('a loss beside a bigint is still refused, and so is a cycle', () => {
  assert.throws(() => encodeJson([ID, Number.NaN], true), { message: /^value\[1\] is NaN/ });
  const cycle: unknown[] = [ID];
  cycle.push(cycle);
  assert.throws(() => encodeJson(cycle, true), { code: 'INVALID_ARGUMENT', message: /circular/ });
});

test('rows and events with a bigint print all its digits', async (t) => {
  const kv = await start(t);
  const { revision } = await kv.set('a', STORED);
  const row = await kv.json.get('a');
  const { value: event } = await kv.json.watch({ key: 'a', fromRevision: revision }).events().next();
  assert.deepEqual([String(row), String(event)], [`a=${STORED}`, `put a=${STORED}`]);
  for (const each of [row, event]) {
    assert.match(JSON.stringify(each), new RegExp(`"value":\\{"id":${ID},`));
    assert.match(inspect(each, { depth: 5 }), new RegExp(`id: ${ID}n`));
  }
});

test('an integer setting is a bigint where its default is one', async (t) => {
  const kv = await start(t);
  const defaults = { id: 0n, chat: { admins: [{ id: 1n, level: 1 }], owner: 2n }, max: 1 };
  await kv.setMany({ id: '5', chat: `{"admins":[{"id":6,"level":7},{"id":${ID}}],"other":8}`, max: '9' });
  const admins = [{ id: 6n, level: 7 }, { id: ID }];
  const config = await kv.config('', defaults);
  assert.deepEqual(config.values, { id: 5n, chat: { admins, owner: 2n, other: 8 }, max: 9 });
  assert.deepEqual((await kv.config('', defaults, { shallow: true })).values.chat, { admins, other: 8 });
  const checked = await kv.config('', { id: 0n }, { schema: z.object({ id: z.bigint().max(ID) }) });
  await checked.set('id', 3n);
  assert.equal(checked.values.id, 3n);
  await assert.rejects(checked.set('id', ID + 1n), { code: 'INVALID_ARGUMENT' });
  await kv.set('other/max', `{"list":${ID}}`);
  await assert.rejects(kv.config('other/', { max: { list: [1] } }), { message: new RegExp(`list is ${ID}; allowed`) });
});

test('the session store reads plain JSON, which its libraries can write again', async (t) => {
  const store = kvorumStore({ Store: EventEmitter }, await start(t));
  const session = { cookie: {}, atNs: 1.8e18 };
  await store.set('a', session);
  const later = { ...session, cookie: { expires: new Date(Date.now() + 1e9).toISOString() } };
  await store.touch('a', later);
  assert.deepEqual([await store.get('a'), await store.all()], [later, [{ ...later, id: 'a' }]]);
});

test('a dead letter that was formatted by hand keeps the digits of its job', () => {
  assert.equal(letterOf(`{ "value": ${STORED}, "error": "no" }`)?.json, STORED);
});
