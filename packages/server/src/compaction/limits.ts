/**
 * How long a compaction waits for open watches, lists and cursors, and for a node that does not answer, in
 * milliseconds.
 */
export const HELD_MS_MAX = 300_000;

/** A watch or list that has not advanced for this long gives way if writes need the room. */
export const IDLE_MS = 10_000;

/** The same for a node that does not answer. Within this time, its readers have moved to other nodes. */
export const MOVING_MS = 5_000;

/** A request for several slots tells each shard this often that it advances, while it takes nothing from that shard. */
export const ADVANCE_MS = IDLE_MS / 4;

/** Time between two checks of the history. */
export const HISTORY_POLL_MS = 1_000;

/** The longest time between two questions of a compaction that waits; the time between checks, times a power of two. */
export const ASK_MS_MAX = 32 * HISTORY_POLL_MS;

/**
 * History of this age in milliseconds is not removed for its size, if a client has called etcd's API within that time.
 * Such clients expect only their own compactions: Kubernetes reads at revisions that are up to ten minutes old. It goes
 * earlier only above four times the quota, or if it is about to fill a disk.
 */
export const ETCD_HISTORY_MS = 600_000;
