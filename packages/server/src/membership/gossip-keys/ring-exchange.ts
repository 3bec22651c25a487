/**
 * Keeps the ring of gossip keys the same on all nodes: answers other nodes, and asks one of them every few seconds, so
 * that a node that was away during a change catches up. It asks known members on their peer ports, because a node
 * without the right key cannot be reached by gossip.
 */
import type { Clock, Log, Random, Timer } from '../../env/env.js';
import type { Address } from '../../env/network.js';
import { formatAddress } from '../../options/address.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { inRandomTurn } from '../calls/ask-order.js';
import { type RingAnswer, ringCall, type RingQuestion, type RingState, takeRingCall } from '../calls/call-table.js';
import { type AnswerCall, answerCall, type AskPeer, badBody } from '../calls/peer-calls.js';
import type { GossipKeys } from './gossip-keys.js';
import { openRing, sealRing } from './ring-seal.js';
import { isNewerRing, type RingView, viewOfRing } from './shared-ring.js';

/** Time between two requests to other nodes for newer keys, in milliseconds. */
export const RING_MS = 10_000;
/** Time limit of the answer, in milliseconds. */
export const RING_ASK_MS = 2_000;

export interface RingExchangeDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly random: Random;
  readonly keys: GossipKeys;
  /** The other nodes of the cluster. */
  readonly peers: () => ReadonlyMap<number, Address | undefined>;
  /** With {@link RING_ASK_MS} as time limit. */
  readonly ask: AskPeer;
  /** Called when the disk fails, or on a bug. */
  readonly fail: (error: unknown) => void;
}

export interface RingExchangeOptions {
  /** The peer port uses mutual TLS: any caller is a node, and may get keys even if it has none yet. */
  readonly isPeerTls: boolean;
}

export class RingExchange {
  /** Calls from other nodes, by name. */
  readonly calls: ReadonlyMap<string, AnswerCall>;
  readonly #deps: RingExchangeDeps;
  readonly #options: RingExchangeOptions;
  #timer: Timer | undefined;
  /** A newer ring of another node that this one could not decrypt. */
  #missed: RingView | undefined;

  constructor(deps: RingExchangeDeps, options: RingExchangeOptions) {
    this.#deps = deps;
    this.#options = options;
    this.calls = new Map([
      answerCall(ringCall, (request) => this.#answer(request)),
      answerCall(takeRingCall, ({ from }) => this.#takeFrom(from)),
    ]);
  }

  start(): void {
    const look = (): void => {
      this.#askSomebody().catch(this.#deps.fail);
    };
    this.#timer = this.#deps.clock.setInterval(RING_MS, look, RING_MS / 4);
    look();
  }

  /** Idempotent. */
  close(): void {
    this.#timer?.cancel();
  }

  get ringState(): RingState {
    const { view, extras } = this.#deps.keys;
    return { ...view, extras };
  }

  /** Fingerprint of the key that others encrypt with and this node lacks. */
  get lacking(): string | undefined {
    const missed = this.#missed;
    return missed !== undefined && isNewerRing(missed, this.#deps.keys.view) ? missed.keys[0] : undefined;
  }

  /**
   * Takes over the ring of another node if it is newer. Rejects with a {@link PeerCallError} if there is no answer, and
   * with a DiskError.
   */
  async follow(nodeId: number): Promise<void> {
    const { ask, peers, keys, log, random } = this.#deps;
    const address = peers().get(nodeId);
    if (address === undefined)
      throw new PeerCallError('UNREACHABLE', `it has not discovered node ${nodeId} yet; wait a moment`, true);
    const question = random.bytes(16).toHex();
    const holds = [...keys.view.keys, ...keys.extras];
    const answer = await ask(formatAddress(address), ringCall, { question, holds });
    this.#missed = undefined;
    if (!isNewerRing(answer, keys.view)) return;
    const ring = this.#ringOf(answer, question);
    if (ring === undefined) {
      this.#missed = answer;
      return;
    }
    await keys.take(ring);
    log.info('copied newer gossip keys from another node', { from: nodeId, writes: viewOfRing(ring).keys[0] });
  }

  #ringOf({ ring, sealed }: RingAnswer, question: string) {
    if (ring !== undefined && this.#options.isPeerTls) return ring;
    return sealed === undefined ? undefined : openRing(sealed, this.#deps.keys.keys, question);
  }

  async #askSomebody(): Promise<void> {
    const { peers, random, log } = this.#deps;
    const known = [...peers()].flatMap(([nodeId, address]) => (address === undefined ? [] : [nodeId]));
    const [one] = inRandomTurn(random, known);
    if (one === undefined) return;
    try {
      await this.follow(one);
    } catch (error) {
      if (!(error instanceof PeerCallError)) throw error;
      log.debug('cannot get the gossip keys of another node', { nodeId: one, reason: error.message });
    }
  }

  #answer({ question, holds }: RingQuestion): RingAnswer {
    const { keys, random } = this.#deps;
    if (question === undefined) return this.ringState;
    if (holds === undefined) throw badBody('holds');
    const { shared, view } = keys;
    // Never encrypts with a decrypt-only key, because such a key may have been replaced after a leak.
    const [writing = ''] = shared.keys;
    const sealed = holds.includes(view.keys[0] ?? '') ? sealRing(shared, writing, question, random) : undefined;
    const ring = this.#options.isPeerTls ? { ...shared } : undefined;
    return { ...this.ringState, sealed, ring };
  }

  /** Anybody may send this: the ring itself comes from a known node, and only a newer one is used. */
  async #takeFrom(from: number): Promise<RingState> {
    try {
      await this.follow(from);
    } catch (error) {
      if (!(error instanceof PeerCallError)) this.#deps.fail(error);
      throw error;
    }
    return this.ringState;
  }
}
