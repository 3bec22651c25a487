/** Limits of requests about a cluster. */

/** Time for all nodes to report their health, in milliseconds. */
export const HEALTH_MS_DEFAULT = 2_000;
/** The same for a node that stays connected. The command waits a second longer. */
export const HEALTH_MS_CONNECTED = 6_000;
/** Health reports with different time limits that can run at once; callers with the same limit share one report. */
export const HEALTHS_MAX = 16;
/** Time for a membership change from request to completion, in milliseconds; moving replicas takes extra. */
export const MEMBER_CHANGE_MS_DEFAULT = 30_000;
/**
 * Time for a node with `leaveOnStop` to leave, in milliseconds. The whole stop stays below the 30 s after which many
 * supervisors kill a process, unless replicas have to move.
 */
export const LEAVE_ON_STOP_MS_MAX = 15_000;
/** How long a request waits for a new cluster to write its registry, in milliseconds. */
export const REGISTRY_WAIT_MS = 3_000;
/** Membership changes that one node can run at once. */
export const MEMBER_CHANGES_MAX = 16;
/** Changes of keyspaces that can wait for their turn on one node. */
export const KEYSPACE_CHANGES_MAX = 1_024;
