/**
 * Compaction deletes old MVCC versions. If it comes too early, slow readers fail; if it waits for ever, the disk fills.
 * These are the timeouts and polling intervals of that trade-off, shared by the leader and the readers' nodes.
 *
 * For example, a watch that nobody reads blocks a compaction for up to five minutes (`HELD_MS_MAX`), but only for ten
 * seconds (`IDLE_MS`) if writes need the room.
 */

/**
 * How long a compaction waits for open watches, lists and cursors, and for a node that does not answer, in
 * milliseconds.
 */
export const HELD_MS_MAX = 300_000;

/** A watch or list that has not advanced for this long no longer blocks a compaction if writes need the room. */
export const IDLE_MS = 10_000;

/** The same for a node that does not answer. Within this time, its readers have moved to other nodes. */
export const MOVING_MS = 5_000;

/** A watch or list over several shards sends this heartbeat to those it is not reading, so it does not look idle. */
export const ADVANCE_MS = IDLE_MS / 4;

/** Time between two checks of the history. */
export const HISTORY_POLL_MS = 1_000;

/** The longest backoff between two polls of a blocked compaction. It must be `HISTORY_POLL_MS` times a power of two. */
export const ASK_MS_MAX = 32 * HISTORY_POLL_MS;

/**
 * History of this age in milliseconds is not removed for its size, if a client has called etcd's API within that time.
 * Such clients expect only their own compactions: Kubernetes reads at revisions that are up to ten minutes old. It goes
 * earlier only above four times the quota, or if it is about to fill a disk.
 */
export const ETCD_HISTORY_MS = 600_000;
