/** A cluster on loopback for measurements, with one process per node as in production. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get as getHttp } from 'node:http';
import { get as getHttps } from 'node:https';
import { join } from 'node:path';
import { freePorts } from '../../packages/server/dist/testing/free-ports.js';

const microsPerClockTick = 10_000;

/** Starts `size` nodes with their data in `folder`. */
export async function startCluster(folder, size, options = {}) {
  const peerPorts = await freePorts(size);
  const peers = Object.fromEntries(peerPorts.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
  const start = (nodeId) =>
    startNode({ nodeId, peers, dataDir: join(folder, String(nodeId)), clientAddress: '127.0.0.1:0', ...options });
  const nodes = await Promise.all(peerPorts.map((_, i) => start(i + 1)));
  return {
    nodes,
    ports: nodes.map(({ port }) => port),
    leader: () => waitForLeader(nodes, options.tlsCert === undefined ? getPlain : getSecure),
    cpuMicros: () => nodes.reduce((sum, { child }) => sum + cpuMicrosOf(child.pid), 0),
    /** Stops a node gracefully. It is not measured until it is started again. */
    async stop(nodeId) {
      const [node] = nodes.splice(
        nodes.findIndex(({ id }) => id === nodeId),
        1,
      );
      await ended(node.child);
    },
    async startAgain(nodeId) {
      const node = await start(nodeId);
      nodes.push(node);
      return node;
    },
    async close() {
      await Promise.all(nodes.map(({ child }) => ended(child)));
    },
  };
}

function startNode(options) {
  const child = fork(new URL('./node-child.mjs', import.meta.url), [JSON.stringify(options)]);
  return new Promise((resolve, reject) => {
    child.once('message', ({ clientAddress, error }) => {
      if (error !== undefined) reject(new Error(error));
      else resolve({ child, id: options.nodeId, port: Number(clientAddress.split(':')[1]) });
    });
    child.once('exit', (code) => reject(new Error(`node ${options.nodeId} ended with ${code}`)));
  });
}

/** Does not verify the certificate, which doesn't matter here. */
const getSecure = (options) => textOf(getHttps({ ...options, rejectUnauthorized: false }));
const getPlain = (options) => textOf(getHttp(options));

async function textOf(request) {
  const [response] = await once(request, 'response');
  let text = '';
  for await (const chunk of response) text += chunk;
  return text;
}

async function waitForLeader(nodes, get) {
  for (;;) {
    for (const node of nodes) {
      const health = JSON.parse(await get({ host: '127.0.0.1', port: node.port, path: '/health' }));
      const shard = health.shards.find(({ keyspace }) => keyspace === 'default');
      if (shard.role === 'leader') return node;
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

/** Sends a message to a node's process, or to another one that answers each message. */
export async function ask(child, question) {
  child.send(question);
  const [answer] = await once(child, 'message');
  return answer;
}

function ended(child) {
  return new Promise((resolve) => {
    child.once('exit', resolve);
    child.send('close');
  });
}

/** User and system time of all threads of a process (Linux). */
export function cpuMicrosOf(pid) {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) * microsPerClockTick;
}
