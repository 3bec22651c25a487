/** What the interfaces of a node can do with backups, and with shards that have lost their majority. */
import type { Env } from '../env/env.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import type { Call } from '../service/execute.js';
import type { Backup, BackupOptions } from '../service/kv-service.js';
import type { FreeSpace } from '../storage/free-space.js';
import { type BackupDeps, openBackup } from '../backups/open-backup.js';
import { type RecoverDeps, type RecoverOptions, recoverKeyspace, surveyKeyspace } from './recover-keyspace.js';
import type { KeyspaceRecovery } from './recovery-plan.js';
import { type LoadedKeyspace, type RestoreDeps, type RestoreOptions, restoreKeyspace } from './restore-keyspace.js';
import { Spooler } from '../backups/spooler.js';

export interface BackupService {
  open(options: BackupOptions, caller: Call['caller']): Promise<Backup>;
  restore(keyspace: string, backup: AsyncIterable<Uint8Array>, options: RestoreOptions): Promise<LoadedKeyspace>;
  /** Without options, it changes nothing. */
  recover(keyspace: string, options?: RecoverOptions): Promise<KeyspaceRecovery>;
}

export interface NodeBackups extends BackupService {
  /** Ends the backups that are being read, and frees their spools. */
  close(): void;
}

type Deps = Omit<BackupDeps, 'spooler' | 'running'> &
  RestoreDeps &
  RecoverDeps & { readonly env: Env; readonly space: FreeSpace };

export function createBackupService(deps: Deps, nodeOptions: ResolvedNodeOptions): NodeBackups {
  const { env } = deps;
  const running: BackupDeps['running'] = new Set();
  const spooler = new Spooler({
    ...env,
    folder: nodeOptions.storage === 'disk' ? nodeOptions.dataDir : undefined,
    roomIn: (folder) => deps.space.roomAbove('backup', folder),
    onNoRoom: (cause) =>
      env.log.info('no room for a temporary copy of a shard, so the backup fails if its replica stops', { cause }),
  });
  return {
    close() {
      for (const backup of running) backup.close();
    },
    open: (options, caller) => openBackup({ ...deps, spooler, running }, options, caller),
    restore: (keyspace, backup, options) => restoreKeyspace(deps, keyspace, backup, options),
    recover: (keyspace, options) =>
      options === undefined ? surveyKeyspace(deps, keyspace) : recoverKeyspace(deps, keyspace, options),
  };
}
