/**
 * Exclusive ownership of a name, for locks and elections. Each candidate writes its own key under the name, with a
 * lease. The candidate with the oldest key is the owner. Every other candidate watches only the key before its own, so
 * a release wakes just one program, and candidates become the owner in order of arrival.
 */
import { ClientError } from '../base/errors.js';
import type { KeyPrefix } from '../base/key-prefix.js';
import type { KeyValue } from '../base/key-value.js';
import { checkOptions } from '../base/call-options-check.js';
import { type Duration, durationMs } from '../kv/call-options.js';
import type { Lease } from '../kv/leases.js';
import { type Txn, TxnBuilder } from '../kv/txn.js';
import { isHistoryChanged } from '../servers/history.js';
import type { WatchBatch } from '../watch/watch-types.js';
import { checkName, type RecipeDeps } from './recipe.js';
import { watchUntil } from './watch-until.js';

export interface ClaimOptions {
  /**
   * How long others have to wait if this program dies or loses contact with the cluster. At least 100 ms; default 10 s.
   */
  readonly ttl?: Duration | undefined;
  /** How long to wait in line before rejecting with CONDITION_FAILED. 0: don't wait. Default: no limit. */
  readonly wait?: Duration | undefined;
  /** Cancels the wait. Has no effect once the call has resolved. */
  readonly signal?: AbortSignal | undefined;
}

const optionNames: ReadonlySet<string> = new Set(['ttl', 'wait', 'signal']);
const TTL_DEFAULT = '10s';
/** The timeout for deleting a candidate's key when it gives up. If that fails, the key expires with its lease. */
const WITHDRAW_MS = 1_000;
/** The largest timeout that a call supports. */
const PATIENCE_MS_MAX = 3_600_000;

/** The lock or election to claim, and the value that others can read about the owner. */
export interface Wanted {
  readonly kind: 'lock' | 'election';
  readonly name: string;
  readonly value: string;
}

/** Ownership of a lock or an election. */
export class Claim {
  readonly name: string;
  /**
   * A fencing token, higher than that of every earlier owner. Pass it to external storage, which can then block earlier
   * owners by rejecting any token lower than the highest it has seen.
   */
  readonly token: number;
  readonly #kind: Wanted['kind'];
  readonly #key: Uint8Array;
  readonly #lease: Lease;

  constructor({ kind, name }: Wanted, own: KeyValue, lease: Lease, prefix: KeyPrefix) {
    this.name = name;
    this.token = own.createRevision;
    this.#kind = kind;
    this.#key = prefix.key(own.key);
    this.#lease = lease;
  }

