/**
 * A port that neither answers nor refuses, like behind a firewall that drops packets: its queue of connections is
 * always full.
 */
import { connect, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { Worker } from 'node:worker_threads';

/** Listens, prints its port, and never accepts a connection, because its thread sleeps. */
const SCRIPT = `
const { parentPort, workerData } = require('node:worker_threads');
const server = require('node:net').createServer().listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
  parentPort.postMessage(server.address().port);
  setImmediate(() => Atomics.wait(new Int32Array(workerData), 0, 0));
});`;

/** More than the system's queue takes for a backlog of 1. */
const CONNECTIONS = 4;

/** For the duration of the test. Linux only: elsewhere a full queue may refuse. */
export async function silentPort(t: TestContext): Promise<number> {
  const awake = new SharedArrayBuffer(4);
  const worker = new Worker(SCRIPT, { eval: true, workerData: awake });
  const port = await new Promise<number>((resolve, reject) => {
    worker.once('message', resolve);
    worker.once('error', reject);
  });
  const sockets: Socket[] = [];
  for (let at = 0; at < CONNECTIONS; at += 1) {
    const socket = connect({ host: '127.0.0.1', port });
    socket.on('error', () => undefined);
    sockets.push(socket);
  }
  t.after(async () => {
    for (const socket of sockets) socket.destroy();
    await worker.terminate();
  });
  return port;
}
