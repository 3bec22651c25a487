/** Clients with `getToken` or `getPassword`, on scripted servers in virtual time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { inspect } from 'node:util';
import { grpcStatus, KvorumError } from '@kvorum/protocol';
import { authMethods } from '@kvorum/protocol/kvorum/v1/auth.js';
import { Deferred } from '../base/deferred.js';
import type { Connections } from '../base/deps.js';
import { ClientError } from '../base/errors.js';
import { createClient } from '../connect.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import { OUTAGE_MS, PAUSE_MS, READ_TIMEOUT_MS } from './secret.js';

const refusal = new KvorumError('UNAUTHENTICATED', 'wrong credentials', { mayHaveHappened: false });

/** Three servers that accept only `state.valid`. The function of the client returns `state.get()`. */
function setUp(t: TestContext, name: 'getToken' | 'getPassword') {
  const cluster = new FakeCluster(['a:1', 'b:1', 'c:1']);
  const { clock } = cluster;
  const state = {
    valid: 'secret-1',
    get: (): unknown => state.valid,
    reads: 0,
    passwords: [] as string[],
    /** The next refusal arrives when this resolves. */
    late: undefined as Promise<void> | undefined,
  };
  const open: Connections['open'] = (address, tokenFor) => {
    const channel = cluster.open(address);
    const unary: typeof channel.unary = async (path, request, options) => {
      const { signIn } = authMethods;
      const sent = path === signIn.path ? signIn.request.decode(request).password : tokenFor?.(path);
      if (path === signIn.path) state.passwords.push(String(sent));
      if (sent === state.valid)
        return path === signIn.path ? signIn.response.encode({ token: sent }) : channel.unary(path, request, options);
      const { late } = state;
      state.late = undefined;
      await (late ?? new Promise<void>((resolve) => clock.schedule(1, resolve)));
      throw Object.assign(new Error(), grpcStatus(refusal), { delivery: 'answered' });
    };
    return { ...channel, unary };
  };
  const get = () => {
    state.reads += 1;
    return state.get() as string;
  };
  const options = { [name]: get, user: name === 'getToken' ? undefined : 'ann', maxBatchOperations: 1 };
  const kv = createClient(cluster.addresses, options, { ...cluster.deps, connections: { open } });
  t.after(() => clock.until(kv.close()));
  const failure = async (call: Promise<unknown>): Promise<ClientError> => {
    const error: unknown = await clock.until(call).catch((cause: unknown) => cause);
    assert.ok(error instanceof ClientError);
    assert.doesNotMatch(error.message, /secret-/);
    return error;
  };
  return { kv, cluster, clock, state, failure };
}

