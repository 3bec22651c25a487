/**
 * How long a compaction waits for open watches, lists and cursors, and for a node that does not answer, in
 * milliseconds.
 */
export const HELD_MS_MAX = 300_000;
