/** Machines whose nodes find each other by gossip. A machine can be stopped, disconnected, wiped and damaged. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { healthCall, type NodeStats } from '../../membership/calls/call-table.js';
import type { Server } from '../../node/server.js';
import type { StartOptions } from '../../node/start.js';
import type { Machine } from '../machines/machine.js';
import { machineNodeOptions, World } from '../machines/world.js';

export const DEAD_NODE_GRACE_MS = 2000;

const node = (host: string): StartOptions => ({
  ...machineNodeOptions,
  walSegmentBytes: 64 * 1024,
  requestTimeoutMs: 2000,
  gossipPreset: 'local',
  deadNodeGraceMs: DEAD_NODE_GRACE_MS,
  peerAddress: `${host}:2380`,
  gossipAddress: `${host}:7946`,
});

export class JoiningWorld extends World {
  readonly #byNumber = new Map<number, Machine>();

  constructor() {
    super({ waitMsMax: 120_000 });
  }

  /** By number; its host is `10.0.0.<number>`. */
  machine(number: number): Machine {
    return this.#byNumber.getOrInsertComputed(number, () => this.addMachine(`10.0.0.${number}`, { node }));
  }

  /** Starts the machine's node, and waits for that. */
  async start(number: number, options: StartOptions): Promise<Server> {
    const life = this.machine(number).start(options);
    await this.until(() => life.node !== undefined || life.failure !== undefined, `node on machine ${number}`);
    if (life.failure !== undefined) throw life.failure;
    assert.ok(life.node !== undefined);
    return life.node;
  }

  /** A first node, and others that have joined it; all vote. */
  async cluster(size: number, options: StartOptions = {}): Promise<Server[]> {
    const nodes = [await this.start(1, { bootstrap: true, ...options })];
    for (let number = 2; number <= size; number += 1) {
      nodes.push(await this.start(number, { join: '10.0.0.1', ...options }));
    }
    const [first] = nodes;
    assert.ok(first !== undefined);
    await this.until(() => votersOf(first).length === Math.min(3, size), 'the first voters');
    return nodes;
  }

  /** A backup of a running node. */
  backupOf(node: Server): Promise<readonly Uint8Array[]> {
    const read = async () => {
      const chunks: Uint8Array[] = [];
      for await (const chunk of (await node.kv.backup()).chunks) chunks.push(chunk);
      return chunks;
    };
    return this.drive(read());
  }
}

/** Runs a test in a separate world, and closes that. */
export async function inWorld(run: (world: JoiningWorld) => Promise<void>): Promise<void> {
  const world = new JoiningWorld();
  try {
    await run(world);
  } finally {
    world.end();
  }
}

/** These nodes report no links, like those of earlier versions. */
export function hideLinks(t: TestContext, ...ids: readonly number[]): void {
  const encode = healthCall.answer.encode.bind(healthCall.answer);
  t.mock.method(healthCall.answer, 'encode', (stats: NodeStats) =>
    encode(ids.includes(stats.nodeId) ? { ...stats, links: undefined, isCutOff: undefined } : stats),
  );
}

/** Ids of the default keyspace's voters as the node sees them. */
export function votersOf(node: Server): readonly number[] {
  return node.status().members.flatMap(({ nodeId, membership }) => (membership === 'voter' ? [nodeId] : []));
}
