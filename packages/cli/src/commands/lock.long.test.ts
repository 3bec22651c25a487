/** `kvorum lock` and `kvorum elect` against a real node. Commands that are killed or frozen are real processes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startMemoryNode } from '../testing/memory-node.js';
import { run, start } from '../testing/run.js';
import { createTestTerminal } from '../testing/test-terminal.js';

test('lock runs a command and returns its exit code', async (context) => {
  const at = ['-e', await startMemoryNode(context)];
  const node = [process.execPath, '-e'];
  const code = 'process.exit(process.env.KVORUM_TOKEN > 0 ? 7 : 0)';
  assert.deepEqual(await run(['lock', 'a', ...at, '--', ...node, code]), { code: 7, out: '', err: '' });
  const killed = await run(['lock', 'a', ...at, '--', ...node, 'process.kill(process.pid)']);
  assert.equal(killed.code, 143);
  const missing = await run(['lock', 'a', ...at, '--', './no-such-program']);
  assert.equal(missing.code, 2);
  assert.match(missing.err, /^kvorum: cannot run \.\/no-such-program: /);
  // The lock was free again each time.
  assert.equal((await run(['ls', ...at])).out, '');
  const forgotten = await run(['lock', 'a', 'make', 'all', ...at]);
  assert.deepEqual(forgotten, {
    code: 2,
    out: '',
    err: 'kvorum: put "--" before the command: kvorum lock a -- make all\n',
  });
});

test('without a command, the lock is held until Ctrl-C, and others can refuse to wait', async (context) => {
  const at = ['-e', await startMemoryNode(context)];
  const terminal = createTestTerminal();
  const holding = start(['lock', 'a', ...at], terminal);
  await terminal.printed('a\ttoken 2\n');
  const refused = await run(['lock', 'a', '--wait', '0s', ...at, '--', 'never']);
  assert.deepEqual(refused, { code: 1, out: '', err: 'kvorum: the lock "a" is held by another program\n' });
  terminal.signal('SIGINT');
  assert.equal(await holding, 0);
  assert.equal((await run(['lock', 'a', '--wait', '0s', ...at, '--', process.execPath, '-e', '0'])).code, 0);
});

test('elect shows the leader, and the next one when it leaves', async (context) => {
  const at = ['-e', await startMemoryNode(context)];
  const [ann, bob, seen] = [createTestTerminal(), createTestTerminal(), createTestTerminal()];
  const first = start(['elect', 'e', 'ann', ...at], ann);
  await ann.printed('token');
  const second = start(['elect', 'e', 'bob', ...at], bob);
  const watching = start(['elect', 'e', ...at], seen);
  await seen.printed('ann\n');
  ann.signal('SIGINT');
  await seen.printed('bob\n');
  bob.signal('SIGTERM');
  await seen.printed('bob\nno leader\n');
  seen.signal('SIGINT');
  assert.deepEqual(await Promise.all([first, second, watching]), [0, 0, 0]);
  assert.equal((await run(['elect', 'e', ...at, '--', 'x'])).code, 2);
});

test('with --limit, that many hold the lock at once', async (context) => {
  const at = ['--limit', '2', '-e', await startMemoryNode(context)];
  const terminals = [createTestTerminal(), createTestTerminal()];
  const holding = terminals.map((terminal) => start(['lock', 'a', ...at], terminal));
  for (const terminal of terminals) await terminal.printed('a\ttoken ');
  assert.deepEqual(await run(['lock', 'a', '--wait', '0s', ...at, '--', 'never']), {
    code: 1,
    out: '',
    err: 'kvorum: the lock "a" is held by as many callers as their limits allow\n',
  });
  for (const terminal of terminals) terminal.signal('SIGINT');
  assert.deepEqual(await Promise.all(holding), [0, 0]);
  assert.equal((await run(['elect', 'e', 'ann', ...at])).code, 2);
});
