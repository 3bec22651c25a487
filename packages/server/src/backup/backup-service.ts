/** What the interfaces of a node can do with backups. */
import type { Call } from '../service/execute.js';
import type { Backup, BackupOptions } from '../service/kv-service.js';
import { type BackupDeps, openBackup } from './open-backup.js';
import { type LoadedKeyspace, type RestoreDeps, restoreKeyspace } from './restore-keyspace.js';

export interface BackupService {
  open(options: BackupOptions, caller: Call['caller']): Promise<Backup>;
  restore(keyspace: string, backup: AsyncIterable<Uint8Array>, bumpRevision?: number): Promise<LoadedKeyspace>;
}

export function createBackupService(deps: BackupDeps & RestoreDeps): BackupService {
  return {
    open: (options, caller) => openBackup(deps, options, caller),
    restore: (keyspace, backup, bumpRevision) => restoreKeyspace(deps, keyspace, backup, bumpRevision),
  };
}
