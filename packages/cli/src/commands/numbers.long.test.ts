/** Numbers that could be misread: in comparisons, and timestamps in place of a time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startMemoryNode } from '../testing/memory-node.js';
import { run } from '../testing/run.js';

const DAY_MS = 86_400_000;

test("txn compares numbers as numbers, and refuses that where it needs etcd's API", async (t) => {
  const at = ['-e', await startMemoryNode(t)];
  await run(['txn', '--then', 'put a 99', 'put b many', ...at]);
  for (const [stdin, code, err] of [
    ['a < 100\n\nget a', 0, /^$/],
    ['a > 100\n\nget a --prefix', 1, /a comparison is false/],
    ['value("a") > "100"\n\nget a', 1, /a comparison is false/],
    ['a > 0100\n\nget a', 0, /^$/],
    ['b > 100\n\nget a', 1, /the value of key "b" is not a decimal number/],
    ['a > 100\n\ndel a c', 2, /< and > with a number cannot be in one transaction with ranges/],
    ['a = 99\na > 0100\nver(a) > 0\n\nget a c', 0, /^$/],
  ] as const) {
    const ran = await run(['txn', '-', ...at], { stdin });
    assert.match(ran.err, err, stdin);
    assert.equal(ran.code, code, stdin);
  }
});

test('a timestamp is refused as a ttl or delay, and the same time with a unit works', async (t) => {
  const at = ['-e', await startMemoryNode(t)];
  const timestamp = Date.now() + 600_000;
  for (const words of [
    ['put', 'a', '1', '--ttl', '#'],
    ['incr', 'b', '--ttl', '#'],
    ['expire', 'a', '#'],
    ['lease', 'grant', '#'],
    ['txn', '--then', 'put c 1 --ttl #'],
    ['queue', 'add', 'q', '1', '--delay', '#'],
    ['queue', 'add', 'q', '1', '--backoff', '#'],
  ]) {
    const runWith = (time: string) => run([...words.map((word) => word.replace('#', time)), ...at]);
    const { code, err } = await runWith(`${timestamp}`);
    assert.match(err, /looks like a timestamp: give the time from now on instead/, `${words}`);
    assert.equal(code, words[0] === 'txn' ? 1 : 2, `${words}`);
    for (const time of ['3650d', `${Math.round(timestamp / DAY_MS)}d`])
      assert.equal((await runWith(time)).code, 0, `${words} ${time}`);
  }
});

test('an export imports although a timestamp was once given as its ttl', async (t) => {
  const at = ['-e', await startMemoryNode(t)];
  const ttlMs = Date.now();
  // The line is as 0.6.0 writes it.
  const stdin = `{"key":"a","value":"1","expiresAt":"${new Date(2 * ttlMs).toISOString()}"}\n`;
  assert.equal((await run(['import', '-', ...at], { stdin })).code, 0);
  const found = JSON.parse((await run(['get', 'a', '--json', ...at])).out);
  assert.ok(Math.abs(found.ttlMs - ttlMs) < DAY_MS, `${found.ttlMs}`);
});
