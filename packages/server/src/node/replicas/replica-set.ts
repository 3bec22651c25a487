/**
 * The replicas of placed shards on this node. It compares them with the registry, and takes one step at a time for each
 * shard: open, found, begin from a snapshot, report as corrupt, stop for a recovery, delete. `rules.ts` says which
 * steps are safe, and `replica-storage.ts` makes them durable. A replica that the registry does not know stays on disk,
 * and does not run.
 *
 * Longer than 400 lines because every step reads and changes the same state.
 */
import { assert } from '@kvorum/core/base/assert.js';
import { DamagedValueError } from '@kvorum/core/kv/errors.js';
import { type Message, newMessage } from '@kvorum/core/raft/message.js';
import type { Snapshot } from '@kvorum/core/raft/snapshot.js';
import type { PeersPart } from '../../cluster/cluster-parts.js';
import type { Timer } from '../../env/env.js';
import { waitUntil } from '../../env/wait-until.js';
import { type AppliedMembers, type CopiesAnswer, copiesCall } from '../../membership/calls/call-table.js';
import { type AnswerCall, answerCall } from '../../membership/calls/peer-calls.js';
import {
  isEnded,
  isKnownShard,
  isPlaced,
  type Placement,
  type ShardRecovery,
  type ShardRow,
  SYSTEM_SHARD,
} from '../../registry/placement.js';
import { keyNames } from '../../recovery/damaged-values.js';
import { beginSuccessor } from '../../recovery/new-epoch.js';
import { RegistryError } from '../../registry/registry-error.js';
import type { RegistryStore } from '../../registry/registry-store.js';
import { NO_LOG_END } from '../../shard/first-election.js';
import { logEvents } from '../../shard/log-events.js';
import type { PlacedInbox } from '../../shard/peer-inbox.js';
import type { Replica } from '../../shard/replica.js';
import { PLACED_SNAPSHOTS_MAX, SnapshotSlots } from '../../shard/snapshots/snapshot-slots.js';
import type { ClockReading } from '../../storage/directory/clock-reading.js';
import { isOutvoted } from '../../storage/stores/corruption-mark.js';
import { FlushMutex } from '../../storage/stores/flush-mutex.js';
import type { RevisionStore } from '../../storage/revision-store.js';
import type { ShardStore } from '../../storage/stores/shard-stores.js';
import { installSnapshot } from '../../storage/snapshots/snapshot-decoder.js';
import type { RecoveredShard, Tombstone } from '../../storage/wal/wal.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import type { IncomingSnapshot } from '../../transport/transport.js';
import { failureOf } from '../errors.js';
import { createReplica, type RestoredShard, type ShardsDeps } from '../shards.js';
import { CatchUp, type Returning } from '../catch-up.js';
import { answerShards, confirmedShards } from './confirmed-shards.js';
import { endOf, endOfLog, type Held } from './held.js';
import { answerAppliedMembers, askForProof } from './removal-proof.js';
import { commitFounding, isFailedDisk, ReplicaStorage } from './replica-storage.js';
import { answersNoReplica, mayBeginFrom, mayFound, provesRemoval } from './rules.js';
import { Splitter } from './splitter.js';
import { logBehindStore, reportCopies, reportCopy, storedLog } from './stopped-replica.js';

export interface ReplicaSetDeps extends ShardsDeps {
  readonly registry: Pick<RegistryStore, 'local' | 'read' | 'onChange' | 'replaceShard' | 'changePlacement'>;
  readonly peers: PeersPart;
}

/** Resolves with false if it has to be tried again later. */
type Step = () => Promise<boolean>;

/** How often within a tick the first founder asks for votes, because the others may found a moment later. */
const CAMPAIGNS_PER_TICK = 5;

