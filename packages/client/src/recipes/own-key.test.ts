import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { testNode } from '@kvorum/server/internal/embedded/test-node.js';
import { KeyCalls } from '../kv/key-calls.js';
import { programsOnNode } from '../testing/programs.js';

for (const kind of ['lock', 'election'] as const) {
  test(`the owner of a ${kind} learns that its key was deleted, and keeps its other one`, async (t) => {
    const { start } = await programsOnNode(t);
    const [kv, operator] = [start(), start()];
    const own = (name: string) => (kind === 'lock' ? kv.lock(name, { ttl: '3s' }) : kv.elect(name, '', { ttl: '3s' }));
    const [other, broken] = [await own('other'), await own('broken')];
    await operator.deletePrefix(`${kind}s/broken/`);
    await once(broken.signal, 'abort');
    assert.equal(broken.signal.reason.message, `the key of the ${kind} was deleted, so another program may have it`);
    assert.equal(other.signal.aborted, false);
    assert.ok((await own('broken')).token > broken.token);
  });
}

test('a read that fails does not end a lock', async (t) => {
  const kv = await testNode();
  t.after(() => kv.close());
  const lock = await kv.lock('a');
  const get = t.mock.method(KeyCalls.prototype, 'get', () => Promise.reject(new Error('no answer')));
  await kv.deletePrefix('locks/a/');
  await kv.advance('365d');
  assert.deepEqual([get.mock.callCount(), lock.signal.aborted], [1, false]);
  get.mock.restore();
  await kv.advance('10s');
  assert.equal(lock.signal.aborted, true);
});
