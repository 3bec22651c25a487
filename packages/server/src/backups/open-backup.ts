/**
 * Makes a backup of a running cluster: one shard after the other, each from a node that holds it. A placed shard goes
 * into a spool first, and is read again if its replica moves, restarts or dies. If it has split, its children are read
 * instead. `default` is always on this node.
 */
import { KvorumError, slotOf } from '@kvorum/protocol';
import type { Env, Timer } from '../env/env.js';
import { waitUntil } from '../env/wait-until.js';
import { halvesOf } from '../registry/placement.js';
import { RegistryError } from '../registry/registry-error.js';
import type { RegistryStore } from '../registry/registry-store.js';
import { type Call, DEFAULT_KEYSPACE, type Execute } from '../service/execute.js';
import type { Authorizer } from '../service/authorizer.js';
import type { Backup, BackupOptions } from '../service/kv-service.js';
import { ShardHasSplit } from '../service/merged/shards.js';
import { operations } from '../service/operations/operations.js';
import { ignore } from '../service/streams.js';
import {
  childRecord,
  DEFAULT_PART,
  droppedRecord,
  type KeyspaceSettings,
  manifestRecord,
  missingRecord,
  settingsOf,
  shardRecord,
} from '../storage/snapshots/backup-format.js';
import { ALL_SLOTS, type Slots, slotsText, areSameSlots } from '../storage/slot-ranges.js';
import { limitSending, snapshotSendMsMax, STALL_MS } from '../storage/snapshots/send-limit.js';
import type { Spool, Spooler } from './spooler.js';

/** How long a backup that has begun waits for a shard that does not answer, or that another backup reads. */
const WAIT_MS_MAX = 30_000;
const PAUSE_MS = 200;
/** How often one shard is read. A rolling restart can interrupt it once for each replica. */
const READS_MAX = 10;

/** Another attempt may help. */
const passingCodes: ReadonlySet<string> = new Set(['UNAVAILABLE', 'TIMEOUT', 'TOO_MANY_REQUESTS']);

/** These errors are not about one keyspace, so they end the backup. */
const requestCodes: ReadonlySet<string> = new Set([
  'INVALID_ARGUMENT',
  'STOPPED',
  'UNAUTHENTICATED',
  'PERMISSION_DENIED',
]);

export interface BackupDeps {
  readonly env: Pick<Env, 'clock' | 'log'>;
  readonly authorizer: Pick<Authorizer, 'refusal'>;
  readonly spooler: Pick<Spooler, 'read'>;
  /** Has the running backups, for the node's stop. */
  readonly running: Set<Pick<Backup, 'close'>>;
  readonly execute: Execute;
  readonly registry: Pick<RegistryStore, 'read'>;
}

/** One shard. */
interface Source extends KeyspaceSettings {
  readonly slots: Slots;
  /** So that another keyspace of the same name is noticed. */
  readonly historyId: string | undefined;
  /** As at the start of the backup. Undefined while it waits for its restore. */
  readonly shard: number | undefined;
  /** Of a split since the start. */
  readonly isChild?: true;
}

const defaultSource: Source = { ...DEFAULT_PART, slots: ALL_SLOTS, historyId: undefined };

/** Rejects with a `KvorumError`, before the first byte, if a keyspace is not available. */
export async function openBackup(deps: BackupDeps, options: BackupOptions, caller: Call['caller']): Promise<Backup> {
  const backup = new RunningBackup(deps, options, caller);
  try {
    return await backup.start();
  } catch (error) {
    backup.close();
    throw error;
  }
}

class RunningBackup {
  readonly #deps: BackupDeps;
  readonly #options: BackupOptions;
  readonly #caller: Call['caller'];
  /** Of the shard that is being saved. */
  #stream: Backup | undefined;
  #spool: Spool | undefined;
  #sendTimer: Timer | undefined;
  /** When the reader last took a chunk. */
  #sentMs = Number.NEGATIVE_INFINITY;
  /** Since when no shard has answered, so that an outage of many costs one wait. */
  #waitingSinceMs: number | undefined;
  /** The records that take the place of a shard's data. */
  readonly #leftOut = new Map<Source, Uint8Array>();
  /** Keyspaces that were dropped during the backup. */
  readonly #dropped = new Set<string>();
  #isClosed = false;

  constructor(deps: BackupDeps, options: BackupOptions, caller: Call['caller']) {
    this.#deps = deps;
    this.#options = options;
    this.#caller = caller;
  }