for (const name of ['getToken', 'getPassword'] as const) {
  test(`${name} is called once for each rotation, however many calls are refused`, async (t) => {
    const { kv, cluster, clock, state } = setUp(t, name);
    state.get = async () => `\uFEFF${state.valid}\r\n`;
    for (let round = 1; round <= 10; round += 1) {
      state.valid = `secret-${round}`;
      const calls = Array.from({ length: 20 }, (_, at) => (at % 2 ? kv.get('a') : kv.set(`key-${at}`, '1')));
      await clock.until(Promise.all(calls));
      assert.equal(state.reads, round);
    }
    assert.equal(cluster.seen('Set').length, 100);
    assert.doesNotMatch(inspect(kv, { depth: Number.POSITIVE_INFINITY, showHidden: true }), /secret-/);
  });

  test(`${name} is not called for the late refusal of a secret that was replaced`, async (t) => {
    const { kv, clock, state } = setUp(t, name);
    await clock.until(kv.set('a', '1'));
    const late = new Deferred<void>();
    Object.assign(state, { valid: 'secret-2', late: late.promise });
    const slow = kv.set('a', '2');
    await clock.advance(10);
    assert.equal(state.late, undefined);
    await clock.until(kv.get('b'));
    late.resolve();
    await clock.until(slow);
    assert.equal(state.reads, 2);
  });

  test(`${name} is called again at once if its first secret is out of date`, async (t) => {
    const { kv, clock, state } = setUp(t, name);
    state.get = () => `secret-${state.reads - 1}`;
    await clock.until(kv.set('a', '1'));
    assert.ok(clock.nowMs() < PAUSE_MS);
  });

  for (const kind of ['the same', 'a new'])
    test(`${name} is called once a second while it returns ${kind} wrong secret`, async (t) => {
      const { kv, clock, state, failure } = setUp(t, name);
      state.get = () => (kind === 'a new' ? `wrong-${state.reads}` : 'wrong');
      while (clock.nowMs() < 5 * PAUSE_MS) {
        const { code, mayHaveHappened } = await failure(kv.set('a', '1'));
        assert.deepEqual([code, mayHaveHappened], ['UNAUTHENTICATED', false]);
        await clock.advance(20);
      }
      assert.ok(state.reads >= 5 && state.reads <= 7, `${state.reads} calls`);
      assert.ok(state.passwords.length <= 3 * 7, `${state.passwords.length} sign-ins at three servers`);
      state.get = () => state.valid;
      await clock.advance(PAUSE_MS);
      await clock.until(kv.set('a', '1'));
    });

  test(`if ${name} gives no first secret, calls fail at once and say why`, async (t) => {
    const thrown = new Error('cannot parse secret-1');
    const rows: [() => unknown, RegExp][] = [
      [() => assert.fail(thrown), /has failed/],
      [() => Promise.reject(thrown), /has failed/],
      [() => undefined, /returned a value of type undefined/],
      [() => Buffer.from('secret-1'), /returned a value of type object/],
      [() => '\n', /returned an empty string/],
    ];
    if (name === 'getToken') rows.push([() => 'secret-1\nsecret-2', /returned characters/]);
    for (const [get, problem] of rows) {
      const { kv, clock, state, failure } = setUp(t, name);
      state.get = get;
      for (const call of [kv.servers(), kv.set('a', '1'), kv.get('a')].map(failure)) {
        const { code, message, cause } = await call;
        assert.equal(code, 'UNAUTHENTICATED');
        assert.match(message, new RegExp(`^${name} ${problem.source}`));
        if (problem.test('has failed')) assert.equal(cause, thrown);
      }
      assert.ok(state.reads <= 1 + clock.nowMs() / PAUSE_MS);
      assert.deepEqual(state.passwords, []);
    }
  });

  test(`calls outlast a short failure of ${name}, and a long one is a refusal`, async (t) => {
    const { kv, clock, state, failure } = setUp(t, name);
    await clock.until(kv.set('a', '1'));
    state.valid = 'secret-2';
    state.get = () => (clock.nowMs() < 3_000 ? Promise.reject(new Error('away')) : state.valid);
    await clock.until(Promise.all([kv.set('a', '2'), kv.get('a')]));
    assert.ok(state.reads <= 6, `${state.reads} calls`);
    assert.ok(state.passwords.length <= 3 * 5, `${state.passwords.length} sign-ins at three servers`);

    Object.assign(state, { valid: 'secret-3', get: () => undefined });
    const beganMs = clock.nowMs();
    const early = await failure(kv.set('a', '3'));
    assert.deepEqual([early.code, early.mayHaveHappened], ['TIMEOUT', false]);
    assert.match(early.message, new RegExp(`${name} returned a value of type undefined`));
    assert.equal((await failure(kv.get('a', { timeoutMs: 2 * OUTAGE_MS }))).code, 'UNAUTHENTICATED');
    assert.ok(clock.nowMs() - beganMs >= OUTAGE_MS);
  });

  test(`if ${name} hangs, calls keep their time limit, and it is called again`, async (t) => {
    const { kv, clock, state, failure } = setUp(t, name);
    await clock.until(kv.set('a', '1'));
    const hanging = new Deferred<string>();
    Object.assign(state, { valid: 'secret-2', get: () => (state.reads === 2 ? hanging.promise : state.valid) });
    const { code, message } = await failure(kv.get('a', { timeoutMs: 5_000 }));
    assert.deepEqual([code, state.reads], ['TIMEOUT', 2]);
    assert.match(message, new RegExp(`${name} has not returned yet`));
    await clock.until(kv.set('a', '2', { timeoutMs: 2 * READ_TIMEOUT_MS }));
    hanging.resolve('secret-1');
    await clock.advance(10);
    await clock.until(kv.set('a', '3'));
    assert.equal(state.reads, 3);
  });
}

test('the old password is not sent after a rotation, but serves while getPassword fails', async (t) => {
  const { kv, clock, state } = setUp(t, 'getPassword');
  await clock.until(kv.set('a', '1'));
  Object.assign(state, { valid: ' secret 2 ', passwords: [] });
  await clock.until(kv.set('a', '2'));
  assert.deepEqual(state.passwords, [' secret 2 ']);
  // As if the sign-in had expired: one refusal, although the password is right.
  const expired = new Deferred<void>();
  Object.assign(state, { valid: 'none for a moment', late: expired.promise, get: () => assert.fail('away') });
  const call = kv.set('a', '3');
  await clock.advance(10);
  state.valid = ' secret 2 ';
  expired.resolve();
  await clock.until(call);
  assert.deepEqual([state.reads, state.passwords.length], [3, 2]);
});
