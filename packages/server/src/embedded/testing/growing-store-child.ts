/**
 * An application that writes to its embedded node until the node fails, and then goes on. Arguments: the data
 * directory, and the bytes of a value. It prints a line of JSON with the failure and the acknowledged writes.
 */
import process from 'node:process';
import { NodeFailedError } from '../../node/errors.js';
import { startNode } from '../node.js';

/** Far more than the test lets a file grow to. */
const BYTES_MAX = 64 * 2 ** 20;
const ROUND_BYTES = 3 * 2 ** 20;

const [dataDir = '', size] = process.argv.slice(2);
const valueBytes = Number(size);
// The log's files stay small, so that only the store reaches the limit.
const node = await startNode({ dataDir, clientAddress: 'off', diskReserveBytes: 0, walSegmentBytes: 2 ** 20 });
let written = 0;

async function writeUntilFailure(): Promise<void> {
  while (written * valueBytes < BYTES_MAX) {
    const write = (_: unknown, at: number) => node.set(`${written + at}`, new Uint8Array(valueBytes));
    const round = await Promise.all(Array.from({ length: Math.ceil(ROUND_BYTES / valueBytes) }, write));
    written += round.length;
    // A backup first writes the records to the store.
    for await (const _ of (await node.kv.backup()).chunks);
  }
}

const [writing, closing] = await Promise.allSettled([writeUntilFailure().then(() => node.close()), node.closed]);
const failure: unknown = closing.status === 'rejected' ? closing.reason : undefined;
const told = failure instanceof NodeFailedError ? { kind: failure.kind, message: failure.message } : {};
process.stdout.write(`${JSON.stringify({ ...told, writing: writing.status, written })}\n`);
