/**
 * Connects gossip and the cluster's list of nodes. Addresses from gossip update the list. Nodes on the list that gossip
 * does not see as alive are asked on their peer port for their gossip address. So gossip recovers after a long
 * partition, or when all nodes were stopped. Gossip never adds a node to the list.
 */
import type { Clock, Log, Random, Timer } from '../../env/env.js';
import type { Names } from '../../env/names.js';
import type { Address } from '../../env/network.js';
import { formatAddress, parseAddress } from '../../options/address.js';
import type { JoinTarget } from '../../options/join-target.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { inRandomTurn } from '../calls/ask-order.js';
import { gossipCall } from '../calls/call-table.js';
import type { AskPeer } from '../calls/peer-calls.js';
import { findSeeds } from '../join/find-seeds.js';
import type { NodeInquiry } from '../join/node-inquiry.js';
import type { NodeDirectory } from '../node-directory.js';
import type { ClusterGossip } from './cluster-gossip.js';

/** Time between two searches for nodes that gossip has lost, in milliseconds. */
export const REJOIN_MS = 10_000;

/**
 * First searches after a start if gossip knows no other node, in milliseconds: all nodes may start at once, and this
 * one may have a new address.
 */
const EARLY_MS: readonly number[] = [1_000, 3_000, 6_000];

/** Nodes that are asked in one search while gossip knows no other, one after the other until one answers. */
export const REJOIN_ASKED_MAX = 5;

/** Other clusters of the same name that are logged, so that outsiders cannot fill the log. */
const RIVALS_MAX = 16;

const RESTORED_RIVAL =
  'a node that was restored separately has begun another cluster with the same name, so no new node can join. Decide which cluster to keep, and back up the other if clients wrote to it. Then stop its nodes, delete their data, and start them with --join';

export interface GossipRejoinDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly random: Pick<Random, 'float'>;
  readonly names?: Names | undefined;
  readonly gossip: Pick<ClusterGossip, 'join' | 'onChange' | 'peersOf' | 'rivalsOf'>;
  readonly directory: Pick<NodeDirectory, 'hint' | 'lookup' | 'onChange' | 'peers'>;
  readonly ask: AskPeer;
  readonly inquiry: Pick<NodeInquiry, 'unknownPeerSeen' | 'askOneOf'>;
  /** Whether this node knows a leader of the system shard. */
  readonly hasLeader: () => boolean;
  readonly isConnected: (nodeId: number) => boolean;
  /** Called on a bug. */
  readonly fail: (error: unknown) => void;
}

export interface GossipRejoinOptions {
  readonly clusterId: string;
  /** Contacted while gossip knows no other node. */
  readonly targets: readonly JoinTarget[];
}

export class GossipRejoin {
  readonly #deps: GossipRejoinDeps;
  readonly #options: GossipRejoinOptions;
  readonly #endings: (() => void)[] = [];
  readonly #rivals = new Set<string>();
  #isDue = false;
  #isLooking = false;
  /** Searches in a row at which there was no leader. */
  #leaderlessSearches = 0;

  constructor(deps: GossipRejoinDeps, options: GossipRejoinOptions) {
    this.#deps = deps;
    this.#options = options;
  }