/** One per node: `load`, `start`, `close`. */
export class ReplicaSet implements PlacedInbox {
  readonly catchUp: CatchUp;
  readonly splitter: Splitter;
  readonly #deps: ReplicaSetDeps;
  readonly #storage: ReplicaStorage;
  readonly #slots: SnapshotSlots;
  /** Stores are read one at a time: after a crash, each is first read by a child process. */
  readonly #opening = new FlushMutex();
  readonly #held = new Map<number, Held>();
  readonly #tombstones = new Map<number, Tombstone>();
  /** Stores of an interrupted beginning or deletion. */
  readonly #leftovers = new Set<number>();
  /** Stopped shards from which a successor is being made. */
  readonly #sources = new Set<number>();
  /** Replicas that can be deleted, because their log is saved or not needed. */
  readonly #withLogKept = new WeakSet<Held>();
  /** Without a disk: keyspaces of which a deleted replica had writes that the others have lost. */
  readonly #withLostWrites = new Set<string>();
  /** By shard; they never reject. */
  readonly #steps = new Map<number, Promise<void>>();
  /** Whether the registry was read linearizably since the start. Until then, it may show a shard that has ended. */
  #isCurrent = false;
  #isLoaded = false;
  #isReading = false;
  #receiving = 0;
  #retry: Timer | undefined;
  #unsubscribe: (() => void) | undefined;
  #isClosed = false;
  /** Ends the waits for other nodes. */
  readonly #onClose = new Set<() => void>();

