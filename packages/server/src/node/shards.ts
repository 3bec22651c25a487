/** Opens the shards of a node and hands them to its loop. */
import { confStateOf } from '@kvorum/core/raft/snapshot.js';
import type { RunningNode } from './running-node.js';
import { DEFAULT_SHARD, SYSTEM_SHARD } from './status.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { encodeConfState } from '../shard/configuration/conf-state-codec.js';
import { Replica } from '../shard/replica.js';
import type { ReplicaDeps } from '../shard/replica-deps.js';
import type { ShardAppend, NodeLog } from '../shard/log/node-log.js';
import { QUIET_AFTER_TICKS_DEFAULT } from '../shard/quiet-pace.js';
import { type OpenedShard, openShard } from '../shard/recovery/open-shard.js';
import { COMPARE_EVERY_ENTRIES, COMPARE_EVERY_MS } from '../shard/state-comparison/state-comparison.js';
import type { ShardStore } from '../storage/shard-stores.js';
import { featureLevelOf } from '../transport/feature-protocols.js';
import { PROTOCOL_MAX } from '../transport/handshake-codec.js';

/** Members of all shards of a new cluster, among the configured nodes; the same on all nodes. */
export interface FirstMembers {
  readonly voters: readonly number[];
  readonly learners?: readonly number[] | undefined;
}

/** Every node has these shards. */
const shardIds: readonly number[] = [SYSTEM_SHARD, DEFAULT_SHARD];

/** Restores each shard from its store and the log. Fails with a ShardDamagedError, KvError or StoreError. */
export async function openShards(node: RunningNode): Promise<void> {
  const { host, storage } = node;
  const repairs: ShardAppend[] = [];
  for (const shard of shardIds) {
    const { replica, repair } = await openReplica(node, shard);
    if (repair !== undefined) repairs.push(repair);
    host.add(replica);
  }
  // The log is repaired from the stores before the node takes part.
  if (repairs.length > 0) await appended(storage.nodeLog, repairs);
  await storage.hasStarted();
}

async function openReplica(
  node: RunningNode,
  shard: number,
): Promise<{ readonly replica: Replica; readonly repair: ShardAppend | undefined }> {
  const { data, deps, env, options, storage } = node;
  const { firstMembers, misread, protocolMax = PROTOCOL_MAX } = deps;
  const { voters = data.firstVoters, learners } = firstMembers ?? {};
  const featureLevelMax = featureLevelOf(protocolMax);
  const machine = {
    ringBytesMax: options.ringBytes,
    featureLevelMax,
    misread: misread && ((entry: Uint8Array, index: number) => misread(shard, entry, index)),
  };
  const store = await storage.stores.open(shard);
  const found = storage.takeRecovered(shard);
  const recovered = found === undefined ? undefined : { ...found.hardState, ...found };
  const logWindowBytes = options.storage === 'memory' ? Number.POSITIVE_INFINITY : options.logWindowBytes;
  const opened = await openShard(
    { clock: env.clock, store: store.store },
    { shard, machine, logWindowBytes },
    recovered,
    confStateOf(voters, learners),
  );
  await store.wasRead();
  const replica = new Replica(
    replicaDeps(node, shard, store),
    {
      ...{ shard, machine, featureLevelMax },
      hasDeadlines: shard !== SYSTEM_SHARD,
      comparison: deps.comparison ?? { entries: COMPARE_EVERY_ENTRIES, ms: COMPARE_EVERY_MS },
      quietAfterTicks: deps.quietAfterTicks ?? QUIET_AFTER_TICKS_DEFAULT,
      flushPolicy: deps.flushPolicy,
      ...replicaOptions(node),
    },
    opened,
  );
  return { replica, repair: opened.mustRepairWal ? repairOf(shard, opened) : undefined };
}

function replicaDeps(node: RunningNode, shard: number, store: ShardStore): ReplicaDeps {
  const { env, host, lifecycle, membership, metrics, storage } = node;
  const { clock, log, failpoints } = env;
  return {
    ...{ clock, log, failpoints, store, loop: host },
    random: () => env.random.float(),
    nodeLog: storage.nodeLog,
    // Membership changes continue: a node with a larger disk may have to join.
    refusesPuts: shard === DEFAULT_SHARD ? () => membership.cluster.voterSpace.refusesPuts() : undefined,
    gate: storage.gate,
    storeMetrics: metrics.store,
    metrics: metrics.shard,
    transport: () => node.transport,
    fail: lifecycle.fail,
  };
}

function replicaOptions({ data, membership, options }: RunningNode) {
  const { nodeId } = data;
  const electionTicks = Math.max(3, Math.round(options.electionTimeoutMs / options.heartbeatMs));
  return {
    nodeId,
    isKnownNode: (id: number) => id === nodeId || membership.directory.peers().has(id),
    tickMs: options.heartbeatMs,
    electionTicks,
    leaderLease: options.linearizableReads === 'lease' ? leaseOptions(options, electionTicks) : undefined,
    inflightMessagesMax: options.maxInflightMessages,
    inflightBytesMax: options.maxInflightBytes,
    queueBytesMax: options.requestQueueBytes,
    queueCommandsMax: options.requestQueueCount,
    logCapBytes: Math.min(options.logRetainBytes, options.logRetainBytesNode / shardIds.length),
  };
}

/**
 * Ticks subtracted from the vote promise, because they may take no time: one right after the heartbeat, and one that
 * makes up for a late tick.
 */
const LOST_TICKS_MAX = 2;
/** A tick that is late by this many ticks means that the event loop was blocked. */
const STALL_TICKS = 3;

function leaseOptions({ heartbeatMs, clockDriftBound }: ResolvedNodeOptions, electionTicks: number) {
  return {
    promiseMs: (electionTicks - LOST_TICKS_MAX) * heartbeatMs,
    clockDriftBound,
    stallMs: STALL_TICKS * heartbeatMs,
  };
}

/** Restarts the shard's log at the position of its store; term and vote stay. */
function repairOf(shard: number, opened: OpenedShard): ShardAppend {
  const confState = encodeConfState(opened.confState);
  return { shard, hardState: opened.hardState, entries: [], snapshot: { ...opened.log.startPosition, confState } };
}

function appended(nodeLog: NodeLog, updates: readonly ShardAppend[]): Promise<void> {
  return new Promise((resolve) => nodeLog.append(updates, resolve));
}
