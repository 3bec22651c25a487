/**
 * Lookups of host names. The system's resolver blocks a thread and cannot be cancelled, so callers share a lookup that
 * still runs. It also waits 5 seconds for a lost packet, so a second lookup starts after a second, and the first
 * success serves all. No answer is kept, because addresses change.
 *
 * libuv gives lookups half of its threads, so files never wait for them. The other lookups of the process do, in a
 * queue without a limit. So a lookup counts against its name until it really ends, even if nobody waits for it.
 * By default that half is two threads, so a name gets the second only while a caller cannot do without it.
 */
import dns from 'node:dns';
import type { LookupFunction } from 'node:net';
import { clearTimeout, setTimeout } from './real-time.js';

/** Enough for a resolver to give up on two name servers twice, at 5 seconds each. */
const LOOKUP_MS_MAX = 30_000;
const SECOND_LOOKUP_MS = 1_000;
const RUNNING_MAX = 2;

type Callback = Parameters<LookupFunction>[2];

/** By name and options, while a lookup runs. */
const names = new Map<string, NameLookups>();

/**
 * The option `lookup` of a socket, which calls it only for a name. Errors name DNS, and keep the system's `code`.
 * @param onLookup called at the start and at the end, also if the socket is closed by then
 * @param isUrgent false while the caller has another server that answers
 */
export function sharedLookup(
  onLookup: (isRunning: boolean) => void = () => undefined,
  isUrgent?: () => boolean,
): LookupFunction {
  return (host, options, callback) => {
    const key = JSON.stringify([host, options]);
    const lookups =
      names.get(key) ??
      new NameLookups({ lookUp: (end) => dns.lookup(host, options, end), setTimer, onIdle: () => names.delete(key) });
    names.set(key, lookups);
    onLookup(true);
    lookups.ask((error, ...found) => {
      onLookup(false);
      callback(error && failure(host, error), ...found);
    }, isUrgent);
  };
}

/** All IP addresses of a name, by {@link sharedLookup}. */
export function lookUpAll(host: string, options: dns.LookupOptions): Promise<readonly string[]> {
  return new Promise((resolve, reject) => {
    sharedLookup()(host, { ...options, all: true }, (error, found) => {
      if (error) reject(error);
      else resolve(typeof found === 'string' ? [found] : found.map(({ address }) => address));
    });
  });
}

interface NameLookupsDeps {
  lookUp(callback: Callback): void;
  /** Returns a function that cancels the timer. */
  setTimer(ms: number, run: () => void): () => void;
  /** No lookup runs, and nobody waits. */
  onIdle(): void;
}

/** Callers that get the same answer. */
interface Round {
  readonly waiting: { readonly callback: Callback; readonly isUrgent: () => boolean }[];
  readonly cancels: (() => void)[];
  /** Its lookups that have yet to start, because those of earlier rounds still run. */
  due: number;
  running: number;
}

/** The lookups of one name. A round ends with any success, or when its own lookups have failed. */
export class NameLookups {
  readonly #deps: NameLookupsDeps;
  #round: Round | undefined;
  #running = 0;

  constructor(deps: NameLookupsDeps) {
    this.#deps = deps;
  }

  ask(callback: Callback, isUrgent = (): boolean => true): void {
    this.#round ??= this.#newRound();
    this.#round.waiting.push({ callback, isUrgent });
    this.#startDue();
  }

  #newRound(): Round {
    const askAgain = (): void => {
      if (!isUrgentRound(round)) {
        cancels.push(this.#deps.setTimer(SECOND_LOOKUP_MS, askAgain));
        return;
      }
      round.due += 1;
      this.#startDue();
    };
    const giveUp = (): void =>
      this.#end(Object.assign(new Error(`no answer within ${LOOKUP_MS_MAX} ms`), { code: 'EAI_AGAIN' }), '');
    const cancels = [this.#deps.setTimer(SECOND_LOOKUP_MS, askAgain), this.#deps.setTimer(LOOKUP_MS_MAX, giveUp)];
    const round: Round = { waiting: [], cancels, due: 1, running: 0 };
    return round;
  }

  #startDue(): void {
    const round = this.#round;
    if (round === undefined || round.due === 0 || this.#running >= RUNNING_MAX) return;
    if (this.#running > 0 && !isUrgentRound(round)) return;
    round.due -= 1;
    round.running += 1;
    this.#running += 1;
    const onAnswer: Callback = (error, ...found) => {
      round.running -= 1;
      this.#running -= 1;
      if (!error || (round === this.#round && round.running === 0)) this.#end(error, ...found);
      else this.#startDue();
      if (this.#running === 0) this.#deps.onIdle();
    };
    try {
      this.#deps.lookUp(onAnswer);
    } catch (error) {
      // Node.js throws for some invalid names, and a socket expects no answer before its call has returned.
      queueMicrotask(() => onAnswer(error instanceof Error ? error : new Error(String(error)), ''));
    }
  }

  #end(...answer: Parameters<Callback>): void {
    const { waiting = [], cancels = [] } = this.#round ?? {};
    this.#round = undefined;
    for (const cancel of cancels) cancel();
    for (const { callback } of waiting) callback(...answer);
  }
}

function isUrgentRound({ waiting }: Round): boolean {
  return waiting.some(({ isUrgent }) => isUrgent());
}

function setTimer(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms).unref();
  return () => clearTimeout(timer);
}

function failure(host: string, cause: NodeJS.ErrnoException): Error {
  const message = `the DNS lookup of ${host} failed: ${cause.message}`;
  return Object.assign(new Error(message, { cause }), cause);
}
