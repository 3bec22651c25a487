/**
 * The cost of `--audit writes`: the CPU time of `kvorum serve` per put, with and without it, in alternating runs. Data
 * and log are in files. `node bench/audit.mjs [--rounds 9] [--nodes 1] [--only batches]`; build first. One node
 * is the worst case, because only the node that a put arrives at logs it.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { connect } from '../lib/client.js';
import {
  bytesCodec,
  createRealClock,
  createRuntime,
  GrpcClient,
  socketConnector,
} from '../packages/grpc/dist/index.js';
import { encodeSetRequest } from '../packages/protocol/dist/kvorum/v1/write.js';
import { freePorts } from '../packages/server/dist/testing/free-ports.js';
import { cpuMicrosOf } from './lib/node-processes.mjs';
import { figure, median } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const BIN = fileURLToPath(new URL('../lib/bin.js', import.meta.url));
const SET = { path: '/kvorum.v1.KV/Set', request: bytesCodec, response: bytesCodec };
const KEYS = 10_000;
const value = new Uint8Array(256).fill(0x76);
const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '9' },
    nodes: { type: 'string', default: '1' },
    only: { type: 'string', default: '' },
  },
});
const [rounds, size] = [Number(values.rounds), Number(values.nodes)];

const single = ({ grpc }, key) => grpc.unary(SET, encodeSetRequest({ key: Buffer.from(key), value }));
const loads = [
  { name: 'one at a time', puts: 1_500, atOnce: 1, put: single },
  { name: '100 calls at a time', puts: 25_000, atOnce: 100, put: single },
  { name: 'batches of kvorum/client', puts: 60_000, atOnce: 1_000, put: ({ kv }, key) => kv.set(key, value) },
].filter(({ name }) => name.includes(values.only));

const children = [];
process.once('exit', () => children.map((child) => child.kill('SIGKILL')));

await inScratch(async (folder) => {
  const [off, writes] = [await start(folder, 'off'), await start(folder, 'writes')];
  for (const load of loads) {
    const micros = new Map([off, writes].map((cluster) => [cluster, []]));
    // The first round warms up.
    for (let round = -1; round < rounds; round += 1)
      for (const cluster of round % 2 === 0 ? [off, writes] : [writes, off]) {
        const used = await measure(cluster, load);
        if (round >= 0) micros.get(cluster).push(used);
      }
    const more = micros.get(writes).map((used, round) => 100 * (used / micros.get(off)[round] - 1));
    figure(`put, ${load.name}, audit off`, median(micros.get(off)), 'µs CPU');
    figure(`put, ${load.name}, audit writes`, median(micros.get(writes)), 'µs CPU');
    figure(`put, ${load.name}: cost of the audit, median of ${rounds} pairs`, median(more), '%', { most: 15 });
  }
  await Promise.all([off.close(), writes.close()]);
  const puts = (rounds + 1) * loads.reduce((sum, load) => sum + load.puts, 0);
  const lines = writes.logs.reduce((sum, log) => sum + countIn(readFileSync(log), '"operation":"put"'), 0);
  if (lines < puts) throw new Error(`the log has ${lines} lines for ${puts} puts`);
  figure('audit line', writes.logs.reduce((sum, log) => sum + statSync(log).size, 0) / lines, 'bytes');
});

async function start(folder, audit) {
  const ports = await freePorts(2 * size);
  const ids = Array.from({ length: size }, (_, at) => at + 1);
  const peers = ids.map((id) => `${id}=127.0.0.1:${ports[size + id - 1]}`).join();
  const logs = ids.map((id) => join(folder, `${audit}-${id}.log`));
  const nodes = ids.map((id) => {
    const log = openSync(logs[id - 1], 'a');
    const where = ['--data-dir', join(folder, `${audit}-${id}`), '--client-address', `127.0.0.1:${ports[id - 1]}`];
    const args = [BIN, 'serve', '--audit', audit, '--node-id', String(id), '--peers', peers, ...where];
    const child = spawn(process.execPath, args, { env: {}, stdio: ['ignore', 'ignore', log] });
    closeSync(log);
    return child;
  });
  children.push(...nodes);
  const kv = await connect(`127.0.0.1:${ports[0]}`, { connectTimeoutMs: 60_000, timeoutMs: 60_000 });
  await kv.set('ready', '');
  const connector = socketConnector({ host: '127.0.0.1', port: await leaderOf(ports.slice(0, size)) });
  const grpc = new GrpcClient({ runtime: createRuntime(createRealClock()), connector });
  const close = async () => {
    await grpc.destroy();
    await kv.close();
    for (const child of nodes) child.kill();
    await Promise.all(nodes.map((child) => once(child, 'exit')));
  };
  return { kv, grpc, logs, close, cpuMicros: () => nodes.reduce((sum, { pid }) => sum + cpuMicrosOf(pid), 0) };
}

async function leaderOf(ports) {
  for (const port of ports) {
    const { shards } = await (await fetch(`http://127.0.0.1:${port}/health`)).json();
    if (shards.some(({ keyspace, role }) => keyspace === 'default' && role === 'leader')) return port;
  }
  throw new Error('there is no leader');
}

async function measure(cluster, { puts, atOnce, put }) {
  const before = cluster.cpuMicros();
  let sent = 0;
  const send = async () => {
    while (sent < puts) await put(cluster, `customers/${String(sent++ % KEYS).padStart(8, '0')}`);
  };
  await Promise.all(Array.from({ length: atOnce }, send));
  return (cluster.cpuMicros() - before) / puts;
}

function countIn(bytes, text) {
  let count = 0;
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) count += 1;
  return count;
}
