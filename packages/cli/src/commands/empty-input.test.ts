/** Empty input usually comes from a variable that is not set, or from a program that failed. It is never a success. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exitCodes } from '../exit-codes.js';
import { startMemoryNode } from '../testing/memory-node.js';
import { run } from '../testing/run.js';

test('empty input is a usage error', async (t) => {
  const env = { KVORUM_ENDPOINTS: await startMemoryNode(t) };
  const noTxn = 'the standard input has no comparisons and no requests';
  const noCommand = 'the command after "--" is empty';
  for (const [args, stdin, message] of [
    [['txn', '-'], '', noTxn],
    [['txn', '-'], ' \n\n', noTxn],
    [['txn', '-'], '{}', noTxn],
    [['put', 'a', '-'], '', 'the standard input is empty, so nothing was written'],
    [['lock', 'a', '--'], '', noCommand],
    [['elect', 'a', 'me', '--', ''], '', noCommand],
    [['watch', 'a', '--'], '', noCommand],
    [['backup', ''], '', 'the file name is empty'],
    [['settings', 'history', ''], '', 'history is ""; allowed: a time'],
    [['settings', 'history='], '', 'history is ""; allowed: a time'],
    [['settings', '', '1h'], '', 'unknown setting ""'],
  ] as const) {
    const { code, out, err } = await run(args, { env, stdin });
    assert.deepEqual([code, out], [exitCodes.usage.code, ''], `${args.join(' ')}: ${err}`);
    assert.ok(err.startsWith(`kvorum: ${message}`), err);
  }
});

test('a transaction whose lists are empty succeeds, because a program may have nothing to change', async (t) => {
  const env = { KVORUM_ENDPOINTS: await startMemoryNode(t) };
  const { code, err } = await run(['txn', '-'], { env, stdin: '{"if": [], "then": []}' });
  assert.deepEqual([code, err], [exitCodes.ok.code, '']);
});

test('put keeps the old value if its input is empty, and says how to store an empty one', async (t) => {
  const env = { KVORUM_ENDPOINTS: await startMemoryNode(t) };
  await run(['put', 'a', '-'], { env, stdin: '\n' });
  assert.match((await run(['put', 'a', '-'], { env, stdin: '' })).err, /kvorum put KEY ""\n$/);
  assert.equal((await run(['get', 'a'], { env })).out, '\n');
  await run(['put', 'a', ''], { env });
  assert.equal(JSON.parse((await run(['get', 'a', '--json'], { env })).out).value, '');
});
