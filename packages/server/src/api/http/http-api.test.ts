import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { turnLoopUntil } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { KvorumError } from '@kvorum/protocol';
import { PIPELINED_REQUESTS_MAX } from './limits.js';
import { createTestApi, readToEnd, readUntil, startTestApi } from './testing/test-api.js';

/** A promise with the function that resolves it. */
function hold(): { readonly promise: Promise<void>; readonly release: () => void } {
  const { promise, resolve: release } = Promise.withResolvers<void>();
  return { promise, release };
}

function closed(socket: Socket): Promise<void> {
  socket.on('error', () => undefined);
  socket.resume();
  return new Promise((resolve) => {
    socket.on('close', () => resolve());
  });
}

test('a port in use is reported with its number and option', async (t) => {
  const first = await startTestApi(t);
  const second = await createTestApi(t, { port: first.port });
  await assert.rejects(second.start(), (error) => {
    assert.ok(error instanceof KvorumError);
    assert.equal(error.details.field, 'port');
    assert.match(error.message, new RegExp(`127\\.0\\.0\\.1:${first.port} is already in use`));
    return true;
  });
  await second.clientPort.close();
  const elsewhere = await createTestApi(t, { host: '192.0.2.1' });
  await assert.rejects(elsewhere.start(), /cannot listen on 192\.0\.2\.1/);
});

test('pipelined requests are answered in order', async (t) => {
  const api = await startTestApi(t);
  const put = (key: string, value: string) =>
    `PUT /kv/${key} HTTP/1.1\r\nHost: x\r\nContent-Length: ${value.length}\r\n\r\n${value}`;
  const get = (key: string, more = '') => `GET /kv/${key} HTTP/1.1\r\nHost: x\r\n${more}\r\n`;
  const answer = await api.raw(
    put('a', '1') + get('a') + put('a', '22') + get('a') + get('none', 'Connection: close\r\n'),
  );
  const statuses = [...answer.matchAll(/HTTP\/1\.1 (\d+)/g)].map((match) => match[1]);
  assert.deepEqual(statuses, ['200', '200', '200', '200', '404']);
  assert.ok(answer.indexOf('\r\n\r\n1HTTP') < answer.indexOf('\r\n\r\n22HTTP'));
});

test('more than 256 pipelined requests behind a waiting one end the connection', async (t) => {
  const api = await startTestApi(t);
  const gate = hold();
  let reads = 0;
  api.node.gate = () => {
    reads += 1;
    return gate.promise;
  };
  const get = 'GET /kv/a HTTP/1.1\r\nHost: x\r\n\r\n';
  const taken = await api.open();
  const answers = readUntil(taken, (text) => text.split('HTTP/1.1 404').length === PIPELINED_REQUESTS_MAX + 2);
  taken.write(get.repeat(PIPELINED_REQUESTS_MAX + 1));
  await turnLoopUntil(() => reads === 1);
  assert.equal(await api.raw(get.repeat(PIPELINED_REQUESTS_MAX + 2)), '');
  assert.equal(reads, 2, 'one read of each connection runs, the others wait their turn');
  gate.release();
  await answers;
  taken.destroy();
  await turnLoopUntil(() => api.metrics.http.openRequests === 0);
});

test('a value in many small chunks, with extensions and trailers, is assembled', async (t) => {
  const api = await startTestApi(t);
  const head = 'PUT /kv/c HTTP/1.1\r\nHost: x\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n';
  const answer = await api.raw(`${head}3;x=y\r\nabc\r\n1\r\nd\r\n2\r\nef\r\n0\r\nT: v\r\n\r\n`);
  assert.match(answer, /^HTTP\/1.1 200 /);
  assert.equal((await api.call('GET', '/kv/c')).text, 'abcdef');
});

test('a client that disconnects within its body has written nothing', async (t) => {
  const api = await startTestApi(t);
  const socket = await api.open();
  socket.write('PUT /kv/a HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\nhalf');
  await turnLoopUntil(() => api.metrics.http.openRequests === 1);
  socket.destroy();
  await turnLoopUntil(() => api.metrics.http.openRequests === 0);
  assert.equal(await api.node.revision(), 1);
  assert.equal(api.metrics.http.routes.get('put')?.answers[0], 1);
});

test('a client that disconnects while its request waits is counted, and its request dropped', async (t) => {
  const api = await startTestApi(t);
  const gate = hold();
  api.node.gate = () => gate.promise;
  const socket = await api.open();
  socket.write('GET /kv/a HTTP/1.1\r\nHost: x\r\n\r\n');
  await turnLoopUntil(() => api.metrics.http.openRequests === 1);
  socket.destroy();
  await turnLoopUntil(() => api.metrics.http.openRequests === 0);
  gate.release();
  await turnLoopUntil(() => api.metrics.http.openConnections === 0);
  assert.deepEqual(api.logged, []);
});

