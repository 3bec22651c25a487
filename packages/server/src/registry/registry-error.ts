/** Why the registry refused a change, or could not be read. */
export type RegistryErrorCode =
  /** The cluster has no registry (yet). */
  | 'NOT_MANAGED'
  /** No node has, or ever had, this id. */
  | 'UNKNOWN_NODE'
  /** The node, or the data directory, was removed for good: it can return as a new one. */
  | 'REMOVED'
  /** The requested id belongs to another data directory. */
  | 'NODE_ID_TAKEN'
  /** The node to replace has another incarnation than given. */
  | 'OTHER_INCARNATION'
  /** The data of this node is lost: it can only be replaced. */
  | 'NODE_LOST'
  /** Only a leaving or lost node can be removed. */
  | 'NODE_ACTIVE'
  | 'TOO_MANY_NODES'
  /** A field of the row to write is invalid. */
  | 'INVALID'
  /** The row is damaged, or from a newer version. */
  | 'UNREADABLE'
  /** The system shard did not answer in time. */
  | 'UNAVAILABLE';

/** Nothing was changed, unless `mayHaveHappened`. Retrying is always safe. */
export class RegistryError extends Error {
  override readonly name = 'RegistryError';
  readonly code: RegistryErrorCode;
  readonly mayHaveHappened: boolean;

  constructor(code: RegistryErrorCode, message: string, mayHaveHappened = false, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.mayHaveHappened = mayHaveHappened;
  }

  get retryable(): boolean {
    return this.code === 'UNAVAILABLE';
  }
}

export function notManaged(): RegistryError {
  return new RegistryError(
    'NOT_MANAGED',
    'members and settings cannot be changed until the cluster has finished starting or upgrading: try again in a moment. If this lasts, see kvorum health',
  );
}
