/**
 * Stops a corrupt replica from serving: it gets the results of comparisons and reads, stops the replica, and marks it
 * on disk, so that it also stops after a restart. The data stays as it is.
 *
 * A replica is *needed* if its shard has no majority without it, so that it could not be repaired. One of `default` is
 * also needed while joining anew would take a replica from a keyspace that needs it, such as one of only two.
 *
 * | finding | a needed replica | any other |
 * |---|---|---|
 * | a damaged value | goes on; only the requests for that value fail | stops |
 * | a committed write needs that value | stops | stops |
 * | damage outside a value, in a record without a checksum, or in the system shard | stops | stops |
 * | a comparison of replicas decides against it | stops | stops |
 * | the mark of an earlier finding, at a start | stops | stops |
 *
 * One that goes on stops for its repair when it is no longer needed. Until then it refuses writes that need the value,
 * except those that were sent to another member, and comparisons of the values in a range. As a leader, it hands over
 * when a member needs a snapshot.
 */
import { logEvents } from '../log-events.js';
import { CorruptError, DamagedValueError, DecodeError } from '@kvorum/core/kv/errors.js';
import { isContentIntact } from '@kvorum/core/kv/record-checksums.js';
import { type Corruption, isOutvoted } from '../../storage/stores/corruption-mark.js';
import { StoreError } from '../../storage/revision-store.js';
import { SnapshotError } from '../../storage/snapshots/snapshot-format.js';
import type { Replica } from '../replica.js';
import type { ReplicaDeps } from '../replica-deps.js';
import type { ComparisonOutput } from './comparer.js';

/** The replica to protect. */
export type GuardedReplica = Pick<
  Replica,
  'shard' | 'machine' | 'outbox' | 'raw' | 'isRemoved' | 'stopServing' | 'notifyCore'
>;

/** Log and metrics, and the storage of the mark. */
export type CorruptionGuardDeps = Pick<ReplicaDeps, 'log' | 'metrics' | 'store' | 'fail' | 'isRepairHarmful'>;

/** Whether the error shows that the store of one replica is damaged, rather than the disk or the shared log. */
export function isStoreDamage(error: unknown): error is Error {
  if (error instanceof CorruptError || error instanceof DecodeError) return true;
  if (error instanceof SnapshotError) return error.code === 'SNAPSHOT_DAMAGED';
  return error instanceof StoreError && error.code === 'STORE_DAMAGED';
}

/** Damaged values that are remembered. Once they are gone, reads and checks find any further ones. */
const DAMAGED_VALUES_MAX = 100;
/** Ticks from a refused snapshot to the transfer of the leadership. Two damaged copies take turns at this pace. */
const HAND_OVER_TICKS = 50;

/** Adds a finding to a bounded list. False if it is known, or the list is full. */
export function noteDamagedValue(known: DamagedValueError[], found: DamagedValueError): boolean {
  const isNew =
    known.length < DAMAGED_VALUES_MAX && !known.some(({ main, sub }) => main === found.main && sub === found.sub);
  if (isNew) known.push(found);
  return isNew;
}

/** One per replica. The first finding counts, for good. */
export class CorruptionGuard {
  #found: Corruption | undefined;
  /** Never rejects. */
  #marking: Promise<void> = Promise.resolve();
  readonly #replica: GuardedReplica;
  readonly #deps: CorruptionGuardDeps;
  readonly #damagedValues: DamagedValueError[] = [];
  /** Valid until the next tick or finding: requests ask for it, and it can depend on all replicas of the node. */
  #isRepairHarmful: boolean | undefined;
  /** The last term in which it refused a snapshot, and the ticks since the first refusal in that term. */
  #refused: { readonly term: number; ticks: number } | undefined;

  constructor(replica: GuardedReplica, deps: CorruptionGuardDeps) {
    this.#replica = replica;
    this.#deps = deps;
  }

  /** Why the replica has stopped serving. */
  get corruption(): Corruption | undefined {
    return this.#found;
  }

