/**
 * What a caller needs for an HTTP route or a gRPC method. Every row of their tables says it, and the authorizer checks
 * it before the handler runs.
 *
 * - `open`: nothing. `user`: any user; also a caller without credentials, if the role `anonymous` has any right.
 * - `read`, `write`: the same, and then what the operations need that the handler passes to `execute`. So `write` means
 *   that the request may write; a transaction that only reads needs only `read`.
 * - `observe`: health and metrics. `operate`: members, settings and compaction. `backup`: all data.
 * - `root`: everything, also the cluster's secrets.
 */
export type Access = 'open' | 'user' | 'read' | 'write' | 'observe' | 'operate' | 'backup' | 'root';
