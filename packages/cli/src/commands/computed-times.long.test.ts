/** Flags and routes take times as programs print them. `quantity.test.ts` has all forms. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startMemoryNode } from '../testing/memory-node.js';
import { run } from '../testing/run.js';

const MINUTES = ['59.999871s', '0m59.999876543s', '59.99999999999999s', 'PT59.999871S'];
const PAST = ['-1m3.5s', '-1e-06s', '0.0s', 'PT-1M-3.5S'];
const TINY = ['300ns', '1.5µs', '1e-06s', 'PT0.0003S'];

test('flags take computed times', async () => {
  const delays = [
    'queue add q 1 --delay #',
    'queue add q 1 --backoff #',
    'queue work q --backoff #',
    'lock a --wait #',
  ];
  const others = [
    ...['put a 1 --ttl #', 'incr a --ttl #', 'get a --timeout #', 'export --at #', 'lock a --ttl #'],
    ...['queue work q --time-limit # --ttl # --rate 5/#', 'bench --duration #'],
  ];
  for (const line of [...delays, ...others]) {
    // Flags are checked before the help is shown.
    const codeOf = async (time: string) => (await run([...line.replaceAll('#', time).split(' '), '--help'])).code;
    for (const time of MINUTES) assert.equal(await codeOf(time), 0, `${line} ${time}`);
    for (const time of PAST.filter((each) => each.includes('3.5') || delays.includes(line)))
      assert.equal(await codeOf(time), delays.includes(line) ? 0 : 2, `${line} ${time}`);
  }
});

test('commands and routes round computed times, and a delay in the past means now', async (context) => {
  const address = await startMemoryNode(context);
  const command = async (...args: string[]) => {
    const { code, out, err } = await run([...args, '--json', '-e', address]);
    assert.equal(code, 0, err);
    return JSON.parse(out);
  };
  const route = async (method: string, path: string, body: string | null = null) => {
    const answer = await fetch(`http://${address}${path}`, { method, body });
    const text = await answer.text();
    assert.equal(answer.status, 200, `${path}: ${text}`);
    return JSON.parse(text || 'null');
  };
  for (const time of MINUTES) {
    assert.equal((await command('lease', 'grant', time)).ttlMs, 60_000);
    assert.equal((await route('POST', `/leases?ttl=${time}`)).ttlMs, 60_000);
    assert.equal((await route('PUT', `/cluster/settings?history=${time}`)).history, '1m');
    await route('PUT', `/kv/a?ttl=${time}&timeout=${time}`, '1');
    await route('GET', `/kv/a?maxStaleness=${time}`);
    await route('POST', `/kv/a?expire=${time}`);
    await route('POST', `/kv/a?increment&ttl=${time}`);
    await command('expire', 'a', time);
    await command('txn', '--then', `put a 1 --ttl ${time}`);
  }
  for (const time of [...MINUTES, ...PAST]) {
    await route('POST', `/queues/q/jobs?delay=${time}&backoff=${time}`, '1');
    await command('queue', 'add', 'q', '1', '--delay', time);
  }
  const { waiting, delayed } = await route('GET', '/queues/q');
  assert.deepEqual([waiting, delayed], [2 * PAST.length, 2 * MINUTES.length]);
  for (const time of TINY) {
    for (const write of [() => route('PUT', `/kv/b?ttl=${time}`, '1'), () => command('put', 'b', '1', '--ttl', time)]) {
      await write();
      const { code, out } = await run(['get', 'b', '--json', '-e', address]);
      assert.ok(code === 1 || JSON.parse(out).ttlMs <= 1, `${time}: ${out}`);
    }
  }
});
