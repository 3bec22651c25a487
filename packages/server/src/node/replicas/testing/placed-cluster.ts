/** Complete nodes with keyspaces on simulated machines, in virtual time. Writes go straight to a shard's leader. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { encodePut } from '@kvorum/core/kv/command.js';
import type { QuotaOptions } from '../../../placement/quotas.js';
import type { CommandResult } from '../../../shard/outcome.js';
import type { Replica } from '../../../shard/replica.js';
import type { MachineOptions } from '../../../testing/machines/machine.js';
import { PeerCluster } from '../../../testing/machines/peer-cluster.js';
import { awaitShards, splitKeyspace } from './split-keyspace.js';
import type { StartOptions } from '../../start.js';

export interface PlacedClusterOptions extends Pick<MachineOptions, 'onHit' | 'stores'> {
  readonly nodes?: number;
  readonly seed?: number;
  readonly node?: StartOptions;
  readonly deps?: (nodeId: number) => MachineOptions['deps'];
}

const utf8 = new TextEncoder();

export class PlacedCluster extends PeerCluster {
  #puts = 0;

  constructor({ nodes = 3, seed = 1, node, deps, onHit, stores }: PlacedClusterOptions = {}) {
    super(nodes, { seed, waitMsMax: 20_000 });
    this.addPeers({ electionTimeoutMs: 200, ...node }, (id) => ({
      deps: { ...deps?.(id) },
      onHit,
      ...(stores && { stores }),
    }));
  }

  /** Started; it ends with the test, which fails if a node has. */
  static of(t: TestContext, options?: PlacedClusterOptions): Promise<PlacedCluster> {
    const cluster = new PlacedCluster(options);
    t.after(() => {
      cluster.end();
      for (const { life } of cluster.machines) assert.ifError(life?.failure);
    });
    return cluster.start();
  }

  async start(): Promise<this> {
    for (const machine of this.machines) machine.start();
    await this.until(() => this.machines.every(({ life }) => life?.node?.status().isReady === true), 'the nodes');
    return this;
  }

  async restart(id: number): Promise<void> {
    const life = this.machine(id).start();
    await this.until(() => life.node !== undefined, 'the start');
  }

  replica(id: number, shard: number): Replica | undefined {
    const { life } = this.machine(id);
    return life?.isAlive === true ? life.shards?.shard(shard) : undefined;
  }

  /** The nodes that run a replica of the shard. */
  running(shard: number): readonly number[] {
    return this.ids.filter((id) => this.replica(id, shard) !== undefined);
  }

  /** The nodes that have files of the shard. */
  async storing(shard: number): Promise<readonly number[]> {
    const found = await Promise.all(this.machines.map(({ disk }) => disk.exists(`data/shards/shard-${shard}`)));
    return this.ids.filter((_, at) => found[at]);
  }

  async leader(shard: number): Promise<number> {
    const find = () => this.ids.find((id) => this.replica(id, shard)?.isLeader === true);
    await this.until(() => find() !== undefined, `a leader of shard ${shard}`);
    return find() ?? assert.fail();
  }

  /** Resolves with its first shard when that has all its replicas. */
  async create(name: string, replicas: number, options: { shards?: number } & QuotaOptions = {}): Promise<number> {
    await this.drive(this.node(1).cluster.keyspaces.create(name, { replicas, ...options }));
    const [shard = 0] = this.registry(1).local().placement.keyspaces.get(name)?.shards ?? [];
    await this.settle(shard, replicas);
    return shard;
  }

  async alter(name: string, replicas: number, via = 1): Promise<void> {
    await this.drive(this.node(via).cluster.keyspaces.alter(name, { replicas }));
  }

  /** Resolves with the shards of the keyspace when it has so many, and their parents have ended. */
  async split(name: string, shards: number, via = 1): Promise<readonly number[]> {
    await this.drive(splitKeyspace(this.registry(via), name, shards));
    return awaitShards(this, name, shards, via);
  }

  /** Waits until exactly this many nodes run the shard, all as voters with the same state. */
  async settle(shard: number, count: number): Promise<void> {
    const isSettled = (): boolean => {
      const replicas = this.ids.flatMap((id) => this.replica(id, shard) ?? []);
      if (replicas.some(({ machine }) => machine?.isApplying === true)) return false;
      const states = new Set(replicas.map(({ machine }) => JSON.stringify(machine?.stateHashes)));
      const isWhole = ({ isServing, leader, raw }: Replica): boolean => {
        const { voters, votersOutgoing, learners } = raw.confState();
        return (
          isServing && leader !== undefined && voters.length === count && votersOutgoing.length + learners.length === 0
        );
      };
      return replicas.length === count && states.size <= 1 && replicas.every(isWhole);
    };
    await this.until(isSettled, `${count} replicas of shard ${shard}`);
    // Files are removed after the replica has stopped.
    await this.pass(50);
  }

  /** A put of a new key, through the node's replica. */
  propose(id: number, shard: number, valueBytes = 10): Promise<CommandResult> {
    const command = encodePut(utf8.encode(`key-${this.#puts++}`), new Uint8Array(valueBytes));
    return new Promise((resolve) => this.loop(id).requests(shard).propose(command, 2_000, resolve));
  }

  /** Adds this many keys. */
  async fill(shard: number, count: number, valueBytes?: number): Promise<void> {
    const leader = await this.leader(shard);
    const results = await this.drive(
      Promise.all(Array.from({ length: count }, () => this.propose(leader, shard, valueBytes))),
    );
    assert.deepEqual(
      results.filter(({ kind }) => kind !== 'outcome'),
      [],
    );
  }

  /** Of each replica that runs. */
  keyCounts(shard: number): readonly (number | undefined)[] {
    return this.running(shard).map((id) => this.replica(id, shard)?.machine?.keyCount);
  }
}
