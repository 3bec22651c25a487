/** A cluster with keys, whose dead nodes are not replaced by themselves. */
import assert from 'node:assert/strict';
import type { Server } from '../../node/server.js';
import type { JoiningWorld } from './joining-world.js';

export const JOIN = '10.0.0.1,10.0.0.2,10.0.0.3';
const keys = 'a b c d e f g h'.split(' ').map((key) => new TextEncoder().encode(key));

export async function write(world: JoiningWorld, node: Server): Promise<void> {
  await world.drive(
    Promise.all([node.kv, node.keyspace('orders')].flatMap((kv) => keys.map((key) => kv.put(key, key)))),
  );
}

/** No test outlasts this grace time. */
export const patient = { join: JOIN, deadNodeGraceMs: 3_600_000 };

export function nodeOn(world: JoiningWorld, number: number): Server {
  return world.machine(number).life?.node ?? assert.fail(`no node on machine ${number}`);
}

export function ready(world: JoiningWorld, ...numbers: number[]): Promise<void> {
  return world.until(() => numbers.every((number) => nodeOn(world, number).status().isReady), 'ready nodes');
}

export async function filledCluster(world: JoiningWorld, size: number, replicas = 3): Promise<void> {
  const nodes = await world.cluster(size, { deadNodeGraceMs: patient.deadNodeGraceMs });
  await ready(world, ...nodes.map((_, at) => at + 1));
  await world.drive(nodeOn(world, 1).cluster.keyspaces.create('orders', { shards: 4, replicas }));
  await write(world, nodeOn(world, 1));
}

export async function requireKeys(world: JoiningWorld, node: Server): Promise<void> {
  for (const kv of [node.kv, node.keyspace('orders')])
    for (const key of keys) assert.deepEqual([...((await world.drive(kv.get(key))).kv?.value ?? [])], [...key]);
}
