/** What the benches of keyspaces and shards share: a cluster with a client, its routes for operators, and its CPU. */
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../packages/client/dist/index.js';
import { startCluster } from './node-processes.mjs';
import { inScratch } from './scratch.mjs';

/** Long, because the machine may be busy with other work. */
const PATIENCE_MS = 60_000;

export const VALUE = new Uint8Array(256).fill(0x76);
export const KEY_BYTES = 8;

export function keyOf(n) {
  return String(n).padStart(KEY_BYTES, '0');
}

/** Runs `work({ cluster, client, folder })` on a new cluster, and always stops it. */
export function withCluster(size, work) {
  return inScratch(async (folder) => {
    const cluster = await startCluster(folder, size);
    try {
      await cluster.leader();
      const addresses = cluster.ports.map((port) => `127.0.0.1:${port}`);
      const client = await connect(addresses, { timeoutMs: PATIENCE_MS });
      return await work({ cluster, client, folder }).finally(() => client.close());
    } finally {
      await cluster.close();
    }
  });
}

/** The body of a successful response. */
export async function request({ port }, method, path) {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { method });
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
  return text;
}

/** The shards of a keyspace, once no move is left and its leaders are spread evenly over the nodes. */
export async function settled({ nodes }, name) {
  const untilMs = performance.now() + PATIENCE_MS;
  for (;;) {
    const text = await request(nodes[0], 'GET', `/keyspaces/${name}`);
    const { movesLeft, shards } = JSON.parse(text);
    const counts = nodes.map(({ id }) => shards.filter(({ leader }) => leader === id).length);
    const isLed = shards.every(({ leader }) => leader !== null) && Math.max(...counts) - Math.min(...counts) <= 1;
    if (movesLeft === 0 && isLed) return shards;
    if (performance.now() > untilMs) throw new Error(`not settled after ${PATIENCE_MS} ms: ${text}`);
    await sleep(250);
  }
}

/** Calls `call(n)` for each n below `count`, with this many calls in flight. */
export async function closedLoop(count, inFlight, call) {
  let next = 0;
  const caller = async () => {
    while (next < count) await call(next++);
  };
  await Promise.all(Array.from({ length: inFlight }, caller));
}

/** The share of a core that each node uses during `work`. */
export async function coresDuring({ nodes }, work) {
  const before = nodes.map(({ child }) => threadMicros(child.pid));
  const startMs = performance.now();
  await work();
  const micros = (performance.now() - startMs) * 1000;
  return nodes.map(({ child }, at) => (threadMicros(child.pid) - before[at]) / micros);
}

/** CPU time by the Linux scheduler's count for each thread. The 10 ms steps of `stat` are too coarse for idle nodes. */
function threadMicros(pid) {
  const nanosOf = (thread) => Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1'), 10);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + nanosOf(thread), 0) / 1000;
}

/**
 * CPU of all nodes per write, in µs, for each of the loads. They take turns, so that a busy moment of the machine hits
 * them alike; the first turn only warms up.
 */
export async function cpuInTurns(cluster, { turns, writes }, loads) {
  const micros = loads.map(() => 0);
  for (let turn = 0; turn <= turns; turn += 1) {
    for (const [at, load] of loads.entries()) {
      const before = cluster.cpuMicros();
      await load(writes);
      if (turn > 0) micros[at] += cluster.cpuMicros() - before;
    }
  }
  return micros.map((sum) => sum / (turns * writes));
}
