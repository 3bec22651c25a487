/**
 * The key-value service of one keyspace. A write is checked, sent to the shard as a command, and answered with its
 * outcome. A read waits until the shard allows it, and reads the state here.
 *
 * Longer than 400 lines because it has every method of the service.
 */
import { BytePool } from '@kvorum/core/base/byte-pool.js';
import {
  encodeCloseSession,
  encodeCompact,
  encodeDelete,
  encodeKeepSession,
  encodeOpenSession,
  encodePut,
  encodeStartSession,
} from '@kvorum/core/kv/command.js';
import { levelOfCommand } from '@kvorum/core/kv/command-table.js';
import { FEATURE_LEVEL_MIN, HISTORY_ID_LEVEL, LIFETIMES_LEVEL } from '@kvorum/core/kv/feature-level.js';
import type { Outcome } from '@kvorum/core/kv/outcome.js';
import type { Row, ShardTimes } from '@kvorum/core/kv/read-types.js';
import { SESSION_IDLE_MS, SESSIONS_MAX } from '@kvorum/core/kv/session-codec.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { keyAfter, KvorumError } from '@kvorum/protocol';
import type { Clock, Random } from '../env/env.js';
import { randomId, randomLeaseId } from '../env/random-ids.js';
import { waitUntil } from '../env/wait-until.js';
import { definite, type Failure } from '../shard/outcome.js';
import type { ShardAccess } from '../shard/shard-requests.js';
import type { StoredSettings } from '../storage/backup-details.js';
import type {
  Backup,
  BackupOptions,
  BatchOperation,
  BatchResult,
  CompactResult,
  DeleteResult,
  GetOptions,
  GetResult,
  IncrementOptions,
  IncrementResult,
  KvService,
  LeaseInfo,
  LeaseKeyListing,
  LeaseListOptions,
  LeasePage,
  Listing,
  ListOptions,
  PutOptions,
  PutResult,
  ReadOptions,
  SessionInfo,
  Watch,
  WatchOptions,
  Txn,
  TxnResult,
  WriteOptions,
} from './kv-service.js';
import { LeaseLists } from './lease-lists.js';
import { Lists } from './lists.js';
import { answerFull, failureError, outcomeError, sequenceReused, tooOldNodes } from './public-errors.js';
import {
  checkBatch,
  checkBatchBytes,
  checkKey,
  checkOperation,
  checkReadOptions,
  checkRevision,
  checkTimeout,
  checkValue,
  checkWatchOptions,
  checkPutOptions,
  checkWriteOptions,
} from './request-checks.js';
import { copyRow, ShardReader } from './shard-reader.js';
import { stampOf, Transactions } from './transactions.js';
import { openWatch } from './watch/open-watch.js';
import { WatchHub } from './watch/watch-hub.js';

/** Defaults of requests. */
export interface ServiceOptions {
  readonly requestTimeoutMs: number;
  /** Why writes are refused at the moment; undefined if they are not. */
  readonly writeRefusal?: (() => KvorumError | undefined) | undefined;
  /** The same for reads and new watches. Backups stay possible. */
  readonly readRefusal?: (() => KvorumError | undefined) | undefined;
  /** How far a compaction to `revision` can go now, according to all nodes. Default: according to this one. */
  readonly compactable?: ((revision: number) => Promise<number>) | undefined;
  /** Nodes with full disks, for the error of a refused put. */
  readonly fullDisks?: (() => Promise<string | undefined>) | undefined;
  /** The cluster's settings, for backups. Default: none. */
  readonly settings?: ((isLinearizable: boolean) => Promise<StoredSettings>) | undefined;
}

type Waiting = Pick<WriteOptions, 'timeoutMs'>;

/** How long a compaction waits for watches here to report their position to their readers, in milliseconds. */
const TELL_MS_MAX = 500;

/** How long a write waits for the feature level that it needs, in milliseconds. */
const LEVEL_MS_MAX = 500;

/** Backups that a node can make at once: each holds a reader of the store. */
export const BACKUPS_MAX = 1;

