/**
 * Machines, clients and time of a power-failure test. Everything except LMDB (if used) depends on one seed: time,
 * network, disk, and what a power failure leaves. Another file decides when the power fails.
 */
import type { Log } from '../../env/env.js';
import type { Failpoint } from '../../env/failpoints.js';
import { silentLog } from '../../env/silent-log.js';
import { below } from '../../env/testing/seeded-random.js';
import type { Server } from '../../node/server.js';
import type { StartOptions } from '../../node/start.js';
import type { StartDeps } from '../../node/start-deps.js';
import { logEvents } from '../../shard/log-events.js';
import { MemoryStoreDisk } from '../../storage/testing/memory-store-disk.js';
import { defaultShardOf } from '../cluster.js';
import { KeptWrites, Violation } from './kept-writes.js';
import { type CutStores, type Machine, type ProcessLife, smallRewrite } from '../machines/machine.js';
import { hostOf, machineNodeOptions, peersOf, World } from '../machines/world.js';
import { checkStates, readEverything } from './verify.js';
import { Writer } from './writer.js';

export interface CutWorldOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly testing?: NonNullable<StartDeps['testing']>;
  /** Default: in memory. */
  readonly stores?: (machine: number) => CutStores;
  /** Gives real time to work outside the seed's control (LMDB's thread), once per step. */
  readonly breathe?: () => Promise<void>;
  readonly onHit?: (machine: Machine, name: Failpoint) => void;
}

const WRITERS = 8;

/**
 * Timings are virtual; sizes are small, so that segments, retention, copies and flushes occur between any two power
 * failures.
 */
export const cutNodeOptions: StartOptions = {
  ...machineNodeOptions,
  logRetainBytes: 6 * 1024,
  logRetainBytesNode: 32 * 1024,
  requestTimeoutMs: 1500,
};

export class CutWorld extends World {
  readonly kept = new KeptWrites();
  readonly counts = { snapshots: 0, flushes: 0 };
  readonly #breathe: (() => Promise<void>) | undefined;
  readonly #writers: readonly Writer[];

  constructor({ seed, nodes, testing = {}, stores, breathe, onHit }: CutWorldOptions) {
    super({ seed, step: { ms: 20, ticks: 60 } });
    this.#breathe = breathe;
    const ids = Array.from({ length: nodes }, (_, at) => at + 1);
    const peers = nodes === 1 ? undefined : peersOf(ids);
    const deps = { testing, rewrite: smallRewrite };
    for (const nodeId of ids) {
      const node = () => ({ ...cutNodeOptions, peers, nodeId });
      const newStores = () => stores?.(nodeId) ?? this.#memoryStores();
      this.addMachine(hostOf(nodeId), { node, deps, stores: newStores, syncTicks: 120, onHit });
    }
    const { clock, random, kept } = this;
    const lives = () => this.lives();
    this.#writers = Array.from({ length: WRITERS }, (_, at) => new Writer({ clock, random, kept, lives }, `w${at}`));
  }

  startWriters(): void {
    for (const writer of this.#writers) writer.start();
  }

  async stopWriters(): Promise<void> {
    let isStopped = false;
    void Promise.all(this.#writers.map((writer) => writer.stop())).then(() => (isStopped = true));
    await this.until(() => isStopped, 'the last requests to be answered');
  }

  /**
   * Checks after all nodes are back and the load has ended: nothing acknowledged is missing and replicas are equal.
   * Throws a {@link Violation}.
   */
  async settleAndVerify(): Promise<void> {
    await this.until(() => this.isRecovered(), 'all nodes to be back and agree on a leader');
    await this.stopWriters();
    await this.until(() => this.#isSettled(), 'all nodes to have applied the same');
    await this.#verify();
  }

  lives(): ProcessLife[] {
    return this.machines.flatMap(({ life }) => life ?? []);
  }

  nodes(): Server[] {
    return this.lives().flatMap(({ node }) => node ?? []);
  }

  isRecovered(): boolean {
    const nodes = this.nodes();
    if (nodes.length < this.machines.length) return false;
    const leaders = new Set(nodes.map((node) => defaultShardOf(node).leader));
    return leaders.size === 1 && !leaders.has(undefined);
  }

  /** A step after which the power may fail. */
  async moment(): Promise<void> {
    await super.step();
    this.check();
  }

  override async step(): Promise<void> {
    await super.step();
    await this.#breathe?.();
    this.check();
  }

  /** Checks that no node stopped by itself, and no client saw a violated guarantee. Throws a {@link Violation}. */
  check(): void {
    for (const machine of this.machines) {
      const failure = machine.life?.failure;
      if (failure !== undefined) throw new Violation('ended', `${machine.host}: ${failure.stack ?? failure.message}`);
    }
    for (const { violation } of this.#writers) if (violation !== undefined) throw violation;
  }

  protected override inVain(message: string): Error {
    return new Violation('ended', message);
  }

  protected override describe(): string {
    const states = this.machines.map(({ host, life }) => {
      if (life?.node === undefined) return `${host} has not started`;
      const { role, leader, term, appliedIndex, lastIndex } = defaultShardOf(life.node);
      return `${host} ${life.node.status().state} ${JSON.stringify({ role, leader, term, appliedIndex, lastIndex })}`;
    });
    return states.join('; ');
  }

  override logOf(): Log {
    return {
      ...silentLog,
      info: (_message, fields) => {
        if (fields?.['event'] === logEvents.snapshotInstalled) this.counts.snapshots += 1;
      },
    };
  }

  #memoryStores(): MemoryStoreDisk {
    const commit = () => this.ticks(100);
    const flush = async () => {
      await commit();
      this.counts.flushes += 1;
    };
    return new MemoryStoreDisk({ commit, flush });
  }

  async #verify(): Promise<void> {
    const nodes = this.nodes();
    const reader = nodes[below(this.random, nodes.length)];
    if (reader === undefined) throw new Violation('ended', 'no node runs');
    checkStates(nodes);
    let result: Violation | 'well' | undefined;
    readEverything(reader, this.kept).then(
      () => (result = 'well'),
      (error: unknown) => {
        result = error instanceof Violation ? error : new Violation('ended', `reading everything: ${String(error)}`);
      },
    );
    await this.until(() => result !== undefined, 'all keys to be read');
    if (result instanceof Violation) throw result;
  }

  #isSettled(): boolean {
    if (!this.isRecovered()) return false;
    const shards = this.nodes().map(defaultShardOf);
    const first = shards[0]?.appliedIndex;
    if (!shards.every(({ appliedIndex, lastIndex }) => appliedIndex === first && lastIndex === first)) return false;
    // Until its physical deletes are done, a replica has, and hashes, more than another.
    const replicas = this.lives().flatMap((life) => [...(life.shards?.all ?? [])]);
    return replicas.every(({ machine }) => machine?.isCompacting === false);
  }
}
