import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommandError } from '../command-error.js';
import { type EndpointFlags, readEndpoints } from './endpoint.js';

const addresses = (flags: EndpointFlags, env: Record<string, string> = {}): string[] =>
  readEndpoints(flags, env).map(({ address }) => address);

test('an endpoint is an address, a URL or a port of this machine', () => {
  const cases = [
    ['10.0.0.1:80', '10.0.0.1:80'],
    ['10.0.0.1', '10.0.0.1:2379'],
    ['30080', '127.0.0.1:30080'],
    [':30080', '127.0.0.1:30080'],
    ['http://localhost:80/', 'localhost:80'],
    ['[::1]:80', '[::1]:80'],
    ['node-1', 'node-1:2379'],
  ] as const;
  for (const [given, expected] of cases) assert.deepEqual(addresses({ endpoint: [given] }), [expected], given);
  assert.deepEqual(addresses({ endpoints: ['a:1, b:2'] }), ['a:1', 'b:2']);
  assert.deepEqual(addresses({}), ['127.0.0.1:2379']);
  assert.deepEqual(addresses({}, { KVORUM_ENDPOINTS: '"a:1,b:2"\r' }), ['a:1', 'b:2']);
});

test('an error about a wrong endpoint names the flag or variable', () => {
  const cases: [EndpointFlags, Record<string, string>, string][] = [
    [{ endpoint: ['a:x'] }, {}, '--endpoint'],
    [{ endpoints: ['a:x'] }, {}, '--endpoints'],
    [{}, { KVORUM_ENDPOINTS: 'a:x' }, 'KVORUM_ENDPOINTS'],
  ];
  for (const [flags, env, setting] of cases) {
    assert.throws(
      () => readEndpoints(flags, env),
      (error: unknown) => error instanceof CommandError && error.message.startsWith(`${setting}: "a:x" is invalid`),
    );
  }
});
