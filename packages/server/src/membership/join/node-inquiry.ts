/**
 * Identifies an unknown node: asks a known one for the list of nodes. The registry has every node sooner or later, but
 * a node that was away can only get it from nodes that it knows.
 *
 * A node does not become known by its own claim or through gossip, because anybody can send those. However many unknown
 * nodes appear, one question runs at a time.
 */
import type { Clock, Log, Random, Timer } from '../../env/env.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { inRandomTurn } from '../calls/ask-order.js';
import { type ClusterEpoch, nodesCall } from '../calls/call-table.js';
import type { AskPeer } from '../calls/peer-calls.js';
import type { GossipMeta } from '../gossip-meta.js';
import type { ReportedNode } from '../known-nodes.js';
import type { NodeDirectory } from '../node-directory.js';

/** Time limit of one answer, and time between two inquiries, in milliseconds. */
export const INQUIRY_MS = 1_000;
/** Nodes that are asked in one inquiry, one after the other until one answers. */
export const INQUIRY_ASKED_MAX = 5;

export interface NodeInquiryDeps {
  readonly clock: Pick<Clock, 'setTimer'>;
  readonly random: Pick<Random, 'float'>;
  readonly log: Pick<Log, 'warn' | 'debug'>;
  readonly directory: Pick<NodeDirectory, 'witnesses' | 'meet'>;
  /** Nodes at the addresses in the options: they are trusted if all known nodes are silent. */
  readonly named: () => Promise<readonly GossipMeta[]>;
  /** With a time limit of {@link INQUIRY_MS}. */
  readonly ask: AskPeer;
  /** Called on a bug. */
  readonly fail: (error: unknown) => void;
}

export class NodeInquiry {
  readonly #deps: NodeInquiryDeps;
  readonly #options: ClusterEpoch;
  #pause: Timer | undefined;
  #isBusy = false;
  #isDue = false;
  #isClosed = false;
  #hasWarned = false;

  constructor(deps: NodeInquiryDeps, options: ClusterEpoch) {
    this.#deps = deps;
    this.#options = options;
  }

  /** An unknown node has connected, or was found by gossip. */
  unknownPeerSeen(): void {
    if (this.#isClosed) return;
    this.#isDue = true;
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#isDue = false;
    this.#inquire().then(() => this.#rest(), this.#deps.fail);
  }

  /** The list of the first of these members that answers, which the directory learns too. Undefined if none does. */
  async askOneOf(peers: readonly string[]): Promise<readonly ReportedNode[] | undefined> {
    const { ask, directory, log } = this.#deps;
    for (const peer of peers.slice(0, INQUIRY_ASKED_MAX)) {
      if (this.#isClosed) return [];
      try {
        const { nodes } = await ask(peer, nodesCall, this.#options);
        if (this.#isClosed) return [];
        directory.meet(nodes);
        return nodes;
      } catch (error) {
        if (!(error instanceof PeerCallError)) throw error;
        log.debug('cannot get the list of nodes from another node', { peer, error: error.message });
      }
    }
    return undefined;
  }

  /** Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.#pause?.cancel();
  }

  #rest(): void {
    if (this.#isClosed) return;
    this.#pause = this.#deps.clock.setTimer(INQUIRY_MS, () => {
      this.#isBusy = false;
      if (this.#isDue) this.unknownPeerSeen();
    });
  }

  async #inquire(): Promise<void> {
    const { directory, random, log, named } = this.#deps;
    const known = directory.witnesses();
    const answer =
      (await this.askOneOf(inRandomTurn(random, known))) ??
      (await this.askOneOf((await named()).map(({ peerAddress }) => peerAddress)));
    if (answer !== undefined) {
      this.#hasWarned = false;
      return;
    }
    if (known.length === 0 || this.#hasWarned) return;
    this.#hasWarned = true;
    log.warn(
      'no member that this node knows is reachable, but gossip shows nodes of this cluster that it does not know. The members have probably changed: restart this node with the option join set to the address of a current member',
    );
  }
}
