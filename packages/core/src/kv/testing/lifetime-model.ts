/**
 * A simple model of transactions, counters, leases and expiring keys: the whole state is a map, which is copied for
 * every revision. It is easy to see that it is right.
 */
import type { IncrementRefusal } from '../outcome.js';
import { type Compare, type IncrementOperation, numberPartsIn, type Transaction } from '../transaction.js';

export interface ModelKey {
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: bigint;
  readonly deadlineMs: number;
}

type Keys = ReadonlyMap<string, ModelKey>;

export interface ModelPut {
  readonly value: string;
  readonly lease?: bigint;
  readonly ttlMs?: number | 'keep' | undefined;
}

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

export class LifetimeModel {
  /** Shard time, and how far key time is ahead of it. */
  nowMs = 0;
  aheadMs = 0;
  revision = 1;
  keys: Keys = new Map();
  readonly leases = new Map<bigint, { readonly ttlMs: number; deadlineMs: number }>();
  /** By revision. */
  readonly past = new Map<number, Keys>([[1, new Map()]]);
  /** What the reads of the last transaction saw, in order. */
  seen: Keys[] = [];
  /** The first increment that the last transaction refused. */
  #refused: { readonly operation: IncrementOperation; readonly refusal: IncrementRefusal } | undefined;

  get now(): { readonly shardMs: number; readonly keyMs: number } {
    return { shardMs: this.nowMs, keyMs: this.nowMs + this.aheadMs };
  }

