/**
 * Divides the file descriptors of the process. The node gets all that it may need at once, and clients get the rest,
 * because a node without file descriptors has to stop.
 */
import type { Env } from '../env/env.js';
import { REPLICAS_PER_NODE_MAX } from '../registry/placement.js';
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
/** The store of a placed replica, and a file that is being replaced. */
const PER_REPLICA = 4;
/** Replicas that may be on their way to the node. */
const INCOMING_REPLICAS = 2;

/** The process may not open as many files as a node needs. */
export class OpenFilesError extends Error {
  override readonly name = 'OpenFilesError';
  readonly code = 'OPEN_FILES_LIMIT';
}

/** Warns if fewer clients can connect than `maxConnections`. Fails with an {@link OpenFilesError} below the minimum. */
export function checkDescriptors({ descriptors, log }: Env, options: ResolvedNodeOptions): void {
  if (descriptors === undefined) return;
  const { maxConnections } = options;
  const own = ownDescriptors(descriptors, options);
  const { limit } = descriptors;
  const remedy = 'ulimit -n, or LimitNOFILE in systemd';
  if (limit < own + CLIENTS_MIN) {
    throw new OpenFilesError(
      `the open file limit of ${limit} is too low: raise it to ${own + CLIENTS_MIN} or more (${remedy})`,
    );
  }
  if (limit - own >= maxConnections) return;
  log.warn(
    `only ${limit - own} clients can connect, because the open file limit is ${limit} and the node itself needs ${own}: to allow ${maxConnections} clients (maxConnections), raise the limit to ${own + maxConnections} (${remedy})`,
    { maxConnections },
  );
}

type Descriptors = Pick<Env, 'descriptors'>;

/** Placed replicas may take half of what clients could have. Undefined if that is enough for the usual limit. */
export function replicasWithin({ descriptors }: Descriptors, options: ResolvedNodeOptions): number | undefined {
  if (descriptors === undefined) return undefined;
  const replicas = Math.floor((descriptors.limit - ownDescriptors(descriptors, options)) / 2 / PER_REPLICA);
  return replicas < REPLICAS_PER_NODE_MAX ? replicas : undefined;
}

/** The file descriptors for clients while the node holds this many placed replicas. */
export function connectionsBeside(
  replicas: number,
  { descriptors }: Descriptors,
  options: ResolvedNodeOptions,
): number {
  if (descriptors === undefined) return Number.POSITIVE_INFINITY;
  const forReplicas = replicas <= 0 ? 0 : (replicas + INCOMING_REPLICAS) * PER_REPLICA;
  return Math.max(1, descriptors.limit - ownDescriptors(descriptors, options) - forReplicas);
}

function ownDescriptors({ open }: NonNullable<Env['descriptors']>, options: ResolvedNodeOptions): number {
  const others = Math.max(options.peers.size, options.bootstrapExpect ?? 0, OTHER_NODES_MIN);
  return open + FOR_STORES + FOR_LOG + FOR_GOSSIP + others * PER_NODE;
}
