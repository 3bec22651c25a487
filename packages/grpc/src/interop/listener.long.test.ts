/** The port for both protocols: which server gets a connection, and when it is closed. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:https';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { setTimeout as sleep } from 'node:timers/promises';
import { GrpcClient } from '../client/grpc-client.js';
import { socketConnector } from '../node/connector.js';
import { TestAuthority } from '../node/testing/certificates.js';
import { echoMethod } from './testing/echo-service.js';
import { startOwnServer } from './testing/own-server.js';

const authority = await TestAuthority.create();
const { cert: ca } = authority;
const pair = await authority.issue();
const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0';

/** Reads until the other end closes. */
async function readAll(socket: Socket): Promise<string> {
  let text = '';
  for await (const chunk of socket) text += Buffer.from(chunk).toString('latin1');
  return text;
}

async function writeSlowly(socket: Socket, text: string): Promise<void> {
  for (const char of text) {
    socket.write(char, 'latin1');
    await sleep(1);
  }
}

test('the first bytes decide between HTTP/2 and HTTP/1.1, even if they arrive one by one', async (context) => {
  const { port } = await startOwnServer(context);
  const http2 = connect({ port, noDelay: true });
  await writeSlowly(http2, PREFACE);
  const [settings] = await once(http2, 'data');
  assert.equal(settings[3], 4, 'a SETTINGS frame');
  http2.destroy();
  for (const method of ['POST', 'PUT']) {
    const http = connect({ port, noDelay: true });
    await writeSlowly(http, `${method} /x HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\nConnection: close\r\n\r\nhi`);
    assert.match(await readAll(http), /200 OK[^]*(POST|PUT) \/x hi/);
  }
  const neither = connect({ port, noDelay: true });
  neither.write('PRI');
  await sleep(5);
  neither.write('NT /x\r\n\r\n');
  assert.match(await readAll(neither), /^HTTP\/1.1 400/);
});

test('an HTTP/1.1 client may end its side after the request', async (context) => {
  const { port } = await startOwnServer(context);
  const socket = connect(port);
  socket.end('GET /half HTTP/1.1\r\nHost: a\r\n\r\n');
  assert.match(await readAll(socket), /200 OK[^]*GET \/half/);
});

test('a connection that sends nothing, or not enough, is closed after the time limit', async (context) => {
  const { port, server } = await startOwnServer(context, {}, { sniffTimeoutMs: 50 });
  const sockets = [connect(port), connect(port)];
  sockets[1]?.write('PR');
  for (const socket of sockets) assert.equal(await readAll(socket), '');
  const gone = connect(port);
  gone.on('error', () => {});
  gone.write('P');
  gone.resetAndDestroy();
  assert.equal(server.connections, 0);
});

test('connections above connectionsMax are closed at once', async (context) => {
  const { port } = await startOwnServer(context, {}, { connectionsMax: 1 });
  const first = connect(port);
  await once(first, 'connect');
  assert.equal(await readAll(connect(port)), '');
  first.destroy();
});

test('closing ends connections that have not sent anything yet', async (context) => {
  const { port, listener } = await startOwnServer(context);
  const socket = connect(port);
  const text = readAll(socket);
  await once(socket, 'connect');
  await sleep(20);
  await listener.close();
  assert.equal(await text, '');
});

test('TLS: ALPN decides, and without ALPN the first bytes do', async (context) => {
  const { port, runtime, errors } = await startOwnServer(context, {}, { tls: pair });
  const tls = { ca, servername: 'localhost' };
  const client = new GrpcClient({ runtime, connector: socketConnector({ host: '127.0.0.1', port, tls }) });
  const body = Buffer.alloc(1_000_000, 'ab');
  assert.ok(Buffer.from(await client.unary(echoMethod('Say'), body)).equals(body));
  await client.close();

  const answered = once(request({ port, path: '/tls', ...tls }).end(), 'response');
  const [response] = await answered;
  let text = '';
  for await (const chunk of response) text += String(chunk);
  assert.equal(text, 'GET /tls ');

  // curl, browsers and Prometheus offer both protocols, and over HTTP/2 would only get a 405.
  const both = connectTls({ port, ...tls, ALPNProtocols: ['h2', 'http/1.1'] });
  await once(both, 'secureConnect');
  assert.equal(both.alpnProtocol, 'http/1.1');
  both.destroy();

  const silent = connectTls({ port, ...tls });
  silent.write(PREFACE, 'latin1');
  const [settings] = await once(silent, 'data');
  assert.equal(settings[3], 4);
  silent.destroy();
  assert.deepEqual(errors, []);

  const plain = connect(port);
  plain.end('GET / HTTP/1.1\r\n\r\n');
  await readAll(plain).catch(() => '');
  assert.deepEqual(errors, ['127.0.0.1: the other side does not use TLS']);
});

test('the log explains a TLS connection to a port without TLS', async (context) => {
  const { port, errors } = await startOwnServer(context);
  const socket = connectTls({ port, host: '127.0.0.1' });
  await once(socket, 'error');
  assert.deepEqual(errors, ['127.0.0.1: the client uses TLS, but this port does not']);
});

