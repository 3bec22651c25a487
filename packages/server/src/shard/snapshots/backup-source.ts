/**
 * Backups of one shard: flushes everything applied, then streams one read transaction of the store in the snapshot
 * format. An open reader keeps the store from reusing pages or closing, so the reader is closed as soon as it
 * stalls beyond its time limit, the disk needs the room, its consumer finishes or the shard stops.
 */
import { decodeMeta, keyTimeOf, type ShardMeta } from '@kvorum/core/kv/meta.js';
import type { ClusterContent } from '../../storage/snapshots/backup-details.js';
import type { StoreSnapshot } from '../../storage/revision-store.js';
import { limitSending, snapshotSendMsMax, STALL_MS } from '../../storage/snapshots/send-limit.js';
import { encodeSnapshot, type SnapshotEncoderOptions } from '../../storage/snapshots/snapshot-encoder.js';
import { SnapshotError } from '../../storage/snapshots/snapshot-format.js';
import type { Replica } from '../replica.js';
import type { ReplicaDeps } from '../replica-deps.js';

const ABORTED =
  'the backup was aborted, because it was read too slowly or the node is stopping; make it again, over a faster connection or from another node';

/** A backup that can be read. */
export interface ShardBackup {
  /** The backup's revision; all history that is not compacted is included. */
  readonly revision: number;
  /** Size of the store; the stream is usually a little smaller. */
  readonly storeBytes: number;
  /** Can be read once. Throws if that takes too long, or the shard stops. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Whether nobody has read it for {@link STALL_MS}. It then makes room for another one. */
  readonly isStalled: () => boolean;
  /** Releases everything; call it if the stream is not read to its end. Idempotent. */
  readonly close: () => void;
}

/** What a backup needs from its replica. */
export interface BackedUpReplica extends Pick<Replica, 'shard'> {
  readonly state: Pick<Replica['state'], 'flush' | 'openSnapshot' | 'track'>;
  readonly guard: Pick<Replica['guard'], 'untilCorrupt'>;
  readonly time: Pick<Replica['time'], 'now'>;
}

type BackupSourceDeps = Pick<ReplicaDeps, 'clock' | 'failpoints' | 'isDiskGuarded'>;

interface Progress {
  readMs: number;
  /** Why it fails if it is closed before its end. */
  failure: string;
}

/** One per replica; several backups can run. */
export class BackupSource {
  readonly #replica: BackedUpReplica;
  readonly #deps: BackupSourceDeps;
  readonly #running = new Set<() => void>();
  #isClosed = false;

  constructor(replica: BackedUpReplica, deps: BackupSourceDeps) {
    this.#replica = replica;
    this.#deps = deps;
  }

  /**
   * Undefined if there is no state to back up now. `onEnded` is called once, when the backup has released everything.
   */
  async open({ settings, rights }: ClusterContent, onEnded: () => void): Promise<ShardBackup | undefined> {
    const { state } = this.#replica;
    const { clock, failpoints } = this.#deps;
    failpoints?.hit('backupBeforeFlush');
    const isFlushed = await state.flush().then(
      () => true,
      () => false,
    );
    failpoints?.hit('backupAfterFlush');
    const opened = isFlushed && !this.#isClosed ? state.openSnapshot() : undefined;
    if (opened === undefined) return undefined;
    const { source, storeBytes } = opened;
    const meta = source.meta && metaOf(source, source.meta);
    // The seal may have come during the flush. A shard that is restored with it would never serve.
    if (meta === undefined || meta.isSealed) {
      source.close();
      return undefined;
    }
    // In an idle shard the last entry is older than the backup, and its time is the one that a restore finds.
    const ageMs = this.#replica.time.now().keyMs - keyTimeOf(meta);
    const details = { wallClockMs: Math.max(0, Math.floor(clock.wallMs() - ageMs)), settings };
    const progress: Progress = { readMs: clock.nowMs(), failure: ABORTED };
    const isStalled = (): boolean => clock.nowMs() - progress.readMs >= STALL_MS;
    const close = (): void => {
      if (!this.#running.delete(close)) return;
      timer.cancel();
      tracked.close();
      onEnded();
    };
    const end = (reason: string): void => {
      progress.failure = reason;
      close();
    };
    const tracked = state.track(source, { to: undefined, end });
    const goesOn = (): boolean => this.#deps.isDiskGuarded === true && !isStalled();
    const timer = limitSending(clock, snapshotSendMsMax(storeBytes), goesOn, close);
    this.#running.add(close);
    const chunks = this.#stream(tracked, { details, rights }, close, progress);
    return { revision: meta.currentRevision, storeBytes, chunks, isStalled, close };
  }

  /** Ends all running backups. */
  close(): void {
    this.#isClosed = true;
    for (const end of this.#running) end();
  }

  async *#stream(
    source: StoreSnapshot,
    options: SnapshotEncoderOptions,
    end: () => void,
    progress: Progress,
  ): AsyncGenerator<Uint8Array> {
    const { clock, failpoints } = this.#deps;
    const chunks = this.#replica.guard.untilCorrupt(encodeSnapshot(clock, source, this.#replica.shard, options));
    try {
      while (this.#running.has(end)) {
        const next = await chunks.next();
        progress.readMs = clock.nowMs();
        if (next.done === true) {
          failpoints?.hit('backupAfterRead');
          return;
        }
        yield next.value;
      }
      throw new SnapshotError('SNAPSHOT_TOO_SLOW', progress.failure);
    } finally {
      await chunks.return();
      end();
    }
  }
}

function metaOf(source: StoreSnapshot, meta: Uint8Array): ShardMeta {
  try {
    return decodeMeta(meta);
  } catch (error) {
    // The backup has not started, so nothing else would close the reader.
    source.close();
    throw error;
  }
}
