/**
 * Every warning of `health` and of a node's status, by its code. Programs, tests and alerts go by the code, which never
 * changes; the message names the nodes and numbers, and may change. The index in docs/warnings.md is written from this
 * table by `UPDATE_DOCS=1 npm test -- cli/src/docs`, so links begin in that page.
 */

type Row = readonly [
  meaning: string,
  advice: string,
  /** The rule in alerts.yaml that fires for the same cause. Without one, `KvorumHealthWarning` does. */
  ownAlert?: string,
];

export const warningTable = {
  NO_CLUSTER: [
    'The node has not found or created a cluster yet.',
    'Its log and `/readyz` [give the reason](operations.md#1-nodes-find-no-cluster).',
    'KvorumNoCluster',
  ],
  CLUSTER_FORMING: [
    'A new cluster waits for some of its nodes.',
    'Start them, and check `peers` and the network.',
    'KvorumNodeNotReady',
  ],
  TWO_CLUSTERS: [
    'A restored node has met another cluster, and refuses to serve.',
    '[Keep one restored node](backups.md#go-back-to-a-backup).',
    'KvorumNodeNotReady',
  ],
  SECOND_PROCESS: [
    'A copy of a data directory runs beside its original, and is refused.',
    '[Stop the copy](operations.md#copies-of-a-data-directory) before the original restarts.',
  ],
  NODE_STARTING: ['A node is opening its data, or waits for its first copy of it.', 'Wait.'],
  CATCHING_UP: [
    'A restarted node has not caught up yet.',
    '[Wait](membership.md#what-ready-means) before you stop another node.',
    'KvorumNodeNotReady',
  ],
  AWAITING_REPAIR: [
    'A new node waits until the shards are repaired.',
    '[Wait](membership.md#what-ready-means), or remove a node that is lost.',
    'KvorumNodeNotReady',
  ],
  NODE_DOWN: ['A node does not answer.', '[Start or replace it](operations.md#3-a-node-is-gone).', 'KvorumNodeMissing'],
  NODE_UNREACHABLE: [
    'A node does not answer, but may still run.',
    'Check DNS and the network to its peer port, and read its log.',
  ],
  LINK_BROKEN: [
    'Two running nodes have no connection to each other.',
    '[Repair the network](operations.md#13-a-link-is-broken) between their peer ports.',
  ],
  LINK_SLOW: [
    'A round trip between two nodes takes more than a third of `electionTimeoutMs`.',
    '[Raise that option](production.md#several-regions) on all nodes.',
  ],
  NODE_TOO_OLD: ['A node is refused, because its version is too old.', '[Upgrade it](upgrading.md).'],
  NODE_GONE: [
    'Another node runs at the address of a member.',
    'If its data is lost, [remove the old member](operations.md#3-a-node-is-gone).',
    'KvorumNodeMissing',
  ],
  NODE_BEHIND: ['A node is far behind the leader.', 'Check its [disk, CPU and network](operations.md#6-slow).'],
  NO_QUORUM: ['Most voters do not answer.', '[Start them](operations.md#4-no-quorum).', 'KvorumNoQuorum'],
  NO_SYSTEM_QUORUM: [
    'The system shard has no majority.',
    '[Start its voters](operations.md#4-no-quorum).',
    'KvorumNoQuorum',
  ],
  NO_LEADER: ['A shard has no leader.', 'If this lasts, check that the voters reach each other.', 'KvorumNoQuorum'],
  SHARDS_UNKNOWN: ['The node that you asked has an old list of shards.', 'Ask another node.'],
  NO_REPLACEMENT: [
    'No learner can replace a voter that is lost or leaving.',
    '[Add a node](membership.md#replace-a-machine).',
  ],
  TOO_FEW_VOTERS: [
    'The cluster has fewer voters than it should have.',
    'Add nodes, or [lower the number](membership.md#voters-and-learners).',
  ],
  EVEN_VOTERS: ['The number of voters is even.', '[Use an odd number](membership.md#voters-and-learners).'],
  VOTER_IN_MEMORY: ['A node without a disk votes in a cluster with disks.', 'Add a node with a disk.'],
  KEYSPACE_DOWN: [
    'A shard of a keyspace has no majority.',
    'Start its nodes, or [recover it](membership.md#when-a-shard-loses-its-majority).',
    'KvorumKeyspaceDown',
  ],
  REPLICA_MISSING: [
    'A replica of a keyspace is missing.',
    'Start its node, or [let others take over](keyspaces.md#when-nodes-fail).',
    'KvorumReplicasMissing',
  ],
  TOO_FEW_NODES: [
    'A keyspace should have more replicas than there are nodes.',
    'Add nodes, or lower its `--replicas`.',
    'KvorumReplicasMissing',
  ],
  NO_ROOM_FOR_REPLICA: [
    'A shard lacks a replica, and no node has room for it.',
    '[Add a node](memory.md#room-for-the-loss-of-a-node) of the size that the warning says.',
    'KvorumReplicasMissing',
  ],
  ZONE_HOLDS_MAJORITY: [
    'The failure of one zone would stop a shard, because the other zones are down or lack room.',
    'Add a node in the zone that the warning names.',
  ],
  RESTORE_NEEDED: [
    'A keyspace has no data since a restore.',
    'Type `kvorum keyspace restore FILE`.',
    'KvorumKeyspaceDown',
  ],
  RESTORE_RUNNING: [
    'A keyspace is being restored.',
    'Wait. If the command was interrupted, run it again.',
    'KvorumKeyspaceDown',
  ],
  DROP_BLOCKED: [
    'A dropped keyspace waits for a majority of its replicas.',
    'Start their nodes, or remove those that are lost.',
  ],
  MOVES_PAUSED: ['Replicas should move, but moves are paused.', 'Type `kvorum rebalance --resume`.'],
  SPLIT_BLOCKED: ['A shard cannot split.', '[Remove the cause](operations.md#12-a-shard-does-not-split).'],
  SPLIT_NEEDED: [
    'A shard does not split by itself, and may soon take too much memory to split.',
    '[Split it now](keyspaces.md#split-shards), or turn splits off.',
  ],
  SHARD_TOO_LARGE: [
    'A shard is over its limit, and has too few slots to split.',
    'Spread the keys over more tags, or raise `--split-at`.',
  ],
  COPY_FAILED: ['A replica could not be copied to a node.', "If this repeats, read that node's log."],
  TRANSFER_ENDED: [
    'A slow copy or backup was ended before it filled the disk. It shows for up to five minutes.',
    '[Make it faster, or write less meanwhile](memory.md#what-gives-way-to-writes).',
  ],
  REPLICA_CORRUPT: [
    'A replica is corrupt, and no longer served.',
    'Start the nodes that are down, for [the repair](operations.md#9-a-damaged-or-corrupt-copy).',
    'KvorumCorruptReplica',
  ],
  REPLICAS_DIFFER: [
    'Replicas have different data, and no majority agrees.',
    'Start the nodes that are down, or [restore a backup](backups.md#go-back-to-a-backup).',
  ],
  VALUES_DAMAGED: [
    'A replica with damaged values cannot be repaired now.',
    'Start the nodes that are down, or [write those keys again](operations.md#replace-a-damaged-value).',
  ],
  WRITES_LOST: [
    'The other replicas went on without writes that a node in memory had.',
    '[Check the data](operations.md#a-disk-from-an-older-snapshot).',
  ],
  DATA_KEPT: [
    'A repair has set aside data that may have writes which the other nodes lack.',
    '[Get its keys, then delete it](operations.md#data-that-was-set-aside).',
  ],
  KEPT_DATA_TAKES_ROOM: [
    'A disk with such data has no room for replicas.',
    '[Save it to another disk, then delete it](operations.md#data-that-was-set-aside).',
  ],
  OLD_DATA_TAKES_ROOM: [
    'The old data of a node that has joined again leaves no room for replicas.',
    '[Delete it if the warning allows that](operations.md#old-data-leaves-no-room).',
  ],
  ONLY_COPY: [
    'The old data of a node has the only copy of a shard.',
    '[Save and load it](operations.md#the-only-copy-is-in-a-nodes-old-data).',
  ],
  OVERLOADED: [
    'More calls arrive at a node than it can serve.',
    'Run `kvorum top --by caller`. [Lower the load, or add CPU](operations.md#16-overload).',
    'KvorumOverloaded',
  ],
  SLOW_DISK: [
    '1 % of the syncs of a node take more than 100 ms.',
    '[Check its disk and CPU](operations.md#6-slow).',
    'KvorumSlowDisk',
  ],
  DISK_HUNG: [
    'A write to the disk of a node does not end.',
    '[Repair the disk, or stop that node](operations.md#14-a-disk-hangs).',
  ],
  DISK_FULL: ['Free disk space is below `diskReserveBytes`.', '[Free some space](operations.md#5-the-disk-is-full).'],
  DISK_ALMOST_FULL: [
    'A disk that was full is still close to its reserve.',
    '[Free more space](operations.md#5-the-disk-is-full).',
  ],
  MEMORY_FULL: [
    'The memory for keys is full.',
    '[Add memory, or delete keys](memory.md#when-the-memory-is-full).',
    'KvorumMemoryAlmostFull',
  ],
  MEMORY_ALMOST_FULL: [
    '80 % of the memory for keys is in use.',
    '[Add memory, or delete keys](memory.md#when-the-memory-is-full).',
    'KvorumMemoryAlmostFull',
  ],
  WRITES_REFUSED: [
    'Too few voters of a shard have room, so puts fail.',
    'Free [disk space](operations.md#5-the-disk-is-full) or [memory](memory.md#when-the-memory-is-full).',
  ],
  REPLICA_PAUSED: ['A full node has paused replicas.', 'Make room before you stop another node.'],
  NO_ROOM_FOR_COPY: ['A new replica does not fit on a node.', 'Free as much disk space or memory as the warning says.'],
  QUOTA_ALMOST_FULL: [
    'A shard uses 90 % of its quota, or more.',
    '[Raise the quota](keyspaces.md#quotas), or delete keys.',
  ],
  MANY_CONNECTIONS: [
    'A node has 90 % of the clients or dashboards that it allows.',
    'Close some, or raise [the limit](limits.md#connections-lists-and-watches).',
  ],
  MANY_WATCHES: ['A node has 90 % of the watches that it allows.', 'Close some, or watch prefixes.'],
  MANY_SESSIONS: [
    'A shard has 90 % of the sessions that it allows.',
    'Use one client for many requests, and close it.',
  ],
  MANY_LEASES: ['A shard has 90 % of the leases that it allows.', 'Revoke those that are not needed.'],
  BACKUP_OVERDUE: [
    'A scheduled backup has failed, or is late.',
    '[Remove the cause](operations.md#11-a-backup-is-overdue).',
    'KvorumBackupOverdue',
  ],
  BACKUP_BUCKET_FAILS: [
    'The bucket for backups cannot be listed, but no backup is due yet.',
    '[Remove the cause](backups.md#back-up-off-site).',
  ],
  BACKUP_NOT_DELETED: [
    'Old backups cannot be deleted.',
    'Check the permissions of `backupDir`. If the node should not delete, set `backupKeep: all`.',
  ],
  RIGHTS_OFF: [
    'A node refuses other machines, because rights are off.',
    '[Turn them on, or set `trustNetwork`](security.md#who-can-connect).',
  ],
  NO_TLS: [
    'Rights are on, but a port has no TLS.',
    '[Set up certificates](security.md#set-up-certificates), or trust the network: `kvorum auth enable --trust-network`.',
  ],
  CERTIFICATE_EXPIRES: [
    'A certificate or authority expires within 14 days, or has expired.',
    '[Renew it](operations.md#10-certificates-have-expired).',
    'KvorumCertificateEnds',
  ],
  CERTIFICATE_INVALID: [
    'A certificate or authority cannot be used.',
    '[Replace the files](security.md#renew-certificates), and check the clocks.',
  ],
  TOKEN_EXPIRES: [
    'A token expires soon.',
    '[Give its programs a new one](security.md#tokens-that-expire), then revoke it.',
  ],
  CLOCK_WRONG: [
    "A node's clock is more than 10 s from most others.",
    'Synchronize it: [tokens](security.md#tokens-that-expire), certificates and [ttls](consistency.md#a-wrong-clock-at-a-cold-start) depend on it.',
  ],
  GOSSIP_BLOCKED: ['A node answers, but gossip takes it for dead.', 'Open its gossip port for UDP and TCP.'],
  GOSSIP_KEYS_DIFFER: [
    'Nodes have different gossip keys.',
    '[Finish the change of the key](security.md#change-the-gossip-key).',
  ],
  GOSSIP_KEY_MISSING: [
    "A node's options lack the gossip key in use, or cannot be read.",
    '[Add the key](security.md#gossip-keys).',
  ],
  UNKNOWN: ['A problem without a code.', 'Read the text in `kvorum health`.'],
} as const satisfies Readonly<Record<string, Row>>;

export type WarningCode = keyof typeof warningTable;

/** Something that needs attention. */
export interface Warning {
  /** Such as `SLOW_DISK`; it never changes. Newer versions have more codes. */
  readonly code: string;
  /** What is wrong and what to do, for people. */
  readonly message: string;
  /** What the ops port shows instead, if the message names users or tokens. */
  readonly openMessage?: string | undefined;
  /** The node that it is about, if that is one node. */
  readonly nodeId?: number | undefined;
}

/** No warning without a message. */
export function warn(code: WarningCode, message: string | undefined, more?: Partial<Warning>): readonly Warning[] {
  return message === undefined ? [] : [{ code, message, ...more }];
}

/** The two fields in which reports have their warnings. */
export function warningFields(problems: readonly Warning[]) {
  return { warnings: problems.map(({ message }) => message), problems };
}

export function hasWarning(report: { readonly problems: readonly Warning[] } | undefined, code: WarningCode): boolean {
  return report?.problems.some((problem) => problem.code === code) === true;
}