test('a connection above connectionsMax is closed at once; when another one closes, there is space again', async (t) => {
  const api = await startTestApi(t, { connectionsMax: 2 });
  const first = await api.open();
  const second = await api.open();
  await turnLoopUntil(() => api.metrics.http.openConnections === 2);
  const third = await api.open();
  await closed(third);
  assert.equal(api.metrics.http.refusedConnections, 1);
  const leaving = closed(first);
  first.destroy();
  await leaving;
  await turnLoopUntil(() => api.metrics.http.openConnections === 1);
  assert.equal((await api.call('GET', '/livez')).status, 200);
  second.destroy();
});

test('headers or a body that arrive too slowly return 408', async (t) => {
  const api = await startTestApi(t, { headersTimeoutMs: 100, receiveTimeoutMs: 100 });
  const slowHeader = await api.raw('GET /kv/a HTTP/1.1\r\nHost:');
  assert.match(slowHeader, /^HTTP\/1.1 408 [\s\S]*REQUEST_TOO_SLOW/);
  const slowBody = await api.raw('PUT /kv/a HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\nab');
  assert.match(slowBody, /^HTTP\/1.1 408 [\s\S]*REQUEST_TOO_SLOW/);
  assert.equal(await api.node.revision(), 1);
});

test('invalid bytes behind a waiting request are never taken for its response', async (t) => {
  const api = await startTestApi(t);
  const gate = hold();
  api.node.gate = () => gate.promise;
  const answer = await api.raw('GET /kv/a HTTP/1.1\r\nHost: x\r\n\r\nnonsense\r\n\r\n');
  assert.equal(answer, '');
  gate.release();
});

test('a reset connection does not affect others', async (t) => {
  const api = await startTestApi(t);
  for (let count = 0; count < 20; count += 1) {
    const socket = await api.open();
    socket.write('GET /kv/a HTTP/1.1\r\nHost: x\r\n\r\nGET /kv/');
    socket.resetAndDestroy();
  }
  await turnLoopUntil(() => api.metrics.http.openConnections === 0);
  assert.equal((await api.call('GET', '/livez')).status, 200);
});

test('close finishes running requests, closes idle connections, and accepts no new ones', async (t) => {
  const api = await startTestApi(t);
  const gate = hold();
  api.node.gate = () => gate.promise;
  const idle = await api.open();
  const idleClosed = closed(idle);
  const running = api.call('PUT', '/kv/a', { body: 'v' });
  await turnLoopUntil(() => api.metrics.http.openRequests === 1);
  const closing = api.clientPort.close();
  assert.equal(api.clientPort.close(), closing, 'close is idempotent');
  await assert.rejects(api.call('GET', '/livez'), /ECONNREFUSED/);
  gate.release();
  const answer = await running;
  assert.equal(answer.status, 200);
  assert.equal(answer.headers.connection, 'close');
  await closing;
  await idleClosed;
  await turnLoopUntil(() => api.metrics.http.openConnections === 0);
});

test('close ends what still runs after the drain time', async (t) => {
  const api = await startTestApi(t, { drainTimeoutMs: 20 });
  const gate = hold();
  api.node.gate = () => gate.promise;
  const socket = await api.open();
  const answer = readToEnd(socket);
  socket.write('GET /kv/a HTTP/1.1\r\nHost: x\r\n\r\n');
  await turnLoopUntil(() => api.metrics.http.openRequests === 1);
  await api.clientPort.close();
  assert.equal(await answer, '');
  gate.release();
});

test('requests are counted by route and status class, with their duration', async (t) => {
  const api = await startTestApi(t);
  await api.call('PUT', '/kv/a', { body: 'v' });
  await api.call('GET', '/kv/a');
  await api.call('GET', '/kv/b');
  await api.call('GET', '/nowhere');
  const { routes } = api.metrics.http;
  await turnLoopUntil(() => api.metrics.http.openRequests === 0);
  assert.equal(routes.get('put')?.answers[2], 1);
  assert.deepEqual([routes.get('get')?.answers[2], routes.get('get')?.answers[4]], [1, 1]);
  assert.equal(routes.get('other')?.answers[4], 1);
  assert.equal(
    routes.get('get')?.latencyMs.counts.reduce((sum, count) => sum + count, 0),
    2,
  );
});

test('a keep-alive connection serves many requests', async (t) => {
  const api = await startTestApi(t);
  const socket = await api.open();
  for (let count = 0; count < 100; count += 1) {
    const answer = readUntil(socket, (text) => text.endsWith('ok\n'));
    socket.write(Buffer.from('GET /livez HTTP/1.1\r\nHost: x\r\n\r\n'));
    assert.match(await answer, /^HTTP\/1.1 200 /);
  }
  assert.equal(api.metrics.http.openConnections, 1);
  socket.destroy();
});
