/**
 * Divides the file descriptors of the process. The node gets all that it may need at once, and clients get the rest,
 * because a node without file descriptors has to stop.
 */
import type { Env } from '../env/env.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';

/** Two stores, each with its next generation and the one before. */
const FOR_STORES = 24;
/** Segments of the log, its thread, and small files that are replaced. */
const FOR_LOG = 30;
/** To each other node: messages and a snapshot, in both directions. */
const PER_NODE = 4;
const FOR_GOSSIP = 10;
/** A member's data directory may name more nodes than the options, and a cluster can grow while the node runs. */
const OTHER_NODES_MIN = 6;
const CLIENTS_MIN = 16;

/** The process may not open as many files as a node needs. */
export class OpenFilesError extends Error {
  override readonly name = 'OpenFilesError';
  readonly code = 'OPEN_FILES_LIMIT';
}

/**
 * The options, with `maxConnections` lowered to the available descriptors; logs a warning then. Fails with an {@link
 * OpenFilesError} below the minimum.
 */
export function withinDescriptors({ descriptors, log }: Env, options: ResolvedNodeOptions): ResolvedNodeOptions {
  if (descriptors === undefined) return options;
  const { peers, bootstrapExpect = 0, maxConnections } = options;
  const others = Math.max(peers.size, bootstrapExpect, OTHER_NODES_MIN);
  const own = descriptors.open + FOR_STORES + FOR_LOG + FOR_GOSSIP + others * PER_NODE;
  const { limit } = descriptors;
  const remedy = 'ulimit -n, or LimitNOFILE in systemd';
  if (limit < own + CLIENTS_MIN) {
    throw new OpenFilesError(
      `the open file limit of ${limit} is too low: raise it to ${own + CLIENTS_MIN} or more (${remedy})`,
    );
  }
  if (limit - own >= maxConnections) return options;
  log.warn(
    `only ${limit - own} clients can connect, because the open file limit is ${limit} and the node itself needs ${own}: to allow ${maxConnections} clients (maxConnections), raise the limit to ${own + maxConnections} (${remedy})`,
    { maxConnections },
  );
  return { ...options, maxConnections: limit - own };
}
