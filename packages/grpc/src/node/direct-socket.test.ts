import assert from 'node:assert/strict';
import { once } from 'node:events';
import net, { type AddressInfo, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { DirectSocket } from './direct-socket.js';
import { SocketConnection } from './socket-connection.js';

/** `before` gets the accepted socket before it is taken over. */
async function connected(t: TestContext, before?: (accepted: Socket, client: Socket) => Promise<void>) {
  const server = net.createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = net.connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [accepted] = (await once(server, 'connection')) as [Socket];
  await before?.(accepted, client);
  const direct = DirectSocket.takeOver(accepted);
  t.after(() => {
    client.destroy();
    direct.destroy();
    server.close();
  });
  assert.ok(direct instanceof DirectSocket, 'this version of Node.js has what a direct socket needs');
  return { server, client, direct };
}

/** No two of its blocks are equal, so lost, repeated and swapped bytes show. */
function numbered(byteCount: number): Buffer {
  return Buffer.from(Uint32Array.from({ length: byteCount / 4 }, (_, index) => index).buffer);
}

async function readAll(socket: Socket, onChunk?: () => void): Promise<Buffer> {
  const chunks: Buffer[] = [];
  socket.on('data', (chunk: Uint8Array) => {
    chunks.push(Buffer.from(chunk));
    onChunk?.();
  });
  await once(socket.resume(), 'end');
  return Buffer.concat(chunks);
}

test('bytes that were put back come first, and pauses lose nothing', async (t) => {
  const sent = numbered(2 << 20);
  const { client, direct } = await connected(t, async (accepted, sender) => {
    sender.write(sent.subarray(0, 100_000));
    await once(accepted, 'readable');
  });
  client.end(sent.subarray(100_000));
  let chunks = 0;
  const received = await readAll(direct, () => {
    chunks += 1;
    if (chunks % 3 !== 0) return;
    direct.pause();
    setImmediate(() => direct.resume());
  });
  assert.ok(received.equals(sent));
});

test('all chunks that were put back are moved', async (t) => {
  const { client, direct } = await connected(t, async (accepted) => {
    for (const text of ['c', 'b', 'a']) accepted.unshift(Buffer.from(text));
  });
  client.end('d');
  assert.equal(String(await readAll(direct)), 'abcd');
});

test('what the system does not take at once is queued in order', async (t) => {
  const { client, direct } = await connected(t);
  const sent = numbered(1 << 20);
  assert.equal(direct.send(sent.subarray(0, 8)), true);
  assert.equal(direct.writableLength, 0);
  const parts = [sent.subarray(0, 8)];
  while (direct.writableLength < 3 * sent.length) {
    direct.send(sent);
    parts.push(sent);
  }
  assert.equal(direct.send(sent.subarray(0, 8)), false);
  direct.once('drain', () => direct.end());
  assert.ok((await readAll(client)).equals(Buffer.concat([...parts, sent.subarray(0, 8)])));
});

test('a write to a lost connection is an error event, and none follows the close', async (t) => {
  const { client, direct } = await connected(t);
  direct.pause();
  client.resetAndDestroy();
  await once(client, 'close');
  const failed = once(direct, 'error') as Promise<[NodeJS.ErrnoException]>;
  const closed = new Promise((resolve) => direct.once('close', resolve));
  while (direct.writable) direct.send(new Uint8Array(1));
  assert.match((await failed)[0].code ?? '', /^(EPIPE|ECONNRESET)$/);
  await closed;
  // Another connection may have the descriptor by now.
  const next = await connected(t);
  direct.send(Buffer.from('lost'));
  next.direct.end('own');
  assert.equal(String(await readAll(next.client)), 'own');
});

test('the server counts the connection until it is closed', async (t) => {
  const { server, direct } = await connected(t);
  const count = () => new Promise((resolve) => server.getConnections((_, open) => resolve(open)));
  assert.equal(await count(), 1);
  await once(direct.destroy(), 'close');
  assert.equal(await count(), 0);
});

test('a connection passes on Buffers that later reads do not change', async (t) => {
  const { client, direct } = await connected(t);
  const chunks: Uint8Array[] = [];
  await new Promise<void>((onEnd) => {
    const onData = (chunk: Uint8Array): void => void (chunks.push(chunk) === 1 && client.end('other'));
    new SocketConnection(direct).handler = { onData, onEnd, onDrain() {}, onClose() {} };
    client.write('first');
  });
  assert.deepEqual(chunks, [Buffer.from('first'), Buffer.from('other')]);
});
