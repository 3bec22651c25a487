/** Which of two logs Raft prefers. Pure. */
import type { LogPosition } from '../../storage/wal/wal.js';

/** The order of logs in an election (paper 5.4.1), by their last entries. */
export function isOlder(a: LogPosition, b: LogPosition): boolean {
  return a.term < b.term || (a.term === b.term && a.index < b.index);
}
