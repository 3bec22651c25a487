/**
 * A single node in a separate process: prints its client address, and ends with its standard input. Arguments: data
 * directory, and optionally `ack-before-sync`.
 */
import { startServer } from '../node/start.js';

const [dataDir = '', mutant] = process.argv.slice(2);
const options = { dataDir, clientAddress: '127.0.0.1:0', diskReserveBytes: 0, walSegmentBytes: 1 << 20 };
const node = await startServer(options, { testing: { ackBeforeSync: mutant === 'ack-before-sync' } });
await node.ready();
process.stdout.write(`${node.clientAddress ?? ''}\n`);
process.stdin.resume();
process.stdin.once('end', () => void node.close());
