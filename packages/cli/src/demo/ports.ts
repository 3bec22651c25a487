/** Checks that all ports are free before any node starts, so that the error can name the port and its option. */
import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { CommandError } from '../command-error.js';
import { type NodePlace, nodeName } from './plan.js';

const RETRY_MS = 100;

/** Throws a {@link CommandError} for the first port in use. Waits up to `patienceMs` for ports to become free. */
export async function requireFreePorts(nodes: readonly NodePlace[], patienceMs: number): Promise<void> {
  const wanted = nodes.flatMap(({ nodeId, port, peerPort, gossipPort }) => [
    { port, what: `HTTP port of ${nodeName(nodeId)}`, flag: '--port', isGossip: false },
    { port: peerPort, what: `peer port of ${nodeName(nodeId)}`, flag: '--peer-port', isGossip: false },
    ...(gossipPort === undefined
      ? []
      : [{ port: gossipPort, what: `gossip port of ${nodeName(nodeId)}`, flag: '--gossip-port', isGossip: true }]),
  ]);
  let waitedMs = 0;
  for (const { port, what, flag, isGossip } of wanted) {
    while (!((await isFree(port)) && (!isGossip || (await isFreeForPackets(port))))) {
      if (waitedMs >= patienceMs) {
        throw new CommandError('cannotStart', `port ${port} (${what}) is in use by another program`, {
          code: 'EADDRINUSE',
          hint: `Stop that program, or choose other ports with ${flag}.`,
          fields: { option: flag.slice(2), port },
        });
      }
      await sleep(RETRY_MS);
      waitedMs += RETRY_MS;
    }
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.on('error', () => resolve(false));
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => server.close(() => resolve(true)));
  });
}

function isFreeForPackets(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4');
    socket.on('error', () => resolve(false));
    socket.bind({ port, address: '127.0.0.1', exclusive: true }, () => socket.close(() => resolve(true)));
  });
}
