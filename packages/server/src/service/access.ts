/**
 * What a caller needs for an HTTP route or a gRPC method. Every row of their tables says it; nodes do not check it yet.
 *
 * - `open`: nothing. `user`: any known caller.
 * - `read`, `write`: that right on the keys that the operation touches.
 * - `observe`: health and metrics. `operate`: members, settings and compaction. `backup`: all data.
 * - `root`: everything, also the cluster's secrets.
 */
export type Access = 'open' | 'user' | 'read' | 'write' | 'observe' | 'operate' | 'backup' | 'root';
