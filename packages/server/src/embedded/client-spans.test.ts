/** The spans of a client and of an embedded node, in the trace of their application. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { connect } from '@kvorum/client';
import { SPANS_PER_PARENT_MAX } from '@kvorum/client/internal/base/spans.js';
import { context, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { registerTracing } from '../api/tracing/testing/test-tracing.js';
import { startNode } from './node.js';

const SECRET = 'secret';

async function start(t: TestContext, isRemote = false, spans = true) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', tracing: !isRemote, spans });
  const kv = isRemote ? await connect(node.clientAddress ?? assert.fail(), { spans }) : node;
  t.after(() => kv.close().then(() => node.close()));
  // The SDK may start after the client.
  const tracing = registerTracing(t);
  const parent = tracing.start('request', {}, undefined);
  const inside = <T>(run: () => T): T => context.with(trace.setSpan(context.active(), parent), run);
  const names = (): string => tracing.ended.map(({ name }) => name.replace('kvorum ', '')).join(' ');
  return { kv, tracing, parent, inside, names };
}

for (const isRemote of [false, true]) {
  test(`each call of ${isRemote ? 'a client' : 'an embedded node'} has one span, without key or value`, async (t) => {
    const { kv, tracing, parent, inside, names } = await start(t, isRemote);
    await inside(async () => {
      await kv.prefix(SECRET).json.set(SECRET, SECRET);
      await kv.getMany([SECRET, 'other']);
      await kv.txn().set(SECRET, '1').commit();
      for await (const _ of kv.list()) break;
      await kv.json.update(SECRET, () => kv.count());
      await kv.withLock(SECRET, () => kv.delete(SECRET));
      await kv.queue(SECRET).add(SECRET);
      await (await kv.queue(SECRET).take())?.done();
    });
    assert.equal(
      names(),
      'set getMany txn.commit list count update lock delete lock.release queue.add queue.take job.done',
    );
    assert.equal(tracing.started, tracing.ended.length + 1);
    for (const span of tracing.ended)
      assert.deepEqual([span.kind, span.parent], [SpanKind.CLIENT, parent.spanContext()]);
    const attributes = { 'db.system.name': 'kvorum', 'db.operation.name': 'set', 'db.namespace': 'default' };
    assert.deepEqual(tracing.ended[0]?.attributes, attributes);
    assert.ok(!JSON.stringify(tracing.ended).includes(SECRET));
  });

  test(`with spans: false, ${isRemote ? 'a client' : 'an embedded node'} starts none`, async (t) => {
    const { kv, tracing, parent, inside } = await start(t, isRemote, false);
    await inside(async () => {
      await kv.prefix('p/').json.update('a', () => 1);
      await kv.keyspace('default').txn().set('b', '1').commit();
      assert.equal((await kv.list().toArray()).length, 2);
      assert.equal(await kv.withLock('l', () => trace.getActiveSpan()), parent);
      await (await kv.lease({ ttl: '1m' })).revoke();
      await kv.queue('q').add(1);
      await (await kv.queue('q').take())?.done();
    });
    assert.equal(tracing.started, 1);
  });
}

test("a failed call's span has only the code, and its error still shows the caller's line", async (t) => {
  const { kv, tracing, inside } = await start(t);
  await kv.set(SECRET, SECRET);
  async function checkout(): Promise<void> {
    await kv.increment(SECRET);
  }
  await assert.rejects(inside(checkout), { stack: /at async checkout/ });
  await assert.rejects(inside(() => kv.set(SECRET, '', { ifAbsent: true })));
  await assert.rejects(inside(() => kv.keyspace('missing').list().toArray()));
  assert.deepEqual(
    tracing.ended.map(({ attributes, status }) => [attributes['db.namespace'], attributes['error.type'], status]),
    [
      ['default', 'NOT_A_NUMBER', { code: SpanStatusCode.ERROR }],
      ['default', 'CONDITION_FAILED', { code: SpanStatusCode.UNSET }],
      ['missing', 'KEYSPACE_NOT_FOUND', { code: SpanStatusCode.ERROR }],
    ],
  );
});

test('only the first calls below each parent get spans, and the later ones still work', async (t) => {
  const { kv, tracing, parent, inside } = await start(t);
  await inside(() => Promise.all(Array.from({ length: SPANS_PER_PARENT_MAX }, () => kv.increment('n'))));
  assert.equal(tracing.ended.length, SPANS_PER_PARENT_MAX);
  await inside(async () => {
    assert.equal((await kv.get('n'))?.text(), String(SPANS_PER_PARENT_MAX));
    assert.equal((await kv.list().toArray()).length, 1);
    await assert.rejects(kv.set('n', '', { ifAbsent: true }), { code: 'CONDITION_FAILED' });
  });
  assert.equal(tracing.started, SPANS_PER_PARENT_MAX + 1);
  const child = tracing.start('step', {}, parent.spanContext());
  await inside(() => kv.json.update('n', () => context.with(trace.setSpan(context.active(), child), () => kv.count())));
  const later = tracing.ended.slice(SPANS_PER_PARENT_MAX).map((span) => [span.name, span.parent]);
  assert.deepEqual(later, [['kvorum count', child.spanContext()]]);
});

test('calls outside of a recording span get none', async (t) => {
  const { kv, parent, inside, names } = await start(t);
  await kv.get('a');
  parent.end();
  await inside(() => kv.get('a'));
  assert.equal(names(), 'request');
});

test('a worker that starts inside a span adds only the calls of its jobs', async (t) => {
  const { kv, inside, names } = await start(t);
  const queue = kv.queue('mails');
  const stop = new AbortController();
  const run: Parameters<typeof queue.work>[0] = async (job) => {
    await Promise.resolve(job.progress(1));
    await kv.increment('sent');
  };
  const working = inside(() => queue.work(run, { keep: '1m', signal: stop.signal }));
  for (const value of [1, 2]) await queue.result(await queue.add(value));
  inside(() => stop.abort());
  await working;
  assert.equal(names(), 'increment increment');
});

test('no method of a queue lacks its span', async (t) => {
  const { kv, inside, names } = await start(t);
  const queue = kv.queue('mails');
  await kv.close();
  const lasting = ['constructor', 'work', 'progress'];
  const methods = Object.getOwnPropertyNames(Object.getPrototypeOf(queue)).filter((name) => !lasting.includes(name));
  for (const name of methods) await assert.rejects(inside(() => Reflect.apply(Reflect.get(queue, name), queue, [])));
  assert.equal(names(), methods.map((name) => `queue.${name}`).join(' '));
});
