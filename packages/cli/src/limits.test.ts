/** Huge input, and answers that are huge or cut off. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { requestBytesCeiling, requestBytesMax } from '@kvorum/protocol';
import { startMemoryNode } from './testing/memory-node.js';
import { run } from './testing/run.js';

/** A server that gives the same answer to all requests of the command. */
async function serve(t: TestContext, answer: (response: ServerResponse) => unknown): Promise<string[]> {
  const server = createServer((request, response) => {
    request.resume().on('end', () => (request.url === '/livez' ? response.end() : answer(response)));
  });
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return ['-e', `127.0.0.1:${(server.address() as AddressInfo).port}`];
}

test('input without an end, or far past a limit, is refused before anything is sent', async (t) => {
  const at = await serve(t, () => assert.fail('a request was sent'));
  const endless = '/dev/zero';
  for (const [args, stdin, code, message] of [
    [['txn', endless, ...at], '', 2, /the input is too large; allowed: 4194304 bytes/],
    [['txn', '-', ...at], `\n${'del a\n'.repeat(100_000)}`, 2, /the transaction is too large; allowed: up to 128 /],
    [['txn', '-', ...at], `\nput a "${'\u0001'.repeat(1_000_000)}`, 2, /a closing quote/],
    [['txn', '-', ...at], `\nput a '${'\u0001'.repeat(1_000_000)}'`, 2, /the input is too large/],
    [['txn', '-', ...at], `\nput ${'a '.repeat(1_000_000)}`, 2, /too many words/],
    [['txn', '-', ...at], `${'\n'.repeat(300_000)}x`, 2, /too many sections/],
    [['put', 'k', '-', ...at], 'x'.repeat(requestBytesCeiling + 1), 2, /the input is too large/],
    [['gossip-keys', 'install', endless, ...at], '', 2, /larger than 65536 bytes/],
    [['get', 'k', '--ca', endless, ...at], '', 2, /larger than 4194304 bytes/],
    [['certs', 'show', endless], '', 1, /larger than 4194304 bytes/],
    [['config', 'check', '--config', endless], '', 2, /larger than 1048576 bytes/],
  ] as const) {
    const ran = await run(args, { stdin });
    assert.deepEqual([ran.code, ran.out, ran.err.length < 2_000], [code, '', true], args.join(' '));
    assert.match(ran.err, message);
  }
});

test('a committed transaction is reported as committed, whatever its input and its answer look like', async (t) => {
  const at = ['-e', await startMemoryNode(t)];
  await run(['put', 'big', '-', ...at], { stdin: Buffer.alloc(requestBytesMax - 3, 1) });
  for (const [stdin, out] of [
    ['\nput a 1\nget big', `big\t"${'\\u0001'.repeat(requestBytesMax - 3)}"\nok, revision 3\n`],
    ['\ufeff{"then":[{"set":"a","value":"1"}]}', 'ok, revision 4\n'],
    ['{"else":null,"then":[{"set":"a","value":"1"}]}', 'ok, revision 5\n'],
  ] as const) {
    const ran = await run(['txn', '-', ...at], { stdin });
    assert.deepEqual([ran.code, ran.err, ran.out === out], [0, '', true], stdin);
  }
});

test('an answer that is cut off is no bug, and the command says whether something was changed', async (t) => {
  const at = await serve(t, (response) => response.write('{"leases":[', () => response.socket?.end()));
  for (const [args, code, message] of [
    [['txn', '--then', 'put a 1'], 8, /^kvorum: the request was carried out, but its answer is incomplete /],
    [['lease', 'revoke', '7'], 8, /^kvorum: the request was carried out/],
    [['compact', '5'], 8, /^kvorum: the request was carried out/],
    [['members'], 7, /^kvorum: the answer is incomplete /],
    [['lease', 'list'], 1, /^kvorum: the list is incomplete: /],
  ] as const) {
    const ran = await run([...args, ...at]);
    assert.equal(ran.code, code, ran.err);
    assert.match(ran.err, message);
  }
});

test('a long list of leases is printed completely, with one header', async (t) => {
  const leases = Array.from({ length: 130_000 }, (_, at) => ({ id: `${100_000 + at}`, ttlMs: 9_000, remainingMs: 5 }));
  const json = `${JSON.stringify({ leases })}\n`;
  const at = await serve(t, (response) => response.end(json));
  const table = `LEASE   TTL  LEFT\n${leases.map(({ id }) => `${id}  9s   5ms\n`).join('')}`;
  assert.ok((await run(['lease', 'list', ...at])).out === table);
  assert.ok((await run(['lease', 'list', '--json', ...at])).out === json);
});

test('the keys of a lease are read correctly, wherever the answer is split', async (t) => {
  const keys = ['a"}]', '\\', '[{é', '\\"'];
  const json = JSON.stringify({ id: '7', ttlMs: 9_000, remainingMs: 5, keys: keys.map((key) => ({ key })) });
  const at = await serve(t, async (response) => {
    for (const byte of Buffer.from(json)) {
      response.write(Buffer.of(byte));
      await nextTurn();
      await nextTurn();
    }
    response.end();
  });
  const out = ['LEASE  TTL  LEFT', '7      9s   5ms', '', ...keys, ''].join('\n');
  assert.deepEqual(await run(['lease', 'show', '7', ...at]), { code: 0, out, err: '' });
});