  start(): void {
    const { clock, gossip, directory, fail } = this.#deps;
    const look = (): void => {
      this.#logRivals();
      this.#hintSoon();
      this.#lookForLost().catch(fail);
      this.#lookForLeader().catch(fail);
    };
    const timers: readonly Timer[] = [
      clock.setInterval(REJOIN_MS, look),
      ...EARLY_MS.map((ms) => clock.setTimer(ms, () => this.#lookIfAlone())),
    ];
    this.#endings.push(
      () => timers.forEach((timer) => timer.cancel()),
      gossip.onChange(() => this.#hintSoon()),
      directory.onChange(() => this.#hintSoon()),
    );
    look();
  }

  close(): void {
    for (const end of this.#endings.splice(0)) end();
  }

  /** Once per turn, however many messages came in. */
  #hintSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#deps.clock.defer(() => {
      this.#isDue = false;
      if (this.#endings.length === 0) return;
      const { gossip, directory, inquiry } = this.#deps;
      const living = gossip.peersOf(this.#options.clusterId);
      for (const { nodeId, incarnation, peerAddress } of living) directory.hint(nodeId, incarnation, peerAddress);
      if (living.some(({ nodeId }) => directory.lookup(nodeId) === 'unknownNode')) inquiry.unknownPeerSeen();
    });
  }

  /**
   * A machine that lost its data and is started with `bootstrap` again creates another cluster, which may go unnoticed.
   */
  #logRivals(): void {
    const { gossip, log } = this.#deps;
    for (const [clusterId, { peerAddress, isRestored }] of gossip.rivalsOf(this.#options.clusterId)) {
      if (this.#rivals.has(clusterId) || this.#rivals.size >= RIVALS_MAX) continue;
      this.#rivals.add(clusterId);
      const message =
        isRestored === true
          ? RESTORED_RIVAL
          : 'another cluster has the same name, so no new node can join. Probably an empty node was started with --bootstrap instead of --join. Run kvorum members on both clusters to find the accidental one, and back it up if clients wrote to it. Then stop its nodes, delete their data, and start them with --join';
      log.warn(message, { cluster: this.#options.clusterId, other: clusterId, at: peerAddress });
    }
  }

  #lookIfAlone(): void {
    const { gossip, fail } = this.#deps;
    if (gossip.peersOf(this.#options.clusterId).length === 0) this.#lookForLost().catch(fail);
  }

  /** Asks one node at a time: each reports all that it knows. */
  async #lookForLost(): Promise<void> {
    if (this.#isLooking) return;
    this.#isLooking = true;
    try {
      await this.#askLost();
    } finally {
      this.#isLooking = false;
    }
  }

  async #askLost(): Promise<void> {
    const { gossip, directory, random, names } = this.#deps;
    const known = gossip
      .peersOf(this.#options.clusterId)
      .filter(({ nodeId, incarnation }) => directory.lookup(nodeId) === incarnation);
    const alive = new Set(known.map(({ nodeId }) => nodeId));
    const lost = [...directory.peers()].flatMap(([nodeId, at]) => (at === undefined || alive.has(nodeId) ? [] : [at]));
    // Also if the list is empty: another cluster may have been created beside this one.
    if (alive.size === 0) gossip.join((await findSeeds(names, this.#options.targets)).addresses);
    for (const one of inRandomTurn(random, lost).slice(0, alive.size === 0 ? REJOIN_ASKED_MAX : 1)) {
      if (this.#endings.length === 0 || (await this.#joinBy(one))) return;
    }
  }

  /**
   * If this node and its leader have both moved, gossip keeps their old addresses for minutes. So a node that stays
   * without a leader asks a connected node where the others are, and joins their gossip.
   */
  async #lookForLeader(): Promise<void> {
    const { directory, inquiry, hasLeader, isConnected, random } = this.#deps;
    this.#leaderlessSearches = hasLeader() ? 0 : this.#leaderlessSearches + 1;
    if (this.#leaderlessSearches < 2) return;
    const connected = [...directory.peers()].flatMap(([id, at]) => (at && isConnected(id) ? [formatAddress(at)] : []));
    for (const { nodeId, peerAddress } of (await inquiry.askOneOf(inRandomTurn(random, connected))) ?? []) {
      if (this.#endings.length === 0) return;
      const address = parseAddress(peerAddress, 1);
      if (address && directory.peers().has(nodeId) && !isConnected(nodeId)) await this.#joinBy(address);
    }
  }

  /** Whether the node at this peer address reported its gossip address. */
  async #joinBy(peer: Address): Promise<boolean> {
    const { gossip, ask, log } = this.#deps;
    try {
      const { address } = await ask(formatAddress(peer), gossipCall, {});
      const found = parseAddress(address, 1);
      if (found !== undefined) gossip.join([found]);
      return found !== undefined;
    } catch (error) {
      if (!(error instanceof PeerCallError)) throw error;
      log.debug('cannot get the gossip address of another node', { error: error.message });
      return false;
    }
  }
}
