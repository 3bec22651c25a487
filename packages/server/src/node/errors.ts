/** Errors for a node that stops by itself or cannot start. */
import { FeatureLevelError, KvError } from '@kvorum/core/kv/errors.js';
import { KvorumError } from '@kvorum/protocol';
import { DiskError } from '../env/disk.js';
import { failedCall, resourceErrorOf } from '../env/resource-error.js';
import { ShardDamagedError } from '../shard/open/open-shard.js';
import { asUnusable, DataDirectoryError } from '../storage/directory/data-directory.js';
import { StoreError } from '../storage/revision-store.js';
import { ChecksummedFileError } from '../storage/checksummed-file.js';
import { SnapshotError } from '../storage/snapshots/snapshot-format.js';
import { WalDamagedError } from '../storage/wal/wal-errors.js';

/** Why a node could not start, or stopped by itself. */
export type NodeFailureKind =
  /** A write, sync or rename failed, in log or store. */
  | 'disk'
  /** Log or store contradict themselves. */
  | 'damaged'
  /** The cluster knows this node with another data directory. */
  | 'identityRefused'
  /** The data of this node differs from that of the majority. */
  | 'corrupt'
  /** The cluster has removed this node for good: see `removal`. */
  | 'removed'
  /** The cluster uses a feature level that this version does not support. */
  | 'tooOld'
  /** A bug: an invariant does not hold. */
  | 'internal';

/** `node.closed` rejects with it, and so does `startNode`. The data on disk stays as it is. */
export class NodeFailedError extends Error {
  override readonly name = 'NodeFailedError';
  /** The same for every kind. */
  readonly code = 'NODE_FAILED';
  /** Why the node failed. */
  readonly kind: NodeFailureKind;
  /** Always false; but see `isToJoinAnew`. */
  readonly retryable = false;
  /**
   * Why it was `removed`: it `left`, an `operator` removed it, another node `replaced` it, or it was `away` and learned
   * of its removal only when it came back.
   */
  readonly removal: 'left' | 'operator' | 'replaced' | 'away' | undefined;

  constructor(kind: NodeFailureKind, message: string, cause?: unknown, removal?: NodeFailedError['removal']) {
    super(message, cause === undefined ? undefined : { cause });
    this.kind = kind;
    this.removal = removal;
  }

  /** Whether `startNode` with the same options should be called again, to join the cluster as a new node. */
  get isToJoinAnew(): boolean {
    return this.kind === 'corrupt' || this.removal === 'replaced' || this.removal === 'away';
  }
}

/**
 * Turns `error` into the failure of a running node. The message has only the cause: the caller adds that the node
 * stopped.
 */
export function failureOf(error: unknown): NodeFailedError {
  if (error instanceof NodeFailedError) return error;
  const resourceError = resourceErrorOf(error);
  if (resourceError !== undefined) return new NodeFailedError('disk', resourceError.message, error);
  const message = error instanceof Error ? error.message : String(error);
  if (error instanceof FeatureLevelError) return new NodeFailedError('tooOld', message, error);
  if (isDamage(error)) {
    return new NodeFailedError('damaged', message, error);
  }
  if (error instanceof DiskError && error.code === 'ENOENT') {
    // A missing temporary file means that its directory is missing.
    const missing = error.path.replace(/\/[^/]+\.tmp$/, '');
    const cause = `${missing} is gone: while the node ran, it was moved or deleted, or its disk was unmounted`;
    return new NodeFailedError('disk', cause, error);
  }
  if (error instanceof DiskError) return new NodeFailedError('disk', `disk error: cannot ${failedCall(error)}`, error);
  if (error instanceof StoreError) {
    return new NodeFailedError(error.code === 'STORE_DAMAGED' ? 'damaged' : 'disk', message, error);
  }
  return new NodeFailedError('internal', `bug in kvorum: ${message}`, error);
}

function isDamage(error: unknown): boolean {
  return (
    error instanceof WalDamagedError ||
    error instanceof ShardDamagedError ||
    error instanceof ChecksummedFileError ||
    error instanceof SnapshotError ||
    error instanceof KvError
  );
}

/**
 * Turns `error` into what `startNode` rejects with. Errors that name what to change keep their type, and problems of
 * the machine get one; everything else becomes a {@link NodeFailedError}.
 */
export function startError(error: unknown): unknown {
  if (error instanceof KvorumError) return error;
  const isTyped = error instanceof Error && 'code' in error && startCodes.has(String(error.code));
  if (isTyped && !(error instanceof DiskError)) return error;
  const unusable = asUnusable(error);
  return unusable instanceof DataDirectoryError ? unusable : failureOf(error);
}

const startCodes: ReadonlySet<string> = new Set([
  'INVALID_OPTION',
  'DATA_DIR_LOCKED',
  'DATA_DIR_NEWER_FORMAT',
  'DATA_DIR_OTHER_NODE',
  'DATA_DIR_OTHER_CLUSTER',
  'DATA_DIR_FOREIGN',
  'DATA_DIR_COPY',
  'DATA_DIR_DAMAGED',
  'DATA_DIR_UNUSABLE',
  'WAL_VERSION',
  'JOIN_REFUSED',
  'GOSSIP_ADDRESS',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EADDRINUSE',
  'EADDRNOTAVAIL',
  'EACCES',
]);
