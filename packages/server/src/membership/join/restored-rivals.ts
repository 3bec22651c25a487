/**
 * A restored node begins a cluster by itself. If it meets another cluster of the same name while it is still alone,
 * clients could reach both, so it serves nothing: until a node joins it, or it is started again. It does not stop,
 * because nodes that are restarted in turn would miss each other. A cluster that others have joined goes on serving.
 */
import { KvorumError } from '@kvorum/protocol';
import type { Log } from '../../env/env.js';
import type { ClusterGossip } from '../gossip/cluster-gossip.js';
import type { GossipMeta } from '../gossip-meta.js';

export interface RestoredRivalsDeps {
  readonly log: Pick<Log, 'error' | 'info'>;
  readonly gossip: Pick<ClusterGossip, 'onChange' | 'rivalsOf'>;
  /** Whether the cluster has never had another node. */
  readonly isAlone: () => boolean;
}

export interface RestoredRivalsOptions {
  readonly clusterId: string;
  /** Whether the node has the option `join`. Without it, only other restored nodes count. */
  readonly seeksOthers: boolean;
}

/** One per restored node with gossip. */
export class RestoredRivals {
  readonly #deps: RestoredRivalsDeps;
  readonly #options: RestoredRivalsOptions;
  #conflict: string | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(deps: RestoredRivalsDeps, options: RestoredRivalsOptions) {
    this.#deps = deps;
    this.#options = options;
  }

  start(): void {
    this.#unsubscribe = this.#deps.gossip.onChange(() => this.#look());
    this.#look();
  }

  /** Why the node serves nothing; undefined if it serves. */
  refusal(): KvorumError | undefined {
    if (this.#conflict === undefined) return undefined;
    if (this.#deps.isAlone()) return new KvorumError('UNAVAILABLE', this.#conflict, { mayHaveHappened: false });
    this.#conflict = undefined;
    this.#deps.log.info('another node has joined this restored node, so it serves now');
    return undefined;
  }

  /** Idempotent. */
  close(): void {
    this.#unsubscribe?.();
  }

  #look(): void {
    const { gossip, isAlone, log } = this.#deps;
    const { clusterId, seeksOthers } = this.#options;
    if (this.#conflict !== undefined || !isAlone()) return;
    const rivals = [...gossip.rivalsOf(clusterId).values()];
    const rival = rivals.find(({ isRestored }) => isRestored === true) ?? (seeksOthers ? rivals[0] : undefined);
    if (rival === undefined) return;
    this.#conflict = describeConflict(rival);
    log.error(this.#conflict);
  }
}

function describeConflict({ isRestored, peerAddress, clusterName }: GossipMeta): string {
  return isRestored === true
    ? `this node refuses to serve, because it and the node at ${peerAddress} were restored separately, and are two clusters. Keep one restored node. Stop the others, empty their data directories, and start them again: they join it. To use this node alone, stop the others and restart it`
    : `this node refuses to serve, because it was restored from a backup, but a cluster named ${clusterName} already runs at ${peerAddress}. To go back to the backup, stop all nodes of that cluster, empty their data directories, and start them again: they join this node. To keep that cluster, do so with this node instead`;
}
