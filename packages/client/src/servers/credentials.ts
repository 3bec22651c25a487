/**
 * Adds the client's credentials to all its calls. A call whose token is refused has done nothing, so it is repeated
 * here with a new one, and the layers above see only a wrong password.
 *
 * All servers accept a token, so a client usually signs in once. But it does so at the server that refused: that one
 * answers, and a server that is silent or belongs to another cluster then affects only its own calls.
 */
import { GrpcError } from '@kvorum/grpc/internal/grpc/status.js';
import { errorTable } from '@kvorum/protocol';
import { authMethods } from '@kvorum/protocol/kvorum/v1/auth.js';
import type { AttemptOptions, Channel, ChannelError, ClientClock, ClientDeps, Connections } from '../base/deps.js';
import type { ClientOptions } from '../base/options.js';
import { AbortListeners } from '../base/abort-listeners.js';
import { failureOf, isUnauthenticated } from './failure.js';

/** Sent instead of no token. Servers ignore it while rights are off, and never take the client for `anonymous`. */
const NO_TOKEN = 'none';
/** Longer than an attempt, so that a slow answer serves the next attempt. */
const SIGN_IN_TIMEOUT_MS = 30_000;
/** For this long, calls fail with the last refusal of the password without sending it again. */
const REFUSAL_MS = 1_000;
/** A call tries the newest token from another server, then a new one. */
const RENEWALS_MAX = 2;

/** What the channels of a client share. */
interface Account {
  readonly clock: ClientClock;
  readonly aborts: AbortListeners;
  /** Undefined if the caller gave a token. */
  readonly signInRequest: Uint8Array | undefined;
  /** The newest token. */
  token: string | undefined;
}

export function withCredentials({ clock, connections }: ClientDeps, options: ClientOptions): Connections {
  const { user, password, token } = options;
  if (user === undefined && token === undefined) return connections;
  const signInRequest = user === undefined ? undefined : authMethods.signIn.request.encode({ user, password });
  const account = { clock, aborts: new AbortListeners(), signInRequest, token: token?.trim() };
  return { open: (address) => new SignedInChannel(account, connections, address) };
}

class SignedInChannel implements Channel {
  readonly #account: Account;
  readonly #channel: Channel;
  #token: string | undefined;
  /** The last value of the account's token that was tried here. */
  #tried: string | undefined;
  #signingIn: Promise<void> | undefined = undefined;
  #refusal: { readonly cause: unknown; readonly untilMs: number } | undefined = undefined;
  readonly list?: NonNullable<Channel['list']>;

