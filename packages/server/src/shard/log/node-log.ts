/**
 * The part of a node's log, shared by all its shards, that the loop needs. The WAL implements it; `memory` storage uses
 * the class below.
 */
import { AssertionError } from '@kvorum/core/base/assert.js';
import type { Clock } from '../../env/env.js';
import type { ShardAppend, Tombstone, Wal } from '../../storage/wal/wal.js';

export type { ShardAppend };

/**
 * Appends in order, with one sync for everything that has arrived; reads back; frees compacted entries; reports low
 * disk space.
 */
export type NodeLog = Pick<
  Wal,
  'append' | 'readEntries' | 'compact' | 'removeShard' | 'forgetShard' | 'isNoSpace' | 'syncStartedMs'
>;

/** Stores nothing, so log windows must keep everything: for a node that may lose its data when it stops. */
export class MemoryNodeLog implements NodeLog {
  readonly isNoSpace = false;
  readonly syncStartedMs = undefined;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  append(_updates: readonly ShardAppend[], onSynced: () => void): void {
    this.#clock.defer(onSynced);
  }

  removeShard(_shard: number, _tombstone: Tombstone, onSynced: () => void): void {
    this.#clock.defer(onSynced);
  }

  forgetShard(): void {
    // Nothing is stored.
  }

  readEntries(): Promise<never> {
    return Promise.reject(
      new AssertionError('bug: Raft entries were requested from disk, but this node keeps its log only in memory'),
    );
  }

  compact(): void {
    // Nothing is stored.
  }
}