  constructor(deps: ReplicaSetDeps) {
    this.#deps = deps;
    this.catchUp = new CatchUp(deps.env.clock, deps.options.electionTimeoutMs, (shard) => this.#returning(shard));
    this.#storage = new ReplicaStorage(deps);
    this.#slots = new SnapshotSlots(deps.options.snapshotBytesPerSecond);
    this.splitter = new Splitter(deps, {
      storage: this.#storage,
      mayFound: (row) => this.#mayFound(row),
      isVacant: (shard) => this.#isVacant(shard),
      take: (shard, step) => this.#take(shard, step),
      run: (row, restored) => this.#run(row, restored),
      campaign: (replica) => this.#campaignFirst(replica),
    });
  }

  /** Finds what is on disk. Call it when the other shards are open. */
  async load(): Promise<void> {
    const { storage } = this.#deps;
    for (const [shard, log] of storage.takeRest()) {
      if (log.isRemoved) this.#tombstones.set(shard, endOfLog(log));
      else this.#held.set(shard, { kind: 'stored', log });
    }
    for (const shard of this.#held.keys()) this.catchUp.expect(shard);
    for (const shard of await storage.stores.list())
      if (isPlaced(shard) && !this.#held.has(shard)) this.#leftovers.add(shard);
    this.#isLoaded = true;
  }

  /** Why the node may have copies that are needed but do not run: they are yet to open, or a recovery stopped them. */
  get waitingCopies(): 'opening' | 'stopped' | undefined {
    if (!this.#isLoaded || [...this.#held.keys()].some((id) => this.#returning(id) === 'opening')) return 'opening';
    return [...this.#held.values()].some(({ kind }) => kind === 'stopped') ? 'stopped' : undefined;
  }

  /** Whether stores are being read. Not while they wait for the registry. */
  get isOpening(): boolean {
    return [...this.#steps.keys()].some((shard) => this.#held.get(shard)?.kind === 'stored');
  }

  /** A node in memory cannot set a replica aside, so the repair leaves no other sign of the loss. */
  lostWritesWarning(): string | undefined {
    if (this.#withLostWrites.size === 0) return undefined;
    return `acknowledged writes to ${[...this.#withLostWrites].sort().join(', ')} are lost: this node had them, but the other replicas went on without them. One of those may have started from an older disk snapshot or file backup. Check the data, and write again what is missing. A restart of this node ends this warning`;
  }

  /**
   * For an outvoted node, whose shards may need its votes until it joins anew. With a corrupt system shard, it cannot
   * wait for a current registry. Resolves with the rows that count, or undefined while replicas are left to open.
   */
  async openAll(): Promise<Placement['shards'] | undefined> {
    const { data, loop, peers, registry } = this.#deps;
    if (loop.shard(SYSTEM_SHARD)?.isServing === true) {
      const isOpen = this.#isCurrent ? !this.isOpening : this.#held.size === 0;
      return isOpen ? registry.local().placement.shards : undefined;
    }
    const rows = await confirmedShards(peers, data.clusterId, registry.local());
    for (const row of rows?.values() ?? []) {
      const held = this.#held.get(row.id);
      if (this.#isClosed || this.#steps.has(row.id) || row.corrupt.includes(data.nodeId)) continue;
      if (held?.kind === 'stored')
        this.#take(
          row.id,
          this.#opening.run(() => this.#open(row, held.log)),
        );
    }
    return this.isOpening ? undefined : rows;
  }

  /** Call it when the transport is open. */
  start(): void {
    this.#deps.loop.inbox.placed = this;
    this.#unsubscribe = this.#deps.registry.onChange(() => this.#lookAtAll());
    this.#lookAtAll();
  }

  /** Begins no more steps, and waits for the running ones, whose streams the caller closes. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#unsubscribe?.();
    this.#retry?.cancel();
    for (const end of this.#onClose) end();
    await Promise.all([this.splitter.close(), ...this.#steps.values()]);
  }

  /** Calls from other nodes. */
  calls(): ReadonlyMap<string, AnswerCall> {
    const { data, loop, registry } = this.#deps;
    const { clusterId } = data;
    const answerCopies = answerCall(copiesCall, (asked) => {
      if (asked.clusterId === clusterId && asked.nodeId === data.nodeId) return this.copies(asked.keyspace);
      throw new PeerCallError('UNREACHABLE', `another node runs at the address of node ${asked.nodeId}`, true);
    });
    return new Map([answerAppliedMembers(loop, clusterId), ...answerShards(registry, clusterId), answerCopies]);
  }

  /** What this node has of a keyspace, for a recovery. */
  copies(keyspace: string): CopiesAnswer {
    const { nodes, placement } = this.#deps.registry.local();
    const isBusy = (shard: number, row: ShardRow | undefined): boolean =>
      this.#steps.has(shard) || (row?.origin === 'empty' && row.isStopped !== true && this.#mayFound(row));
    const connected = [...nodes.keys()].filter((id) => this.#deps.peers.isConnected(id));
    return { ...reportCopies(keyspace, placement.shards, this.#held, isBusy), connected };
  }

  /**
   * Founds a shard whose row has the origin `copy`, and this node as its founder. `fill` commits the records and the
   * meta row to an empty store. If it rejects, nothing stays.
   */
  async foundCopy(shard: number, fill: (store: RevisionStore) => Promise<ClockReading | undefined>): Promise<void> {
    const { placement } = await this.#deps.registry.read(true);
    this.#isCurrent = true;
    const row = placement.shards.get(shard);
    if (row?.origin !== 'copy' || !this.#isVacant(shard) || !this.#mayFound(row))
      throw new Error(`shard ${shard} is not to be founded on this node, or the node is stopping`);
    const founded = this.#found(placement, row, async (store) => {
      const reading = await fill(store.store);
      if (reading !== undefined) await store.saveClockReading(reading);
    });
    this.#takeForCaller(shard, founded);
    await founded;
  }

  answerWithoutReplica(shard: number, message: Message): void {
    if (this.#rowToReceive(shard) === undefined || !answersNoReplica(message, this.#tombstones.get(shard))) return;
    const answer = newMessage('MsgNoReplica', message.from, this.#deps.data.nodeId);
    answer.term = message.term;
    answer.index = message.index;
    this.#deps.ports.transport?.send(message.from, shard, answer);
  }

  /** Stores are opened one at a time, so the log answers for one that has to wait. */
  answerLogEnd(from: number, shard: number): void {
    const held = this.#held.get(shard);
    const end = held?.kind === 'stored' ? endOfLog(held.log).position : NO_LOG_END;
    this.#deps.ports.transport?.notify(from, shard, 'logEnd', { kind: 'answer', ...end });
  }

  receive(incoming: IncomingSnapshot): Promise<boolean> | undefined {
    return isPlaced(incoming.shard) ? this.#receive(incoming) : undefined;
  }

  /** The sender of a refused snapshot tries again later. */
  async #receive(incoming: IncomingSnapshot): Promise<boolean> {
    if (this.#receiving >= PLACED_SNAPSHOTS_MAX) return false;
    const { data, loop } = this.#deps;
    const { shard, message } = incoming;
    this.#receiving += 1;
    try {
      const replica = loop.shard(shard);
      if (replica !== undefined) return replica.isServing && (await replica.installs.receive(incoming));
      const row = this.#rowToReceive(shard);
      if (row === undefined || message.snapshot === null) return false;
      if (!mayBeginFrom(message.snapshot, data.nodeId, this.#tombstones.get(shard))) return false;
      const begun = this.#beginFrom(row, incoming, message.snapshot);
      this.#takeForCaller(shard, begun);
      await begun;
      return true;
    } finally {
      this.#receiving -= 1;
    }
  }

  /** The shard's row, if only a snapshot can give this node a replica, and it could take one now. */
  #rowToReceive(shard: number): ShardRow | undefined {
    const row = this.#isVacant(shard) ? this.#deps.registry.local().placement.shards.get(shard) : undefined;
    return row?.isStopped === true || (row?.origin === 'empty' && this.#mayFound(row)) ? undefined : row;
  }

  #returning(shard: number): Returning {
    if (!isPlaced(shard)) return this.#deps.loop.shard(shard);
    const held = this.#held.get(shard);
    if (held?.kind === 'running') return held.replica;
    const mayOpen = !this.#isCurrent || this.#deps.registry.local().placement.shards.has(shard);
    return held?.kind === 'stored' && mayOpen ? 'opening' : undefined;
  }

  #isVacant(shard: number): boolean {
    const isTaken = this.#held.has(shard) || this.#steps.has(shard) || this.#leftovers.has(shard);
    return this.#isCurrent && !this.#isClosed && !isTaken;
  }

  #mayFound(row: ShardRow): boolean {
    return mayFound(row, this.#deps.data.nodeId, this.#held.has(row.id) || this.#tombstones.has(row.id));
  }

  #lookAtAll(): void {
    const rows = this.#deps.registry.local().placement.shards;
    const shards = new Set([...this.#held.keys(), ...this.#tombstones.keys(), ...this.#leftovers, ...rows.keys()]);
    if (this.#isCurrent) for (const shard of shards) this.#look(shard);
    else if (shards.size > 0 && !this.#isReading) this.#readRegistry().catch(this.#deps.lifecycle.fail);
    if (this.#isCurrent) this.splitter.look();
  }

  async #readRegistry(): Promise<void> {
    const { env, registry } = this.#deps;
    this.#isReading = true;
    const read = await registry.read(true).catch(unlessUnavailable);
    this.#isReading = false;
    if (read === false) return this.#retryLater();
    this.#isCurrent = true;
    const { placement } = read;
    const unknown = [...this.#held.keys()].filter((id) => !isKnownShard(placement, id));
    if (unknown.length > 0)
      env.log.warn(
        'this node has data of shards that its cluster does not know; it keeps the data, but does not serve it',
        {
          shards: unknown.join(', '),
        },
      );
    this.#lookAtAll();
  }

  #look(shard: number): void {
    const step = this.#isCurrent && !this.#isClosed && !this.#steps.has(shard) ? this.#nextStep(shard) : undefined;
    if (step !== undefined) this.#take(shard, step());
  }

  #nextStep(shard: number): Step | undefined {
    const { nodeId } = this.#deps.data;
    const { placement } = this.#deps.registry.local();
    const row = placement.shards.get(shard);
    const held = this.#held.get(shard);
    const hasEnded = row === undefined && isEnded(placement, shard);
    if (this.#leftovers.has(shard) && (isKnownShard(placement, shard) || this.#tombstones.has(shard)))
      return () => this.#removeLeftover(shard);
    if (this.#sources.has(shard)) return undefined;
    if (held !== undefined && hasEnded)
      return this.#keepLogFirst(shard, held) ?? (() => this.#delete(shard, held, endOf(held)));
    if (row === undefined) return hasEnded && this.#tombstones.has(shard) ? () => this.#forget(shard) : undefined;
    if (held?.kind === 'stored') return () => this.#opening.run(() => this.#open(row, held.log));
    if (row.isStopped === true)
      return held?.kind === 'running' ? () => this.#stop(held.replica, held.store) : undefined;
    if (row.origin === 'empty' && this.#mayFound(row)) return () => this.#found(placement, row);
    const { recovery } = row;
    if (recovery !== undefined && recovery.source !== 'backup' && this.#mayFound(row))
      return () => this.#opening.run(() => this.#foundSuccessor(placement, row, recovery));
    const isCorrupt = held !== undefined && (held.kind === 'damaged' || !held.replica.isServing);
    if (isCorrupt !== row.corrupt.includes(nodeId)) return () => this.#report(row, isCorrupt);
    if (held !== undefined && (isCorrupt || !row.holders.includes(nodeId)))
      return this.#keepLogFirst(shard, held) ?? (() => this.#deleteIfRemoved(row, held));
    return undefined;
  }

  /** An outvoted replica is set aside instead of deleted. Its tombstone ends its log, so that is saved before. */
  #keepLogFirst(shard: number, held: Held): Step | undefined {
    if (held.kind === 'damaged' || !this.#hasLogToKeep(held)) return undefined;
    return async () => {
      if (held.kind === 'running' && !held.replica.role.isSilent) return false;
      const { storage } = this.#deps;
      if (held.kind !== 'stored') await Promise.all([held.replica.guard.settled(), held.replica.state.stop()]);
      const read = () =>
        held.kind === 'stored'
          ? storedLog(shard, held.log, storage.nodeLog)
          : logBehindStore(held.replica, held.store.store, storage.nodeLog);
      if (!(await this.#storage.unlessFull(shard, storage.stores.keepLog(shard, read)))) return false;
      this.#withLogKept.add(held);
      return true;
    };
  }

  #hasLogToKeep(held: Held): boolean {
    if (held.kind === 'damaged' || this.#withLogKept.has(held)) return false;
    return held.kind === 'stored' || isOutvoted(held.store.corruption);
  }

  /** A failed step stops the node. */
  #take(shard: number, step: Promise<boolean>): void {
    const { lifecycle } = this.#deps;
    const ended = step.then((isDone) => {
      this.#steps.delete(shard);
      if (isDone) this.#look(shard);
      else this.#retryLater();
    });
    this.#steps.set(shard, ended.catch(lifecycle.fail));
  }

  /** The caller hears of a failure. Nothing was recorded then, so only a failed disk stops the node. */
  #takeForCaller(shard: number, begun: Promise<boolean>): void {
    const settled = begun.catch((error: unknown) => {
      if (isFailedDisk(error)) throw error;
      return true;
    });
    this.#take(shard, settled);
  }

  #retryLater(): void {
    if (this.#isClosed) return;
    this.#retry ??= this.#deps.env.clock.setTimer(this.#deps.options.electionTimeoutMs / 2, () => {
      this.#retry = undefined;
      this.#lookAtAll();
    });
  }

  async #open(row: ShardRow, log: RecoveredShard): Promise<boolean> {
    if (this.#isClosed) return true;
    let restored: RestoredShard;
    try {
      restored = await this.#storage.open(row.id, log);
    } catch (error) {
      const { kind, message: reason } = failureOf(error);
      if (kind !== 'damaged') throw error;
      this.#held.set(row.id, { kind: 'damaged', end: endOfLog(log), reason });
      this.#deps.env.log.error(
        "this node's copy of a keyspace is damaged; it is copied again if the other replicas have a majority. Check with kvorum health",
        { event: logEvents.replicaCorrupt, keyspace: row.keyspace, shard: row.id, reason },
      );
      return true;
    }
    // While the row calls it corrupt, a drop need not wait for its seal. So a repaired replica says so before it serves.
    const isRepaired = restored.store.corruption === undefined && row.corrupt.includes(this.#deps.data.nodeId);
    if (isRepaired && !(await this.#report(row, false))) {
      await restored.store.close();
      return false;
    }
    this.#run(row, restored);
    return true;
  }

  async #found(placement: Placement, row: ShardRow, fill?: (store: ShardStore) => Promise<void>): Promise<boolean> {
    const keyspace = placement.keyspaces.get(row.keyspace);
    assert(keyspace !== undefined, 'a shard has a keyspace');
    const restored = await this.#storage.begin(row.id, undefined, async (store) => {
      await store.saveIdentity({ ...row, isSharded: keyspace.isSharded });
      await fill?.(store);
      await commitFounding(store.store, row.founders, keyspace.id);
    });
    const replica = this.#run(row, restored);
    if (row.founders[0] === this.#deps.data.nodeId && replica !== undefined) this.#campaignFirst(replica);
    return true;
  }

  /** The replica keeps its store and its log, until its shard has ended. */
  async #stop(replica: Replica, store: ShardStore): Promise<boolean> {
    const isCorrupt = !replica.isServing;
    await this.#halt(replica);
    const report = { ...reportCopy(replica, store.store, isCorrupt), isStopped: true };
    this.#held.set(replica.shard, { kind: 'stopped', replica, store, report });
    this.#deps.env.log.warn('stopped a replica for good, because a recovery replaces its shard', {
      shard: replica.shard,
    });
    return true;
  }

  async #foundSuccessor(placement: Placement, row: ShardRow, recovery: ShardRecovery): Promise<boolean> {
    const { env, storage } = this.#deps;
    const { firstRevision, parent = 0 } = placement.shards.get(recovery.of) ?? {};
    const [source, onlySlots] = recovery.source === 'parent' ? [parent, row.slots] : [recovery.of];
    const held = recovery.source !== 'nothing' ? this.#held.get(source) : undefined;
    const old = held?.kind === 'stopped' && !this.#steps.has(source) ? held : undefined;
    if (this.#isClosed || storage.nodeLog.isNoSpace || (recovery.source !== 'nothing' && old === undefined))
      return false;
    if (old?.report.hasDamagedValues === true && recovery.acceptsCorrupt !== true) return false;
    const onDropped = (keys: readonly Uint8Array[]): void =>
      env.log.error('the recovery leaves out keys whose values are damaged; write them again', {
        keyspace: row.keyspace,
        keys: keyNames(keys),
      });
    this.#sources.add(source);
    try {
      return await this.#found(placement, row, async (target) => {
        const { store, clockReading } = old?.store ?? {};
        const left = old && store && { store, log: await logBehindStore(old.replica, store, storage.nodeLog) };
        await beginSuccessor(
          env.clock,
          target.store,
          { ...recovery, firstRevision, onlySlots },
          left,
          recovery.acceptsCorrupt && onDropped,
        );
        if (clockReading !== undefined) await target.saveClockReading(clockReading);
      });
    } catch (error) {
      const { kind, message: reason } = failureOf(error);
      if (old !== undefined && error instanceof Error && error.cause instanceof DamagedValueError)
        this.#held.set(source, { ...old, report: { ...old.report, hasDamagedValues: true } });
      else if (kind === 'damaged' && old !== undefined)
        this.#held.set(source, { kind, end: endOf(old), reason, store: old.store });
      else if (kind !== 'disk' || isFailedDisk(error)) throw error;
      env.log.error('cannot recover a shard on this node; to see how to go on: kvorum recover --keyspace NAME --plan', {
        keyspace: row.keyspace,
        shard: recovery.of,
        reason,
      });
      return false;
    } finally {
      this.#sources.delete(source);
      this.#look(source);
    }
  }

  /** A pre-vote changes nothing, so it can be repeated. After an election timeout, the usual timers take over. */
  #campaignFirst(replica: Replica): void {
    const { env, options } = this.#deps;
    const { term } = replica.raw;
    const hasBegun = (): boolean => {
      if (this.#isClosed || !replica.isServing || replica.raw.term > term) return true;
      replica.notifyCore((raw) => raw.campaign());
      return false;
    };
    const untilMs = env.clock.nowMs() + options.electionTimeoutMs;
    void waitUntil(env.clock, untilMs, hasBegun, options.heartbeatMs / CAMPAIGNS_PER_TICK);
  }

  async #beginFrom(row: ShardRow, { chunks, message }: IncomingSnapshot, { index, term }: Snapshot): Promise<boolean> {
    const { env } = this.#deps;
    const { id: shard, keyspace } = row;
    const { isSharded } = this.#deps.registry.local().placement.keyspaces.get(keyspace) ?? {};
    const restored = await this.#storage.begin(shard, this.#tombstones.get(shard), async (store) => {
      await store.saveIdentity({ ...row, isSharded });
      const { meta } = await installSnapshot(chunks, shard, store.store, env.failpoints);
      assert(meta.appliedIndex === index && meta.appliedTerm === term, 'a snapshot is at the position that it names');
    });
    env.log.info('copied a keyspace from another node', { event: logEvents.snapshotInstalled, keyspace, shard, index });
    // The core has this state already, so it only acknowledges it.
    this.#run(row, restored)?.notifyCore((raw) => raw.step(message));
    return true;
  }

  /** Undefined if the node stops. */
  #run({ keyspace }: ShardRow, restored: RestoredShard): Replica | undefined {
    if (this.#isClosed) return undefined;
    const { env, served, loop } = this.#deps;
    const { shard, store } = restored;
    const replica = createReplica(this.#deps, restored, this.#slots);
    this.#held.set(shard, { kind: 'running', replica, store });
    this.#tombstones.delete(shard);
    served.open(keyspace, shard, replica).start();
    replica.state.onChange(() => {
      if (!replica.isServing) env.clock.defer(() => this.#look(shard));
    });
    loop.add(replica);
    return replica;
  }

  /** The shard's leader takes a corrupt replica out, and adds the node again when it has deleted it. */
  #report(row: ShardRow, isCorrupt: boolean): Promise<boolean> {
    const { data, registry } = this.#deps;
    const others = row.corrupt.filter((nodeId) => nodeId !== data.nodeId);
    const corrupt = isCorrupt ? [...others, data.nodeId] : others;
    return registry.replaceShard(row, { ...row, corrupt }).catch(unlessUnavailable);
  }

  async #deleteIfRemoved(row: ShardRow, held: Held): Promise<boolean> {
    const { data, options, peers } = this.#deps;
    const isProof = (applied: AppliedMembers) => provesRemoval(applied, data.nodeId, endOf(held).position);
    const proof = await this.#unlessClosed(askForProof(peers, data, row, isProof));
    // Checked again, and nothing is awaited until the replica is silent: its log may grow at any time.
    if (proof === undefined || this.#isClosed || !isProof(proof)) return false;
    // It may have been outvoted meanwhile.
    if (this.#hasLogToKeep(held)) return true;
    if (options.storage === 'memory' && held.kind === 'running' && held.store.corruption?.hasLostWrites === true)
      this.#withLostWrites.add(row.keyspace);
    return this.#delete(row.id, held, { ...endOf(held), position: { index: proof.index, term: proof.term } });
  }

  async #delete(shard: number, held: Held, tombstone: Tombstone): Promise<boolean> {
    const { env } = this.#deps;
    if (held.kind === 'running') await this.#halt(held.replica);
    await this.#storage.end(shard, tombstone, held.kind === 'stored' ? undefined : held.store);
    this.#leftovers.add(shard);
    const isRemoved = await this.#removeLeftover(shard);
    this.#tombstones.set(shard, tombstone);
    this.#held.delete(shard);
    if (isRemoved) env.log.info('deleted a replica that this node no longer holds', { shard });
    return isRemoved;
  }

  /** The replica is silent at once. Resolves when it no longer uses its store or the log. */
  async #halt(replica: Replica): Promise<void> {
    const { served, lifecycle, loop } = this.#deps;
    loop.remove(replica, () => served.close(replica.shard));
    // It may wait for the log, which no longer answers if it has failed.
    await lifecycle.untilFailed(replica.discard());
  }

  /** An ended shard never has a row again, and without a row no replica begins. */
  #forget(shard: number): Promise<boolean> {
    this.#deps.storage.nodeLog.forgetShard(shard);
    this.#tombstones.delete(shard);
    return Promise.resolve(true);
  }

  async #removeLeftover(shard: number): Promise<boolean> {
    if (!(await this.#storage.unlessFull(shard, this.#storage.removeStore(shard)))) return false;
    this.#leftovers.delete(shard);
    return true;
  }

  #unlessClosed<T>(work: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const end = (): void => resolve(undefined);
      this.#onClose.add(end);
      work.then(resolve, reject).finally(() => this.#onClose.delete(end));
    });
  }
}

/** The registry cannot be reached at the moment; any other error is a bug. */
function unlessUnavailable(error: unknown): false {
  if (!(error instanceof RegistryError)) throw error;
  return false;
}
