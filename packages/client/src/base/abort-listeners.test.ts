import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { createClient } from '../connect.js';
import { failure } from '../testing/client-error.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import { AbortListeners } from './abort-listeners.js';

test('listeners on one signal share it, are each called once, and are removed', () => {
  const listeners = new AbortListeners();
  const controller = new AbortController();
  const { signal } = controller;
  const notified: number[] = [];
  const ends = Array.from({ length: 20 }, (_, at) => listeners.listen(signal, () => notified.push(at)));
  assert.equal(getEventListeners(signal, 'abort').length, 1);
  for (const end of ends) end();
  assert.equal(getEventListeners(signal, 'abort').length, 0);
  for (const at of [1, 2]) listeners.listen(signal, () => notified.push(at));
  ends[0]?.();
  controller.abort();
  listeners.listen(signal, () => notified.push(3));
  assert.deepEqual(notified, [1, 2, 3]);
});

test('many calls and lists add only one listener to a signal, and end when it aborts', async () => {
  const cluster = new FakeCluster(['a:1']);
  const { clock } = cluster;
  const client = createClient(['a:1'], {}, cluster.deps);
  await clock.until(client.set('k', 'v'));
  cluster.fate = () => 'silent';
  const controller = new AbortController();
  const { signal } = controller;
  const calls = Array.from({ length: 20 }, () => failure(client.get('k', { signal })));
  const lists = Array.from({ length: 20 }, () => failure(client.list({ signal }).next()));
  await clock.advance(1);
  assert.equal(getEventListeners(signal, 'abort').length, 1);
  controller.abort('enough');
  for (const { code, cause } of await clock.until(Promise.all([...calls, ...lists]))) {
    assert.deepEqual([code, cause], ['CANCELLED', 'enough']);
  }
  assert.equal(getEventListeners(signal, 'abort').length, 0);
  const closed = failure(client.list().next());
  await clock.advance(1);
  await clock.until(client.close());
  assert.equal((await clock.until(closed)).message, 'the client is closed');
});
