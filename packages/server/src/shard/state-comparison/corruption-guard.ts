/**
 * Stops a corrupt replica from serving: it gets the results of comparisons and reads, stops the replica, and marks it
 * on disk, so that it also stops after a restart. The data stays as it is.
 */
import { logEvents } from '../log-events.js';
import { CorruptError, DecodeError } from '@kvorum/core/kv/errors.js';
import type { Corruption } from '../../storage/stores/corruption-mark.js';
import { StoreError } from '../../storage/revision-store.js';
import { SnapshotError } from '../../storage/snapshots/snapshot-format.js';
import type { Replica } from '../replica.js';
import type { ReplicaDeps } from '../replica-deps.js';
import type { ComparisonOutput } from './comparer.js';

/** The replica to protect. */
export type GuardedReplica = Pick<Replica, 'shard' | 'machine' | 'outbox' | 'stopServing'>;

/** Log and metrics, and the storage of the mark. */
export type CorruptionGuardDeps = Pick<ReplicaDeps, 'log' | 'metrics' | 'store' | 'fail'>;

/** Whether the error shows that the store of one replica is damaged, rather than the disk or the shared log. */
export function isStoreDamage(error: unknown): error is Error {
  if (error instanceof CorruptError || error instanceof DecodeError) return true;
  if (error instanceof SnapshotError) return error.code === 'SNAPSHOT_DAMAGED';
  return error instanceof StoreError && error.code === 'STORE_DAMAGED';
}

/** One per replica. The first finding counts, for good. */
export class CorruptionGuard {
  #found: Corruption | undefined;
  /** Never rejects. */
  #marking: Promise<void> = Promise.resolve();
  readonly #replica: GuardedReplica;
  readonly #deps: CorruptionGuardDeps;

  constructor(replica: GuardedReplica, deps: CorruptionGuardDeps) {
    this.#replica = replica;
    this.#deps = deps;
  }

  /** Why the replica has stopped serving. */
  get corruption(): Corruption | undefined {
    return this.#found;
  }

  /** Stops a replica that was marked as corrupt before this start. */
  start(): void {
    const { corruption } = this.#deps.store;
    if (corruption !== undefined) this.#stop(corruption, []);
  }

  /** Carries out the results of a comparison. */
  execute(outputs: readonly ComparisonOutput[]): void {
    const { log, metrics } = this.#deps;
    const { outbox, shard } = this.#replica;
    for (const output of outputs) {
      switch (output.kind) {
        case 'send':
          outbox.compare(output.to, output.message);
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
          this.#condemn(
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

  /** A read, a compaction or the background check found a contradiction in the replica's data. */
  contradicted(error: Error): void {
    this.#condemn({ cause: 'record', index: this.#replica.machine?.appliedIndex ?? 0, detail: error.message }, []);
  }

  /**
   * Passes on the chunks of a snapshot; fails once the replica is found corrupt, so that corrupt data does not spread.
   */
  async *whileSound(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      if (this.#found !== undefined)
        throw new Error("sending was stopped, because this node's data is corrupt; see kvorum health");
      yield chunk;
    }
  }

  /** Waits until the mark is on disk. */
  settled(): Promise<void> {
    return this.#marking;
  }

  #condemn(corruption: Corruption, suspects: readonly number[]): void {
    if (this.#found !== undefined) return;
    this.#stop(corruption, suspects);
    const { store, fail } = this.#deps;
    this.#marking = store.markCorrupt(corruption).catch(fail);
  }

  #stop(corruption: Corruption, suspects: readonly number[]): void {
    this.#found = corruption;
    const { shard } = this.#replica;
    this.#deps.log.error(
      "this node's copy of the data is corrupt, so it has stopped serving it; kvorum health says whether you have to act",
      { event: logEvents.replicaCorrupt, shard, ...corruption },
    );
    this.#replica.stopServing(suspects);
  }
}