  async start(): Promise<Backup> {
    const { keyspace } = this.#options;
    if (keyspace === DEFAULT_KEYSPACE) return this.#open(defaultSource);
    const hasDefault = keyspace === undefined;
    // Meanwhile, because `default` may wait for the same quorum, to read the settings.
    const finding = this.#findPlaced();
    finding.catch(ignore);
    const own = hasDefault ? await this.#open(defaultSource).catch(this.#leaveOut(defaultSource)) : undefined;
    const placed = await finding;
    if (own !== undefined && placed.length === 0) return own;
    // All at once, so that an outage costs one time limit.
    await Promise.all(placed.map((source) => this.#probe(source).catch(this.#leaveOut(source))));
    const chunks = this.#chunks(hasDefault ? [defaultSource, ...placed] : placed);
    return { revision: own?.revision ?? 0, bytesEstimate: 0, chunks, close: () => this.close() };
  }

  close(): void {
    this.#isClosed = true;
    this.#deps.running.delete(this);
    this.#release();
  }

  #release(): void {
    this.#sendTimer?.cancel();
    this.#spool?.close();
    this.#stream?.close();
    this.#spool = undefined;
    this.#stream = undefined;
  }

  /** A spool outlasts the stream that `execute` guards, so rights are checked here, too. */
  #requireOpen(): void {
    if (this.#isClosed)
      throw new KvorumError('UNAVAILABLE', 'the backup was closed before its end, or read too slowly');
    const refusal = this.#deps.authorizer.refusal(this.#caller, 'backup');
    if (refusal !== undefined) throw refusal;
  }

  async *#chunks(sources: readonly Source[]): AsyncGenerator<Uint8Array> {
    this.#deps.running.add(this);
    try {
      yield manifestRecord(sources);
      let ended: string | undefined;
      const left = sources.toReversed();
      for (let source = left.pop(); source !== undefined; source = left.pop()) {
        if (source.name === ended) continue;
        const isRead = !this.#dropped.has(source.name) && !this.#leftOut.has(source) && source !== defaultSource;
        if (isRead && (await this.#fillSpool(source).catch(this.#leaveOut(source))) === 'split') {
          for (const slots of halvesOf(source.slots).toReversed()) left.push({ ...source, slots, isChild: true });
          continue;
        }
        this.#requireOpen();
        if (this.#dropped.has(source.name)) {
          ended = source.name;
          yield droppedRecord(source.name);
          continue;
        }
        const recordOf = source.isChild === true ? childRecord : shardRecord;
        yield this.#leftOut.get(source) ??
          recordOf(source.name, this.#stream?.shard ?? source.shard ?? 0, source.slots);
        for await (const chunk of (this.#spool ?? this.#stream)?.chunks ?? []) {
          this.#requireOpen();
          this.#sentMs = this.#deps.env.clock.nowMs();
          yield chunk;
        }
        this.#requireOpen();
        this.#release();
      }
    } finally {
      this.close();
    }
  }

  /** The shards to save beside `default`, by keyspace and slots. */
  async #findPlaced(): Promise<readonly Source[]> {
    const { registry } = this.#deps;
    const { keyspace, consistency, skipUnavailable } = this.#options;
    const { placement } = await registry.read(consistency !== 'serializable').catch(async (error: unknown) => {
      if (!(error instanceof RegistryError)) throw error;
      // Programs from before keyspaces rely on a backup that needs only the quorum of `default`.
      const local = await registry.read(false);
      if (keyspace === undefined && local.placement.keyspaces.size + local.placement.ended.length === 0) return local;
      const message = `cannot find out which keyspaces exist: ${error.message}. To save those that this node knows, add --serializable`;
      throw new KvorumError(
        'UNAVAILABLE',
        `${message}${skipUnavailable === true ? '' : ' --skip-unavailable'}`,
        {},
        error,
      );
    });
    const rows = [...placement.keyspaces.values()].filter(
      ({ name, state }) => state !== 'dropping' && (keyspace === undefined || name === keyspace),
    );
    if (keyspace !== undefined && rows.length === 0) {
      const message = `unknown keyspace ${JSON.stringify(String(keyspace).slice(0, 64))}; to see all: kvorum keyspace list`;
      throw new KvorumError('KEYSPACE_NOT_FOUND', message, { field: 'keyspace' });
    }
    return rows.flatMap((row): readonly Source[] => {
      const { name, id, state, shards } = row;
      const keyspace = { ...settingsOf(row), historyId: String(id) };
      if (state !== 'active') return [{ ...keyspace, shard: undefined, slots: ALL_SLOTS }];
      return shards.map((shard) => {
        const slots = placement.shards.get(shard)?.slots;
        if (slots !== undefined) return { ...keyspace, shard, slots };
        throw new KvorumError('UNAVAILABLE', `this node cannot read where keyspace ${name} is: see its log`);
      });
    });
  }

  async #probe(source: Source): Promise<void> {
    if (source.shard === undefined)
      throw new KvorumError('UNAVAILABLE', `it waits for its data (kvorum keyspace restore FILE ${source.name})`);
    const { consistency = 'linearizable' } = this.#options;
    await this.#deps.execute(
      operations.get,
      { key: keyIn(source.slots), options: { consistency } },
      // The ability to back up includes no grant, and the value is not used.
      { ...this.#callTo(source), slots: undefined, caller: 'local' },
    );
  }

  async #open(source: Source): Promise<Backup> {
    const { consistency = 'linearizable' } = this.#options;
    const backup = await this.#deps.execute(operations.backup, { consistency }, this.#callTo(source));
    this.#stream = backup;
    return backup;
  }

