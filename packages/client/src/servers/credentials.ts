/**
 * Adds the client's credentials to all its calls. A call whose token is refused has done nothing, so it is repeated
 * here with a new one, and the layers above see only a secret that stays wrong.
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
import { failureOf, isUnauthenticated, SecretError } from './failure.js';
import { Secret } from './secret.js';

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
  /** Undefined if the secret is a token. */
  readonly user: string | undefined;
  readonly secret: Secret;
  /** The token of the newest sign-in, and the password that it took. */
  token?: string;
  password?: string | undefined;
}

export function withCredentials({ clock, connections }: ClientDeps, options: ClientOptions): Connections {
  const { user, token, getToken } = options;
  if ((user ?? token ?? getToken) === undefined) return connections;
  const account = { clock, aborts: new AbortListeners(), user, secret: new Secret(clock, options) };
  return { open: (address) => new SignedInChannel(account, connections, address) };
}

class SignedInChannel implements Channel {
  readonly #account: Account;
  readonly #channel: Channel;
  #signInToken: string | undefined;
  /** The last value of the account's token that was tried here. */
  #tried: string | undefined;
  #signingIn: Promise<void> | undefined = undefined;
  #refusal: { readonly cause: unknown; readonly untilMs: number } | undefined = undefined;

  constructor(account: Account, connections: Connections, address: string) {
    this.#channel = connections.open(address, (path) => (path === authMethods.signIn.path ? undefined : this.#token));
    this.#account = account;
    this.#signInToken = account.token;
    this.#tried = account.token;
  }

  async unary(path: string, request: Uint8Array, options: AttemptOptions): Promise<Uint8Array> {
    const beganMs = this.#account.clock.nowMs();
    let left = this.#token === undefined ? await this.#renew(undefined, options, beganMs) : options;
    for (let renewals = 0; ; renewals += 1) {
      const token = this.#token;
      try {
        const response = await this.#channel.unary(path, request, left);
        this.#account.secret.accepted();
        return response;
      } catch (cause) {
        if (!mayRenew(cause, renewals)) throw cause;
        left = await this.#renew(token, options, beganMs);
        if (this.#isStillRefused(token)) throw cause;
      }
    }
  }

  share(): void {
    this.#channel.share?.();
  }

  close(): Promise<void> {
    return this.#channel.close();
  }

  async *stream(path: string, request: Uint8Array, options: AttemptOptions): AsyncGenerator<Uint8Array> {
    const beganMs = this.#account.clock.nowMs();
    let left = this.#token === undefined ? await this.#renew(undefined, options, beganMs) : options;
    let hasBegun = false;
    for (let renewals = 0; ; renewals += 1) {
      const token = this.#token;
      try {
        for await (const part of this.#channel.stream(path, request, left)) {
          if (!hasBegun) this.#account.secret.accepted();
          hasBegun = true;
          yield part;
        }
        return;
      } catch (cause) {
        // Only the caller knows where to go on, as it does after a lost connection.
        if (hasBegun && isUnauthenticated(failureOf(cause))) throw failed('UNAVAILABLE', 'unknown', cause);
        if (!mayRenew(cause, renewals)) throw cause;
        left = await this.#renew(token, options, beganMs);
        if (this.#isStillRefused(token)) throw cause;
      }
    }
  }

  get #token(): string | undefined {
    const { user, secret } = this.#account;
    return user === undefined ? secret.value : this.#signInToken;
  }

  #isStillRefused(token: string | undefined): boolean {
    return this.#account.user === undefined && this.#token === token;
  }

  /** Replaces `refused`, unless another call has. Resolves with the options for the rest of the attempt. */
  async #renew(refused: string | undefined, options: AttemptOptions, beganMs: number): Promise<AttemptOptions> {
    const { clock, user, secret, token } = this.#account;
    const { timeoutMs } = options;
    const leftMs = (): number | undefined => timeoutMs && Math.max(1, Math.ceil(beganMs + timeoutMs - clock.nowMs()));
    if (user === undefined) await this.#within(secret.renew(refused), leftMs(), options.signal);
    else if (this.#token === refused && this.#tried !== token) this.#use(token);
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
    const { secret } = account;
    try {
      // The function is asked first, because a wrong password slows down the address. If it fails, the old password may
      // still be right. If that is refused, the next `renew` reports the failure.
      await secret.renew(account.password).catch((error: unknown) => {
        if (secret.value === undefined) throw error;
      });
      const password = secret.value;
      await this.#sendPassword(password).catch(async (cause: unknown) => {
        if (isUnauthenticated(failureOf(cause))) await secret.renew(password);
        if (secret.value === password) throw cause;
        await this.#sendPassword(secret.value);
      });
    } catch (cause) {
      const failure = failureOf(cause);
      const { code } = failure.error;
      const isRefused = isUnauthenticated(failure);
      if (isRefused && secret.value !== undefined) this.#signInToken ??= NO_TOKEN;
      if (isRefused || cause instanceof SecretError)
        this.#refusal = { cause, untilMs: account.clock.nowMs() + REFUSAL_MS };
      throw failure.isAnswer ? cause : failed(code === 'TIMEOUT' ? code : 'UNAVAILABLE', 'not_sent', cause);
    }
  }

  async #sendPassword(password: string | undefined): Promise<void> {
    const account = this.#account;
    const { path, request, response } = authMethods.signIn;
    const bytes = request.encode({ user: account.user, password });
    account.token = response.decode(await this.#channel.unary(path, bytes, { timeoutMs: SIGN_IN_TIMEOUT_MS })).token;
    account.password = password;
    this.#use(account.token);
  }

  #use(token: string | undefined): void {
    this.#signInToken = token;
    this.#tried = token;
    this.#refusal = undefined;
  }

  /** Each call has its own time limit and signal; signing in goes on for the others. */
  #within(signingIn: Promise<void>, timeoutMs: number | undefined, signal: AbortSignal | undefined): Promise<void> {
    const { clock, aborts, secret } = this.#account;
    return new Promise((resolve, reject) => {
      const giveUp = (): void =>
        reject(
          secret.isReading
            ? new SecretError('UNAVAILABLE', `${secret.name} has not returned yet`)
            : failed('TIMEOUT', 'not_sent', new Error('no answer to signing in yet')),
        );
      const timer = timeoutMs === undefined ? undefined : clock.schedule(timeoutMs, giveUp);
      const stopListening = signal && aborts.listen(signal, giveUp);
      void signingIn.then(resolve, reject).finally(() => {
        timer?.cancel();
        stopListening?.();
      });
    });
  }
}

function mayRenew(cause: unknown, renewals: number): boolean {
  return renewals < RENEWALS_MAX && isUnauthenticated(failureOf(cause));
}

function failed(code: 'TIMEOUT' | 'UNAVAILABLE', delivery: ChannelError['delivery'], cause: unknown): Error {
  return Object.assign(new GrpcError(errorTable[code].grpc, failureOf(cause).error.message, { cause }), { delivery });
}
