import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '@kvorum/client/internal/client.js';
import { startMemoryNode } from '../testing/memory-node.js';
import { run } from '../testing/run.js';

test('the count for the progress bar neither delays nor fails an export, and the past is not counted', async (t) => {
  const at = ['-e', await startMemoryNode(t)];
  const { revision } = JSON.parse((await run(['put', 'k', 'v', '--json', ...at])).out);
  for (const [more, answer, counts] of [
    [[], () => new Promise(() => undefined), 1],
    [[], () => Promise.reject(new Error('no count')), 1],
    [['--at', String(revision)], () => Promise.resolve(1), 0],
  ] as const) {
    const { mock } = t.mock.method(Client.prototype, 'count', answer);
    const { code, out } = await run(['export', ...more, ...at]);
    assert.deepEqual([code, JSON.parse(out).key, mock.callCount()], [0, 'k', counts]);
    mock.restore();
  }
});
