import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { startTestApi } from '@kvorum/server/internal/api/http/testing/test-api.js';
import { startFrozenEndpoint } from '../testing/frozen-endpoint.js';
import type { EndpointFailure } from './answer-error.js';
import { answering } from './answering.js';
import { readEndpoints } from './endpoint.js';

const at = (...ports: readonly number[]) => readEndpoints({ endpoint: ports.map((port) => `127.0.0.1:${port}`) }, {});

test('an endpoint that answers does not wait for a silent one before it', async (t) => {
  const [frozen, api] = [await startFrozenEndpoint(t), await startTestApi(t)];
  const failures: EndpointFailure[] = [];
  for await (const { port } of answering(at(1, frozen.port, api.port), 60_000, failures)) {
    assert.equal(port, api.port);
    break;
  }
  const [silent = assert.fail('nobody waits there any more')] = frozen.waiting;
  assert.deepEqual(failures, [{ url: 'http://127.0.0.1:1', reason: 'connection refused', tls: undefined }]);
  await once(silent, 'close');
});

test('all endpoints that answer are returned in order, then the failures', async (t) => {
  const [frozen, one, two] = [await startFrozenEndpoint(t), await startTestApi(t), await startTestApi(t)];
  const failures: EndpointFailure[] = [];
  const ports: number[] = [];
  for await (const { port } of answering(at(one.port, frozen.port, two.port), 100, failures)) ports.push(port);
  assert.deepEqual(ports, [one.port, two.port]);
  const url = `http://127.0.0.1:${frozen.port}`;
  assert.deepEqual(failures, [{ url, reason: 'timed out after 100 ms', tls: undefined }]);
});