  put(key: string, put: ModelPut): Record<string, unknown> {
    if (!this.#hasLease(put.lease)) return this.#leaseNotFound();
    const { createRevision, version } = this.#commit(this.#put(this.keys, key, put)).get(key) ?? {};
    return { kind: 'put', revision: this.revision, createRevision, version };
  }

  delete(start: string, end?: string): Record<string, unknown> {
    const left = without(this.keys, (key) => isIn(key, start, end));
    const deleted = this.keys.size - left.size;
    if (deleted > 0) this.#commit(left);
    return { kind: 'delete', revision: this.revision, deleted };
  }

  increment(key: string, by: number, max: number, ttlMs: number | undefined): Record<string, unknown> {
    const added = this.#add(this.keys, key, { by, min: Number.MIN_SAFE_INTEGER, max, ttlMs });
    if ('reason' in added) return { kind: 'incrementRefused', revision: this.revision, ...added };
    this.#commit(added.keys);
    return { kind: 'increment', revision: this.revision, value: added.value };
  }

  expire(key: string, ttlMs: number | 'never'): Record<string, unknown> {
    const found = this.keys.get(key);
    if (found === undefined || this.#isPast(found)) {
      this.delete(key);
      return { kind: 'expire', result: 'missing', revision: this.revision };
    }
    if (found.lease !== 0n) return { kind: 'expire', result: 'hasLease', revision: this.revision };
    this.put(key, { value: found.value, ttlMs: ttlMs === 'never' ? undefined : ttlMs });
    return { kind: 'expire', result: 'changed', revision: this.revision };
  }

  transaction(transaction: Transaction): Record<string, unknown> {
    this.seen = [];
    this.#refused = undefined;
    const results: (number | 'read')[] = [];
    const run = this.#run(transaction, this.keys, results);
    if (run === undefined) return this.#leaseNotFound();
    const refused = this.#refusedOutcome(transaction);
    if (refused !== undefined) return refused;
    if (run.keys !== this.keys) this.#commit(run.keys);
    return { kind: 'transaction', revision: this.revision, succeeded: run.succeeded, results };
  }

  grant(id: bigint, ttlMs: number): Record<string, unknown> {
    const { revision } = this;
    if (this.leases.has(id)) return { kind: 'leaseRefused', reason: 'leaseExists', revision };
    this.leases.set(id, { ttlMs, deadlineMs: this.nowMs + ttlMs });
    return { kind: 'lease', revision, lease: id, ttlMs };
  }

  keep(id: bigint): Record<string, unknown> {
    const lease = this.leases.get(id);
    if (lease === undefined || lease.deadlineMs <= this.nowMs) return this.#leaseNotFound();
    lease.deadlineMs = this.nowMs + lease.ttlMs;
    return { kind: 'lease', revision: this.revision, lease: id, ttlMs: lease.ttlMs };
  }

  revoke(id: bigint): Record<string, unknown> {
    if (!this.leases.delete(id)) return this.#leaseNotFound();
    const left = without(this.keys, (_, { lease }) => lease === id);
    const deleted = this.keys.size - left.size;
    if (deleted > 0) this.#commit(left);
    return { kind: 'leaseRevoked', revision: this.revision, deleted };
  }

  /** Expired keys and leases. */
  due(): { readonly keys: readonly string[]; readonly leases: readonly bigint[] } {
    const keys = [...this.keys].filter(([, key]) => this.#isPast(key)).map(([key]) => key);
    return {
      keys,
      leases: [...this.leases].filter(([, { deadlineMs }]) => deadlineMs <= this.nowMs).map(([id]) => id),
    };
  }

  /**
   * Executes a branch on `keys`; undefined when a lease is missing. Comparisons look at the state before the outermost
   * transaction.
   */
  #run(
    { compares, success, failure }: Transaction,
    before: Keys,
    results: (number | 'read')[],
  ): { readonly keys: Keys; readonly succeeded: boolean } | undefined {
    let keys = before;
    const succeeded = compares.every((compare) => this.#holds(compare));
    for (const operation of succeeded ? success : failure) {
      switch (operation.kind) {
        case 'get':
          this.seen.push(keys);
          results.push('read');
          break;
        case 'put': {
          const { lease, ttlMs } = operation;
          if (!this.#hasLease(lease)) return undefined;
          keys = this.#put(keys, text(operation.key), { value: text(operation.value), lease, ttlMs });
          const { version = 0, createRevision = 0 } = keys.get(text(operation.key)) ?? {};
          results.push(version, createRevision);
          break;
        }
        case 'delete': {
          const end = operation.rangeEnd === undefined ? undefined : text(operation.rangeEnd);
          const left = without(keys, (key) => isIn(key, text(operation.key), end));
          results.push(keys.size - left.size);
          if (left.size < keys.size) keys = left;
          break;
        }
        case 'increment': {
          const added = this.#add(keys, text(operation.key), operation);
          if ('reason' in added) this.#refused ??= { operation, refusal: added };
          else keys = added.keys;
          results.push(added.value);
          break;
        }
        case 'claim':
          throw new Error('this model has no claims');
        case 'transaction': {
          const at = results.push(0) - 1;
          const nested = this.#run(operation.transaction, keys, results);
          if (nested === undefined) return undefined;
          results[at] = nested.succeeded ? 1 : 0;
          keys = nested.keys;
        }
      }
    }
    return { keys, succeeded };
  }

  #refusedOutcome(transaction: Transaction): Record<string, unknown> | undefined {
    if (this.#refused === undefined) return undefined;
    const part = numberPartsIn(transaction).indexOf(this.#refused.operation);
    return { kind: 'transactionRefused', revision: this.revision, ...this.#refused.refusal, part };
  }

  #add(
    keys: Keys,
    key: string,
    { by, min, max, ttlMs }: Omit<IncrementOperation, 'kind' | 'key'>,
  ): IncrementRefusal | { readonly keys: Keys; readonly value: number } {
    const found = keys.get(key);
    const before = found === undefined || this.#isPast(found) ? undefined : found;
    const value = before === undefined ? 0 : /^(0|-?[1-9]\d*)$/.test(before.value) ? Number(before.value) : Number.NaN;
    if (!Number.isSafeInteger(value)) return { reason: 'notANumber', value: 0 };
    if (value + by < min || value + by > max) return { reason: 'outOfBounds', value };
    const put = { value: String(value + by), ttlMs: before === undefined ? ttlMs : ('keep' as const) };
    return { keys: this.#put(keys, key, put), value: value + by };
  }

  #holds(compare: Compare): boolean {
    const { target, result, operand } = compare;
    if (target === 'number') throw new Error('the model does not compare decimal numbers');
    const start = text(compare.key);
    const end = compare.rangeEnd === undefined ? undefined : text(compare.rangeEnd);
    const found = [...this.keys].filter(([key]) => isIn(key, start, end)).map(([, key]) => key);
    if (found.length === 0 && target === 'value') return false;
    const none = { createRevision: 0, modRevision: 0, version: 0, lease: 0n, value: '' };
    return (found.length === 0 ? [none] : found).every((key) => {
      const side = target === 'signedLease' ? BigInt.asIntN(64, key.lease) : key[target];
      const other = operand instanceof Uint8Array ? text(operand) : operand;
      if (result === 'equal') return side === other;
      if (result === 'notEqual') return side !== other;
      return result === 'less' ? side < other : side > other;
    });
  }

  #put(keys: Keys, key: string, { value, lease = 0n, ttlMs }: ModelPut): Keys {
    const before = keys.get(key);
    const modRevision = this.revision + 1;
    const isKept = ttlMs === 'keep' && before !== undefined;
    const kept = isKept ? before : { lease, deadlineMs: 0 };
    return new Map(keys).set(key, {
      value,
      createRevision: before?.createRevision ?? modRevision,
      modRevision,
      version: (before?.version ?? 0) + 1,
      lease: kept.lease,
      deadlineMs: typeof ttlMs === 'number' ? this.now.keyMs + ttlMs : kept.deadlineMs,
    });
  }

  #isPast({ deadlineMs }: ModelKey): boolean {
    return deadlineMs !== 0 && deadlineMs <= this.now.keyMs;
  }

  #commit(keys: Keys): Keys {
    this.revision += 1;
    this.keys = keys;
    this.past.set(this.revision, keys);
    return keys;
  }

  #hasLease(id = 0n): boolean {
    return id === 0n || this.leases.has(id);
  }

  #leaseNotFound(): Record<string, unknown> {
    return { kind: 'leaseNotFound', revision: this.revision };
  }
}

/** Ranges as in the state machine: without an end it is one key, '\0' means open. */
function isIn(key: string, start: string, end: string | undefined): boolean {
  return end === undefined ? key === start : key >= start && (end === '\0' || key < end);
}

function without(keys: Keys, isGone: (key: string, state: ModelKey) => boolean): Keys {
  return new Map([...keys].filter(([key, state]) => !isGone(key, state)));
}
