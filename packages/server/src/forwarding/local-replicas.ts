/** Runs requests on this node's replicas of placed shards, for its own clients and for other nodes. */
import type { Receiver } from '../service/answer-room.js';
import type { ReadBudget } from '../service/batch.js';
import type { GetOptions } from '../service/kv-service.js';
import type { KeyRequest } from '../service/operations/key-operations.js';
import { type KeyspaceView, operations } from '../service/operations/operations.js';
import type { TxnRequest } from '../service/operations/transactions.js';
import type { Owner } from '../service/owner.js';
import type { ShardKvService } from '../service/shard-kv-service.js';
import { memberKind } from '../shard/configuration/membership.js';
import type { Replica } from '../shard/replica.js';
import { type AnyOperation, isWrite, ReplicaFailure } from './replica-failure.js';

export interface LocalShard {
  readonly service: ShardKvService;
  readonly replica: Replica;
}

/** By shard. */
export type ReplicaViews = readonly (readonly [number, KeyspaceView])[];

export class LocalReplicas {
  readonly nodeId: number;
  readonly #find: (shard: number) => LocalShard | undefined;

  constructor(nodeId: number, find: (shard: number) => LocalShard | undefined) {
    this.nodeId = nodeId;
    this.#find = find;
  }

  /** Only a voter serves: a learner is still being filled, or about to be removed. */
  serving(shard: number): LocalShard | undefined {
    const local = this.#find(shard);
    if (local === undefined) return undefined;
    const { isLeader, isPaused, isServing, machine, raw } = local.replica;
    if (!isServing || isPaused || machine === undefined) return undefined;
    return isLeader || memberKind(raw.confState(), this.nodeId) === 'voter' ? local : undefined;
  }

  /** Undefined if this node does not know it. */
  leaderOf(shard: number): number | undefined {
    const replica = this.#find(shard)?.replica;
    return replica?.isServing === true ? replica.leader : undefined;
  }

  /** The shard's leader, if the local replica is catching up with it. */
  #leaderAhead(shard: number): number | undefined {
    const replica = this.#find(shard)?.replica;
    return replica?.freshness.isBehind === true && !replica.isLeader ? this.leaderOf(shard) : undefined;
  }

  /** Of those of the shards that this node serves. A replica that is catching up may have old members. */
  viewsOf(shards: readonly number[]): ReplicaViews {
    return shards.flatMap((shard) => {
      const local = this.serving(shard);
      const isCurrent = local?.service.shard.machine() !== 'split' && this.#leaderAhead(shard) === undefined;
      return local !== undefined && isCurrent ? [[shard, viewOf(local.replica)] as const] : [];
    });
  }

  /**
   * Resolves with the result of a checked request, or with a `Source` if that is a stream. May throw. Pass errors
   * through `failureOf`.
   */
  run(
    shard: number,
    operation: AnyOperation,
    request: unknown,
    timeoutMs: number,
    owner?: Owner,
    receiver?: Receiver,
  ): Promise<unknown> {
    if (operation.name === operations.findKeyspace.name) {
      const { ofShards } = request as { readonly ofShards?: unknown };
      if (Array.isArray(ofShards)) return Promise.resolve(this.viewsOf(ofShards));
    }
    const local = this.serving(shard);
    if (local === undefined)
      throw ReplicaFailure.of('wrongShard', 'it has no replica that serves', false, this.leaderOf(shard));
    // Without asking the other replicas, which may end at any moment.
    if (local.service.shard.machine() === 'split') throw ReplicaFailure.of('split', 'its shard has split', false);
    // A write would wait here until its deadline, even if the shard has gone on without this replica.
    if (local.replica.leader === undefined && isWrite(operation))
      throw ReplicaFailure.of('wrongShard', 'its replica knows no leader', false);
    const ahead = isWrite(operation) ? undefined : this.#leaderAhead(shard);
    if (ahead !== undefined && operation.acceptsOldData?.(request) !== true)
      throw ReplicaFailure.of('wrongShard', 'its replica is catching up', false, ahead);
    if (operation.name === operations.findKeyspace.name) return Promise.resolve(viewOf(local.replica));
    const { streaming } = operation;
    const result = operation.run(local.service, request, timeoutMs, owner, receiver);
    return streaming === undefined ? result : result.then((stream) => streaming.split(stream, request));
  }
}

/** The budget of a get or a transaction cannot travel, because several requests share it. */
export function budgetOf(operation: AnyOperation, request: unknown): ReadBudget | undefined {
  if (operation.name === operations.txn.name) return (request as TxnRequest).budget;
  return operation.name === operations.get.name ? (request as KeyRequest<GetOptions>).options.budget : undefined;
}

export function withBudget(operation: AnyOperation, request: unknown, budget: ReadBudget | undefined): unknown {
  const isBatchedTxn = operation.name === operations.txn.name && (request as TxnRequest).budget !== undefined;
  if (isBatchedTxn) return { ...(request as TxnRequest), budget };
  if (operation.name !== operations.get.name) return request;
  const { key, options, isAfterDamage } = request as KeyRequest<GetOptions>;
  const { consistency, maxStalenessMs, revision } = options;
  return { key, options: { consistency, maxStalenessMs, revision, budget }, isAfterDamage };
}

function viewOf({ leader, machine, raw }: Replica): KeyspaceView {
  const { voters, votersOutgoing, learners } = raw.confState();
  const { historyId = 0, featureLevel = 0 } = machine ?? {};
  return { historyId, featureLevel, term: raw.term, leader, voters: [...voters, ...votersOutgoing], learners };
}
