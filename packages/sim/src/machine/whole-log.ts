/**
 * The whole log of a replica. The production code keeps only the newest entries in memory, and checkers must not make a
 * node read from its disk.
 */
import { assert } from '@kvorum/core/base/assert.js';
import type { Entry } from '@kvorum/core/raft/entry.js';
import type { MemoryDisk } from '@kvorum/server/internal/env/testing/memory-disk.js';
import { LogWindow } from '@kvorum/server/internal/shard/log/log-window.js';
import { readEntry } from '@kvorum/server/internal/storage/wal/payload.js';
import { RECORD_TYPE, readRecord } from '@kvorum/server/internal/storage/wal/record.js';
import { SEGMENT_HEADER_BYTES, segmentNumber } from '@kvorum/server/internal/storage/wal/segment-file.js';

/**
 * A copy that follows `log`, which must be new.
 *
 * @param written gives the entries that `log` has left on disk, by index
 * @param onReadBack gets the number of entries that were read from disk
 */
export function wholeLog(
  log: LogWindow,
  written: () => ReadonlyMap<number, Entry>,
  onReadBack: (entries: number) => void,
): LogWindow {
  const held = log.held();
  const count = log.lastIndex() + 1 - log.firstIndex() - held.length;
  const onDisk = count > 0 ? written() : undefined;
  const older = Array.from({ length: count }, (_, at) => {
    const index = log.firstIndex() + at;
    const entry = onDisk?.get(index);
    assert(entry !== undefined && entry.term === log.term(index), 'an entry of a new window that is not on its disk');
    return entry;
  });
  const entries = [...older, ...held];
  const start = { ...log.initialState(), logStart: log.startPosition, entries };
  const whole = new LogWindow(start, { windowBytes: Number.POSITIVE_INFINITY });
  const append = log.append.bind(log);
  const compactTo = log.compactTo.bind(log);
  const restore = log.restore.bind(log);
  const provide = log.provide.bind(log);
  log.provide = (runs) => {
    provide(runs);
    for (const run of runs) onReadBack(run.length);
  };
  log.append = (appended) => {
    append(appended);
    whole.append(appended);
  };
  log.compactTo = (index) => {
    compactTo(index);
    whole.compactTo(index);
  };
  log.restore = (position) => {
    restore(position);
    whole.restore(position);
  };
  return whole;
}

/** For each index of a shard, the entry that was written last to the log in `directory`. Takes no simulated time. */
export function writtenEntries(disk: MemoryDisk, directory: string, shard: number): Map<number, Entry> {
  const entries = new Map<number, Entry>();
  const files = disk.files().filter(({ path }) => path.startsWith(`${directory}/`));
  for (const { path, inode } of files.sort((a, b) => (a.path < b.path ? -1 : 1))) {
    const segment = segmentNumber(path.slice(directory.length + 1));
    if (segment === undefined) continue;
    const bytes = inode.live.view();
    let record = readRecord(bytes, SEGMENT_HEADER_BYTES, segment);
    for (; record !== undefined; record = readRecord(bytes, record.end, segment)) {
      const isEntry = record.type === RECORD_TYPE.entry || record.type === RECORD_TYPE.copied;
      const entry = isEntry && record.shard === shard ? readEntry(record.payload) : undefined;
      if (entry !== undefined) entries.set(entry.index, entry);
    }
  }
  return entries;
}
