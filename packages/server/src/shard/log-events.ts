/**
 * Values of the field `event` of log lines. Programs recognize a line by it, so that its message is free to change.
 * They are public (docs/monitoring.md) and cross versions in the dashboard: never change one.
 */
export const logEvents = {
  roleChanged: 'roleChanged',
  sendingSnapshot: 'sendingSnapshot',
  snapshotEnded: 'snapshotEnded',
  snapshotInstalled: 'snapshotInstalled',
  splitStarted: 'splitStarted',
  splitCancelled: 'splitCancelled',
  splitDone: 'splitDone',
  replicaCorrupt: 'replicaCorrupt',
  dataDamaged: 'dataDamaged',
  rightsChanged: 'rightsChanged',
} as const;
