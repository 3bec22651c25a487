/**
 * Named points before and after each step that makes something durable. A test or the simulator can cut the power of a
 * machine exactly there. A real node has none, and each point costs it one check of a field.
 *
 * A point never changes what the code does: `hit` returns, and the test makes sure that the rest of the process has no
 * effect.
 */

export const failpoints = [
  // A batch of the log. Between write and sync, any of its bytes may be on the disk.
  'walBeforeWrite',
  'walBeforeSync',
  'walAfterSync',
  // Term and vote of a replica: passed to the log; durable, but not yet answered.
  'hardStateBeforeWrite',
  'hardStateAfterSync',
  // A new segment: its zeros and header, its name, and the table at the start of its first batch.
  'segmentBeforeWrite',
  'segmentBeforeSync',
  'segmentBeforeRename',
  'segmentBeforeDirSync',
  'segmentAfterDirSync',
  'tableBeforeWrite',
  'tableBeforeSync',
  'tableAfterSync',
  // An old segment.
  'segmentBeforeRemove',
  'segmentAfterRemove',
  'segmentAfterRemoveSync',
  'copyBeforeWrite',
  'copyAfterSync',
  // Repair of a log after a crash: segments after its end, then zeros after its last batch.
  'recoveryBeforeRepair',
  'recoveryBeforeRemove',
  'recoveryAfterRemove',
  'recoveryBeforeZeroing',
  'recoveryBeforeSync',
  'recoveryAfterSync',
  // Small files that are replaced as a whole.
  'identityBeforeWrite',
  'identityBeforeSync',
  'identityBeforeRename',
  'identityBeforeDirSync',
  'identityAfterDirSync',
  'registryBeforeWrite',
  'registryBeforeSync',
  'registryBeforeRename',
  'registryBeforeDirSync',
  'registryAfterDirSync',
  'formatBeforeWrite',
  'formatBeforeSync',
  'formatBeforeRename',
  'formatBeforeDirSync',
  'formatAfterDirSync',
  'currentBeforeWrite',
  'currentBeforeSync',
  'currentBeforeRename',
  'currentBeforeDirSync',
  'currentAfterDirSync',
  'corruptBeforeWrite',
  'corruptBeforeSync',
  'corruptBeforeRename',
  'corruptBeforeDirSync',
  'corruptAfterDirSync',
  'clockBeforeWrite',
  'clockBeforeSync',
  'clockBeforeRename',
  'clockBeforeDirSync',
  'clockAfterDirSync',
  // Moves between a data directory, its folder `next` and removed data.
  'moveBeforeRename',
  'moveBeforeSync',
  'moveAfterSync',
  // Committed entries: applied to the state machine, then flushed to the store.
  'applyBefore',
  'applyAfter',
  'flushBeforeCut',
  'flushBeforeCommit',
  'flushAfterCommit',
  'flushAfterRelease',
  // Revision compaction: a slice in memory, and the commit with its deletes.
  'compactionBeforeSlice',
  'compactionAfterSlice',
  'compactionBeforeCommit',
  'compactionAfterCommit',
  // An incoming snapshot: each commit into the staging store, the record in the log, the new state.
  // The commits of a split into its staging stores count, too.
  'snapshotBeforeCommit',
  'snapshotAfterCommit',
  'snapshotBeforeRecord',
  'snapshotAfterRecord',
  'snapshotAfterInstall',
  // Generations of a store: creation, switch, and removal of the old one.
  'generationBeforeCreate',
  'generationAfterCreate',
  'generationBeforeSwitch',
  'generationAfterSync',
  'generationAfterSwitch',
  'generationBeforeRemove',
  'generationAfterRemove',
  // A placed replica begins: its store is filled, then the log records it. It ends: the tombstone, then its files.
  'replicaBeforeFill',
  'replicaBeforeRecord',
  'replicaAfterRecord',
  'replicaBeforeTombstone',
  'replicaAfterTombstone',
  'replicaAfterUnlink',
  'replicaAfterRemove',
  // A backup: flush, open reader, end of the stream. And a restore: filled stores, finished directory.
  'backupBeforeFlush',
  'backupAfterFlush',
  'backupAfterRead',
  'restoreBeforeFill',
  'restoreAfterFill',
  'restoreAfterCreate',
] as const;

export type Failpoint = (typeof failpoints)[number];

/** Gets each point that is reached. */
export interface Failpoints {
  /**
   * Never throws. After a simulated power failure here, the process must have no further effect; the test ensures that.
   */
  hit(name: Failpoint): void;
}

/** The name of a replaced file in the list above. */
export type ReplacedFile = 'identity' | 'registry' | 'format' | 'current' | 'corrupt' | 'clock';
