/** Loads one shard of a backup into an empty store: `default` on a stopped node, the others on a running one. */
import { encodeMeta, type ShardMeta } from '@kvorum/core/kv/meta.js';
import { addChecksums } from '@kvorum/core/kv/record-checksums.js';
import { revisionKeyMain, revisionKeySub } from '@kvorum/core/kv/revision.js';
import { DiskError } from '../env/disk.js';
import type { Failpoints } from '../env/failpoints.js';
import type { RevisionStore, StoreBatch, StorePut } from '../storage/revision-store.js';
import type { BackupPart } from '../storage/snapshots/backup-format.js';
import { restoredMeta } from '../storage/snapshots/restored-state.js';
import { installSnapshot, type SnapshotContent } from '../storage/snapshots/snapshot-decoder.js';

export interface LoadTarget {
  readonly store: RevisionStore;
  /** For the error of a full disk. */
  readonly dataDir: string;
  /** Asked before each commit, with its size if that is large. What it throws ends the load. */
  readonly hasRoom: (bytes?: number) => boolean | Promise<boolean>;
  readonly failpoints?: Failpoints | undefined;
}

/** Rejects with a `SnapshotError`, or with a `DiskError` before it fills the disk. The caller then deletes the store. */
export function loadShard(
  part: Pick<BackupPart, 'shard' | 'chunks'>,
  { store, dataDir, hasRoom, failpoints }: LoadTarget,
): Promise<SnapshotContent> {
  const commit = async (batch: StoreBatch): Promise<void> => {
    if (!(await hasRoom())) throw new DiskError('write', dataDir, 'ENOSPC');
    await store.commit({ ...batch, puts: Array.from(batch.puts, withChecksums) });
  };
  return installSnapshot(part.chunks, part.shard, { commit }, failpoints);
}

/** Changes the record in place: the decoder has copied it from the caller's bytes. */
function withChecksums(put: StorePut): StorePut {
  addChecksums(revisionKeyMain(put.key), revisionKeySub(put.key), put.record);
  return put;
}

/** Makes a loaded store the start of a new history, `bump` revisions after its last write. */
export function beginHistory(store: RevisionStore, meta: ShardMeta, bump: number): Promise<void> {
  return store.commit({ puts: [], deletes: [], meta: encodeMeta(restoredMeta(meta, bump)) });
}
