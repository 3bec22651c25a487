/**
 * Identities over the whole run. Nodes that are started together form one cluster. A node id belongs to one data
 * directory forever: a machine that lost its data could vote twice if it kept its id.
 */
import type { Report } from './violation.js';

/** A running node and its current data directory. */
export interface RunningIdentity {
  readonly nodeId: number;
  readonly clusterId: string;
  /** Identifies one data directory of one machine. */
  readonly directory: string;
}

export class NodeIdentities {
  readonly #directories = new Map<number, string>();
  readonly #reportCluster: Report;
  readonly #reportId: Report;
  #cluster: RunningIdentity | undefined;

  constructor(reportCluster: Report, reportId: Report) {
    this.#reportCluster = reportCluster;
    this.#reportId = reportId;
  }

  /** Number of assigned ids. */
  get count(): number {
    return this.#directories.size;
  }

  runs(identity: RunningIdentity): void {
    const { nodeId, clusterId, directory } = identity;
    this.#cluster ??= identity;
    if (this.#cluster.clusterId !== clusterId) {
      const other = `${this.#cluster.directory} is in cluster ${this.#cluster.clusterId}`;
      this.#reportCluster(`${directory} is in cluster ${clusterId}, ${other}`);
    }
    const owner = this.#directories.getOrInsert(nodeId, directory);
    if (owner !== directory) this.#reportId(`${directory} takes part as node ${nodeId}, which is ${owner}`);
  }
}
