/** Counts the requests of updates. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClient } from '../connect.js';
import { failure } from '../testing/client-error.js';
import { FakeCluster } from '../testing/fake-cluster.js';

test('concurrent updates of one key by one client run in turn, so each reads and writes once', async () => {
  const cluster = new FakeCluster(['a:1']);
  const { clock } = cluster;
  const client = createClient(['a:1'], { maxBatchOperations: 1 }, cluster.deps);
  const updates = Array.from({ length: 50 }, (_, at) =>
    client.json.update(at % 2 ? 'n' : Buffer.from('n'), (n = 0) => n + 1),
  );
  const values = (await clock.until(Promise.all(updates))).map(({ value }) => value);
  assert.deepEqual(
    values,
    updates.map((_, at) => at + 1),
  );
  assert.deepEqual([cluster.seen('Get').length, cluster.seen('Set').length], [50, 50]);
  await clock.until(client.close());
  assert.equal(clock.timers, 0);
});

test('an update inside an update of the same key waits a second, not forever; a failed one blocks nobody', async () => {
  const cluster = new FakeCluster(['a:1']);
  const { clock } = cluster;
  const client = createClient(['a:1'], {}, cluster.deps);
  let isNested = false;
  const outer = client.json.update('n', async (n = 0) => {
    if (!isNested) {
      isNested = true;
      await client.json.update('n', (inner = 0) => inner + 10);
    }
    return n + 1;
  });
  const refused = client.json.update('n', () => {
    throw new Error('no');
  });
  const last = client.json.update('n', (n = 0) => n + 100);
  assert.equal(
    (await clock.until(Promise.allSettled([outer, refused, last]))).filter(({ status }) => status === 'rejected')
      .length,
    1,
  );
  assert.equal((await clock.until(client.json.get('n')))?.value, 111);
  await clock.until(client.close());
});

test('an update that waits for its turn can be cancelled', async () => {
  const cluster = new FakeCluster(['a:1']);
  const { clock } = cluster;
  const client = createClient(['a:1'], {}, cluster.deps);
  const signal = new AbortController();
  const { promise: isGoing, resolve: go } = Promise.withResolvers<void>();
  const slow = client.json.update('n', () => isGoing.then(() => 1));
  const left = failure(client.json.update('n', () => 2, { signal: signal.signal }));
  const beganMs = clock.nowMs();
  signal.abort();
  assert.equal((await clock.until(left)).code, 'CANCELLED');
  assert.ok(clock.nowMs() - beganMs < 100);
  const wrong = client.json.update('n', () => 3, Object({ signal: 'none' }));
  assert.equal((await clock.until(failure(wrong))).field, 'signal');
  go();
  assert.equal((await clock.until(slow)).value, 1);
  await clock.until(client.close());
  assert.equal(clock.timers, 0);
});
