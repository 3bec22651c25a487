/** What a node has of a placed shard, and where its log ends. */
import type { CopyReport } from '../../membership/calls/call-table.js';
import type { Replica } from '../../shard/replica.js';
import type { ShardStore } from '../../storage/stores/shard-stores.js';
import type { RecoveredShard, Tombstone } from '../../storage/wal/wal.js';

/** A replica that the log has. */
export type Held =
  | { readonly kind: 'stored'; readonly log: RecoveredShard }
  | { readonly kind: 'running'; readonly replica: Replica; readonly store: ShardStore }
  | { readonly kind: 'stopped'; readonly replica: Replica; readonly store: ShardStore; readonly report: CopyReport }
  | { readonly kind: 'damaged'; readonly end: Tombstone; readonly reason: string; readonly store?: ShardStore };

/** The end of the replica's log, with its term and vote; of a running one, including what is not durable yet. */
export function endOf(held: Held): Tombstone {
  if (held.kind === 'stored') return endOfLog(held.log);
  if (held.kind === 'damaged') return held.end;
  const { raw } = held.replica;
  const { lastIndex, term, vote } = raw.basicStatus();
  return { position: { index: lastIndex, term: raw.lastTerm }, term, vote };
}

export function endOfLog({ terms, logStart, hardState }: RecoveredShard): Tombstone {
  const position = { index: logStart.index + terms.length, term: terms[terms.length - 1] ?? logStart.term };
  return { position, term: hardState.term, vote: hardState.vote };
}
