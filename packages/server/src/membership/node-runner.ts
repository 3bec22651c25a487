/**
 * Starts and stops node processes, where one system manages them for the whole cluster: `kvorum demo`, or Kubernetes.
 * Types only.
 */

/** Failures are `KvorumError`s. */
export interface NodeRunner {
  /** The runner's display name. */
  readonly kind: string;
  /**
   * Whether `stop` and `kill` resolve while the process still runs. If not, a node that stops itself answers its client
   * without awaiting them.
   */
  readonly resolvesBeforeEnd?: boolean;
  /** Starts a node that is down. Undefined if stopped nodes restart automatically. */
  start?(nodeId: number): Promise<void>;
  /** Lets a node finish its requests and stop. */
  stop(nodeId: number): Promise<void>;
  /** Ends a node at once, like a crash. */
  kill(nodeId: number): Promise<void>;
  /** Starts one more node. */
  add(): Promise<void>;
  /**
   * Removes a running node from the cluster, and stops it permanently. Undefined if a node must be stopped before it is
   * removed.
   */
  retire?(nodeId: number): Promise<void>;
}
