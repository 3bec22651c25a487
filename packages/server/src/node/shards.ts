/** Opens the shards of a node and hands them to its loop; closes them. */
import { BUILDER_BYTES_MAX } from '@kvorum/core/kv/index-builder.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { confStateOf, EMPTY_CONF_STATE } from '@kvorum/core/raft/snapshot.js';
import type { RegistryStore } from '../registry/registry-store.js';
import { hasMajorityWithout, memberKind } from '../shard/configuration/membership.js';
import { hasReserve, isNodeFull } from './budget.js';
import type { ServedShards } from './served-shards.js';
import type { NodeParts } from './node-parts.js';
import type { NodeDirectory } from '../membership/node-directory.js';
import { isPlaced, mayKeepDamage, SYSTEM_SHARD } from '../registry/placement.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { encodeConfState } from '../shard/configuration/conf-state-codec.js';
import { Replica } from '../shard/replica.js';
import type { ShardAppend, NodeLog } from '../shard/log/node-log.js';
import { QUIET_AFTER_TICKS_DEFAULT } from '../shard/idle-heartbeats.js';
import { type OpenedShard, openShard } from '../shard/open/open-shard.js';
import { START_SLICE_RECORDS } from '../shard/open/rebuild-machine.js';
import { COMPARE_EVERY_ENTRIES, COMPARE_EVERY_MS } from '../shard/state-comparison/state-comparison.js';
import type { SnapshotSlots } from '../shard/snapshots/snapshot-slots.js';
import type { ShardStore } from '../storage/stores/shard-stores.js';
import type { RecoveredShard } from '../storage/wal/wal.js';
import { featureLevelOf } from '../transport/feature-protocols.js';
import { PROTOCOL_MAX } from '../transport/handshake-codec.js';

export interface ShardsDeps
  extends Pick<
    NodeParts,
    'budget' | 'data' | 'deps' | 'env' | 'loop' | 'lifecycle' | 'metrics' | 'options' | 'ports' | 'space' | 'storage'
  > {
  readonly directory: NodeDirectory;
  readonly served: ServedShards;
  readonly registry: Pick<RegistryStore, 'local'>;
  /** The placed replicas. Only for the other shards. */
  readonly replicas?: { readonly waitingCopies: string | undefined };
}

/**
 * Restores the system shard and those of the open keyspaces from their stores and the log. Fails with a
 * ShardDamagedError, KvError or StoreError.
 */
export async function openShards(parts: ShardsDeps): Promise<void> {
  const { loop, served, storage } = parts;
  const shards = [SYSTEM_SHARD, ...served.all.map(({ shard }) => shard)];
  const repairs: ShardAppend[] = [];
  for (const shard of shards) {
    const store = await storage.stores.open(shard);
    const opened = await restoreShard(parts, shard, store, storage.takeRecovered(shard));
    if (opened.mustRepairWal) repairs.push(repairOf(shard, opened));
    loop.add(createReplica(parts, { shard, store, opened }));
  }
  parts.budget.count([...loop.all]);
  // The log is repaired from the stores before the node takes part.
  await appendAll(storage.nodeLog, repairs);
  await storage.hasStarted();
}

/** Writes what the shards still owe the log, then flushes and closes them. */
export async function closeShards({ loop, storage }: Pick<NodeParts, 'loop' | 'storage'>): Promise<void> {
  await appendAll(storage.nodeLog, loop.unwritten());
  for (const shard of loop.all) await shard.close();
}

/** Rebuilds a shard's state from its open store and its log. Fails like {@link openShards}. */
export async function restoreShard(
  parts: ShardsDeps,
  shard: number,
  store: ShardStore,
  found: RecoveredShard | undefined,
  built?: StateMachine,
): Promise<OpenedShard> {
  const { data, deps, env, loop, options, storage } = parts;
  const { voters = data.firstVoters, learners } = deps.firstMembers ?? {};
  const recovered = found === undefined ? undefined : { ...found.hardState, ...found };
  const logWindowBytes = options.storage === 'memory' ? Number.POSITIVE_INFINITY : options.logWindowBytes;
  const sliceRecords = loop.state === 'idle' ? START_SLICE_RECORDS : undefined;
  const saved = store.savedIndex && { index: store.savedIndex, generation: store.generation, log: env.log };
  const opened = await openShard(
    { clock: env.clock, store: store.store, nodeLog: storage.nodeLog },
    {
      shard,
      machine: machineOptions(parts, shard),
      logWindowBytes,
      sliceRecords,
      saved,
      built,
      mayKeepDamage: mayKeepDamage(shard),
    },
    recovered,
    // The store of a placed shard always has its members.
    isPlaced(shard) ? EMPTY_CONF_STATE : confStateOf(voters, learners),
  );
  await store.wasRead();
  return opened;
}

/** A shard that is ready to run. */
export interface RestoredShard {
  readonly shard: number;
  readonly store: ShardStore;
  readonly opened: OpenedShard;
}