test('the number of TLS handshakes is limited, and for a new one the oldest is aborted', async (context) => {
  const { port, errors } = await startOwnServer(context, {}, { tls: pair, handshakesMax: 2 });
  const silent: Socket[] = [];
  const ends: number[] = [];
  for (const at of [0, 1, 2]) {
    const socket = connect({ port, host: '127.0.0.1' });
    socket.resume().on('close', () => ends.push(at));
    await once(socket, 'connect');
    silent.push(socket);
  }
  const tls = { port, ca, servername: 'localhost', ALPNProtocols: ['h2'] };
  const honest: Socket[] = [];
  for (let at = 0; at < 4; at += 1) {
    const socket = connectTls(tls);
    await once(socket, 'secureConnect');
    honest.push(socket);
  }
  // Completed handshakes don't count, and are not aborted.
  const [, , last] = silent;
  assert.deepEqual(
    [ends, last?.destroyed, honest.map(({ destroyed }) => destroyed)],
    [[0, 1], false, Array(4).fill(false)],
  );
  assert.deepEqual(errors, []);
  for (const socket of [...silent, ...honest]) socket.destroy();
});

test('a TLS handshake has a time limit, even if the client keeps sending', async (context) => {
  const { port, errors } = await startOwnServer(context, {}, { tls: pair, sniffTimeoutMs: 200 });
  const [silent, slow] = [connect({ port, host: '127.0.0.1' }), connect({ port, host: '127.0.0.1' })];
  silent.resume();
  slow.resume().on('error', () => {});
  // The header of a record of 16 KiB, which then arrives byte by byte.
  slow.write(Buffer.from([0x16, 3, 1, 0x40, 0]));
  while (!silent.destroyed || !slow.destroyed) {
    slow.write(Buffer.from([1]));
    await sleep(10);
  }
  assert.deepEqual(errors, Array(2).fill('127.0.0.1: the TLS handshake took too long'));
});

test('a client that leaves before or in its TLS handshake is closed without a warning', async (context) => {
  const { port, errors } = await startOwnServer(context, {}, { tls: pair });
  for (const sent of [[], [0x16, 3, 1, 0x40, 0]]) {
    await readAll(connect({ port, host: '127.0.0.1' }).end(Buffer.from(sent)));
    assert.deepEqual(errors, []);
  }
});

test('after the TLS handshake, a client may end its side', async (context) => {
  const { port, http } = await startOwnServer(context, {}, { tls: pair });
  const accepted = once(http, 'connection');
  const socket = connectTls({ port, ca, servername: 'localhost', ALPNProtocols: ['http/1.1'] });
  socket.end('GET /half HTTP/1.1\r\nHost: a\r\n\r\n');
  assert.match(await readAll(socket), /200 OK[^]*GET \/half/);
  assert.equal((await accepted)[0].allowHalfOpen, true);
});

test('closing ends TLS handshakes', async (context) => {
  const { port, listener, errors } = await startOwnServer(context, {}, { tls: pair });
  const silent = connect({ port, host: '127.0.0.1' });
  const text = readAll(silent);
  await once(silent, 'connect');
  // Connections are accepted in order, so once this one is secure, the silent one has been accepted.
  const next = connectTls({ port, ca, servername: 'localhost', ALPNProtocols: ['h2'] });
  await once(next, 'secureConnect');
  next.destroy();
  await listener.close();
  assert.equal(await text, '');
  assert.deepEqual(errors, []);
});

test('with client certificates no TLS session is resumed, since it would show no certificate', async (context) => {
  for (const requestCert of [false, true]) {
    const tls = { ...pair, ca, requestCert, rejectUnauthorized: requestCert };
    const { port, listener } = await startOwnServer(context, {}, { tls });
    const reuses = async (): Promise<boolean> => {
      const options = { port, ...pair, ca, servername: 'localhost', ALPNProtocols: ['h2'] };
      const first = connectTls(options);
      const [session] = await once(first, 'session');
      first.destroy();
      const second = connectTls({ ...options, session });
      await once(second, 'secureConnect');
      const isReused = second.isSessionReused();
      second.destroy();
      return isReused;
    };
    assert.equal(await reuses(), !requestCert);
    listener.renewTls(tls);
    assert.equal(await reuses(), !requestCert, 'with new certificates');
  }
});

test('a TLS connection that then sends invalid data is closed', async (context) => {
  const { port, server } = await startOwnServer(context, {}, { tls: pair });
  const below = connect({ port, host: '127.0.0.1' });
  const socket = connectTls({ socket: below, ca, servername: 'localhost', ALPNProtocols: ['h2'] });
  socket.on('error', () => {});
  socket.write(PREFACE, 'latin1');
  await once(socket, 'data');
  // The connection is complete, so no other time limit will end it soon.
  socket.write('\0\0\0\x04\x01\0\0\0\0', 'latin1');
  assert.equal(server.connections, 1);
  below.write(Buffer.alloc(64, 7));
  await once(below, 'close');
  assert.equal(server.connections, 0);
});

test('new certificates are used for new connections, and open ones continue', async (context) => {
  const next = await TestAuthority.create();
  const renewed = await next.issue();
  const { port, runtime, listener, errors } = await startOwnServer(context, {}, { tls: pair });
  const clientOf = (ca: string) => {
    const tls = { ca, servername: 'localhost' };
    const client = new GrpcClient({ runtime, connector: socketConnector({ host: '127.0.0.1', port, tls }) });
    context.after(() => client.close());
    return client;
  };
  const before = clientOf(ca);
  await before.unary(echoMethod('Say'), Buffer.from('a'));
  assert.throws(() => listener.renewTls({ cert: renewed.cert, key: pair.key }));
  await clientOf(ca).unary(echoMethod('Say'), Buffer.from('b'));
  listener.renewTls(renewed);
  await clientOf(next.cert).unary(echoMethod('Say'), Buffer.from('c'));
  await before.unary(echoMethod('Say'), Buffer.from('d'));
  assert.deepEqual(errors, []);
  await assert.rejects(clientOf(ca).unary(echoMethod('Say'), Buffer.from('e')));
});
