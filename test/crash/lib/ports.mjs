/**
 * Peer ports for nodes that restart. They are below the range for outgoing connections: otherwise such a connection
 * could take the port while a node is down, and the node could not start again.
 */
import { createServer } from 'node:net';

const LOWEST = 15_000;
const HIGHEST = 29_000;

/** Finds free loopback ports. */
export async function freePeerPorts(count, chance) {
  const ports = new Set();
  while (ports.size < count) {
    const port = chance.integer(LOWEST, HIGHEST);
    if (await isFree(port)) ports.add(port);
  }
  return [...ports];
}

function isFree(port) {
  return new Promise((resolve) => {
    const server = createServer();
    server.on('error', () => resolve(false));
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => server.close(() => resolve(true)));
  });
}