  /** Whether the replica would go on with a damaged value. */
  get keepsDamagedValues(): boolean {
    if (this.#found !== undefined) return false;
    this.#isRepairHarmful ??= this.#deps.isRepairHarmful?.(this.#replica) === true;
    return this.#isRepairHarmful;
  }

  /** The revisions of the damaged values with which it goes on. */
  get damagedRevisions(): readonly number[] {
    return this.#found === undefined ? this.#damagedValues.map(({ main }) => main) : [];
  }

  /** Whether a member waits for a snapshot that only another leader can send. */
  get blocksSnapshot(): boolean {
    const refused = this.#refused;
    return (
      this.#damagedValues.length > 0 && refused?.term === this.#replica.raw.term && refused.ticks >= HAND_OVER_TICKS
    );
  }

  /** Call it when a member needs a snapshot. A copy with a damaged value cannot send one. */
  refusesSnapshot(): boolean {
    if (this.damagedRevisions.length === 0) return false;
    const { term } = this.#replica.raw;
    if (this.#refused?.term !== term) this.#refused = { term, ticks: 0 };
    return true;
  }

  /** Forgets a damaged value that is gone, and starts the repair once the shard can do without this replica. */
  tick(): void {
    this.#isRepairHarmful = undefined;
    if (this.#refused !== undefined) this.#refused.ticks += 1;
    const [first] = this.#damagedValues;
    if (first === undefined || this.#found !== undefined || this.#replica.machine === undefined) return;
    const record = this.#deps.store.store.get(first.main, first.sub);
    if (record === undefined || isContentIntact(first.main, first.sub, record)) this.#forgetFirst();
    else this.reportDamage(first);
  }

  /** Stops a replica that was marked as corrupt before this start, and takes what the start has found. */
  start(damagedValues: readonly DamagedValueError[] = []): void {
    const { corruption } = this.#deps.store;
    if (corruption !== undefined) this.#stop(corruption, []);
    for (const found of damagedValues) this.reportDamage(found);
  }

  /** Carries out the results of a comparison. */
  execute(outputs: readonly ComparisonOutput[]): void {
    const { log, metrics } = this.#deps;
    const { outbox, shard } = this.#replica;
    for (const output of outputs) {
      switch (output.kind) {
        case 'send':
          outbox.notify(output.to, 'comparison', output.message);
          break;
        case 'equal':
          metrics.stateComparisons += 1;
          break;
        case 'differs':
          log.error(
            'the nodes have different data, and no majority agrees so far: start any nodes that are down, then run kvorum health',
            {
              shard,
              index: output.index,
            },
          );
          break;
        case 'stop': {
          const { accusation, index, suspects } = output;
          this.#markCorrupt(
            {
              cause: accusation.cause,
              index,
              detail: `${accusation.differsIn} mismatch between replicas`,
            },
            suspects,
          );
        }
      }
    }
  }

  /** A read, a backup, a compaction or the background check found a contradiction in the replica's data. */
  reportDamage(error: Error): void {
    this.#isRepairHarmful = undefined;
    if (!(error instanceof DamagedValueError) || !this.keepsDamagedValues) this.stopFor(error.message);
    else if (noteDamagedValue(this.#damagedValues, error))
      this.#deps.log.error(
        'a stored value is damaged, and its repair waits until enough other replicas work; kvorum health says whether you have to act',
        { event: logEvents.replicaCorrupt, shard: this.#replica.shard, revision: error.main },
      );
  }

  /** Stops the replica, even if it is the only one. */
  stopFor(detail: string, more?: Pick<Corruption, 'hasLostWrites'>): void {
    if (this.#replica.isRemoved) return;
    this.#markCorrupt({ cause: 'record', index: this.#replica.machine?.appliedIndex ?? 0, detail, ...more }, []);
  }

  /**
   * Passes on the chunks of a snapshot; fails once the replica is found corrupt, so that corrupt data does not spread.
   * Damage that the encoder finds starts the repair.
   */
  async *untilCorrupt(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    try {
      for await (const chunk of chunks) {
        if (this.#found !== undefined)
          throw new Error("sending was stopped, because this node's data is corrupt; see kvorum health");
        yield chunk;
      }
    } catch (error) {
      if (isStoreDamage(error)) this.reportDamage(error.cause instanceof CorruptError ? error.cause : error);
      throw error;
    }
  }

  /** Notes in the mark that the node's next start may join anew. */
  endWait(): Promise<void> {
    const { store, fail } = this.#deps;
    const mark = store.corruption;
    if (mark?.isWaiting === true)
      this.#marking = this.#marking.then(() => store.markCorrupt({ ...mark, isWaiting: undefined })).catch(fail);
    return this.#marking;
  }

  /** Waits until the mark is on disk. */
  settled(): Promise<void> {
    return this.#marking;
  }

  #forgetFirst(): void {
    this.#damagedValues.shift();
    if (this.#damagedValues.length > 0 || this.#refused === undefined) return;
    this.#refused = undefined;
    // The core still waits for the refused snapshot, and asks again only after this.
    this.#replica.notifyCore((raw) => raw.storageReady());
  }

  #markCorrupt(corruption: Corruption, suspects: readonly number[]): void {
    if (this.#found !== undefined) return;
    this.#stop(corruption, suspects);
    const { store, fail } = this.#deps;
    // Without a majority, no node joins anew.
    const isWaiting = isOutvoted(corruption) && corruption.cause !== 'noMajority';
    this.#marking = store.markCorrupt(isWaiting ? { ...corruption, isWaiting } : corruption).catch(fail);
  }

  #stop(corruption: Corruption, suspects: readonly number[]): void {
    this.#found = corruption;
    const { shard } = this.#replica;
    const { isWaiting: _, ...finding } = corruption;
    this.#deps.log.error(
      "this node's copy of the data is corrupt, so it has stopped serving it; kvorum health says whether you have to act",
      { event: logEvents.replicaCorrupt, shard, ...finding },
    );
    this.#replica.stopServing(suspects);
  }
}
