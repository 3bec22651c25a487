/**
 * How long a compaction waits for open watches, lists and cursors, and for a node that does not answer, in
 * milliseconds.
 */
export const HELD_MS_MAX = 300_000;

/**
 * History of this age in milliseconds is not removed for its size, if a client has called etcd's API within that time.
 * Such clients expect only their own compactions: Kubernetes reads at revisions that are up to ten minutes old.
 */
export const ETCD_HISTORY_MS = 600_000;
