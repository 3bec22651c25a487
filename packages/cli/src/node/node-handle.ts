/** The part of a node that the command needs. */
import type { StartOptions } from '@kvorum/server';

export interface NodeHandle {
  /** `host:port`; undefined if the node has no client port. */
  readonly clientAddress: string | undefined;
  readonly peerAddress: string | undefined;
  /** A node that joins a cluster gets its id there. */
  status(): { readonly nodeId: number };
  /** Resolves after `close`; rejects if the node failed. */
  readonly closed: Promise<void>;
  /** Finishes open requests and stops. Idempotent. */
  close(): Promise<void>;
}

/**
 * Starts a node. Rejects with a typed error if it can't, or with the signal's reason if that aborts while the node
 * searches for a cluster.
 */
export type StartNode = (options: StartOptions) => Promise<NodeHandle>;