  constructor(account: Account, connections: Connections, address: string) {
    const channel = connections.open(address, (path) => (path === authMethods.signIn.path ? undefined : this.#token));
    const list = channel.list?.bind(channel);
    this.#account = account;
    this.#channel = channel;
    this.#token = account.token;
    this.#tried = account.token;
    if (list) this.list = (request, options) => this.#streamed(options, (left) => list(request, left));
  }

  async unary(path: string, request: Uint8Array, options: AttemptOptions): Promise<Uint8Array> {
    const beganMs = this.#account.clock.nowMs();
    let left = this.#token === undefined ? await this.#renew(undefined, options, beganMs) : options;
    for (let renewals = 0; ; renewals += 1) {
      const token = this.#token;
      try {
        return await this.#channel.unary(path, request, left);
      } catch (cause) {
        if (!this.#mayRenew(cause, renewals)) throw cause;
        left = await this.#renew(token, options, beganMs);
      }
    }
  }

  stream(path: string, request: Uint8Array, options: AttemptOptions): AsyncIterable<Uint8Array> {
    return this.#streamed(options, (left) => this.#channel.stream(path, request, left));
  }

  share(): void {
    this.#channel.share?.();
  }

  close(): Promise<void> {
    return this.#channel.close();
  }

  async *#streamed<T>(options: AttemptOptions, begin: (left: AttemptOptions) => AsyncIterable<T>): AsyncGenerator<T> {
    const beganMs = this.#account.clock.nowMs();
    let left = this.#token === undefined ? await this.#renew(undefined, options, beganMs) : options;
    let hasBegun = false;
    for (let renewals = 0; ; renewals += 1) {
      const token = this.#token;
      try {
        for await (const part of begin(left)) {
          hasBegun = true;
          yield part;
        }
        return;
      } catch (cause) {
        // Only the caller knows where to go on, as it does after a lost connection.
        if (hasBegun && isUnauthenticated(failureOf(cause))) throw failed('UNAVAILABLE', 'unknown', cause);
        if (!this.#mayRenew(cause, renewals)) throw cause;
        left = await this.#renew(token, options, beganMs);
      }
    }
  }

  #mayRenew(cause: unknown, renewals: number): boolean {
    return renewals < RENEWALS_MAX && this.#account.signInRequest !== undefined && isUnauthenticated(failureOf(cause));
  }

  /** Replaces `refused`, unless another call has. Resolves with the options for the rest of the attempt. */
  async #renew(refused: string | undefined, options: AttemptOptions, beganMs: number): Promise<AttemptOptions> {
    const { clock, token } = this.#account;
    const { timeoutMs } = options;
    const leftMs = (): number | undefined => timeoutMs && Math.max(1, Math.ceil(beganMs + timeoutMs - clock.nowMs()));
    if (this.#token === refused && this.#tried !== token) this.#use(token);
    else if (this.#token === refused) {
      const refusal = this.#refusal;
      if (refusal && (options.isProbe === true || clock.nowMs() < refusal.untilMs)) throw refusal.cause;
      this.#signingIn ??= this.#signIn().finally(() => {
        this.#signingIn = undefined;
      });
      await this.#within(this.#signingIn, leftMs(), options.signal);
    }
    return { ...options, timeoutMs: leftMs() };
  }

  async #signIn(): Promise<void> {
    const account = this.#account;
    const { path, response } = authMethods.signIn;
    try {
      const request = account.signInRequest ?? new Uint8Array();
      account.token = response.decode(
        await this.#channel.unary(path, request, { timeoutMs: SIGN_IN_TIMEOUT_MS }),
      ).token;
      this.#use(account.token);
    } catch (cause) {
      const failure = failureOf(cause);
      const { code } = failure.error;
      const isOlderServer = code === 'ROUTE_NOT_FOUND';
      const isRefused = isUnauthenticated(failure);
      if (isOlderServer || isRefused) this.#token ??= NO_TOKEN;
      if (isRefused) this.#refusal = { cause, untilMs: account.clock.nowMs() + REFUSAL_MS };
      if (!isOlderServer)
        throw failure.isAnswer ? cause : failed(code === 'TIMEOUT' ? code : 'UNAVAILABLE', 'not_sent', cause);
    }
  }

  #use(token: string | undefined): void {
    this.#token = token;
    this.#tried = token;
    this.#refusal = undefined;
  }

  /** Each call has its own time limit and signal; signing in goes on for the others. */
  #within(signingIn: Promise<void>, timeoutMs: number | undefined, signal: AbortSignal | undefined): Promise<void> {
    const { clock, aborts } = this.#account;
    return new Promise((resolve, reject) => {
      const giveUp = (): void => reject(failed('TIMEOUT', 'not_sent', new Error('no answer to signing in yet')));
      const timer = timeoutMs === undefined ? undefined : clock.schedule(timeoutMs, giveUp);
      const stopListening = signal && aborts.listen(signal, giveUp);
      void signingIn.then(resolve, reject).finally(() => {
        timer?.cancel();
        stopListening?.();
      });
    });
  }
}

function failed(code: 'TIMEOUT' | 'UNAVAILABLE', delivery: ChannelError['delivery'], cause: unknown): Error {
  return Object.assign(new GrpcError(errorTable[code].grpc, failureOf(cause).error.message, { cause }), { delivery });
}
