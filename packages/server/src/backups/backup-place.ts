/** Where a node keeps its scheduled backups: a folder or a bucket. */
import type { Env } from '../env/env.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { encryptBackup, whileVerifying } from './backup-encryption.js';
import { formatBackupName, parseBackupName } from './backup-names.js';

export interface SavedBackup {
  /** The one that it has when it is complete. */
  readonly name: string;
  /** For the log, and for {@link BackupPlace.remove}. */
  readonly path: string;
  readonly number: number;
  /** When it began. */
  readonly wallMs: number;
  /**
   * It is encrypted, but the node wrote a plain file, or has no recipients. The operator may have made it from a backup,
   * so it counts for the schedule. But it is not the node's: it is never deleted, and is not one of `backupKeep`.
   */
  readonly isArchived?: boolean;
  /** A crash has left it, or it is being written. */
  readonly isUnfinished?: boolean;
}

export type NextBackup = Pick<SavedBackup, 'name' | 'number' | 'wallMs'>;

/** One call at a time. It never touches the files of others. */
export interface BackupPlace {
  /** Files can disappear and the clock can jump, so the place is scanned this often. */
  readonly pollMs: number;
  /** What to check if a backup does not end. */
  readonly slowPart: string;
  /** The backups with the names of this node, in any order. Rejects rather than leave some out. */
  scan(signal: AbortSignal): Promise<readonly SavedBackup[]>;
  /** Why the backups here would not help as much as they seem to. Call it after {@link BackupPlace.scan}. */
  doubt?(): Promise<string | undefined>;
  /** Whether so many more files of this one's size would fit. A bucket always has room. */
  hasRoomFor?(count: number, like: SavedBackup): Promise<boolean>;
  /** The file gets its name only when it is verified and durable. */
  add(next: NextBackup, chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<SavedBackup>;
  remove(path: string, signal: AbortSignal): Promise<void>;
}

export interface OwnerDeps extends Pick<Env, 'encrypt'> {
  readonly nodeId: number;
  readonly incarnation: string;
  readonly options: Pick<ResolvedNodeOptions, 'clusterName' | 'backupRecipients'>;
}

export function nameOf(deps: OwnerDeps, next: Omit<NextBackup, 'name'>): string {
  return formatBackupName({ ...ownerOf(deps), ...next, isEncrypted: deps.options.backupRecipients.length > 0 });
}

/** Undefined unless it is the name of a backup of this node or a copy of it, encrypted or not. */
export function ownBackup(deps: OwnerDeps, name: string, path: string): SavedBackup | undefined {
  const { cluster, nodeId, incarnation } = ownerOf(deps);
  const found = parseBackupName(name);
  const isOwn = found?.cluster === cluster && found.nodeId === nodeId && found.incarnation === incarnation;
  if (!isOwn) return undefined;
  const isArchived = found.isEncrypted && deps.options.backupRecipients.length === 0;
  return { name, path, number: found.number, wallMs: found.wallMs, isArchived };
}

/** The bytes of the file. They end only if the backup is complete and correct. */
export function contentOf(deps: OwnerDeps, chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  const { backupRecipients } = deps.options;
  return backupRecipients.length === 0 ? whileVerifying(chunks) : encryptBackup(deps, backupRecipients, chunks);
}

function ownerOf({ nodeId, incarnation, options }: OwnerDeps) {
  return { cluster: options.clusterName, nodeId, incarnation: incarnation.replaceAll(/\W/g, '').slice(0, 12) };
}
