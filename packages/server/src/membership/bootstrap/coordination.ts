/**
 * One node's part in creating a cluster with others (`bootstrapExpect`): carries out the steps of promise-book.ts. It
 * saves each promise before it sends it, and answers the other nodes at any time.
 */
import { assert } from '@kvorum/core/base/assert.js';
import type { Log } from '../../env/env.js';
import { LatestSave } from '../../storage/latest-save.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { type AnswerCall, type AskPeer, decodeBody, encodeBody } from '../calls/peer-calls.js';
import {
  EMPTY_BOOK,
  giveBack,
  type HeldPromises,
  hold,
  mayBootstrap,
  nextPromiseStep,
  type PromiseBook,
  takeBack,
  wasReturned,
} from './promise-book.js';
import {
  decodeBook,
  decodePromise,
  encodeBook,
  encodePromise,
  PRESENCE_CALL,
  PROMISE_CALL,
  RELEASE_CALL,
} from './promise-messages.js';

/** Nodes whose promises one coordinator records; more are refused. */
export const PROMISING_NODES_MAX = 256;

export interface CoordinationDeps {
  readonly log: Log;
  readonly ask: AskPeer;
  /** Replaces the file PROMISES; resolves when synced. After a failure the node has to stop. */
  readonly save: (content: Uint8Array) => Promise<void>;
}

export interface CoordinationOptions {
  /** Incarnation of this node. */
  readonly own: string;
  readonly clusterName: string;
  readonly expected: number;
}

export class Coordination {
  readonly #deps: CoordinationDeps;
  readonly #options: CoordinationOptions;
  readonly #file: LatestSave;
  #book: PromiseBook;
  #held: HeldPromises = new Map();
  #isMaking = false;

  /** @param saved content of the file PROMISES @throws SealedFileError */
  constructor(deps: CoordinationDeps, options: CoordinationOptions, saved: Uint8Array | undefined) {
    this.#deps = deps;
    this.#options = options;
    this.#book = saved === undefined ? EMPTY_BOOK : decodeBook(options.own, saved);
    this.#file = new LatestSave(() => deps.save(encodeBook(options.own, this.#book)));
  }

  /** The coordinator to which this node has promised itself. */
  get holder(): string | undefined {
    return this.#book.holder;
  }

  /**
   * The next step, given the nodes that look for the same cluster now (incarnation → peer address, this node included).
   * Resolves with true if this node should create the cluster: then it must do so, or stop. Calls must not overlap.
   */
  async step(candidates: ReadonlyMap<string, string>): Promise<boolean> {
    // A save may have failed while another node was answered; then this node has to stop.
    await this.#file.saved();
    const { own, expected } = this.#options;
    if (this.#isMaking || mayBootstrap(this.#book, this.#held, own, expected)) {
      this.#isMaking = true;
      return true;
    }
    const real = await this.#withoutPhantoms(candidates);
    const next = nextPromiseStep(this.#book, own, real, expected);
    if (next.kind === 'promise') {
      await this.#keep(next.book);
      const { holder, number } = next.book;
      assert(holder !== undefined, 'a promise has a holder');
      await this.#speak(PROMISE_CALL, candidates, holder, number);
    } else if (next.kind === 'tell') await this.#speak(PROMISE_CALL, candidates, next.holder, next.number);
    else if (next.kind === 'askBack') await this.#speak(RELEASE_CALL, candidates, next.holder, next.number);
    return false;
  }

  /** Calls from other nodes. */
  calls(): ReadonlyMap<string, AnswerCall> {
    return new Map<string, AnswerCall>([
      [PRESENCE_CALL, (body) => this.#onPresence(body)],
      [PROMISE_CALL, (body) => this.#onPromise(body)],
      [RELEASE_CALL, (body) => this.#onRelease(body)],
    ]);
  }

  /**
   * Candidates without unreachable ones at the front. Gossip may report nodes that do not exist, and a promise to one
   * of them would bind this node for good. So the best candidate is asked before it gets a promise.
   */
  async #withoutPhantoms(candidates: ReadonlyMap<string, string>): Promise<ReadonlySet<string>> {
    const { own, expected } = this.#options;
    const real = new Set(candidates.keys());
    for (const best of [...real].sort()) {
      const isCertain = best === own || best === this.#book.holder;
      if (isCertain || real.size < expected) break;
      if ((await this.#askHolder(candidates, PRESENCE_CALL, best, this.#book.number + 1)) !== undefined) break;
      real.delete(best);
    }
    return real;
  }

  async #onPresence(body: Uint8Array): Promise<Uint8Array> {
    this.#read(body);
    return encodeBody({});
  }

  async #onPromise(body: Uint8Array): Promise<Uint8Array> {
    const { from, number } = this.#read(body);
    this.#held = hold(this.#book, this.#held, from, number);
    const isReturned = wasReturned(this.#book, from, number);
    if (isReturned) await this.#file.saved();
    return encodeBody({ isReturned });
  }

  async #onRelease(body: Uint8Array): Promise<Uint8Array> {
    const { from, number } = this.#read(body);
    if (this.#isMaking) return encodeBody({ isReturned: false });
    const after = giveBack(this.#book, this.#held, from, number);
    this.#held = after.held;
    await this.#keep(after.book);
    return encodeBody({ isReturned: true });
  }

  #read(body: Uint8Array) {
    const { own, clusterName, expected } = this.#options;
    const message = decodePromise(body);
    if (message.to !== own || message.clusterName !== clusterName || message.expected !== expected) {
      throw new PeerCallError(
        'OTHER_NODE',
        'the node at this address is not creating the same cluster: check that clusterName and bootstrapExpect are the same on all nodes',
        false,
      );
    }
    const { from } = message;
    const isKnown = this.#held.has(from) || this.#book.returned.has(from);
    if (!isKnown && this.#held.size + this.#book.returned.size >= PROMISING_NODES_MAX) {
      throw new PeerCallError(
        'TOO_MANY_NODES',
        `at most ${PROMISING_NODES_MAX} nodes can create a cluster together; start fewer, and let the others join later`,
        true,
      );
    }
    return message;
  }

  /** Tells the holder about a promise, or asks for its release, and records the release. */
  async #speak(name: string, candidates: ReadonlyMap<string, string>, holder: string, number: number) {
    if (holder === this.#options.own) return;
    const answer = await this.#askHolder(candidates, name, holder, number);
    if (answer?.['isReturned'] === true) await this.#keep(takeBack(this.#book, holder, number));
  }

  /** Undefined if the holder does not answer: the next step asks again. */
  async #askHolder(candidates: ReadonlyMap<string, string>, name: string, holder: string, number: number) {
    const address = candidates.get(holder);
    if (address === undefined) return undefined;
    const { own, clusterName, expected } = this.#options;
    try {
      return decodeBody(
        await this.#deps.ask(address, name, encodePromise({ to: holder, from: own, number, clusterName, expected })),
      );
    } catch (error) {
      if (!(error instanceof PeerCallError)) throw error;
      this.#deps.log.debug('bootstrap request to another node failed; retrying', {
        address,
        error: error.message,
      });
      return undefined;
    }
  }

  async #keep(book: PromiseBook): Promise<void> {
    this.#book = book;
    this.#file.changed();
    await this.#file.saved();
  }
}
