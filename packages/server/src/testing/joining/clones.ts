/** Starts copies of data directories beside their cluster. */
import assert from 'node:assert/strict';
import type { Server } from '../../node/server.js';
import type { StartOptions } from '../../node/start.js';
import type { Machine } from '../machines/machine.js';
import { inWorld, type JoiningWorld, votersOf } from './joining-world.js';

export const numbers = [1, 2, 3] as const;
export const hosts = numbers.map((number) => `10.0.0.${number}`);
export const join = hosts.join(',');
export const CLONE = '10.0.9.9';

export function cloneOf(world: JoiningWorld, number: number, host = CLONE): Machine {
  return Object.assign(world.machine(number).copyAfterCut(world), { host });
}

export function nodeOn(machine: Machine): Server {
  return machine.life?.node ?? assert.fail(`no node on ${machine.host}: ${machine.life?.failure}`);
}

/** The error of the start, if any. */
export async function start(
  world: JoiningWorld,
  machine: Machine,
  options: StartOptions = {},
): Promise<Error | undefined> {
  const life = machine.start({ join, ...options });
  await world.until(() => life.node !== undefined || life.failure !== undefined, `the start on ${machine.host}`);
  return life.failure;
}

export async function assertRefused(world: JoiningWorld, machine: Machine, message: RegExp, options?: StartOptions) {
  const failure = await start(world, machine, options);
  assert.match(failure?.message ?? 'it runs', message);
  assert.equal(Object(failure).code, 'DATA_DIR_COPY');
}

export function cut(world: JoiningWorld, a: string, b: string): void {
  world.network.cut(a, b);
  world.network.cut(b, a);
}

/** The first three nodes are the voters, each takes a write, and they have the key `before`. */
export async function assertWhole(world: JoiningWorld, machines = numbers.map((number) => world.machine(number))) {
  for (const [at, machine] of machines.entries()) {
    const node = nodeOn(machine);
    await world.drive(node.ready(30_000));
    await world.drive(node.put('after', 'value'));
    assert.ok((await world.drive(node.get('before'))).kv !== undefined);
    assert.deepEqual([node.status().nodeId, votersOf(node), machine.life?.failure], [at + 1, numbers, undefined]);
  }
}

export function inCluster(run: (world: JoiningWorld) => Promise<void>): Promise<void> {
  return inWorld(async (world) => {
    await world.cluster(3);
    await world.drive(nodeOn(world.machine(1)).put('before', 'value'));
    await world.pass(1_000);
    await run(world);
  });
}

async function warningCodes(world: JoiningWorld): Promise<readonly string[]> {
  const { problems } = await world.drive(nodeOn(world.machine(1)).cluster.health());
  return problems.map(({ code }) => code);
}

export function linesOf(world: JoiningWorld, from: number, pattern: RegExp): readonly string[] {
  return world.lines.slice(from).filter((line) => pattern.test(line));
}

/** Runs a clone that does not reach its original, and that the peers must refuse. Resolves with the warnings meanwhile. */
export async function runRefusedClone(
  world: JoiningWorld,
  number: number,
  isSameAddress: boolean,
): Promise<readonly string[]> {
  const clone = cloneOf(world, number);
  const { host } = world.machine(number);
  cut(world, CLONE, host);
  const from = world.lines.length;
  const advertisePeerAddress = isSameAddress ? `${host}:2380` : undefined;
  assert.equal(await start(world, clone, { advertisePeerAddress }), undefined);
  await assert.rejects(world.drive(nodeOn(clone).put('staging', 'value')));
  await world.pass(15_000);
  assert.deepEqual(linesOf(world, from, /peer connected|connection with another node ended/), []);
  assert.notDeepEqual(linesOf(world, from, /^10.0.9.9: node . rejects this node: node . already runs at/), []);
  await assertWhole(world);
  assert.equal((await world.drive(nodeOn(world.machine(number)).get('staging'))).kv, undefined);
  const codes = await warningCodes(world);
  clone.kill();
  await world.pass(16_000);
  assert.deepEqual(await warningCodes(world), []);
  return codes;
}
