/** A client's way to a real node, which fails at a chosen request. The client's time is virtual. */
import type { AttemptOptions, Channel, ChannelError, ClientDeps } from '../base/deps.js';
import { VirtualClock } from './virtual-clock.js';

/** `refused`: the node is not running. `silent`: packets are dropped. */
export type Outage = 'refused' | 'silent';

const STEP_MS = 10;
const UNAVAILABLE = 14;

export class CutNetwork {
  readonly clock = new VirtualClock();
  readonly #node: Channel;
  readonly #outage: Outage;
  #requestsLeft = Number.POSITIVE_INFINITY;
  /** Requests that the node is working on. */
  #open = 0;
  /** Whether the outage has begun. */
  isCut = false;
  /** Whether a watch or a wait began it. They don't end by themselves, so it is the last request that is tried. */
  isCutAtWatch = false;

  constructor(node: Channel, outage: Outage) {
    this.#node = node;
    this.#outage = outage;
  }

  /** @param seed clients with different seeds choose different lease ids */
  depsOf(seed: number): ClientDeps {
    let state = seed;
    const next = (): number => {
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
      return state / 2 ** 32;
    };
    const channel: Channel = {
      unary: (path, request, options) => this.#unary(path, request, options),
      stream: (path, request, options) => this.#stream(path, request, options),
      close: () => Promise.resolve(),
    };
    return { clock: this.clock, random: { next }, connections: { open: () => channel } };
  }

  /** Lets this many more requests pass. */
  cutAfter(requests: number): void {
    this.#requestsLeft = requests;
  }

  /** Runs the client until the promise settles or the outage begins. No time passes while the node works. */
  async run(promise: Promise<unknown>): Promise<void> {
    let isOver = false;
    const over = (): void => {
      isOver = true;
    };
    promise.then(over, over);
    for (;;) {
      await this.clock.settle();
      if (this.#open > 0) continue;
      if (isOver || this.isCut) return;
      await this.clock.advance(STEP_MS);
    }
  }

  #passes(path: string): boolean {
    if (!this.isCut && /\/(Watch|WaitUnclaimed)$/.test(path)) this.isCutAtWatch = true;
    this.#requestsLeft -= 1;
    this.isCut ||= this.#requestsLeft < 0 || this.isCutAtWatch;
    return !this.isCut;
  }

  async #unary(path: string, request: Uint8Array, options: AttemptOptions): Promise<Uint8Array> {
    if (!this.#passes(path)) return this.#fail(options);
    this.#open += 1;
    try {
      return await this.#node.unary(path, request, { historyId: options.historyId });
    } finally {
      this.#open -= 1;
    }
  }

  /** Reads the whole answer first, so that a reader that stops early leaves no request open. */
  async *#stream(path: string, request: Uint8Array, options: AttemptOptions): AsyncGenerator<Uint8Array> {
    if (!this.#passes(path)) await this.#fail(options);
    const messages: Uint8Array[] = [];
    this.#open += 1;
    try {
      for await (const message of this.#node.stream(path, request, options)) messages.push(message.slice());
    } finally {
      this.#open -= 1;
    }
    yield* messages;
  }

  #fail({ timeoutMs, signal }: AttemptOptions): Promise<never> {
    const isRefused = this.#outage === 'refused';
    const error: Error & ChannelError = Object.assign(
      new Error(isRefused ? 'connection refused' : 'no answer in time'),
      {
        code: UNAVAILABLE,
        delivery: isRefused ? ('not_sent' as const) : ('unknown' as const),
        details: undefined,
      },
    );
    return new Promise((_, reject) => {
      const delayMs = isRefused ? 1 : timeoutMs;
      if (delayMs !== undefined) this.clock.schedule(delayMs, () => reject(error));
      if (signal?.aborted === true) reject(error);
      signal?.addEventListener('abort', () => reject(error));
    });
  }
}
