/** Log messages by which the dashboard, the simulator and other tests recognize what a node does. */
export const logMessages = {
  roleChanged: 'role changed',
  sendingSnapshot: 'sending all data to another node (snapshot)',
  snapshotInstalled: 'copied all data from another node (snapshot installed)',
  corrupt: "this node's copy of the data is corrupt; the node no longer serves it",
  damaged:
    'the data of this node is damaged, so it joins the cluster as a new node; the old data stays in the data directory',
} as const;
