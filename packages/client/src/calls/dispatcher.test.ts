/** Batching and retries against scripted servers, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { KvorumError } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { ClientOptions } from '../base/options.js';
import type { Client } from '../client.js';
import { createClient } from '../connect.js';
import { Lane } from '../servers/endpoint.js';
import { failure } from '../testing/client-error.js';
import { type Fate, type FakeCall, FakeCluster } from '../testing/fake-cluster.js';
import { Dispatcher } from './dispatcher.js';
import { type Operation, txnMethod } from './operation.js';

const addresses = ['a:1', 'b:1', 'c:1'];

async function start(options: ClientOptions = {}): Promise<{ readonly cluster: FakeCluster; readonly client: Client }> {
  const cluster = new FakeCluster(addresses);
  const client = createClient(addresses, options, cluster.deps);
  await cluster.clock.advance(10);
  cluster.calls.length = 0;
  return { cluster, client };
}

const operations = ({ request }: FakeCall): number => kvMethods.batch.request.decode(request).operations.length;
const isCall = ({ method }: FakeCall): boolean => method !== 'GetServers' && method !== 'OpenSession';

test('calls of one turn share a message, a single call has its own, and writes go to the leader', async () => {
  const { cluster, client } = await start();
  const { clock } = cluster;
  await clock.until(client.set('k', '0'));
  await clock.until(Promise.all(Array.from({ length: 300 }, (_, at) => client.set(`k${at}`, 'v'))));
  assert.deepEqual(cluster.seen('OpenSession', 'Set', 'Batch'), [
    'a:1 OpenSession',
    'a:1 Set',
    'a:1 Batch',
    'a:1 Batch',
  ]);
  assert.deepEqual(cluster.calls.filter(({ method }) => method === 'Batch').map(operations), [256, 44]);
  await clock.until(client.close());
});

test('reads are spread over the followers, and large turns are split equally', async () => {
  const { cluster, client } = await start();
  const { clock } = cluster;
  await cluster.warmUp(client);
  for (let at = 0; at < 4; at += 1) await clock.until(client.get('k'));
  await clock.until(Promise.all(Array.from({ length: 100 }, () => client.get('k'))));
  const reads = cluster.seen('Get', 'Batch').sort();
  assert.deepEqual(reads, ['b:1 Batch', 'b:1 Get', 'b:1 Get', 'c:1 Batch', 'c:1 Get', 'c:1 Get']);
  assert.deepEqual(cluster.calls.filter(({ method }) => method === 'Batch').map(operations), [50, 50]);
  await clock.until(client.close());
});

for (const [verb, calls, sizes, syncMicros = 0] of [
  ['get', 30, [30]],
  ['get', 51, [26, 25]],
  ['get', 600, [256, 256, 88]],
  ['set', 51, [51]],
  ['set', 50, [25, 25], 1_000],
  ['set', 50, [50], 1_001],
  ['set', 30, [30], 1],
] as const) {
  test(`a lone node that reports syncs of ${syncMicros} µs gets ${calls} ${verb}s in batches of ${sizes.join(', ')}`, async () => {
    const cluster = new FakeCluster(['a:1']);
    const client = createClient(['a:1'], {}, cluster.deps);
    cluster.store.syncMicros = syncMicros;
    await cluster.clock.until(Promise.all([client.set('k', 'v'), client.set('l', 'v')]));
    cluster.calls.length = 0;
    const call = (): Promise<unknown> => (verb === 'get' ? client.get('k') : client.set('k', 'v'));
    await cluster.clock.until(Promise.all(Array.from({ length: calls }, call)));
    assert.deepEqual(cluster.calls.filter(({ method }) => method === 'Batch').map(operations), sizes);
    await cluster.clock.until(client.close());
  });
}

test('a get allows a missing key', async () => {
  const { cluster, client } = await start();
  assert.equal(await cluster.clock.until(client.get('missing')), undefined);
  const gets = cluster.calls.filter(isCall).map(({ request }) => kvMethods.get.request.decode(request));
  assert.deepEqual(
    gets.map(({ allowMissing }) => allowMissing),
    [true],
  );
  await cluster.clock.until(client.close());
});

test('under load there are few, larger messages', async () => {
  const { cluster, client } = await start({ maxBatchesInFlight: 2, session: false });
  const { clock } = cluster;
  await clock.until(client.set('k', 'the leader is known to answer'));
  cluster.calls.length = 0;
  const calls: Promise<unknown>[] = [];
  for (let at = 0; at < 20; at += 1) {
    calls.push(client.set(`k${at}`, 'v'));
    await clock.settle();
  }
  await clock.until(Promise.all(calls));
  assert.deepEqual(cluster.seen('Set', 'Batch'), ['a:1 Set', 'a:1 Set', 'a:1 Batch']);
  await clock.until(client.close());
});

test('a write whose answer was lost is repeated on another server, and happens once', async () => {
  const { cluster, client } = await start();
  const { clock, store } = cluster;
  await clock.until(client.set('k', '1'));
  cluster.fate = ({ address, method }) => (address === 'a:1' && method === 'Set' ? 'answerLost' : 'ok');
  assert.equal((await clock.until(client.set('k', '2', { ifModRevision: 2 }))).version, 2);
  assert.equal(store.executions.get('k'), 2);
  assert.equal(client.stats().retries, 1);
  const sets = cluster.calls
    .filter(({ method }) => method === 'Set')
    .map(({ request }) => kvMethods.set.request.decode(request));
  assert.deepEqual(
    sets.map(({ sequence, firstUnacknowledged }) => [sequence, firstUnacknowledged]),
    [
      [1, 1],
      [2, 2],
      [2, 2],
    ],
  );
  await clock.until(client.close());
});

test('without a session, a write is repeated only if it certainly did not happen', async () => {
  const { cluster, client } = await start({ session: false });
  const { clock, store } = cluster;
  let left = 1;
  cluster.fate = (call) => (isCall(call) && left-- > 0 ? 'notSent' : 'ok');
  await clock.until(client.set('k', '1'));
  left = 1;
  cluster.fate = (call) =>
    isCall(call) && left-- > 0 ? new KvorumError('UNAVAILABLE', 'no leader', { mayHaveHappened: false }) : 'ok';
  await clock.until(client.set('k', '2'));
  await clock.advance(1_000);
  left = 1;
  cluster.fate = (call) => (isCall(call) && left-- > 0 ? 'answerLost' : 'ok');
  const error = await clock.until(failure(client.set('k', '3')));
  assert.deepEqual([error.code, error.mayHaveHappened, error.server], ['UNAVAILABLE', true, 'a:1']);
  assert.equal(store.executions.get('k'), 3);
  await clock.until(client.close());
});

test('the leader that an error names gets the next write', async () => {
  const { cluster, client } = await start();
  const { clock } = cluster;
  await clock.until(client.set('k', '1'));
  cluster.fate = (call) =>
    isCall(call) && call.address === 'a:1'
      ? new KvorumError('UNAVAILABLE', 'not I', { leader: 'c:1', mayHaveHappened: false })
      : 'ok';
  await clock.until(client.set('k', '2'));
  assert.deepEqual(cluster.seen('Set'), ['a:1 Set', 'a:1 Set', 'c:1 Set']);
  await clock.until(client.close());
});

test('a follower that hangs costs one attempt, and is then avoided', async () => {
  const { cluster, client } = await start({ attemptTimeoutMs: 100 });
  const { clock } = cluster;
  cluster.fate = (call) => (call.address === 'b:1' && isCall(call) ? 'silent' : 'ok');
  await clock.until(client.get('k'));
  await clock.until(client.get('k'));
  const before = clock.nowMs();
  for (let at = 0; at < 10; at += 1) await clock.until(client.get('k'));
  assert.ok(clock.nowMs() - before < 50, `${clock.nowMs() - before} ms`);
  assert.equal(client.stats().servers.find(({ address }) => address === 'b:1')?.failures, 1);
  await clock.until(client.close());
});

test('a call ends at its deadline and says why; all calls share a timer', async () => {
  const { cluster, client } = await start({ timeoutMs: 1_000 });
  const { clock } = cluster;
  cluster.fate = (call) => (isCall(call) ? 'lost' : 'ok');
  const timersBefore = clock.timers;
  const calls = Array.from({ length: 100 }, () => failure(client.set('k', 'v')));
  const read = failure(client.get('k', { timeoutMs: 200 }));
  await clock.settle();
  assert.ok(clock.timers - timersBefore < 10, `${clock.timers} timers`);
  const { code, mayHaveHappened, message } = await clock.until(read);
  assert.deepEqual([code, mayHaveHappened], ['TIMEOUT', false]);
  assert.match(message, /^no answer within 200 ms; last error: lost$/);
  for (const error of await clock.until(Promise.all(calls))) {
    assert.deepEqual([error.code, error.mayHaveHappened], ['TIMEOUT', true]);
    assert.match(error.message, /^no answer within 1000 ms; the write may or may not have happened/);
  }
  assert.equal(clock.nowMs(), 1_010);
  await clock.until(client.close());
});

test('a cancelled write may have happened if it was sent, not if it waited; other calls go on', async () => {
  const { cluster, client } = await start({ maxBatchesInFlight: 1 });
  const { clock, store } = cluster;
  await clock.until(client.set('k', '1'));
  const controller = new AbortController();
  const { signal } = controller;
  const sent = failure(client.set('sent', '1', { signal }));
  await clock.settle();
  const waiting = failure(client.set('waiting', '1', { signal }));
  const other = client.set('other', '1');
  await clock.settle();
  controller.abort();
  assert.deepEqual([(await sent).mayHaveHappened, (await waiting).mayHaveHappened], [true, false]);
  await clock.until(other);
  assert.deepEqual([store.executions.get('sent'), store.executions.get('waiting')], [1, undefined]);
  await clock.until(client.close());
});

test('an expired session is replaced, but a write that may have happened does not move to the new one', async () => {
  const { cluster, client } = await start();
  const { clock, store } = cluster;
  await clock.until(client.set('k', '1'));
  store.sessions.clear();
  await clock.until(client.set('k', '2'));
  assert.equal(cluster.seen('OpenSession').length, 2);
  cluster.fate = ({ method }) => {
    if (method !== 'Set') return 'ok';
    store.sessions.clear();
    return 'answerLost';
  };
  let isFirst = true;
  const lose = cluster.fate;
  cluster.fate = (call) => {
    if (call.method !== 'Set' || !isFirst) return 'ok';
    isFirst = false;
    return lose(call);
  };
  const error = await clock.until(failure(client.set('k', '3')));
  assert.deepEqual([error.code, error.mayHaveHappened], ['SESSION_EXPIRED', true]);
  await clock.until(client.set('k', '4'));
  await clock.until(client.close());
});

test('writes wait while the window of their session is full', async () => {
  const cluster = new FakeCluster(addresses);
  cluster.store.window = 10;
  const client = createClient(addresses, {}, cluster.deps);
  const { clock } = cluster;
  await clock.until(Promise.all(Array.from({ length: 35 }, (_, at) => client.set(`k${at}`, 'v'))));
  assert.deepEqual(cluster.calls.filter(({ method }) => method === 'Batch').map(operations), [10, 10, 10, 5]);
  await clock.until(client.close());
});

for (const [many, few] of [
  ['transactions', 'sets'],
  ['sets', 'transactions'],
] as const) {
  test(`a backlog of ${many} does not starve later ${few}`, async (t) => {
    // As those of recipes, these transactions keep no order, and each is a message of its own.
    // oxlint-disable-next-line typescript/unbound-method -- It is called with its dispatcher below.
    const { submit } = Dispatcher.prototype;
    t.mock.method(Dispatcher.prototype, 'submit', function (this: Dispatcher, call: Operation) {
      const isTxn = call.kind === 'write' && call.method === txnMethod;
      submit.call(this, Object.assign(call, isTxn && { isOrdered: false, lane: Lane.singleWrite }), undefined);
    });
    const cluster = new FakeCluster(addresses);
    cluster.store.window = 100;
    cluster.store.txn = () => kvMethods.txn.response.encode({ succeeded: true, revision: 1, results: [{ set: {} }] });
    const client = createClient(addresses, {}, cluster.deps);
    const { clock } = cluster;
    const calls: Record<'sets' | 'transactions', () => Promise<unknown>> = {
      sets: () => client.set('k', 'v'),
      transactions: () => client.txn().set('k', 'v').commit(),
    };
    await clock.until(calls.sets());
    let ended = 0;
    const backlog = Promise.all(Array.from({ length: 1_000 }, () => calls[many]().then(() => (ended += 1))));
    await clock.until(Promise.all(Array.from({ length: 50 }, calls[few])));
    assert.ok(ended <= 300, `${ended} of the backlog came first`);
    await clock.until(backlog);
    await clock.until(client.close());
  });
}

test('without a session, writes fail with the reason: at once, or at their deadline', async () => {
  const { cluster, client } = await start({ timeoutMs: 500 });
  const { clock } = cluster;
  cluster.fate = ({ method }) =>
    method === 'OpenSession' ? new KvorumError('KEYSPACE_NOT_FOUND', 'no such keyspace') : 'ok';
  const final = await clock.until(failure(client.set('k', 'v')));
  assert.deepEqual([final.code, final.mayHaveHappened], ['KEYSPACE_NOT_FOUND', false]);
  cluster.fate = ({ method }) =>
    method === 'OpenSession' ? new KvorumError('TOO_MANY_SESSIONS', 'too many sessions') : 'ok';
  const late = await clock.until(failure(client.set('k', 'v')));
  assert.deepEqual([late.code, late.mayHaveHappened], ['TIMEOUT', false]);
  assert.match(late.message, /too many sessions/);
  cluster.fate = () => 'ok';
  await clock.until(client.set('k', 'v'));
  await clock.until(client.close());
});

test('a session is kept alive and closed with the client, which leaves no timer', async () => {
  const { cluster, client } = await start();
  const { clock, store } = cluster;
  await clock.until(client.set('k', 'v'));
  await clock.advance(3_600_000);
  assert.equal(cluster.seen('KeepAliveSession').length, 3);
  await clock.until(client.close());
  assert.equal(store.sessions.size, 0);
  assert.deepEqual([...new Set(cluster.closed)].sort(), addresses);
  assert.equal(clock.timers, 0);
});

const fates: Fate[] = [
  'ok',
  'ok',
  'ok',
  'notSent',
  'lost',
  'answerLost',
  'late',
  'silent',
  new KvorumError('UNAVAILABLE', 'no leader', { mayHaveHappened: false }),
  new KvorumError('TOO_MANY_REQUESTS', 'busy', { mayHaveHappened: false }),
];

for (const session of [true, false]) {
  test(`whatever is lost, a write that succeeded happened once, and one reported as not done never (session ${session})`, async () => {
    const script = fc.array(fc.nat(fates.length), { minLength: 5, maxLength: 60 });
    await fc.assert(
      fc.property(script, async (steps) => {
        const { cluster, client } = await start({ session, timeoutMs: 400, attemptTimeoutMs: 60 });
        const { clock, store } = cluster;
        let step = 0;
        cluster.fate = ({ method }) => {
          if (method === 'GetServers') return 'ok';
          const fate = steps[step++ % steps.length] ?? 0;
          if (fate < fates.length) return fates[fate] ?? 'ok';
          store.sessions.clear();
          return 'ok';
        };
        const outcomes = new Map<string, 'once' | 'never' | 'maybe'>();
        const write = async (key: string): Promise<void> => {
          const call = key.startsWith('x') ? client.increment(key) : client.set(key, 'v');
          const outcome = await call.then(
            () => 'once' as const,
            (error: { mayHaveHappened: boolean }) => (error.mayHaveHappened ? 'maybe' : 'never'),
          );
          outcomes.set(key, outcome);
        };
        const writer = async (name: string): Promise<void> => {
          for (let at = 0; at < 8; at += 1) await write(`${name}${at}`);
        };
        await clock.until(Promise.all(['x', 'y', 'z'].map(writer)));
        cluster.fate = () => 'ok';
        await clock.until(client.close());
        await clock.advance(1_000);
        for (const [key, outcome] of outcomes) {
          const times = store.executions.get(key) ?? 0;
          const isRight = outcome === 'maybe' ? times <= 1 : times === (outcome === 'once' ? 1 : 0);
          assert.ok(isRight, `${key}: ${outcome}, happened ${times} times`);
        }
      }),
      { numRuns: 60 },
    );
  });
}

test('a result keeps its key if the caller changes the bytes it passed in', async () => {
  const { cluster, client } = await start();
  const key = Buffer.from('k');
  await cluster.clock.until(client.set(key, 'v'));
  const found = await cluster.clock.until(client.get(key));
  key.fill('x');
  assert.equal(found?.keyText(), 'k');
  await cluster.clock.until(client.close());
});

test('after close() every call fails with CANCELLED, and nothing is sent', async () => {
  const { cluster, client } = await start();
  const { clock } = cluster;
  await clock.until(client.close());
  cluster.calls.length = 0;
  const watch = client.watch();
  const calls = [client.get('k'), client.set('k', 'v'), client.list().next(), watch.next(), watch.started()];
  for (const failed of [...calls, client.servers()].map(failure)) {
    const { code, message, mayHaveHappened } = await clock.until(failed);
    assert.deepEqual([code, message, mayHaveHappened], ['CANCELLED', 'the client is closed', false]);
  }
  assert.deepEqual([cluster.calls.length, clock.timers], [0, 0]);
});

test('writes wait while the cluster is below level 8, and then keep their order', async () => {
  const { cluster, client } = await start({});
  const { clock } = cluster;
  cluster.featureLevel = 7;
  const refused = await clock.until(failure(client.set('k', 'x', { timeoutMs: 1_000 })));
  assert.deepEqual([refused.code, refused.mayHaveHappened, cluster.seen('Set', 'Batch')], ['TIMEOUT', false, []]);
  assert.match(refused.message, /this client needs feature level 8: upgrade all nodes, and start or remove those/);
  assert.equal(cluster.seen('CloseSession').length, cluster.seen('OpenSession').length);
  const waiting = Promise.all([client.set('k', 'a'), client.set('k', 'b')]);
  cluster.featureLevel = 8;
  await clock.until(waiting);
  const { request } = cluster.calls.findLast(({ method }) => method === 'Batch') ?? assert.fail('no batch');
  assert.deepEqual(
    kvMethods.batch.request.decode(request).operations.map(({ set }) => set?.after),
    [[], [1]],
  );
  await clock.until(client.close());
});
