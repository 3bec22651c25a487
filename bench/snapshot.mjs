/**
 * How much a node that needs a snapshot slows down the others. Of three nodes, one is stopped while the others store 1
 * GB. Then it starts again and gets a snapshot. Puts run at a fixed rate, before and during that. All nodes share the
 * machine's cores and disk, so each is also slowed down by what the new one writes.
 * `node bench/snapshot.mjs [megabytes] [bytes per second]`; build first. Without the second argument the option's
 * default is used.
 */
import {
  bytesCodec,
  createRealClock,
  createRuntime,
  GrpcClient,
  socketConnector,
} from '../packages/grpc/dist/index.js';
import { encodeBatchRequest } from '../packages/protocol/dist/kvorum/v1/batch.js';
import { encodeSetRequest } from '../packages/protocol/dist/kvorum/v1/write.js';
import { ask, startCluster } from './lib/node-processes.mjs';
import { latencySummary, openLoop } from './lib/open-loop.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const MEGABYTES = Number(process.argv[2] ?? 1_000);
const RATE = 500;
const ROUND_SECONDS = 5;
const VALUE_BYTES = 10_000;
const options = process.argv[3] === undefined ? {} : { snapshotBytesPerSecond: Number(process.argv[3]) };

await inScratch(async (folder) => {
  const cluster = await startCluster(folder, 3, options);
  try {
    await measure(cluster);
  } finally {
    await cluster.close();
  }
});

async function measure(cluster) {
  const leader = await cluster.leader();
  const away = [1, 2, 3].find((id) => id !== leader.id);
  await cluster.stop(away);
  const runtime = createRuntime(createRealClock());
  const client = new GrpcClient({ runtime, connector: socketConnector({ host: '127.0.0.1', port: leader.port }) });
  await fill(client);
  // Lets the nodes finish background work from storing the data.
  for (let round = 0; round < 3; round += 1) await puts(client);
  await ask(leader.child, 'begin');
  const before = [...(await puts(client)), ...(await puts(client))];
  const { delay: quietLoop } = await ask(leader.child, 'end');
  await ask(leader.child, 'begin');
  const startMs = performance.now();
  const { port } = await cluster.startAgain(away);
  let seconds;
  const catchingUp = hasLast(port).then(() => {
    seconds = (performance.now() - startMs) / 1000;
  });
  const meanwhile = [];
  while (seconds === undefined) meanwhile.push(...(await puts(client)));
  await catchingUp;
  const { delay: busyLoop } = await ask(leader.child, 'end');
  await client.close();
  const [quiet, busy] = [before, meanwhile].map(latencySummary);
  const name = `a node fetches ${MEGABYTES} MB`;
  figure(`${name}: time until it has all data`, seconds, 's');
  figure(`${name}: the leader's loop delay by its own work, p99.9 before`, quietLoop.p999Ms, 'ms');
  figure(`${name}: the leader's loop delay by its own work, p99.9 during it`, busyLoop.p999Ms, 'ms');
  figure(`${name}: put at ${RATE}/s, latency p99 before`, quiet.p99Ms, 'ms');
  figure(`${name}: put at ${RATE}/s, latency p99 during it`, busy.p99Ms, 'ms');
  figure(`${name}: p99 during it / before`, busy.p99Ms / quiet.p99Ms, '×', { most: 2 });
}

async function puts(client) {
  const value = Buffer.alloc(256, 'p');
  const send = (n) => client.unary(method('Set'), encodeSetRequest({ key: Buffer.from(`p/${n}`), value }));
  return (await openLoop({ rate: RATE, count: RATE * ROUND_SECONDS, send })).latenciesMs;
}

async function fill(client) {
  const count = (MEGABYTES * 1e6) / VALUE_BYTES;
  const value = Buffer.alloc(VALUE_BYTES, 'v');
  let next = 0;
  const work = async () => {
    while (next < count) {
      const first = next;
      next += 50;
      const operations = Array.from({ length: 50 }, (_, at) => ({
        set: { key: Buffer.from(`k/${first + at}`), value },
      }));
      await client.unary(method('Batch'), encodeBatchRequest({ operations }));
    }
  };
  await Promise.all([work(), work()]);
  await client.unary(method('Set'), encodeSetRequest({ key: Buffer.from('last'), value: Buffer.from('1') }));
}

/** Resolves when the node has the key that was written last. */
async function hasLast(port) {
  for (;;) {
    const { status } = await fetch(`http://127.0.0.1:${port}/kv/last?serializable`);
    if (status === 200) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

function method(name) {
  return { path: `/kvorum.v1.KV/${name}`, request: bytesCodec, response: bytesCodec };
}
