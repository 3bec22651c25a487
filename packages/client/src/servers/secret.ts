/**
 * The token or password of a client. If the options have a function for it, a refusal is the reason to call that again.
 *
 * A function that fails does not end locks and watches at once, because a secret manager can be away for a moment: calls
 * fail as in an outage, and are retried. A failure that lasts, or one before the first secret, is a refusal.
 */
import type { ClientClock } from '../base/deps.js';
import { type ClientOptions, isToken } from '../base/options.js';
import { SecretError } from './failure.js';

/** A function that takes longer has failed, and its result is ignored. */
export const READ_TIMEOUT_MS = 10_000;
/** For this long, failures of the function count as an outage. */
export const OUTAGE_MS = 30_000;
/** After a call of the function that did not help, it is not called for this long. */
export const PAUSE_MS = 1_000;
/** A function may make a new wrong secret each time. So there is also a pause after this many without a success. */
const UNACCEPTED_MAX = 2;

export class Secret {
  /** Undefined until the function has returned one. */
  value: string | undefined;
  readonly name: 'getToken' | 'getPassword';
  readonly #clock: ClientClock;
  readonly #get: ClientOptions['getToken'];
  #reading: Promise<void> | undefined = undefined;
  /** How the last call of the function ended. */
  #last: { readonly atMs: number; readonly isNew: boolean; readonly error?: SecretError } | undefined = undefined;
  #unaccepted = 0;
  /** Until the first secret, any failure counts as one that has lasted. */
  #failingSinceMs: number | undefined = Number.NEGATIVE_INFINITY;

  constructor(clock: ClientClock, { user, password, token, getPassword, getToken }: ClientOptions) {
    this.value = password ?? token?.trim();
    this.name = user === undefined ? 'getToken' : 'getPassword';
    this.#clock = clock;
    this.#get = getPassword ?? getToken;
  }

  get isReading(): boolean {
    return this.#reading !== undefined;
  }

  /** Call this when a request has succeeded. */
  accepted(): void {
    this.#unaccepted = 0;
    this.#failingSinceMs = undefined;
  }

  /** Tries to replace `refused`, unless that has happened. `value` may stay the same. Rejects with a SecretError. */
  async renew(refused: string | undefined): Promise<void> {
    if (this.#get === undefined || this.value !== refused) return;
    const last = this.#last;
    const hasHelped = last === undefined || (last.isNew && this.#unaccepted < UNACCEPTED_MAX);
    if (hasHelped || this.#clock.nowMs() - last.atMs >= PAUSE_MS) {
      this.#reading ??= this.#read(this.#get).finally(() => {
        this.#reading = undefined;
      });
      await this.#reading;
    }
    if (this.#last?.error !== undefined) throw this.#last.error;
  }

  async #read(get: () => unknown): Promise<void> {
    const result = await resultOf(get, this.#clock);
    const found = 'problem' in result ? result : secretOf(this.name, result.value);
    const atMs = this.#clock.nowMs();
    if (typeof found === 'string') {
      this.#unaccepted += 1;
      this.#last = { atMs, isNew: found !== this.value };
      this.#failingSinceMs = undefined;
      this.value = found;
      return;
    }
    this.#failingSinceMs ??= atMs;
    const code = atMs - this.#failingSinceMs < OUTAGE_MS ? 'UNAVAILABLE' : 'UNAUTHENTICATED';
    this.#last = { atMs, isNew: false, error: new SecretError(code, `${this.name} ${found.problem}`, found.cause) };
  }
}

/** `problem` quotes neither the function's result nor its error, because both may have the secret. */
interface Problem {
  readonly problem: string;
  readonly cause?: unknown;
}

function resultOf(get: () => unknown, clock: ClientClock): Promise<{ readonly value: unknown } | Problem> {
  return new Promise((resolve) => {
    const timer = clock.schedule(READ_TIMEOUT_MS, () => resolve({ problem: `took over ${READ_TIMEOUT_MS} ms` }));
    timer.holdProcess?.(false);
    void Promise.resolve()
      .then(get)
      .then(
        (value) => resolve({ value }),
        (cause: unknown) => resolve({ problem: 'has failed; see the cause of this error', cause }),
      )
      .finally(() => timer.cancel());
  });
}

/** Accepts the text of a file. Spaces may belong to a password. */
function secretOf(name: Secret['name'], value: unknown): string | Problem {
  if (typeof value !== 'string') return { problem: `returned a value of type ${typeof value}; return a string` };
  const text = name === 'getToken' ? value.trim() : value.replace(/^\uFEFF|\r?\n$/g, '');
  if (text === '') return { problem: 'returned an empty string; return the secret' };
  if (name === 'getPassword' || isToken(text)) return text;
  return { problem: 'returned characters that no token has; return it as kvorum token create printed it' };
}
