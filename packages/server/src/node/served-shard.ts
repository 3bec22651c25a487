/** What a node runs for a shard that has keys, and all such shards that are open on it. Their replicas belong to the loop. */
import { assert } from '@kvorum/core/base/assert.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { ClusterParts } from '../cluster/cluster-parts.js';
import { SharedAnswers, VoterSpace } from '../cluster/health/voter-space.js';
import { answerCompaction, CompactionCalls } from '../compaction/compaction-calls.js';
import { HistoryKeeper } from '../compaction/history-keeper.js';
import { createMarkFetcher, type FetchMarks } from '../compaction/mark-fetcher.js';
import { shareToCompact } from '../compaction/shortage.js';
import type { Env } from '../env/env.js';
import { snapshotCall, timeMarksCall } from '../membership/calls/call-table.js';
import { type AnswerCall, answerCall } from '../membership/calls/peer-calls.js';
import type { ClusterMember } from '../membership/cluster-service.js';
import { DEFAULT_SHARD } from '../registry/placement.js';
import { historyLimits } from '../registry/settings.js';
import type { RightsStore } from '../rights/rights-store.js';
import { overQuota } from '../service/public-errors.js';
import { ShardKvService } from '../service/shard-kv-service.js';
import { WatchMemory, WatchTotals } from '../service/watch/watch-memory.js';
import { memberKind } from '../shard/configuration/membership.js';
import type { Replica } from '../shard/replica.js';
import { isNodeFull } from './budget.js';
import type { NodeMembership } from './membership.js';
import type { NodeParts } from './node-parts.js';
import type { Router } from '../forwarding/router.js';

export interface ServedShardDeps extends Pick<NodeParts, 'budget' | 'loop' | 'metrics'> {
  readonly env: Pick<Env, 'clock' | 'log' | 'random'>;
  readonly options: Pick<NodeParts['options'], 'diskReserveBytes' | 'requestTimeoutMs' | 'storage'>;
  readonly storage: { readonly nodeLog: { readonly isNoSpace: boolean } };
  readonly fail: (error: unknown) => void;
  readonly cluster: ClusterParts;
  readonly getAfterDamage: Router['getAfterDamage'];
  readonly spaceGuard: { readonly knowsFullNode: boolean };
  readonly members: () => Promise<readonly ClusterMember[]>;
  readonly membership: Pick<NodeMembership, 'readRefusal' | 'writeRefusal' | 'settings'>;
  readonly rights: Pick<RightsStore, 'forBackup' | 'markForBackup'>;
}

/** What all shards of a node share. */
interface SharedParts {
  readonly watchTotals: WatchTotals;
  readonly fetchMarks: FetchMarks;
}

/** What only a placed shard has. It is served as long as this replica runs. */
interface PlacedParts {
  readonly replica: Replica;
  readonly answers: SharedAnswers;
}

export class ServedShard {
  readonly name: string;
  readonly shard: number;
  readonly service: ShardKvService;
  readonly voterSpace: VoterSpace;
  readonly compactions: CompactionCalls;
  readonly #history: HistoryKeeper;
  readonly #fetchMarks: FetchMarks;
  #stopFetching: (() => void) | undefined;
  readonly #loop: NodeParts['loop'];
  readonly #placed: Replica | undefined;