/** @param snapshotSlots for a placed shard */
export function createReplica(
  parts: ShardsDeps,
  { shard, store, opened }: RestoredShard,
  snapshotSlots?: SnapshotSlots,
): Replica {
  const { data, deps, directory, env, loop, served, lifecycle, metrics, options, ports, storage } = parts;
  const machine = machineOptions(parts, shard);
  const { featureLevelMax } = machine;
  const electionTicks = Math.max(3, Math.round(options.electionTimeoutMs / options.heartbeatMs));
  return new Replica(
    {
      ...{ clock: env.clock, log: env.log, failpoints: env.failpoints, store, loop },
      random: () => env.random.float(),
      nodeLog: storage.nodeLog,
      // The registry must record that a node is full, and root must be able to stop whoever fills it.
      refusesPuts: () =>
        (shard !== SYSTEM_SHARD && isNodeFull(parts)) || served.ofShard(shard)?.voterSpace.refusesPuts() === true,
      hasReserve: () => hasReserve(parts) && served.ofShard(shard)?.voterSpace.hasReserve !== false,
      isDiskGuarded: parts.space.isLimited,
      isDiskAlmostFull: () => parts.space.isAlmostFull,
      hasHungDisk: (nodeId) => loop.hasHungDisk(nodeId),
      nearSuccessors: (voters) => loop.nearSuccessors(voters),
      snapshotSlots,
      isRepairHarmful: mayKeepDamage(shard) ? (replica) => isRepairHarmful(parts, replica) : undefined,
      // A move can choose any node, and only the system shard knows the levels of all.
      featureLevelCap: isPlaced(shard) ? () => loop.shard(SYSTEM_SHARD)?.machine?.featureLevel ?? 0 : undefined,
      gate: storage.gate,
      storeMetrics: metrics.store,
      metrics: metrics.shard,
      transport: () => ports.transport,
      fail: lifecycle.fail,
    },
    {
      ...{ shard, machine, featureLevelMax, electionTicks, nodeId: data.nodeId },
      hasDeadlines: shard !== SYSTEM_SHARD,
      survivesDamage: isPlaced(shard),
      comparison: deps.comparison ?? { entries: COMPARE_EVERY_ENTRIES, ms: COMPARE_EVERY_MS },
      quietAfterTicks: deps.quietAfterTicks ?? QUIET_AFTER_TICKS_DEFAULT,
      flushPolicy: deps.flushPolicy,
      isKnownNode: (id) => id === data.nodeId || directory.peers().has(id),
      tickMs: options.heartbeatMs,
      leaderLease: options.linearizableReads === 'lease' ? leaseOptions(options, electionTicks) : undefined,
      inflightMessagesMax: options.maxInflightMessages,
      inflightBytesMax: options.maxInflightBytes,
      queueBytesMax: options.requestQueueBytes,
      queueCommandsMax: options.requestQueueCount,
      // Every node has two shards. With more, `budget.ts` lowers these limits.
      logCapBytes: Math.min(options.logRetainBytes, options.logRetainBytesNode / 2),
    },
    opened,
  );
}

export function machineOptions({ budget, deps, options }: ShardsDeps, shard: number) {
  const { misread, protocolMax = PROTOCOL_MAX } = deps;
  return {
    ringBytesMax: options.ringBytes,
    recordCache: budget.cache,
    builderBytesMax: Math.min(BUILDER_BYTES_MAX, 2 * budget.plan.buffer),
    featureLevelMax: featureLevelOf(protocolMax),
    misread: misread && ((entry: Uint8Array, index: number) => misread(shard, entry, index)),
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
export function repairOf(shard: number, opened: OpenedShard): ShardAppend {
  const confState = encodeConfState(opened.confState);
  return { shard, hardState: opened.hardState, entries: [], snapshot: { ...opened.log.startPosition, confState } };
}

async function appendAll(nodeLog: NodeLog, updates: readonly ShardAppend[]): Promise<void> {
  if (updates.length > 0) await new Promise<void>((resolve) => nodeLog.append(updates, resolve));
}

/** To repair `default`, the node joins anew and gives up all its replicas. */
function isRepairHarmful(
  { loop, ports, registry, replicas }: ShardsDeps,
  damaged: Pick<Replica, 'shard' | 'raw'>,
): boolean {
  const isNeeded = ({ shard, raw }: typeof damaged): boolean => {
    const { corrupt = [] } = registry.local().placement.shards.get(shard) ?? {};
    const works = (id: number): boolean => ports.transport?.isConnected(id) === true && !corrupt.includes(id);
    const confState = raw.confState();
    return memberKind(confState, raw.id) === 'voter' && !hasMajorityWithout(confState, raw.id, works);
  };
  if (isPlaced(damaged.shard)) return isNeeded(damaged);
  return replicas?.waitingCopies !== undefined || [...loop.all].some(isNeeded);
}
