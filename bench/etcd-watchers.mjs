// Events to 1,000 watchers through etcd's API: one node of kvorum beside one of etcd, if Go can build that. Both get
// the same writes of 256 bytes, and a run ends when every watcher has every event. Then both open 5,000 watches.
// etcd does not sync its writes here. To give kvorum the same, set KVORUM_BENCH_DIR=/dev/shm.
import { setTimeout as sleep } from 'node:timers/promises';
import { createRealClock, createRuntime, GrpcClient, socketConnector } from '../packages/grpc/dist/index.js';
import { kvMethods } from '../packages/protocol/dist/etcd/kv.js';
import { watchMethods } from '../packages/protocol/dist/etcd/watch.js';
import { prepareEtcd, startEtcd } from '../test/oracles/etcd/server.mjs';
import { medians, quotient, table } from './lib/comparison.mjs';
import { cpuMicrosOf, startCluster } from './lib/node-processes.mjs';
import { figure } from './lib/report.mjs';
import { inScratch } from './lib/scratch.mjs';

const WATCHERS = 1_000;
const EVENTS_TAG = 11 * 8 + 2;
/** With `isInStep`, the writer waits until all watchers have its event. */
const CASES = [
  { name: 'one stream, in step', connections: 1, streams: 1, writers: 1, puts: 200, isInStep: true },
  { name: 'one stream, 1 writer', connections: 1, streams: 1, writers: 1, puts: 500 },
  { name: 'one stream, 16 writers', connections: 1, streams: 1, writers: 16, puts: 1_600 },
  { name: '100 connections, in step', connections: 100, streams: WATCHERS, writers: 1, puts: 200, isInStep: true },
  { name: '100 connections, 1 writer', connections: 100, streams: WATCHERS, writers: 1, puts: 500 },
  { name: '100 connections, 16 writers', connections: 100, streams: WATCHERS, writers: 16, puts: 1_600 },
];

const OPENED = 5_000;
/** Each watch has its own key. With `missed`, all resume before that many writes, which concern one watch each. */
const OPENINGS = [
  { name: 'open on one stream', connections: 1, streams: 1, missed: 0 },
  { name: 'resume on one stream', connections: 1, streams: 1, missed: 1_000 },
  { name: 'open on 5,000 streams', connections: 100, streams: OPENED, missed: 0 },
  { name: 'resume on 5,000 streams', connections: 100, streams: OPENED, missed: 1_000 },
];
const ROUNDS = 3;

const runtime = createRuntime(createRealClock());
const method = { ...watchMethods.watch, response: { decode: countEvents } };

function connect(port, count) {
  const connector = socketConnector({ host: '127.0.0.1', port });
  return Array.from({ length: count }, () => new GrpcClient({ runtime, connector }));
}

/** Only counts the events of a response, so that the load costs less than the servers. */
function countEvents(bytes) {
  let [at, count] = [0, 0];
  const varint = () => {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      value += (bytes[at] & 127) * scale;
      if (bytes[at++] < 128) return value;
    }
  };
  while (at < bytes.length) {
    const [tag, value] = [varint(), varint()];
    if (tag % 8 === 2) at += value;
    if (tag === EVENTS_TAG) count += 1;
  }
  return count;
}

async function measure({ port, pid }, { connections, streams, writers, puts, isInStep }) {
  const [writer, ...clients] = connect(port, 1 + connections);
  const each = WATCHERS / streams;
  const creates = Array(each).fill({ createRequest: { key: Buffer.from('w/'), rangeEnd: Buffer.from('w0') } });
  const all = Array.from({ length: streams }, (_, at) => clients[at % connections].bidi(method, creates));
  for (const responses of all) for (let created = 0; created < each; created += 1) await responses.next();
  // Until now, etcd may serve new watchers by a slower path.
  await sleep(300);
  const read = async (responses, count) => {
    for (let left = each * count; left > 0; ) {
      left -= (await responses.next()).value;
      for (const events of responses.takeWaiting()) left -= events;
    }
  };
  const write = async (number, count) => {
    const request = { key: Buffer.from(`w/${number}`), value: Buffer.alloc(256) };
    for (let done = 0; done < count; done += 1) await writer.unary(kvMethods.put, request);
  };
  const [startMs, startMicros] = [performance.now(), cpuMicrosOf(pid)];
  for (let done = 0, step = isInStep ? 1 : puts; done < puts; done += step) {
    const written = Array.from({ length: writers }, (_, number) => write(number, step / writers));
    await Promise.all([...written, ...all.map((responses) => read(responses, step))]);
  }
  const events = WATCHERS * puts;
  const result = {
    rate: (events * 1000) / (performance.now() - startMs),
    cpu: (cpuMicrosOf(pid) - startMicros) / events,
  };
  await Promise.all([writer, ...clients].map((client) => client.destroy()));
  return result;
}

