/**
 * A node in a process with few file descriptors: it gets too many clients, then the rest of the process uses up all
 * descriptors, and the node continues to write. Prints the result as JSON. Argument: the data directory.
 */
import { closeSync, openSync } from 'node:fs';
import { once } from 'node:events';
import { connect } from 'node:net';
import process from 'node:process';
import { errorCode } from '../env/disk-failure.js';
import { silentLog } from '../env/silent-log.js';

// Node.js opens the modules of one import together, and unlike those of the package, these are not bundled.
await import('../service/operations/operations.js');
await import('../api/client-port.js');
await import('../node/membership.js');
const { startServer } = await import('../node/start.js');

const KIB = 1024;
const warnings: string[] = [];
const errors: string[] = [];
const log = {
  ...silentLog,
  warn: (message: string) => void warnings.push(message),
  error: (message: string) => void errors.push(message),
  child: () => log,
};
const limits = {
  walSegmentBytes: 64 * KIB,
  logRetainBytes: 64 * KIB,
  logRetainBytesNode: 64 * KIB,
  diskReserveBytes: 0,
};
const node = await startServer({ dataDir: process.argv[2] ?? '', clientAddress: '127.0.0.1:0', ...limits, log });
await node.ready();
const port = Number(node.clientAddress?.split(':').at(-1));

const held: number[] = [];
function takeAll(): void {
  try {
    for (;;) held.push(openSync('/dev/null', 'r'));
  } catch {
    // None is left.
  }
}

/** Whether the node accepts another client: it closes refused ones at once. */
async function isTaken(): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => undefined);
  socket.write('GET /livez HTTP/1.1\r\nHost: x\r\n\r\n');
  const answer = await Promise.race([once(socket, 'data').then(() => true), once(socket, 'close').then(() => false)]);
  socket.destroy();
  return answer;
}

const isTakenBefore = await isTaken();
let isTakenWithout = true;
// Files that the node writes after its start, and earlier connections, may still close and free a descriptor.
for (let attempt = 0; isTakenWithout && attempt < 50; attempt += 1) {
  takeAll();
  // For the client's own end.
  for (const descriptor of held.splice(0, 1)) closeSync(descriptor);
  try {
    isTakenWithout = await isTaken();
  } catch (error) {
    // One of those files was opened first, so the client had no descriptor.
    if (errorCode(error) !== 'EMFILE') throw error;
  }
}
takeAll();
const value = 'x'.repeat(8 * KIB);
for (let i = 0; i < 60; i += 1) await node.put(`key-${i}`, value);
for (const descriptor of held) closeSync(descriptor);
const isTakenAfter = await isTaken();
const { state } = node.status();
await node.close();
process.stdout.write(JSON.stringify({ isTakenBefore, isTakenWithout, isTakenAfter, state, warnings, errors }));
