/** Builds a shard's state machine from its store: when a node starts, and after a snapshot. */
import { decodeMeta, INITIAL_META, type ShardMeta } from '@kvorum/core/kv/meta.js';
import { Rebuild, type RebuildOptions } from '@kvorum/core/kv/rebuild.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Clock, Log } from '../../env/env.js';
import type { RevisionStore } from '../../storage/revision-store.js';
import { type SavedIndex, SavedIndexError, type SavedIndexHead } from '../../storage/stores/saved-index.js';

/** Records in one slice of the scan: some 2 ms, so that a running node stays responsive. Each KiB counts as one more. */
const SLICE_RECORDS = 1000;
/** Each slice costs a new cursor. A node that takes no part yet has only probes to answer. */
export const START_SLICE_RECORDS = 20_000;

/** How a store is read. */
export interface StoreReading {
  /** Records that are read without a pause. Default: few enough for a running node. */
  readonly sliceRecords?: number | undefined;
  /** Used if it fits the store, which has this generation. */
  readonly saved?: { readonly index: SavedIndex; readonly generation: number; readonly log: Log } | undefined;
}

/**
 * Reads the store once, in revision order.
 *
 * @param firstConfState the encoded membership of a new or restored shard, whose store has none yet
 * @throws CorruptError if the content hash does not match
 */
export async function rebuildMachine(
  store: RevisionStore,
  clock: Clock,
  options: RebuildOptions,
  firstConfState: Uint8Array,
  { sliceRecords = SLICE_RECORDS, saved }: StoreReading = {},
): Promise<StateMachine> {
  const metaBytes = store.readMeta();
  const stored = metaBytes === undefined ? INITIAL_META : decodeMeta(metaBytes);
  const meta = stored.confState.length > 0 ? stored : { ...stored, confState: firstConfState };
  const pause = () => new Promise<void>((resolve) => clock.defer(resolve));
  const build = async (savedRevision?: number, parts?: AsyncIterable<Uint8Array>): Promise<StateMachine> => {
    const rebuild = new Rebuild({ store }, meta, { ...options, storeBytes: store.sizeBytes(), savedRevision });
    await addRecords(rebuild, store, sliceRecords, pause);
    if (parts !== undefined) {
      for await (const part of parts) {
        rebuild.addSaved(part);
        while (rebuild.indexSlice()) await pause();
      }
    }
    while (rebuild.indexSlice()) await pause();
    return rebuild.finish();
  };
  if (saved === undefined) return build();
  const { index, generation, log } = saved;
  try {
    const use = (head: SavedIndexHead, parts: AsyncIterable<Uint8Array>) =>
      fits(head, generation, meta) ? build(head.revision, parts) : undefined;
    const machine = await index.load(use);
    if (machine !== undefined) return machine;
  } catch (error) {
    if (!(error instanceof SavedIndexError)) throw error;
    log.warn('cannot use the saved key index, so this start takes longer; no data is lost', {
      path: index.path,
      cause: error.message,
    });
  }
  return build();
}

/** Whether the store is the one whose index was saved, and has the changes that this lacks. */
function fits(head: SavedIndexHead, generation: number, meta: ShardMeta): boolean {
  return (
    head.generation === generation && head.historyId === meta.historyId && head.endRevision <= meta.currentRevision
  );
}

async function addRecords(
  rebuild: Rebuild,
  store: RevisionStore,
  sliceRecords: number,
  pause: () => Promise<void>,
): Promise<void> {
  let main = 0;
  let sub = 0;
  for (;;) {
    let count = 0;
    let isAtEnd = true;
    store.scan(main, sub, (rowMain, rowSub, record) => {
      rebuild.add(rowMain, rowSub, record);
      main = rowMain;
      sub = rowSub + 1;
      count += 1 + (record.length >>> 10);
      isAtEnd = count < sliceRecords && !rebuild.isIndexDue;
      return isAtEnd;
    });
    if (rebuild.isIndexDue) while (rebuild.indexSlice()) await pause();
    if (isAtEnd) return;
    await pause();
  }
}
