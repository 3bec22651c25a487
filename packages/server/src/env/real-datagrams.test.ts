import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from '../testing/free-ports.js';
import type { Address, DatagramSocket } from './network.js';
import { createRealEnv } from './real-env.js';
import { silentLog } from './silent-log.js';

const { network } = createRealEnv({ log: silentLog });

/** A socket that returns its datagrams one by one. */
async function bind(host: string, port = 0) {
  const got: { readonly bytes: Uint8Array; readonly from: Address }[] = [];
  let notify = (): void => undefined;
  const socket = await network.bindDatagrams({ host, port }, (bytes, from) => {
    got.push({ bytes: Uint8Array.from(bytes), from });
    notify();
  });
  const next = async () => {
    while (got.length === 0) await new Promise<void>((resolve) => (notify = resolve));
    return got.shift();
  };
  return { socket, next };
}

function isIpv6Here(error: unknown): boolean {
  return !(error instanceof Error && 'code' in error && ['EADDRNOTAVAIL', 'EAFNOSUPPORT'].includes(`${error.code}`));
}

test('datagrams arrive complete and with their sender; TCP can use the same port number', async () => {
  // Not port 0: the system would choose a number that is free for UDP, and a TCP connection may have it.
  const [port] = await freePorts(1);
  const [a, b] = [await bind('127.0.0.1', port), await bind('127.0.0.1')];
  const listener = await network.listen(a.socket.address, () => undefined);
  assert.equal(listener.address.port, a.socket.address.port);
  const sent = new Uint8Array(9000).fill(7);
  a.socket.send(sent, b.socket.address);
  assert.deepEqual(await b.next(), { bytes: sent, from: a.socket.address });
  await assert.rejects(
    network.bindDatagrams(a.socket.address, () => undefined),
    { name: 'NetworkError', code: 'EADDRINUSE' },
  );
  await Promise.all([listener, a.socket, b.socket].map((each) => each.close()));
});

test('refused datagrams are counted; after the close nothing happens', async () => {
  const { socket } = await bind('127.0.0.1');
  socket.send(new Uint8Array(1), { host: '127.0.0.1', port: 0 });
  socket.send(new Uint8Array(70_000), socket.address);
  while (socket.unsent < 2) await new Promise(setImmediate);
  await Promise.all([socket.close(), socket.close()]);
  socket.send(new Uint8Array(1), socket.address);
  assert.equal(socket.unsent, 2);
});

test('a dual-stack socket shows IPv4 addresses as such, and can send to them', async (t) => {
  let both: { socket: DatagramSocket; next: () => Promise<unknown> };
  try {
    both = await bind('::');
  } catch (error) {
    if (isIpv6Here(error)) throw error;
    t.skip('no IPv6 on this machine');
    return;
  }
  const old = await bind('127.0.0.1');
  const { port } = both.socket.address;
  old.socket.send(Uint8Array.of(1), { host: '127.0.0.1', port });
  assert.deepEqual(await both.next(), { bytes: Uint8Array.of(1), from: old.socket.address });
  both.socket.send(Uint8Array.of(2), old.socket.address);
  assert.deepEqual(await old.next(), { bytes: Uint8Array.of(2), from: { host: '127.0.0.1', port } });
  await Promise.all([both.socket.close(), old.socket.close()]);
});
