// The CPU that verifying a record takes, as a part of a node's CPU for a get over gRPC. The client has its own process.
// `node bench/checksums.mjs`; build first.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '../packages/client/dist/index.js';
import { verifyContent } from '../packages/core/dist/kv/record-checksums.js';
import { startNode } from '../packages/server/dist/node/start.js';
import { bestOf, usedBy } from './lib/cpu.mjs';
import { figure } from './lib/report.mjs';

const IN_FLIGHT = 50;
const ROUNDS = 3;
/** Bytes of the value, and gets of a round. */
const SIZES = [
  [256, 30_000],
  [4096, 10_000],
  [65_536, 1_500],
];

async function sendGets(address) {
  const kv = await connect(address);
  process.on('message', async (gets) => {
    const reader = async () => {
      for (let n = 0; n < gets / IN_FLIGHT; n += 1) await kv.get('key');
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, reader));
    process.send('done');
  });
  process.once('disconnect', () => kv.close());
  process.send('ready');
}

async function measure(node, replica, client, [bytes, gets]) {
  const { revision } = await node.put('key', 'x'.repeat(bytes));
  await replica.state.flush();
  // Only records from the store are verified.
  replica.machine.limitRing(Number.POSITIVE_INFINITY, 0);
  let getMicros = Number.POSITIVE_INFINITY;
  for (let round = 0; round < ROUNDS; round += 1) {
    client.send(gets);
    getMicros = Math.min(getMicros, (await usedBy(() => once(client, 'message'))).all / gets);
  }
  const record = replica.state.store.store.get(revision, 0);
  const verifyMicros = bestOf(ROUNDS, gets * 10, () => {
    for (let n = 0; n < gets * 10; n += 1) verifyContent(revision, 0, record);
  });
  figure(`get of ${bytes} bytes from the store, ${IN_FLIGHT} in flight`, getMicros, 'µs');
  figure('  of which the checksum', (100 * verifyMicros) / getMicros, '%', { most: 5 });
}

if (process.argv[2] === 'client') await sendGets(process.argv[3]);
else {
  const dataDir = mkdtempSync(join(tmpdir(), 'kvorum-bench-'));
  let loop;
  const node = await startNode({ dataDir, clientAddress: '127.0.0.1:0' }, { inspect: (opened) => (loop = opened) });
  await node.ready();
  const client = fork(import.meta.filename, ['client', node.clientAddress], { execArgv: [] });
  try {
    await once(client, 'message');
    for (const size of SIZES) await measure(node, loop.shard(1), client, size);
  } finally {
    client.disconnect();
    await node.close();
    rmSync(dataDir, { recursive: true });
  }
}