  constructor(name: string, shard: number, deps: ServedShardDeps, shared: SharedParts, placed?: PlacedParts) {
    const { watchTotals, fetchMarks } = shared;
    const { cluster, env, fail, loop, membership, metrics, options } = deps;
    const { clock, log, random } = env;
    this.name = name;
    this.shard = shard;
    this.#loop = loop;
    this.#fetchMarks = fetchMarks;
    this.#placed = placed?.replica;
    const requests = loop.requests(shard, placed?.replica);
    const members =
      placed === undefined ? deps.members : async () => membersOfShard(placed.replica, await deps.members());
    this.voterSpace = new VoterSpace(
      {
        ...cluster,
        clock,
        log,
        shard,
        members,
        loggedBytes: () => metrics.wal.appendedBytes,
        fail,
        knowsFullNode: () => deps.spaceGuard.knowsFullNode,
        answers: placed?.answers,
      },
      options.diskReserveBytes,
    );
    this.compactions = new CompactionCalls({
      clock,
      shard: placed && shard,
      nodeId: cluster.self.nodeId,
      members,
      call: (...call) => cluster.peers.call(...call),
      neededFrom: (revision) => {
        if (isNodeFull(deps) || this.voterSpace.refusal !== undefined)
          this.service.held.forgetIdle(deps.budget.hasReserve && this.voterSpace.hasReserve);
        return this.service.neededFrom(revision);
      },
    });
    this.#history = new HistoryKeeper({
      ...env,
      fields: { keyspace: name, shard },
      shard: requests,
      isLeader: () => this.replica.isLeader,
      limits: () => {
        const limits = historyLimits(cluster.registry.local().cluster);
        return limits && { ...limits, keepBytes: Math.min(limits.keepBytes, deps.budget.historyBytes()) };
      },
      shareToCompact: (machine) => this.#shareToCompact(deps, machine),
      // Without a disk, nothing else would limit the memory of the history.
      hasEtcdClients: () => options.storage === 'disk' && this.compactions.hasEtcdClients,
      compactable: (revision) => this.compactions.compactable(revision, true),
      releaseBelow: (revision) => this.service.held.releaseBelow(revision),
    });
    this.service = new ShardKvService(
      { shard: requests, clock, random, watchTotals, isPlaced: placed !== undefined },
      {
        requestTimeoutMs: options.requestTimeoutMs,
        readRefusal: membership.readRefusal,
        writeRefusal: membership.writeRefusal,
        settings: membership.settings,
        compactable: (revision) => this.compactions.compactable(revision, false),
        rights: () => (placed === undefined ? deps.rights.forBackup() : deps.rights.markForBackup()),
        getAfterDamage: (request, untilMs) => deps.getAfterDamage(this.replica, request, untilMs),
        overQuota: (quota) =>
          overQuota(name, quota, cluster.registry.local().placement.keyspaces.get(name)?.isSharded === true),
        deletableKeys: (machine) => deps.budget.deletableKeys(machine),
        fullDisks: () => this.voterSpace.explain(),
      },
    );
  }

  #shareToCompact({ budget, storage }: ServedShardDeps, machine: StateMachine): number {
    if (storage.nodeLog.isNoSpace) return 1;
    const ownShare = budget.historyBytesOf(machine) / budget.bytesOf(machine);
    const all = this.voterSpace.shortages.concat(budget.shortage ?? []);
    return Math.max(0, ...all.map((shortage) => (shortage === undefined ? 1 : shareToCompact(shortage, ownShare))));
  }

  get replica(): Replica {
    const replica = this.#placed ?? this.#loop.shard(this.shard);
    assert(replica !== undefined, 'the shard is open');
    return replica;
  }

  /** Call it when the shard is open. */
  start(): void {
    this.#history.start();
    this.#stopFetching = this.#fetchMarks(this.replica);
  }

  /** Cancels its timers, and ends its watches and lists. Idempotent. */
  close(): void {
    this.voterSpace.close();
    this.#history.close();
    this.#stopFetching?.();
    this.service.close();
  }
}

/** By shard: a dropped keyspace and a new one of the same name can both be here for a moment. */
export class ServedShards {
  readonly #deps: ServedShardDeps;
  readonly #byShard = new Map<number, ServedShard>();
  readonly #answers: SharedAnswers;
  readonly #shared: SharedParts;
  readonly watchTotals: WatchTotals;

  constructor(deps: ServedShardDeps) {
    this.#deps = deps;
    const { watchesMax, buffer } = deps.budget.plan;
    this.watchTotals = new WatchTotals(new WatchMemory(watchesMax), buffer);
    this.#answers = new SharedAnswers({ ...deps.cluster, clock: deps.env.clock });
    const { cluster, env, fail } = deps;
    const fetchMarks = createMarkFetcher({ clock: env.clock, fail, call: (...call) => cluster.peers.call(...call) });
    this.#shared = { watchTotals: this.watchTotals, fetchMarks };
  }

  /** @param replica of a placed shard */
  open(name: string, shard: number, replica?: Replica): ServedShard {
    assert(!this.#byShard.has(shard), 'a shard is opened once');
    const placed = replica && { replica, answers: this.#answers };
    const served = new ServedShard(name, shard, this.#deps, this.#shared, placed);
    this.#byShard.set(shard, served);
    return served;
  }

  /** From now on, requests do not find the shard. */
  close(shard: number): void {
    this.#byShard.get(shard)?.close();
    this.#byShard.delete(shard);
  }

  ofShard(shard: number): ServedShard | undefined {
    return this.#byShard.get(shard);
  }

  get all(): readonly ServedShard[] {
    return [...this.#byShard.values()];
  }

  /** Calls from other nodes. */
  calls(): ReadonlyMap<string, AnswerCall> {
    return new Map([
      answerCompaction((shard = DEFAULT_SHARD) => this.ofShard(shard)?.compactions),
      answerCall(
        timeMarksCall,
        ({ shard }) => this.#deps.loop.shard(shard)?.time.marks.all() ?? { historyId: 0, marks: [] },
      ),
      answerCall(snapshotCall, ({ shard, nodeId }) => {
        const replica = this.#deps.loop.shard(shard);
        if (replica?.isLeader === true && replica.machine?.isCompacting === false) replica.snapshots.sendNewest(nodeId);
        return {};
      }),
    ]);
  }
}

/** The nodes that are members of the replica's shard, with their roles there. */
function membersOfShard({ raw }: Replica, nodes: readonly ClusterMember[]): ClusterMember[] {
  const confState = raw.confState();
  return nodes.flatMap((node) => {
    const membership = memberKind(confState, node.nodeId);
    return membership === 'none' ? [] : { ...node, membership };
  });
}
