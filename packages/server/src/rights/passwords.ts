/**
 * Hashes and checks passwords. One scrypt runs at a time. Each address has a queue of its own, and the queues take
 * turns, so whoever sends wrong passwords waits mostly for themselves.
 *
 * Before that queue, the passwords of one address wait in a line for each user name. A remembered password needs no
 * scrypt, so the wrong ones of other users do not delay it.
 */
import { Buffer } from 'node:buffer';
import { createHmac, scryptSync, timingSafeEqual } from 'node:crypto';
import { KvorumError } from '@kvorum/protocol';
import type { Env, Scrypt } from '../env/env.js';

export const PASSWORD_BYTES_MAX = 1024;
/** After a wrong password, the next one for that name, and the next scrypt of its address, wait this long. */
export const WRONG_PASSWORD_PAUSE_MS = 250;
export const PASSWORD_WAIT_MS_MAX = 5000;
export const WAITING_PER_ADDRESS_MAX = 128;
export const WAITING_PER_NAME_MAX = 16;
/**
 * After a failover, all machines of a fleet sign in at once, and etcd's Go client gives up its watches if refused.
 * Each counts, although they send one password: if equal ones shared a place, a right guess would pass a full limit.
 */
export const WAITING_ADDRESSES_MAX = 10_000;
/**
 * Different passwords for one user that wait for a scrypt, from all addresses. Each was compared with the remembered one
 * at no cost, so this number bounds how fast many addresses can guess.
 */
export const GUESSES_PER_NAME_MAX = 256;
/** Bounds the memory of all queues together. */
export const WAITING_PER_NODE_MAX = 32_768;
/** A check at this cost takes seconds, in which all other passwords wait. etcd's default is 10. */
export const BCRYPT_COST_MAX = 15;
/** bcrypt ignores the rest of a password. */
const BCRYPT_BYTES = 72;
const REMEMBERED_MAX = 10_000;
const SALT_BYTES = 16;
const HASH_BYTES = 32;

export type PasswordDeps = Pick<Env, 'clock' | 'random' | 'scrypt' | 'matchesBcrypt'>;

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

