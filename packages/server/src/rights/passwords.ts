/**
 * Hashes and checks passwords. One scrypt runs at a time. Each address has a queue of its own, and the queues take
 * turns, so whoever sends wrong passwords waits mostly for themselves.
 */
import { Buffer } from 'node:buffer';
import { createHmac, scryptSync, timingSafeEqual } from 'node:crypto';
import { KvorumError } from '@kvorum/protocol';
import type { Env, Scrypt } from '../env/env.js';

export const PASSWORD_BYTES_MAX = 1024;
/** After a wrong password, the next one from its address waits this long. */
export const WRONG_PASSWORD_PAUSE_MS = 250;
export const PASSWORD_WAIT_MS_MAX = 5000;
export const WAITING_PER_ADDRESS_MAX = 128;
export const WAITING_ADDRESSES_MAX = 256;
const REMEMBERED_MAX = 10_000;
const SALT_BYTES = 16;
const HASH_BYTES = 32;

export type PasswordDeps = Pick<Env, 'clock' | 'random' | 'scrypt'>;

/** For machines without threads, and for tests: so cheap that it needs none, and protects nothing. */
export const cheapScrypt: Scrypt = {
  cost: { N: 2, r: 1, p: 1 },
  derive: async (password, salt, length, cost) => scryptSync(password, salt, length, cost),
};

/** The text that is stored for a password: `scrypt:N:r:p:SALT:HASH`. Not queued, so not for requests. */
export async function hashPassword(deps: Omit<PasswordDeps, 'clock'>, password: string): Promise<string> {
  checkNewPassword(password);
  const { cost, derive } = deps.scrypt ?? cheapScrypt;
  const salt = deps.random.bytes(SALT_BYTES);
  const encoded = [salt, await derive(password, salt, HASH_BYTES, cost)].map((bytes) =>
    Buffer.from(bytes).toString('base64url'),
  );
  return ['scrypt', cost.N, cost.r, cost.p, ...encoded].join(':');
}

function checkNewPassword(password: string): void {
  if (password !== '' && Buffer.byteLength(password) <= PASSWORD_BYTES_MAX) return;
  const details = { field: 'password', allowed: `1 to ${PASSWORD_BYTES_MAX} bytes`, mayHaveHappened: false };
  throw new KvorumError(
    'INVALID_ARGUMENT',
    `the password is ${password === '' ? 'empty' : 'too long'}; allowed: ${details.allowed}`,
    details,
  );
}

export class Passwords {
  readonly #deps: PasswordDeps;
  #key: Uint8Array | undefined;
  /** By stored hash: a keyed hash of the password that has matched it. */
  readonly #correct = new Map<string, Buffer>();
  /** An address has a queue while it has work or pauses. */
  readonly #queues = new Map<string, { length: number; last: Promise<void> }>();
  /** Each queue has at most one step in this chain, which makes them take turns. */
  #lastScrypt: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(deps: PasswordDeps) {
    this.#deps = deps;
  }

  /** Like {@link hashPassword}, when it is the turn of `address`. */
  async hash(password: string, address: string): Promise<string> {
    checkNewPassword(password);
    return this.#enqueue(address, (sinceMs) => this.#alone(sinceMs, () => hashPassword(this.#deps, password)));
  }

  /**
   * `stored` is undefined for a missing user, which costs the same. Remembered passwords pass the queue of their
   * address, too: otherwise a quick answer would tell a right guess from any number of wrong ones.
   */
  verify(password: string, stored: string | undefined, address: string): Promise<boolean> {
    return this.#enqueue(address, async (sinceMs) => {
      this.#key ??= this.#deps.random.bytes(HASH_BYTES);
      const keyed = createHmac('sha256', this.#key).update(password).digest();
      const known = this.#correct.get(stored ?? '');
      if (known !== undefined && timingSafeEqual(known, keyed)) return true;
      const isCorrect = await this.#alone(sinceMs, () => this.#matches(password, stored));
      if (!isCorrect || stored === undefined) return false;
      const [oldest] = this.#correct.keys();
      if (oldest !== undefined && this.#correct.size >= REMEMBERED_MAX) this.#correct.delete(oldest);
      this.#correct.set(stored, keyed);
      return true;
    });
  }

  /** Refuses what still waits. */
  close(): void {
    this.#isClosed = true;
  }

  async #matches(password: string, stored: string | undefined): Promise<boolean> {
    const { cost, derive } = this.#deps.scrypt ?? cheapScrypt;
    const [, N = cost.N, r = cost.r, p = cost.p, salt = '', hash = ''] = stored?.split(':') ?? [];
    const storedCost = { N: Number(N), r: Number(r), p: Number(p) };
    const derived = await derive(password, Buffer.from(salt, 'base64url'), HASH_BYTES, storedCost);
    const expected = Buffer.from(hash, 'base64url');
    return expected.length === HASH_BYTES && timingSafeEqual(derived, expected);
  }

  /** Runs `work` after the earlier work of this address. If it gives false, the address pauses. */
  #enqueue<Result>(address: string, work: (sinceMs: number) => Promise<Result>): Promise<Result> {
    const { clock } = this.#deps;
    const network = networkOf(address);
    const queue = this.#queues.get(network) ?? { length: 0, last: Promise.resolve() };
    if (queue.length >= WAITING_PER_ADDRESS_MAX) return Promise.reject(tooMany('from this address'));
    if (queue.length === 0 && this.#queues.size >= WAITING_ADDRESSES_MAX)
      return Promise.reject(tooMany('on this node'));
    this.#queues.set(network, queue);
    queue.length += 1;
    const sinceMs = clock.nowMs();
    const result = queue.last.then(() => {
      this.#refuseLate(sinceMs, 'from this address');
      return work(sinceMs);
    });
    const pause = () => new Promise<void>((resolve) => clock.setTimer(WRONG_PASSWORD_PAUSE_MS, resolve));
    queue.last = result
      // The caller gets the error.
      .then(
        (value) => (value === false ? pause() : undefined),
        () => undefined,
      )
      .then(() => {
        queue.length -= 1;
        if (queue.length === 0) this.#queues.delete(network);
      });
    return result;
  }

  #alone<Result>(sinceMs: number, scrypt: () => Promise<Result>): Promise<Result> {
    const result = this.#lastScrypt.then(() => {
      this.#refuseLate(sinceMs, 'on this node');
      return scrypt();
    });
    this.#lastScrypt = Promise.allSettled([result]);
    return result;
  }

  #refuseLate(sinceMs: number, where: string): void {
    if (this.#isClosed)
      throw new KvorumError('STOPPED', 'the node is stopping; use another node', { mayHaveHappened: false });
    if (this.#deps.clock.nowMs() - sinceMs > PASSWORD_WAIT_MS_MAX) throw tooMany(where);
  }
}

function tooMany(where: string): KvorumError {
  const message = `too many passwords ${where} are waiting to be checked. Try again later, or use a token`;
  return new KvorumError('TOO_MANY_REQUESTS', message, { mayHaveHappened: false });
}

/** An IPv6 host can choose its address freely from a /64, so that counts as one. */
function networkOf(address: string): string {
  if (address.includes('.') || !address.includes(':')) return address.replace(/^::ffff:/, '');
  const [head = [], tail = []] = address.split('::').map((half) => (half === '' ? [] : half.split(':')));
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => '0');
  return [...head, ...zeros, ...tail].slice(0, 4).join(':');
}
