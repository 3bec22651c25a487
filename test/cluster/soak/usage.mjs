/** What a node uses, and how much of each it may gain from the second third of a soak to the last. */
import { readdirSync } from 'node:fs';
import { bytesOnDisk } from '../lib/scratch.mjs';

const MiB = 2 ** 20;

/**
 * A third of the default run has 50,000 keys, 1,200 jobs, 400 lock turns, 300 clients that close and 300 that are
 * killed. So a leak of 21 bytes for each key fails, as does one of 2 KiB for each client.
 */
export const RESOURCES = {
  // Sessions of killed clients and the samples for the dashboard stay for an hour.
  live: { name: 'MiB of live objects and buffers', growthMax: 1 },
  // V8 compiles a function when it has run often enough, which takes long for rare ones.
  code: { name: 'MiB of compiled code', growthMax: 2 },
  // With other threads, native code, and what malloc keeps. Without V8's young generation, which has a fixed limit, and
  // shrinks and grows by 30 MiB with the load.
  anonymous: { name: 'MiB of anonymous memory', growthMax: 8 },
  disk: { name: 'MiB on disk', growthMax: 2 },
  keys: { name: 'keys', growthMax: 200 },
  leases: { name: 'leases', growthMax: 20 },
  calls: { name: 'open calls and watches', growthMax: 20 },
  connections: { name: 'connections', growthMax: 20 },
  files: { name: 'file descriptors', growthMax: 20 },
};

/** One number for each of the resources. */
export async function usageOf(lab, node, client) {
  const { objects, buffers, code, anonymous, young } = await node.ask({ type: 'memory' });
  return {
    live: (objects + buffers) / MiB,
    code: code / MiB,
    anonymous: (anonymous - young) / MiB,
    disk: bytesOnDisk(lab.dataDir(node.id)) / MiB,
    files: readdirSync(`/proc/${node.pid}/fd`).length,
    ...(await heldBy(node, client)),
  };
}

/** What clients hold on a node. */
export async function heldBy(node, client) {
  const text = await (await fetch(`http://${node.address}/metrics`)).text();
  const metric = (name) => Number(new RegExp(`^kvorum_${name} (\\S+)$`, 'm').exec(text)[1]);
  return {
    keys: metric('shard_keys\\{shard="1".*\\}'),
    leases: (await client.leases()).length,
    calls: metric('grpc_open_calls'),
    connections: metric('grpc_open_connections'),
  };
}
