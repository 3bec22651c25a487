/**
 * One node's part in creating a cluster with others (`bootstrapExpect`): carries out the steps of promise-book.ts. It
 * saves each promise before it sends it, and answers the other nodes at any time.
 */
import { assert } from '@kvorum/core/base/assert.js';
import type { Log } from '../../env/env.js';
import { LatestSave } from '../../storage/latest-save.js';
import { PeerCallError } from '../../transport/calls/peer-call-error.js';
import { presenceCall, promiseCall, type PromiseMessage, releaseCall } from '../calls/call-table.js';
import { type AnswerCall, answerCall, type AskPeer, type CallDefinition } from '../calls/peer-calls.js';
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
import { decodeBook, encodeBook } from './promise-file.js';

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

  /** @param saved content of the file PROMISES @throws ChecksummedFileError */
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
    const real = await this.#reachableOnly(candidates);
    const next = nextPromiseStep(this.#book, own, real, expected);
    if (next.kind === 'promise') {
      await this.#keep(next.book);
      const { holder, number } = next.book;
      assert(holder !== undefined, 'a promise has a holder');
      await this.#speak(promiseCall, candidates, holder, number);
    } else if (next.kind === 'tell') await this.#speak(promiseCall, candidates, next.holder, next.number);
    else if (next.kind === 'askBack') await this.#speak(releaseCall, candidates, next.holder, next.number);
    return false;
  }

  /** Calls from other nodes. */
  calls(): ReadonlyMap<string, AnswerCall> {
    return new Map([
      answerCall(presenceCall, (message) => {
        this.#check(message);
        return {};
      }),
      answerCall(promiseCall, (message) => this.#onPromise(this.#check(message))),
      answerCall(releaseCall, (message) => this.#onRelease(this.#check(message))),
    ]);
  }

  /**
   * Candidates without unreachable ones at the front. Gossip may report nodes that do not exist, and a promise to one
   * of them would bind this node for good. So the best candidate is asked before it gets a promise.
   */
  async #reachableOnly(candidates: ReadonlyMap<string, string>): Promise<ReadonlySet<string>> {
    const { own, expected } = this.#options;
    const real = new Set(candidates.keys());
    for (const best of [...real].sort()) {
      const isCertain = best === own || best === this.#book.holder;
      if (isCertain || real.size < expected) break;
      if ((await this.#askHolder(candidates, presenceCall, best, this.#book.number + 1)) !== undefined) break;
      real.delete(best);
    }
    return real;
  }

  async #onPromise({ from, number }: PromiseMessage) {
    this.#held = hold(this.#book, this.#held, from, number);
    const isReturned = wasReturned(this.#book, from, number);
    if (isReturned) await this.#file.saved();
    return { isReturned };
  }

  async #onRelease({ from, number }: PromiseMessage) {
    if (this.#isMaking) return { isReturned: false };
    const after = giveBack(this.#book, this.#held, from, number);
    this.#held = after.held;
    await this.#keep(after.book);
    return { isReturned: true };
  }

  #check(message: PromiseMessage): PromiseMessage {
    const { own, clusterName, expected } = this.#options;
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
  async #speak(call: typeof promiseCall, candidates: ReadonlyMap<string, string>, holder: string, number: number) {
    if (holder === this.#options.own) return;
    const answer = await this.#askHolder(candidates, call, holder, number);
    if (answer?.isReturned === true) await this.#keep(takeBack(this.#book, holder, number));
  }

  /** Undefined if the holder does not answer: the next step asks again. */
  async #askHolder<Answer>(
    candidates: ReadonlyMap<string, string>,
    call: CallDefinition<PromiseMessage, Answer>,
    holder: string,
    number: number,
  ) {
    const address = candidates.get(holder);
    if (address === undefined) return undefined;
    const { own, clusterName, expected } = this.#options;
    try {
      return await this.#deps.ask(address, call, { to: holder, from: own, number, clusterName, expected });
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