  /**
   * Aborts when ownership ends. If the cluster is unreachable, it aborts before another program can become the owner,
   * so that work can stop in time. A suspended process may notice too late; use {@link Claim.guard} to block its
   * writes.
   */
  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  /**
   * Makes the transaction conditional on ownership. If this program is no longer the owner, `commit()` changes nothing
   * and rejects with CONDITION_FAILED.
   * @example
   * await lock.guard(kv.txn()).set('report', text).commit();
   */
  guard<T extends Txn<readonly unknown[], readonly unknown[], 'then' | 'else'>>(txn: T): T {
    if (!(txn instanceof TxnBuilder))
      throw new TypeError('guard() needs a transaction that is not committed yet, as in guard(kv.txn())');
    const message = `this program has lost the ${this.#kind} ${JSON.stringify(this.name)}, so nothing was written`;
    txn.guard({ key: this.#key, createRevision: this.token, message });
    return txn;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end();
  }

  /** Gives up ownership. */
  protected end(): Promise<void> {
    return this.#lease.revoke();
  }
}

/** The prefix of all candidates' keys. */
export function claimsPrefix({ kind, name }: Omit<Wanted, 'value'>): string {
  return `${kind}s/${checkName(name)}/`;
}

/** The candidates in order of arrival. Keys with another slash belong to longer names. */
export function inLine(rows: Iterable<KeyValue>, prefix: string): KeyValue[] {
  return [...rows]
    .filter((row) => !row.keyText().includes('/', prefix.length))
    .sort((a, b) => a.createRevision - b.createRevision);
}

/** Waits until this program is the owner. Resolves with its key and its lease. */
export async function claim(
  deps: RecipeDeps,
  wanted: Wanted,
  options: ClaimOptions,
): Promise<{ readonly own: KeyValue; readonly lease: Lease }> {
  const prefix = claimsPrefix(wanted);
  checkOptions(options, optionNames);
  const { ttl = TTL_DEFAULT, wait, signal } = options;
  const endMs = wait === undefined ? Number.POSITIVE_INFINITY : deps.clock.nowMs() + durationMs('wait', wait, 0);
  /** The first call uses the default timeout. Once this program has queued, later calls wait out an outage. */
  let timeoutMs: number | undefined;
  for (;;) {
    const lease = await deps.kv.lease({ ttl, signal, timeoutMs }).catch((error: unknown) => {
      if (isHistoryChanged(error)) return undefined;
      throw error;
    });
    if (lease === undefined) continue;
    const turn = {
      deps,
      wanted,
      prefix,
      key: `${prefix}${lease.id.toString(16).padStart(16, '0')}`,
      lease,
      endMs,
      signal,
    };
    try {
      const own = await comeFirst(turn);
      if (own !== undefined) return { own, lease };
    } catch (error) {
      const isLost = lease.signal.aborted || (error instanceof ClientError && error.code === 'LEASE_NOT_FOUND');
      if (!isLost || signal?.aborted === true) {
        await lease.revoke({ timeoutMs: WITHDRAW_MS }).catch(() => undefined);
        throw error;
      }
    }
    // The lease has ended in an outage, or with its history: queue again, at the end.
    timeoutMs = Math.max(1, Math.min(PATIENCE_MS_MAX, Math.ceil(endMs - deps.clock.nowMs())));
  }
}

interface Turn {
  readonly deps: RecipeDeps;
  readonly wanted: Wanted;
  readonly prefix: string;
  readonly key: string;
  readonly lease: Lease;
  readonly endMs: number;
  readonly signal: AbortSignal | undefined;
}

/** Queues and waits to be first in line. Resolves with this candidate's key, or undefined if the lease ended. */
async function comeFirst(turn: Turn): Promise<KeyValue | undefined> {
  const { deps, wanted, prefix, key, lease, endMs, signal } = turn;
  const { kv, clock } = deps;
  const list = { prefix, keysOnly: true };
  const joined = await kv.txn().set(key, wanted.value, { lease }).list(list).commit({ signal });
  let { revision } = joined;
  let rows = joined.succeeded && !joined.results[1].more ? joined.results[1].rows : undefined;
  for (;;) {
    if (rows === undefined) {
      // Waiting longer than the ttl is pointless: by then the lease and the place in line are lost.
      const all = kv.list({ ...list, signal, timeoutMs: Math.min(PATIENCE_MS_MAX, lease.ttlMs) });
      revision = await all.revision();
      rows = await all.toArray();
    }
    const line = inLine(rows, prefix);
    const place = line.findIndex((row) => row.keyText() === key);
    const [own, before] = [line[place], line[place - 1]];
    if (own === undefined || lease.signal.aborted) return undefined;
    if (before === undefined) return own;
    if (clock.nowMs() >= endMs)
      throw new ClientError(
        'CONDITION_FAILED',
        `the ${wanted.kind} ${JSON.stringify(wanted.name)} is held by another program`,
      );
    const isEnough = (events: WatchBatch['events']): boolean => events.some(({ type }) => type === 'delete');
    const signals = [lease.signal, signal];
    await watchUntil(deps, { key: before.key, fromRevision: revision + 1, isEnough, endMs, signals });
    rows = undefined;
  }
}