/** The server's CPU for one watch, until all are confirmed and have the events that they missed. */
async function measureOpening({ port, pid }, { connections, streams, missed }) {
  const clients = connect(port, connections);
  const keyOf = (number) => Buffer.from(`/registry/configmaps/default/${number}`);
  const put = (client, key) => client.unary(kvMethods.put, { key, value: Buffer.alloc(256) });
  const first = await Promise.all(clients.map((client) => put(client, keyOf('other'))));
  const startRevision = missed === 0 ? 0 : first[0].header.revision;
  await Promise.all(Array.from({ length: missed }, (_, number) => put(clients[0], keyOf(number))));
  // The server may still be storing these writes, or closing the watches of the last round.
  await sleep(300);
  const each = OPENED / streams;
  const open = async (_, stream) => {
    const numbers = Array.from({ length: each }, (_, at) => stream * each + at);
    const creates = numbers.map((number) => ({ createRequest: { key: keyOf(number), startRevision } }));
    const responses = clients[stream % connections].bidi(method, creates);
    const expected = each + numbers.filter((number) => number < missed).length;
    for (let count = 0; count < expected; count += 1) await responses.next();
  };
  const startMicros = cpuMicrosOf(pid);
  await Promise.all(Array.from({ length: streams }, open));
  // etcd reads the history for new watchers every 100 ms.
  await sleep(150);
  const cpu = (cpuMicrosOf(pid) - startMicros) / OPENED;
  await Promise.all(clients.map((client) => client.destroy()));
  return cpu;
}

/** For each server, its results of `rounds` rounds. They take turns, so that a slow minute of the machine hits both. */
async function inTurns(servers, rounds, measureOne) {
  const results = servers.map(() => []);
  for (let round = 0; round < rounds; round += 1)
    for (const [at, server] of servers.entries()) results[at].push(await measureOne(server));
  return results;
}

async function compareEvents(servers) {
  const rows = [];
  await inTurns(servers, 1, (server) => measure(server, { ...CASES[0], puts: 100 }));
  for (const load of CASES) {
    const [ours, theirs] = (await inTurns(servers, ROUNDS, (server) => measure(server, load))).map(medians);
    figure(`${load.name}: events, compared with etcd`, ours.rate / theirs.rate, 'times', { least: 1.5 });
    rows.push([load.name, quotient(ours.rate, theirs.rate), quotient(ours.cpu, theirs.cpu)]);
  }
  return table(['1,000 watchers of one prefix', 'events per second', 'CPU per event, µs'], rows);
}

/** The first round includes the work of V8's compiler. */
async function compareOpenings(servers) {
  const rows = [];
  for (const load of OPENINGS) {
    const results = await inTurns(servers, 1 + ROUNDS, (server) => measureOpening(server, load));
    const [ours, theirs] = results.map(([first, ...later]) => ({ first, later: medians(later) }));
    for (const [round, cpu] of Object.entries(ours))
      figure(`${load.name}, ${round}: CPU, compared with etcd`, cpu / theirs[round], 'times', { most: 1.5 });
    rows.push([load.name, quotient(ours.first, theirs.first), quotient(ours.later, theirs.later)]);
  }
  return table(['5,000 watches of one key each', 'first round, µs', 'later rounds, µs'], rows);
}

async function compare(program, folder) {
  const cluster = await startCluster(folder, 1);
  let etcd;
  try {
    etcd = await startEtcd(program, `${folder}/etcd`);
    const { port, child } = await cluster.leader();
    const servers = [{ port, pid: child.pid }, etcd];
    const tables = [await compareEvents(servers), await compareOpenings(servers)];
    console.log(`\nkvorum / etcd, medians of ${ROUNDS} rounds:\n\n${tables.join('\n\n')}\n`);
  } finally {
    await Promise.all([cluster.close(), etcd?.close()]);
  }
}

const { program, problem } = await prepareEtcd();
if (problem === undefined) await inScratch((folder) => compare(program, folder));
else console.log(`       skipped: ${problem}`);
