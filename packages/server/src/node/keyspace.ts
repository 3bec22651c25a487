/** What a node runs for one keyspace, and the keyspaces that are open on it. Their replicas belong to the loop. */
import { assert } from '@kvorum/core/base/assert.js';
import type { ClusterParts } from '../cluster/cluster-parts.js';
import { VoterSpace } from '../cluster/health/voter-space.js';
import { CompactionCalls } from '../compaction/compaction-calls.js';
import { HistoryKeeper } from '../compaction/history-keeper.js';
import type { Env } from '../env/env.js';
import type { ClusterMember } from '../membership/cluster-service.js';
import { historyLimits } from '../membership/settings.js';
import { ShardKvService } from '../service/shard-kv-service.js';
import type { Replica } from '../shard/replica.js';
import type { NodeMembership } from './membership.js';
import type { NodeParts } from './node-parts.js';

export interface KeyspaceDeps extends Pick<NodeParts, 'loop' | 'metrics'> {
  readonly env: Pick<Env, 'clock' | 'log' | 'random'>;
  readonly options: Pick<NodeParts['options'], 'diskReserveBytes' | 'requestTimeoutMs'>;
  readonly nodeLog: { readonly isNoSpace: boolean };
  readonly fail: (error: unknown) => void;
  readonly cluster: ClusterParts;
  readonly members: () => Promise<readonly ClusterMember[]>;
  readonly membership: Pick<NodeMembership, 'readRefusal' | 'writeRefusal' | 'settings'>;
}

export class Keyspace {
  readonly name: string;
  readonly shard: number;
  readonly service: ShardKvService;
  readonly voterSpace: VoterSpace;
  readonly compactions: CompactionCalls;
  readonly #history: HistoryKeeper;
  readonly #loop: NodeParts['loop'];

  constructor(name: string, shard: number, deps: KeyspaceDeps) {
    const { cluster, env, fail, loop, members, membership, metrics, nodeLog, options } = deps;
    const { clock, log, random } = env;
    this.name = name;
    this.shard = shard;
    this.#loop = loop;
    this.voterSpace = new VoterSpace(
      { ...cluster, clock, log, shard, members, loggedBytes: () => metrics.wal.appendedBytes, fail },
      options.diskReserveBytes,
    );
    this.compactions = new CompactionCalls({
      clock,
      nodeId: cluster.self.nodeId,
      members,
      call: (...call) => cluster.peers.call(...call),
      neededFrom: (revision) => this.service.neededFrom(revision),
    });
    this.#history = new HistoryKeeper({
      ...env,
      shard: loop.requests(shard),
      isLeader: () => this.replica.isLeader,
      limits: () => historyLimits(cluster.registry.local().cluster),
      isNoSpace: () => nodeLog.isNoSpace || this.voterSpace.warning() !== undefined,
      compactable: (revision) => this.compactions.compactable(revision, true),
    });
    this.service = new ShardKvService(
      { shard: loop.requests(shard), clock, random },
      {
        requestTimeoutMs: options.requestTimeoutMs,
        readRefusal: membership.readRefusal,
        writeRefusal: membership.writeRefusal,
        settings: membership.settings,
        compactable: (revision) => this.compactions.compactable(revision, false),
        fullDisks: () => this.voterSpace.explain(),
      },
    );
  }

  get replica(): Replica {
    const replica = this.#loop.shard(this.shard);
    assert(replica !== undefined, 'the shard is open');
    return replica;
  }

  /** Call it when the shard is open. */
  start(): void {
    this.#history.start();
  }

  /** Cancels its timers, and ends its watches and lists. Idempotent. */
  close(): void {
    this.voterSpace.close();
    this.#history.close();
    this.service.close();
  }
}

export class Keyspaces {
  readonly #deps: KeyspaceDeps;
  readonly #byName = new Map<string, Keyspace>();

  constructor(deps: KeyspaceDeps) {
    this.#deps = deps;
  }

  open(name: string, shard: number): Keyspace {
    assert(!this.#byName.has(name), 'a keyspace is opened once');
    const keyspace = new Keyspace(name, shard, this.#deps);
    this.#byName.set(name, keyspace);
    return keyspace;
  }

  /** From now on, requests do not find the keyspace. */
  close(name: string): void {
    this.#byName.get(name)?.close();
    this.#byName.delete(name);
  }

  get(name: string): Keyspace | undefined {
    return this.#byName.get(name);
  }

  ofShard(shard: number): Keyspace | undefined {
    return this.all.find((keyspace) => keyspace.shard === shard);
  }

  get all(): readonly Keyspace[] {
    return [...this.#byName.values()];
  }
}
