/** What the package `kvorum` exports from the server. */
export { type ErrorCode, type ErrorDetails, KvorumError } from '@kvorum/protocol';
export type { RecoverOptions } from './recovery/recover-keyspace.js';
export type { BrokenShard, KeyspaceRecovery, SurvivingCopy } from './recovery/recovery-plan.js';
export type { MissingKeyspace } from './storage/snapshots/backup-format.js';
export { raiseByDefault } from './storage/snapshots/restored-state.js';
export {
  type BackedUpKeyspace,
  type BackedUpShard,
  type BackupContent,
  verifyBackup,
} from './storage/snapshots/verify-backup.js';
export { checkFiles, type FilesCheck } from './node/check-files.js';
export type {
  ClusterHealth,
  RoomAnswer,
  StopAnswer,
  StopQuestion,
  ClusterMember,
  ClusterService,
  ClusterView,
  NodeHealth,
} from './membership/cluster-service.js';
export type {
  CreateKeyspaceOptions,
  KeyLocation,
  KeyspaceInfo,
  KeyspaceService,
  Move,
  Rebalance,
  ShardInfo,
  SplitInfo,
} from './membership/keyspace-service.js';
export type { KeyspaceChange } from './placement/keyspace-changes.js';
export type { NodeRunner } from './membership/node-runner.js';
export type { ClusterSettings, SettingsChange } from './registry/settings.js';
export type { NodeRoom, NodeRow, NodeState, RemovedRow, RoomPart } from './registry/registry.js';
export { dedicateHeap } from './env/dedicated-heap.js';
export type { Log, LogFields } from './env/env.js';
export type { Warning } from './env/warnings.js';
export type { NodeListOptions } from './node/server.js';
export { NodeFailedError, type NodeFailureKind } from './node/errors.js';
export type { NodeOptions, OptionName, ResolvedNodeOptions } from './options/node-options.js';
export { OptionError, type OptionProblem } from './options/option-error.js';
export { resolveOptions } from './options/resolve-options.js';
// The client has other types with five of these names.
export type {
  Backup,
  BackupOptions,
  CompactResult,
  DeleteResult as ServiceDeleteResult,
  GetResult,
  KeyValue as ServiceKeyValue,
  KvService,
  Listing,
  ListOptions as ServiceListOptions,
  MemberStatus,
  NodeStatus,
  PutResult,
  ReadOptions as ServiceReadOptions,
  ShardStatus,
  WriteOptions as ServiceWriteOptions,
} from './service/kv-service.js';
export {
  applyRecovery,
  planRecovery,
  type RecoveredNode,
  type RecoveryOptions,
  type RecoveryPlan,
  saveRecoverable,
  type SavedKeyspaces,
} from './recovery/recover.js';
export {
  type ReadBackup,
  restoreBackup,
  type RestoredNode,
  type RestoreOptions,
} from './recovery/restore.js';
export { SnapshotError, type SnapshotErrorCode } from './storage/snapshots/snapshot-format.js';
export { DataDirectoryError } from './storage/directory/data-directory.js';
export { version } from './node/version.js';
export type { WithDurations } from './service/durations.js';
