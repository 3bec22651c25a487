/** Builds a shard's state machine from its store: when a node starts, and after a snapshot. */
import { decodeMeta, INITIAL_META } from '@kvorum/core/kv/meta.js';
import { Rebuild } from '@kvorum/core/kv/rebuild.js';
import type { StateMachine, StateMachineOptions } from '@kvorum/core/kv/state-machine.js';
import type { Clock } from '../../env/env.js';
import type { RevisionStore } from '../../storage/revision-store.js';

/** Records in one slice of the scan: some 2 ms, so that a running node stays responsive. Each KiB counts as one more. */
const SLICE_RECORDS = 1000;
/** Each slice costs a new cursor. A node that takes no part yet has only probes to answer. */
export const START_SLICE_RECORDS = 20_000;

/**
 * Reads the store once, in revision order.
 *
 * @param firstConfState the encoded membership of a new or restored shard, whose store has none yet
 * @throws CorruptError if the content hash does not match
 */
export async function rebuildMachine(
  store: RevisionStore,
  clock: Clock,
  options: StateMachineOptions,
  firstConfState: Uint8Array,
  sliceRecords = SLICE_RECORDS,
): Promise<StateMachine> {
  const metaBytes = store.readMeta();
  const stored = metaBytes === undefined ? INITIAL_META : decodeMeta(metaBytes);
  const meta = stored.confState.length > 0 ? stored : { ...stored, confState: firstConfState };
  const rebuild = new Rebuild({ store }, meta, { ...options, storeBytes: store.sizeBytes() });
  const pause = () => new Promise<void>((resolve) => clock.defer(resolve));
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
    if (isAtEnd || rebuild.isIndexDue) while (rebuild.indexSlice()) await pause();
    if (isAtEnd) return rebuild.finish();
    await pause();
  }
}