/** One per keyspace. Failures are KvorumErrors; only bugs throw others. */
export class ShardKvService implements KvService {
  readonly #shard: ShardAccess;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #options: ServiceOptions;
  readonly #reader: ShardReader;
  readonly #lists: Lists;
  readonly #leaseLists: LeaseLists;
  readonly #transactions: Transactions;
  readonly #hub: WatchHub;
  /** Commands are short-lived, so they can share memory blocks. */
  readonly #pool = new BytePool();
  #runningBackups = 0;

  constructor(
    deps: { readonly shard: ShardAccess; readonly clock: Clock; readonly random: Random },
    options: ServiceOptions,
  ) {
    const { shard, clock } = deps;
    this.#shard = shard;
    this.#clock = clock;
    this.#random = deps.random;
    this.#options = options;
    this.#reader = new ShardReader(shard, clock, options.requestTimeoutMs, options.readRefusal);
    this.#lists = new Lists(this.#reader, clock);
    this.#leaseLists = new LeaseLists(this.#reader, clock);
    this.#transactions = new Transactions(
      (command, timeoutMs) => this.#propose(command, timeoutMs),
      this.#reader,
      this.#pool,
    );
    this.#hub = new WatchHub(deps);
  }

  async get(key: Uint8Array, options: GetOptions = {}): Promise<GetResult> {
    checkKey(key);
    checkReadOptions(options);
    const { revision, budget } = options;
    const sinceMs = this.#clock.nowMs();
    const look = (how: ReadOptions): Promise<{ readonly result: GetResult; readonly isExpired: boolean }> =>
      this.#reader.read(how, (machine) => {
        if (budget !== undefined && budget.bytesLeft < 0) throw answerFull();
        const row = this.#reader.now(() => machine.get(key, revision));
        if (budget !== undefined && row !== undefined) budget.bytesLeft -= row.key.length + row.value.length;
        const result = { kv: row === undefined ? undefined : copyRow(row), revision: machine.currentRevision };
        if (row === undefined || revision !== undefined || !hasDeadline(row, machine))
          return { result, isExpired: false };
        const lifetime =
          row.lease === 0n ? { ttlMs: Math.max(1, row.deadlineMs - this.#reader.time().keyMs) } : { lease: row.lease };
        return { result: { ...result, ...lifetime }, isExpired: isPast(row, machine, this.#reader.expiryTime(how)) };
      });
    const { result, isExpired } = await look(options);
    if (!isExpired) return result;
    // The key has expired, but its delete is not applied yet. This read waits for the delete, so that the key cannot
    // reappear in a later read.
    const { modRevision } = result.kv ?? {};
    const range = { start: key, end: keyAfter(key) };
    const isDeleted = (machine: StateMachine, now: ShardTimes): boolean => {
      const [row] = machine.range(range, { keysOnly: true }).rows;
      return row === undefined || row.modRevision !== modRevision || !isPast(row, machine, now);
    };
    return (await look(await this.#reader.untilExpired(isDeleted, options, sinceMs))).result;
  }

  async put(key: Uint8Array, value: Uint8Array, options: PutOptions = {}): Promise<PutResult> {
    checkKey(key);
    checkValue(key, value);
    checkPutOptions(options);
    return putResult(await this.#propose(this.#putCommand(key, value, options), options.timeoutMs));
  }

  async delete(key: Uint8Array, options: WriteOptions = {}): Promise<DeleteResult> {
    checkKey(key);
    checkWriteOptions(options);
    return deleteResult(await this.#propose(deleteCommand(key, options), options.timeoutMs));
  }

  increment(key: Uint8Array, options: IncrementOptions = {}): Promise<IncrementResult> {
    return this.#transactions.increment(key, options);
  }

  txn(txn: Txn, options: Pick<WriteOptions, 'session' | 'timeoutMs'> = {}): Promise<TxnResult> {
    return this.#transactions.txn(txn, options);
  }

  grantLease(ttlMs: number, id = 0n, options: Waiting = {}): Promise<LeaseInfo> {
    return this.#transactions.grantLease(ttlMs, id === 0n ? randomLeaseId(this.#random) : id, options);
  }

  keepLease(id: bigint, options: Waiting = {}): Promise<LeaseInfo> {
    return this.#transactions.keepLease(id, options);
  }

  revokeLease(id: bigint, options: Waiting = {}): Promise<DeleteResult> {
    return this.#transactions.revokeLease(id, options);
  }

  getLease(id: bigint, wantsKeys = false): ReturnType<LeaseLists['getLease']> {
    return this.#leaseLists.getLease(id, wantsKeys);
  }

  leases(): Promise<readonly LeaseInfo[]> {
    return this.#leaseLists.leases();
  }

  listLeases(options: LeaseListOptions = {}): Promise<AsyncIterable<LeasePage>> {
    return this.#leaseLists.listLeases(options);
  }

  listLeaseKeys(id: bigint, start?: Uint8Array): Promise<LeaseKeyListing> {
    return this.#leaseLists.listLeaseKeys(id, start);
  }

  /** All commands are proposed in this turn, so that they can share log entries. */
  async batch(operations: readonly BatchOperation[], { timeoutMs }: Waiting = {}): Promise<readonly BatchResult[]> {
    checkBatch(operations);
    checkTimeout(timeoutMs);
    checkBatchBytes(operations.reduce((bytes, operation) => bytes + checkOperation(operation), 0));
    const commands = operations.map((operation) =>
      operation.kind === 'put'
        ? this.#putCommand(operation.key, operation.value, operation)
        : deleteCommand(operation.key, operation),
    );
    return Promise.all(
      commands.map((command, at) => {
        const result = operations[at]?.kind === 'put' ? batchPut : batchDelete;
        return this.#propose(command, timeoutMs).then(result).catch(failedResult);
      }),
    );
  }

  async openSession({ timeoutMs }: Waiting = {}): Promise<SessionInfo> {
    const isRandom = await this.#hasRandomSessions(timeoutMs);
    const command = isRandom
      ? encodeStartSession(randomId(this.#random.float()), SESSIONS_MAX)
      : encodeOpenSession(SESSIONS_MAX);
    const outcome = await this.#propose(command, timeoutMs);
    if (outcome.kind !== 'sessionOpened') throw outcomeError(outcome);
    return { id: outcome.session, idleMs: SESSION_IDLE_MS };
  }

  async keepSession(id: number, { timeoutMs }: Waiting = {}): Promise<void> {
    checkRevision(id, 'session.id');
    const outcome = await this.#propose(encodeKeepSession(id), timeoutMs);
    if (outcome.kind !== 'sessionKept') throw outcomeError(outcome);
  }

  async closeSession(id: number, { timeoutMs }: Waiting = {}): Promise<void> {
    checkRevision(id, 'session.id');
    const outcome = await this.#propose(encodeCloseSession(id), timeoutMs);
    if (outcome.kind !== 'sessionsEnded') throw outcomeError(outcome);
  }

  list(options: ListOptions = {}): Promise<Listing> {
    return this.#lists.list(options);
  }

  count(options: Pick<ListOptions, 'prefix' | keyof ReadOptions> = {}): ReturnType<Lists['count']> {
    return this.#lists.count(options);
  }

  async watch(options: WatchOptions = {}): Promise<Watch> {
    checkWatchOptions(options);
    const { fromRevision = 0 } = options;
    if (fromRevision === 0) await this.#reader.barrier(options.timeoutMs);
    this.#reader.requireServing();
    return openWatch(this.#hub, options);
  }

  async backup(options: BackupOptions = {}): Promise<Backup> {
    if (this.#runningBackups >= BACKUPS_MAX) {
      throw new KvorumError('TOO_MANY_REQUESTS', 'this node is already making a backup; try again when it is done');
    }
    checkTimeout(options.timeoutMs);
    this.#runningBackups += 1;
    const ended = (): void => {
      this.#runningBackups -= 1;
    };
    try {
      const isLinearizable = options.consistency !== 'serializable';
      if (isLinearizable) await this.#reader.barrier(options.timeoutMs);
      const settings = (await this.#options.settings?.(isLinearizable)) ?? {};
      const opened = await this.#shard.openBackup(settings, ended);
      if (typeof opened === 'string') throw failureError(definite(opened), false);
      const { revision, storeBytes, chunks, close } = opened;
      return { revision, bytesEstimate: storeBytes, chunks, close };
    } catch (error) {
      ended();
      throw error;
    }
  }

  async compact(revision: number): Promise<CompactResult> {
    checkRevision(revision, 'revision');
    await this.#reader.barrier(undefined);
    const { currentRevision, compactRevision } = this.#reader.machine();
    // An invalid revision is still proposed, so that the state machine reports the error.
    if (revision <= compactRevision || revision > currentRevision) return this.#compactTo(revision);
    const { compactable = (wanted: number) => this.neededFrom(wanted) } = this.#options;
    const allowed = await compactable(revision);
    if (allowed > compactRevision) return this.#compactTo(allowed);
    return { revision: currentRevision, compactRevision };
  }

  /**
   * Prepares a compaction to `revision`: makes all watches of this node report their position to their readers.
   * Resolves with the first earlier revision that a watch or a list still needs, or with `revision`.
   */
  async neededFrom(revision: number): Promise<number> {
    this.#hub.tellBefore(revision);
    await waitUntil(
      this.#clock,
      this.#clock.nowMs() + TELL_MS_MAX,
      () => this.#hub.neededFrom(revision) === revision,
      20,
    );
    return this.#lists.neededFrom(this.#hub.neededFrom(revision));
  }

  /**
   * Resolves if this node can serve linearizable reads; rejects with the reason otherwise. Works also when other
   * requests are refused.
   */
  async checkServing(timeoutMs: number): Promise<void> {
    await this.#reader.barrier(timeoutMs, true);
    this.#reader.machine();
  }

  /** Open watches, over all interfaces. */
  get watchCount(): number {
    return this.#hub.size;
  }

  /** Releases running lists and ends all watches; call it when the shard has stopped. */
  close(): void {
    this.#lists.close();
    this.#hub.close();
  }

  async #compactTo(revision: number): Promise<CompactResult> {
    const outcome = await this.#propose(encodeCompact(revision), undefined);
    if (outcome.kind !== 'compact') throw outcomeError(outcome);
    return { revision: outcome.revision, compactRevision: outcome.compactRevision };
  }

  #putCommand(key: Uint8Array, value: Uint8Array, options: PutOptions): Uint8Array {
    const { ifModRevision, ifAbsent, session, ttlMs, lease } = options;
    const hasLifetime = ttlMs !== undefined || lease !== undefined;
    const isTooOld = hasLifetime && this.#reader.machine().featureLevel < LIFETIMES_LEVEL;
    // At an older feature level, the state machine would accept any lease without checking it.
    if (isTooOld && lease !== undefined) throw tooOldNodes();
    // At an older feature level, no key has a ttl to keep, so `keep` is fine.
    const keepsNothing = isTooOld && ttlMs === 'keep';
    const { session: stamp } = stampOf(session);
    const encoded = { session: stamp, lease, ttlMs: keepsNothing ? undefined : ttlMs, ifModRevision, ifAbsent };
    return encodePut(key, value, encoded, this.#pool);
  }

  #propose(command: Uint8Array, timeoutMs: number | undefined): Promise<Outcome> {
    checkTimeout(timeoutMs);
    const refusal = this.#options.writeRefusal?.();
    if (refusal !== undefined) return Promise.reject(refusal);
    const level = levelOfCommand(command);
    if (level > FEATURE_LEVEL_MIN && this.#reader.machine().featureLevel < level)
      return this.#submitAtLevel(command, level, timeoutMs);
    return this.#submit(command, timeoutMs);
  }

  async #submitAtLevel(command: Uint8Array, level: number, timeoutMs: number | undefined): Promise<Outcome> {
    if (!(await this.#reachesLevel(level, timeoutMs))) throw tooOldNodes();
    return this.#submit(command, timeoutMs);
  }

  /**
   * Whether the shard takes session ids from its nodes. Below that level they come from log indexes, which repeat in
   * every history, so make sure that this replica is not just behind, and the cluster not just new.
   */
  async #hasRandomSessions(timeoutMs: number | undefined): Promise<boolean> {
    const level = (): number => this.#reader.machine().featureLevel;
    if (level() >= HISTORY_ID_LEVEL) return true;
    await this.#reader.barrier(timeoutMs).catch((error: unknown) => {
      // Without a leader, say what a write would say.
      const isLate = error instanceof KvorumError && error.code === 'TIMEOUT';
      throw isLate && !this.#shard.isInTouch() ? failureError(definite('noLeader'), true) : error;
    });
    return level() >= HISTORY_ID_LEVEL;
  }

  /** A new cluster needs a moment to find out that all its nodes are new enough. */
  #reachesLevel(level: number, timeoutMs = LEVEL_MS_MAX): Promise<boolean> {
    const isReached = (): boolean => {
      const machine = this.#shard.machine();
      return typeof machine !== 'string' && machine.featureLevel >= level;
    };
    const untilMs = this.#clock.nowMs() + Math.min(timeoutMs, LEVEL_MS_MAX);
    return waitUntil(this.#clock, untilMs, isReached);
  }

  #submit(command: Uint8Array, timeoutMs: number | undefined): Promise<Outcome> {
    return new Promise((resolve, reject) => {
      this.#shard.propose(command, timeoutMs ?? this.#options.requestTimeoutMs, (result) => {
        if (result.kind === 'outcome') resolve(result.outcome);
        else if (result.reason !== 'noSpace') reject(failureError(result, true));
        else this.#noSpaceError(result).then(reject, reject);
      });
    });
  }

  async #noSpaceError(failure: Failure): Promise<KvorumError> {
    return failureError(failure, true, await this.#options.fullDisks?.());
  }
}

/** Below feature level 3, a key could name a lease that does not exist. */
function hasDeadline({ deadlineMs, lease }: Row, machine: StateMachine): boolean {
  return lease === 0n ? deadlineMs !== 0 : machine.lease(lease) !== undefined;
}

/** Whether a key with a deadline, its own or its lease's, has expired. */
function isPast({ deadlineMs, lease }: Row, machine: StateMachine, now: ShardTimes | undefined): boolean {
  if (now === undefined) return false;
  return lease === 0n ? deadlineMs <= now.keyMs : (machine.lease(lease)?.deadlineMs ?? 0) <= now.shardMs;
}

function deleteCommand(key: Uint8Array, { ifModRevision, ifAbsent, session }: WriteOptions): Uint8Array {
  // A missing key has modRevision 0.
  const wanted = ifAbsent === true ? 0 : ifModRevision;
  return encodeDelete(key, { ...(wanted === undefined ? {} : { ifModRevision: wanted }), ...stampOf(session) });
}

function putResult(outcome: Outcome): PutResult {
  if (outcome.kind === 'delete') throw sequenceReused('delete', 'put');
  if (outcome.kind !== 'put') throw outcomeError(outcome);
  return { revision: outcome.revision, createRevision: outcome.createRevision, version: outcome.version };
}

function deleteResult(outcome: Outcome): DeleteResult {
  if (outcome.kind === 'put') throw sequenceReused('put', 'delete');
  if (outcome.kind !== 'delete') throw outcomeError(outcome);
  return { revision: outcome.revision, deleted: outcome.deleted };
}

function batchPut(outcome: Outcome): BatchResult {
  return { kind: 'put', ...putResult(outcome) };
}

function batchDelete(outcome: Outcome): BatchResult {
  return { kind: 'delete', ...deleteResult(outcome) };
}

function failedResult(error: unknown): BatchResult {
  if (error instanceof KvorumError) return { kind: 'failed', error };
  throw error;
}
