/** What a replica gives to the recovery of its shard: a report of how far it is, and the first state of a successor. */
import { decodeMeta, INITIAL_META } from '@kvorum/core/kv/meta.js';
import type { Entry } from '@kvorum/core/raft/entry.js';
import type { CopiesAnswer, CopyReport } from '../../membership/calls/call-table.js';
import type { ShardRow } from '../../registry/placement.js';
import { isOlder } from '../../shard/log/log-order.js';
import type { NodeLog } from '../../shard/log/node-log.js';
import { readAll } from '../../shard/open/open-shard.js';
import type { Replica } from '../../shard/replica.js';
import type { RevisionStore } from '../../storage/revision-store.js';
import type { KeptLog } from '../../storage/stores/kept-log.js';
import type { LogPosition, LoadedShard, RecoveredShard } from '../../storage/wal/wal.js';
import type { Held } from './held.js';

const READ_BYTES = 1024 * 1024;

/** What a node has of a keyspace. @param isBusy whether a shard without a replica here is about to get one */
export function reportCopies(
  keyspace: string,
  rows: ReadonlyMap<number, ShardRow>,
  all: ReadonlyMap<number, Held>,
  isBusy: (shard: number, row: ShardRow | undefined) => boolean,
): Omit<CopiesAnswer, 'connected'> {
  const copies: CopyReport[] = [];
  const damaged: number[] = [];
  const busy: number[] = [];
  // Also those without a row: this node's registry may be behind.
  for (const shard of new Set([...all.keys(), ...rows.keys()])) {
    const [row, held] = [rows.get(shard), all.get(shard)];
    if (row !== undefined && row.keyspace !== keyspace) continue;
    if (held?.kind === 'stopped') copies.push(held.report);
    else if (held?.kind === 'damaged') damaged.push(shard);
    else if (held?.kind === 'running' && !held.replica.isRemoved)
      copies.push(reportCopy(held.replica, held.store.store, !held.replica.isServing));
    else if (held !== undefined || isBusy(shard, row)) busy.push(shard);
  }
  return { copies, damaged, busy };
}

/** @param store ahead of the log if the replica stopped while it installed a snapshot */
export function reportCopy(replica: Replica, store: RevisionStore, isCorrupt: boolean): CopyReport {
  const { log, machine, raw, shard } = replica;
  const applied = machine === undefined ? storedPosition(store) : log.startPosition;
  const logged = { index: log.lastIndex(), term: termAt(replica, log.lastIndex()) };
  const { index: lastIndex, term: lastTerm } = isOlder(logged, applied) ? applied : logged;
  const { voters, votersOutgoing } = raw.confState();
  const size = { revision: machine?.currentRevision ?? 0, keys: machine?.keyCount ?? 0 };
  const damage = replica.guard.damagedRevisions.length > 0 && { hasDamagedValues: true };
  return { shard, lastIndex, lastTerm, ...size, ...damage, voters, votersOutgoing, isCorrupt };
}

/** The entries of a stopped replica that its store may lack, whether or not they are known to be committed. */
export async function logBehindStore(replica: Replica, store: RevisionStore, nodeLog: NodeLog): Promise<LoadedShard> {
  const { log, raw, shard } = replica;
  const index = Math.max(log.startPosition.index, Math.min(storedPosition(store).index, log.lastIndex()));
  const inMemory = log.held().filter((entry) => entry.index > index);
  const end = inMemory[0]?.index ?? log.lastIndex() + 1;
  const read: Entry[] = [];
  while (index + 1 + read.length < end) {
    const run = await nodeLog.readEntries(shard, index + 1 + read.length, end, READ_BYTES);
    // An append that was under way at the stop may have replaced entries. Those were never committed.
    const same = run.filter((entry) => entry.term === termAt(replica, entry.index));
    for (const entry of same) read.push(entry);
    if (same.length === 0) break;
  }
  return {
    logStart: { index, term: termAt(replica, index) },
    entries: index + 1 + read.length < end ? read : [...read, ...inMemory],
    hardState: { term: raw.term, vote: 0, commit: 0 },
    confState: new Uint8Array(0),
    isRemoved: false,
  };
}

/** All entries of a replica that has not run since the start. */
export async function storedLog(
  shard: number,
  { logStart, terms }: RecoveredShard,
  nodeLog: NodeLog,
): Promise<KeptLog> {
  return { logStart, entries: await readAll(nodeLog, shard, logStart.index + 1, logStart.index + 1 + terms.length) };
}

function termAt({ log }: Replica, index: number): number {
  const term = log.term(index);
  return typeof term === 'number' ? term : 0;
}

function storedPosition(store: RevisionStore): LogPosition {
  const stored = store.readMeta();
  const { appliedIndex: index, appliedTerm: term } = stored === undefined ? INITIAL_META : decodeMeta(stored);
  return { index, term };
}
