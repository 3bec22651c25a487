// Events to 1,000 watchers through etcd's API: one node of kvorum beside one of etcd, if Go can build that. Both get
// the same writes of 256 bytes, and a run ends when every watcher has every event.
// etcd does not sync its writes here. To give kvorum the same, set KVORUM_BENCH_DIR=/dev/shm.
import { setTimeout as sleep } from 'node:timers/promises';
import { createRealClock, createRuntime, GrpcClient, socketConnector } from '../packages/grpc/dist/index.js';
import { kvMethods } from '../packages/protocol/dist/etcd/kv.js';
import { watchMethods } from '../packages/protocol/dist/etcd/watch.js';
import { prepareEtcd, startEtcd } from '../test/oracles/etcd/server.mjs';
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
  const runtime = createRuntime(createRealClock());
  const connect = () => new GrpcClient({ runtime, connector: socketConnector({ host: '127.0.0.1', port }) });
  const [writer, ...clients] = Array.from({ length: 1 + connections }, connect);
  const each = WATCHERS / streams;
  const creates = Array(each).fill({ createRequest: { key: Buffer.from('w/'), rangeEnd: Buffer.from('w0') } });
  const method = { ...watchMethods.watch, response: { decode: countEvents } };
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

await inScratch(async (folder) => {
  const { program, problem } = await prepareEtcd();
  if (problem !== undefined) console.log(`without etcd: ${problem}`);
  const cluster = await startCluster(folder, 1);
  const etcd = program && (await startEtcd(program, `${folder}/etcd`));
  try {
    const { port, child } = await cluster.leader();
    const kvorum = { port, pid: child.pid };
    await measure(kvorum, { ...CASES[0], puts: 100 });
    for (const load of CASES) {
      const ours = await measure(kvorum, load);
      figure(`${load.name}: events`, ours.rate, '/s');
      figure(`${load.name}: CPU of the node per event`, ours.cpu, 'µs');
      if (etcd === undefined) continue;
      const theirs = await measure(etcd, load);
      figure(`${load.name}: events, compared with etcd`, ours.rate / theirs.rate, 'times', { least: 1.5 });
      figure(`${load.name}: etcd's CPU per event`, theirs.cpu, 'µs');
    }
  } finally {
    await Promise.all([cluster.close(), etcd?.close()]);
  }
});
