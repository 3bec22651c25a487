/** Log messages by which the dashboard, the simulator and other tests recognize what a node does. */
export const logMessages = {
  roleChanged: 'role changed',
  sendingSnapshot: 'sending all data to another node (snapshot)',
  snapshotInstalled: 'copied all data from another node (snapshot installed)',
  corrupt:
    "this node's copy of the data is corrupt, so it has stopped serving it; kvorum health says whether you have to act",
  damaged:
    'the data of this node is damaged, so it rejoins with a new id and copies the data from the other nodes. The damaged files are set aside in the data directory. Check the disk',
} as const;
