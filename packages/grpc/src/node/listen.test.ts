import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import { networkInterfaces } from 'node:os';
import { test } from 'node:test';
import { listenOn } from './listen.js';

const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'));
const loopbacks = hasIpv6 ? ['127.0.0.1', '::1'] : ['127.0.0.1'];

async function answerFrom(host: string, port: number): Promise<string> {
  const socket = connect({ host, port });
  const [bytes] = (await once(socket, 'data')) as [Buffer];
  return bytes.toString();
}

const greeter = (): Server => createServer((socket) => socket.end('hello'));

test('a server on localhost has the same port on both loopback addresses, and frees both', async () => {
  const listening = await listenOn(greeter(), { host: 'localhost', port: 0 }, {});
  const { host, port } = listening;
  assert.equal(host, hasIpv6 ? 'localhost' : '127.0.0.1');
  for (const address of [...loopbacks, 'localhost']) assert.equal(await answerFrom(address, port), 'hello', address);
  await assert.rejects(listenOn(greeter(), { host: 'localhost', port }, {}), { code: 'EADDRINUSE' });
  listening.close();
  for (const address of loopbacks) {
    const again = await listenOn(greeter(), { host: address, port }, {});
    assert.deepEqual([again.host, again.port], [address, port]);
    again.close();
  }
});

test('a port is not used if another process has it on one of the two addresses', {
  skip: !hasIpv6 && 'no IPv6 on this machine',
}, async () => {
  for (const address of loopbacks) {
    const other = await listenOn(greeter(), { host: address, port: 0 }, {});
    const { port } = other;
    await assert.rejects(listenOn(greeter(), { host: 'localhost', port }, {}), { code: 'EADDRINUSE' }, address);
    // The failed attempt keeps no address.
    const free = loopbacks.find((each) => each !== address) ?? '';
    (await listenOn(greeter(), { host: free, port }, {})).close();
    other.close();
  }
});