/** Undefined unless it is a bcrypt hash, as users have who were restored from etcd. */
export function bcryptCostOf(stored: string): number | undefined {
  const cost = Number(/^\$2[aby]\$(\d\d)\$[./A-Za-z\d]{53}$/.exec(stored)?.[1]);
  return cost >= 4 ? cost : undefined;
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

/** Steps that run one after the other. */
interface Line {
  length: number;
  last: Promise<void>;
}

interface NameLine extends Line {
  /** Those that have no result yet, by stored hash and password. */
  readonly checks: Map<string, Promise<boolean>>;
}

/** Its steps are scrypts, but its length also counts what waits in its lines. */
interface Queue extends Line {
  readonly network: string;
  readonly names: Map<string, NameLine>;
}

export class Passwords {
  readonly #deps: PasswordDeps;
  #key: Uint8Array | undefined;
  /** By stored hash: a keyed hash of the password that has matched it. */
  readonly #correct = new Map<string, Buffer>();
  /** An address has a queue while it has work or pauses. */
  readonly #queues = new Map<string, Queue>();
  /** The sum of their lengths. */
  #waiting = 0;
  /** By user name: the passwords that wait for a scrypt, named as in {@link NameLine.checks}. */
  readonly #guesses = new Map<string, Set<string>>();
  /** Each queue has at most one step in this chain, which makes them take turns. */
  #lastScrypt: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(deps: PasswordDeps) {
    this.#deps = deps;
  }

  /** Like {@link hashPassword}, when it is the turn of `address`. */
  async hash(password: string, address: string): Promise<string> {
    checkNewPassword(password);
    return this.#inTurn(address, () => hashPassword(this.#deps, password));
  }

  /** For a change of the password: `stored` if that is a hash of it. Another password causes no pause. */
  async sameHash(password: string, stored: string | undefined, address: string): Promise<string | undefined> {
    checkNewPassword(password);
    if (stored === undefined) return undefined;
    if (bcryptCostOf(stored) !== undefined && Buffer.byteLength(password) > BCRYPT_BYTES) return undefined;
    return this.#inTurn(address, async () => ((await this.#matches(password, stored)) ? stored : undefined));
  }

  /**
   * `stored` is undefined for a missing user, which costs the same. Equal checks that wait are one. They and remembered
   * passwords pass the limits and the line of their name, too: otherwise a quick answer would tell a right guess from
   * any number of wrong ones.
   */
  async verify(password: string, stored: string | undefined, address: string, name = ''): Promise<boolean> {
    const queue = this.#queueOf(address);
    const line: NameLine = queue.names.get(name) ?? { length: 0, last: Promise.resolve(), checks: new Map() };
    if (line.length >= WAITING_PER_NAME_MAX) throw tooMany('for this user from this address');
    this.#key ??= this.#deps.random.bytes(HASH_BYTES);
    const keyed = createHmac('sha256', this.#key).update(password).digest();
    const id = `${stored} ${keyed.toString('base64')}`;
    const equal = line.checks.get(id);
    if (equal !== undefined) return equal;
    const sinceMs = this.#deps.clock.nowMs();
    const scrypt = () => this.#alone(sinceMs, () => this.#check(password, keyed, stored));
    const check = async () => {
      if ((this.#guesses.get(name)?.size ?? 0) >= GUESSES_PER_NAME_MAX) throw tooMany('for this user');
      return this.#isRemembered(keyed, stored) || this.#asGuess(name, id, this.#append(queue, sinceMs, scrypt));
    };
    const result = this.#append(line, sinceMs, check).finally(() => line.checks.delete(id));
    line.checks.set(id, result);
    line.length += 1;
    queue.names.set(name, line);
    const leave = (): void => {
      line.length -= 1;
      if (line.length === 0) queue.names.delete(name);
    };
    this.#countUntil(queue, line.last.then(leave));
    return result;
  }

  /** Refuses what still waits. */
  close(): void {
    this.#isClosed = true;
  }

  #inTurn<Result>(address: string, scrypt: () => Promise<Result>): Promise<Result> {
    const queue = this.#queueOf(address);
    const sinceMs = this.#deps.clock.nowMs();
    const result = this.#append(queue, sinceMs, () => this.#alone(sinceMs, scrypt));
    this.#countUntil(queue, queue.last);
    return result;
  }

  #asGuess(name: string, id: string, result: Promise<boolean>): Promise<boolean> {
    this.#guesses.getOrInsert(name, new Set()).add(id);
    return result.finally(() => {
      const guesses = this.#guesses.get(name);
      guesses?.delete(id);
      if (guesses?.size === 0) this.#guesses.delete(name);
    });
  }

  #isRemembered(keyed: Buffer, stored: string | undefined): boolean {
    const known = this.#correct.get(stored ?? '');
    return known !== undefined && timingSafeEqual(known, keyed);
  }

  async #check(password: string, keyed: Buffer, stored: string | undefined): Promise<boolean> {
    // Another address may have sent it meanwhile.
    if (this.#isRemembered(keyed, stored)) return true;
    if (!(await this.#matches(password, stored)) || stored === undefined) return false;
    const [oldest] = this.#correct.keys();
    if (oldest !== undefined && this.#correct.size >= REMEMBERED_MAX) this.#correct.delete(oldest);
    this.#correct.set(stored, keyed);
    return true;
  }

  async #matches(password: string, stored: string | undefined): Promise<boolean> {
    if (stored !== undefined && bcryptCostOf(stored) !== undefined)
      return this.#deps.matchesBcrypt?.(password, stored) ?? false;
    const { cost, derive } = this.#deps.scrypt ?? cheapScrypt;
    const [, N = cost.N, r = cost.r, p = cost.p, salt = '', hash = ''] = stored?.split(':') ?? [];
    const storedCost = { N: Number(N), r: Number(r), p: Number(p) };
    const derived = await derive(password, Buffer.from(salt, 'base64url'), HASH_BYTES, storedCost);
    const expected = Buffer.from(hash, 'base64url');
    return expected.length === HASH_BYTES && timingSafeEqual(derived, expected);
  }

  /** Throws if it has no room. */
  #queueOf(address: string): Queue {
    const network = networkOf(address);
    const queue = this.#queues.get(network) ?? { network, length: 0, last: Promise.resolve(), names: new Map() };
    if (queue.length >= WAITING_PER_ADDRESS_MAX) throw tooMany('from this address');
    const isOneAddressMore = queue.length === 0 && this.#queues.size >= WAITING_ADDRESSES_MAX;
    if (isOneAddressMore || this.#waiting >= WAITING_PER_NODE_MAX) throw tooMany('on this node');
    return queue;
  }

  /** @param end never rejects */
  #countUntil(queue: Queue, end: Promise<void>): void {
    this.#queues.set(queue.network, queue);
    queue.length += 1;
    this.#waiting += 1;
    void end.then(() => {
      this.#waiting -= 1;
      queue.length -= 1;
      if (queue.length === 0) this.#queues.delete(queue.network);
    });
  }

  /** Runs `work` after the earlier steps. If it gives false, the line pauses. */
  #append<Result>(line: Line, sinceMs: number, work: () => Promise<Result>): Promise<Result> {
    const result = line.last.then(() => {
      this.#refuseLate(sinceMs, 'from this address');
      return work();
    });
    const pause = () => new Promise<void>((resolve) => this.#deps.clock.setTimer(WRONG_PASSWORD_PAUSE_MS, resolve));
    line.last = result.then(
      (value) => (value === false ? pause() : undefined),
      // The caller gets the error.
      () => undefined,
    );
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
