/**
 * Counts the work of three nodes and their clients, which all run in this process. Arguments: a compiled checkout, and
 * a folder for data. Sends its parent the counts of each load.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { GCProfiler, getHeapStatistics, promiseHooks } from 'node:v8';
import { createSeededRandom } from '../../packages/server/dist/env/testing/seeded-random.js';
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';
import { Lockstep } from './lockstep.mjs';

const KEYS = 2_000;
const AT_ONCE = 100;
/** Long enough for flushes, and for leaders to send fewer heartbeats. */
const REST_MS = 10_000;
const [checkout, folder] = process.argv.slice(2);
const peerPorts = await freePorts(3);
const lockstep = await Lockstep.install();
process.once('disconnect', () => process.exit());

// Up to 0.6.0, it is called startNode.
const { startNode, startServer = startNode } = await importFrom('server', 'index.js');
const { createRealEnv } = await importFrom('server', 'real-env.js');
const { silentLog } = await importFrom('server', 'silent-log.js');
const { lmdbStoreKind } = await importFrom('server', 'lmdb-revision-store.js');
const { connect } = await importFrom('client', 'index.js');
const grpc = await importFrom('grpc', 'index.js');
const { kvMethods } = await import(pathToFileURL(join(checkout, 'packages/protocol/dist/kvorum/v1/kv.js')).href);

const nodes = await startNodes();
const loads = await connectLoads(nodes[0].clientAddress);
const counts = {};
// First calls also compile code, open sessions and fill caches.
for (const load of Object.values(loads)) await repeat(load);
for (const [name, load] of Object.entries(loads)) counts[name] = await countWork(load);
// Last, because a hook makes V8 use slower code for promises from then on.
for (const [name, load] of Object.entries(loads)) counts[name].promises = await countPromises(load);
process.send(counts, () => process.disconnect());

/** By its name alone, because files move between releases. */
function importFrom(name, file) {
  const dist = join(checkout, 'packages', name, 'dist');
  const path = readdirSync(dist, { recursive: true }).find((each) => basename(each) === file);
  if (path === undefined) throw new Error(`${dist} has no ${file}`);
  return import(pathToFileURL(join(dist, path)).href);
}

/** The first one leads. */
async function startNodes() {
  const peers = Object.fromEntries(peerPorts.map((port, at) => [at + 1, `127.0.0.1:${port}`]));
  const open = async (path) => lockstep.order(await lmdbStoreKind.open(path), ['commit']);
  const storeKind = lockstep.order({ ...lmdbStoreKind, open }, ['open', 'checkExisting']);
  const start = (nodeId) => {
    const env = { ...createRealEnv({ log: silentLog }), random: createSeededRandom(nodeId) };
    const options = { nodeId, peers, dataDir: join(folder, `${nodeId}`), clientAddress: '127.0.0.1:0' };
    return startServer(options, { env: { ...env, disk: orderedDisk(env.disk) }, storeKind });
  };
  const all = await lockstep.run(Promise.all([1, 2, 3].map(start)));
  await lockstep.pass(REST_MS);
  await lockstep.run(all[0].cluster.transferLeader(1));
  await lockstep.pass(REST_MS);
  return all;
}

function orderedDisk(disk) {
  const open = async (path, mode) =>
    lockstep.order(await disk.open(path, mode), ['size', 'read', 'write', 'truncate', 'sync', 'close']);
  const openLogWriter = async () => {
    const writer = await disk.openLogWriter();
    const append = writer.append.bind(writer);
    writer.append = (request, done) => lockstep.onDisk((finish) => append(request, finish), done);
    return lockstep.order(writer, ['openFile', 'closeFile']);
  };
  return lockstep.order({ ...disk, open, openLogWriter }, Object.keys(disk));
}

/** A load has `steps` steps, each of `size` calls, keys or seconds. */
async function connectLoads(address) {
  const [host, port] = address.split(':');
  const runtime = grpc.createRuntime(grpc.createRealClock());
  const plain = new grpc.GrpcClient({ runtime, connector: grpc.socketConnector({ host, port: Number(port) }) });
  const kv = await lockstep.run(connect(address));
  const value = Buffer.alloc(256, 1);
  const keys = Array.from({ length: KEYS }, (_, n) => `key/${String((n * 7_919) % KEYS).padStart(12, '0')}`);
  const requests = keys.map((key) => ({ key: Buffer.from(key), value }));
  const entries = keys.map((key) => [key, value]);
  const [set, get] = [kvMethods.set, kvMethods.get].map((method) => ({ ...method, response: grpc.bytesCodec }));
  let made = 0;
  const calls = (steps, size, call) => {
    const next = () => call(made++ % KEYS);
    return {
      steps,
      size,
      step: () => lockstep.run(size === 1 ? next() : Promise.all(Array.from({ length: size }, next))),
    };
  };
  return {
    'gRPC put, 100 at once': calls(40, AT_ONCE, (n) => plain.unary(set, requests[n])),
    'gRPC get, 100 at once': calls(40, AT_ONCE, (n) => plain.unary(get, requests[n])),
    'client set, alone': calls(200, 1, (n) => kv.set(keys[n], value)),
    'client get, alone': calls(200, 1, (n) => kv.get(keys[n])),
    'a key of 2,000 in setMany': { steps: 2, size: KEYS, step: () => lockstep.run(kv.setMany(entries)) },
    'a key of 2,000 in getMany': { steps: 2, size: KEYS, step: () => lockstep.run(kv.getMany(keys)) },
    'an idle second': { steps: 3, size: 10, step: () => lockstep.pass(10_000) },
  };
}

async function repeat({ steps, step }) {
  for (let done = 0; done < steps; done += 1) await step();
}

async function countWork(load) {
  await lockstep.pass(REST_MS);
  const framesBefore = await sentFrames();
  const callsBefore = systemCalls();
  const bytes = await allocatedBy(() => repeat(load));
  const calls = systemCalls() - callsBefore;
  const frames = (await sentFrames()) - framesBefore;
  const units = load.steps * load.size;
  return { bytes: bytes / units, systemCalls: calls / units, frames: frames / units };
}

async function countPromises(load) {
  await lockstep.pass(REST_MS);
  const steps = Math.ceil(load.steps / 5);
  const ownBefore = lockstep.promises;
  let promises = 0;
  const stop = promiseHooks.onInit(() => (promises += 1));
  await repeat({ ...load, steps });
  stop();
  return (promises - (lockstep.promises - ownBefore)) / (steps * load.size);
}

/** The growth of the heap, and what was collected meanwhile. */
async function allocatedBy(work) {
  globalThis.gc();
  const profiler = new GCProfiler();
  profiler.start();
  const before = getHeapStatistics().used_heap_size;
  await work();
  let bytes = getHeapStatistics().used_heap_size - before;
  for (const { beforeGC, afterGC } of profiler.stop().statistics)
    bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  return bytes;
}

/** Those of all threads that read or write. */
function systemCalls() {
  const [, reads, writes] = /syscr: (\d+)\nsyscw: (\d+)/.exec(readFileSync('/proc/self/io', 'latin1'));
  return Number(reads) + Number(writes);
}

async function sentFrames() {
  const texts = await lockstep.run(Promise.all(nodes.map((node) => node.metricsText())));
  return texts.reduce((sum, text) => sum + Number(/^kvorum_transport_sent_frames_total\S* (\d+)/m.exec(text)[1]), 0);
}