  async #fillSpool(source: Source): Promise<'split' | undefined> {
    const { env, spooler } = this.#deps;
    const { clock, log } = env;
    for (let reads = 0; !this.#isClosed;) {
      try {
        const { chunks, bytesEstimate } = await this.#open(source);
        if (this.#isClosed) return;
        reads += 1;
        this.#waitingSinceMs = undefined;
        this.#spool = await spooler.read(chunks);
        const advances = (): boolean => clock.nowMs() - this.#sentMs < STALL_MS;
        this.#sendTimer = limitSending(clock, snapshotSendMsMax(bytesEstimate), advances, () => this.close());
        return;
      } catch (error) {
        if (error instanceof ShardHasSplit) return 'split';
        const wasReading = this.#stream !== undefined;
        this.#release();
        this.#waitingSinceMs ??= clock.nowMs();
        const isOver = reads === READS_MAX || clock.nowMs() - this.#waitingSinceMs >= WAIT_MS_MAX;
        if (isOver || !(error instanceof KvorumError) || !passingCodes.has(error.code)) throw error;
        if (wasReading) log.info('a backup reads a shard again', { shard: source.shard, cause: error.message });
      }
      await waitUntil(clock, clock.nowMs() + PAUSE_MS, () => false);
    }
    return undefined;
  }

  #callTo({ name, historyId, isSharded, slots }: Source): Call {
    const part = isSharded && { slot: slots[0], slots };
    return { keyspace: name, caller: this.#caller, timeoutMs: this.#options.timeoutMs, historyId, ...part };
  }

  /** Handles an error of a keyspace: notes why the backup lacks it, or throws if the backup must fail. */
  #leaveOut(source: Source): (error: unknown) => undefined {
    const { keyspace, skipUnavailable } = this.#options;
    return (error) => {
      const isOfRequest = !(error instanceof KvorumError) || requestCodes.has(error.code);
      if (isOfRequest || isBusy(error) || (source === defaultSource && skipUnavailable !== true)) throw error;
      const { code, message: problem, details } = error;
      const isWhole = areSameSlots(source.slots, ALL_SLOTS);
      const isDropped = code === 'KEYSPACE_NOT_FOUND' || code === 'HISTORY_CHANGED';
      const failure = `cannot back up the ${isWhole ? '' : `${slotsText([source.slots])} of the `}keyspace ${source.name}: ${problem}`;
      if (keyspace !== undefined && (isWhole || isDropped)) throw new KvorumError(code, failure, details, error);
      if (isDropped) this.#dropped.add(source.name);
      else if (skipUnavailable === true) this.#leftOut.set(source, missingRecord({ ...source, problem }, source.slots));
      else
        throw new KvorumError(
          code,
          `${failure}. To save the others without ${isWhole ? 'it' : 'them'}, add --skip-unavailable`,
          details,
          error,
        );
    };
  }
}

/** Any of its keys will do to find out whether a shard answers. */
function keyIn([first, end]: Slots): Uint8Array {
  // Two bytes reach every slot, and no tag fits into them.
  for (let number = 0; ; number += 1) {
    const key = Uint8Array.of(number >> 8, number);
    const slot = slotOf(key);
    if (slot >= first && slot < end) return key;
  }
}

/** The message of a failed backup, without the advice that is only for `kvorum backup`. */
export function withoutFlags(message: string): string {
  return message.replace(/\. To save .*, add --.*$/, '');
}

/** Whether another backup is in the way. */
export function isBusy(error: unknown): boolean {
  return error instanceof KvorumError && error.code === 'TOO_MANY_REQUESTS';
}
