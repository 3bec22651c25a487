/** Real nodes behind a NAT that can forget its connections. */
import { once } from 'node:events';
import { connect as dial, createServer, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { startServer } from '@kvorum/server';
import { freePorts } from '@kvorum/server/internal/testing/free-ports.js';
import { connect } from '../connect.js';

/** Starts nodes that clients reach only through the NAT. */
export async function behindNat(t: TestContext, size: number) {
  const ports = await freePorts(3 * size);
  const address = (kind: number, at: number): string => `127.0.0.1:${ports[kind * size + at]}`;
  const places = Array.from({ length: size }, (_, at) => at);
  const sockets: Socket[] = [];
  let forgotten = 0;
  for (const at of places) {
    const nat = createServer((near) => {
      const far = dial(ports[size + at] ?? 0, '127.0.0.1');
      const count = sockets.push(near, far);
      const carry = (from: Socket, to: Socket): void => {
        from.setNoDelay().on('data', (bytes) => count > forgotten && to.write(bytes));
        from.on('error', () => from.destroy()).on('close', () => count > forgotten && to.destroy());
      };
      carry(near, far);
      carry(far, near);
    });
    await once(nat.listen(ports[2 * size + at], '127.0.0.1'), 'listening');
    t.after(() => void nat.close());
  }
  const peers = Object.fromEntries(places.map((at) => [at + 1, address(0, at)]));
  const nodes = await Promise.all(
    places.map((at) => {
      const addresses = { clientAddress: address(1, at), advertiseClientAddress: address(2, at) };
      return startServer({ nodeId: at + 1, peers, storage: 'memory', ...addresses });
    }),
  );
  await Promise.all(nodes.map((node) => node.ready()));
  const client = await connect(address(2, 0));
  t.after(async () => {
    await client.close();
    for (const socket of sockets) socket.destroy();
    await Promise.all(nodes.map((node) => node.close()));
  });
  // So that there is a connection to each node.
  await client.set('k', 'before');
  for (let count = 0; count < 2 * size; count += 1) await client.get('k');
  const forget = (): void => {
    forgotten = sockets.length;
  };
  return { client, forget, connections: () => sockets.length / 2 };
}
