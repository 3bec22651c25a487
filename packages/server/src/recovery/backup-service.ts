/** What the interfaces of a node can do with backups, and with shards that have lost their majority. */
import type { Call } from '../service/execute.js';
import type { Backup, BackupOptions } from '../service/kv-service.js';
import { type BackupDeps, openBackup } from './open-backup.js';
import { type RecoverDeps, type RecoverOptions, recoverKeyspace, surveyKeyspace } from './recover-keyspace.js';
import type { KeyspaceRecovery } from './recovery-plan.js';
import { type LoadedKeyspace, type RestoreDeps, type RestoreOptions, restoreKeyspace } from './restore-keyspace.js';

export interface BackupService {
  open(options: BackupOptions, caller: Call['caller']): Promise<Backup>;
  restore(keyspace: string, backup: AsyncIterable<Uint8Array>, options: RestoreOptions): Promise<LoadedKeyspace>;
  /** Without options, it changes nothing. */
  recover(keyspace: string, options?: RecoverOptions): Promise<KeyspaceRecovery>;
}

export function createBackupService(deps: BackupDeps & RestoreDeps & RecoverDeps): BackupService {
  return {
    open: (options, caller) => openBackup(deps, options, caller),
    restore: (keyspace, backup, options) => restoreKeyspace(deps, keyspace, backup, options),
    recover: (keyspace, options) =>
      options === undefined ? surveyKeyspace(deps, keyspace) : recoverKeyspace(deps, keyspace, options),
  };
}
