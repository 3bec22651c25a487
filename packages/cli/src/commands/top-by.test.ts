import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startMemoryNode } from '../testing/memory-node.js';
import { run } from '../testing/run.js';
import { describeLoad } from './top-by.js';

test('a table says that it has estimates, and which nodes it lacks', () => {
  const figures = { readsPerS: 1234.56, writesPerS: 0.02, bytesPerS: 2048, refusedPerS: 0, share: 0.996 };
  const rows = [{ ...figures, user: 'shop', token: 'web', address: '10.0.0.7' }];
  const notCounted = [{ nodeId: 2, reason: 'unreachable' }];
  assert.deepEqual(describeLoad('caller', { rows, others: { ...figures, share: 0.004 }, notCounted }), [
    'The busiest callers of the last minute. All figures are estimates.',
    'Node 2 is not counted: unreachable.',
    '',
    'SHARE  READS/S  WRITES/S  BYTES/S  REFUSED/S  ADDRESS   USER',
    '100 %  1235     0.02      2.0 KiB  0          10.0.0.7  shop (token web)',
    '<1 %   1235     0.02      2.0 KiB  0          -         (others)',
  ]);
});

test('top --by shows the calls of a real node, and keys stay text', async (t) => {
  const at = ['-e', await startMemoryNode(t)];
  const top = async (...args: string[]) => (await run(['top', '--by', ...args, ...at])).out;
  assert.match(await top('caller'), /\nNo calls\.\n$/);
  const key = 'a\u001b[H\u009b\n/b';
  await run(['put', key, 'value', ...at]);
  assert.match(await top('caller'), /\n100 % .* 127\.0\.0\.1 +-\n$/);
  assert.match(await top('prefix'), /default +"a\\u001b\[H\\u009b\\n\/"\n/);
  assert.match(await top('key'), /default +"a\\u001b\[H\\u009b\\n\/b"\n/);
  const json = await top('key', '--json');
  assert.equal(JSON.parse(json).rows[0].key, key);
  assert.doesNotMatch(json.trim(), /\p{Cc}/u);
  assert.match((await run(['top', '--by', 'user', ...at])).err, /caller, prefix, key/);
});
