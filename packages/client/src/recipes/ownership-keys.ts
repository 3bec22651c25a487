/**
 * The keys of a lock or an election, and how a candidate finds the candidate before it without listing all candidates.
 *
 * Each candidate has a key `locks/NAME/ID`, and the candidate with the lowest create revision is the owner. Stored keys
 * and clients of 0.7.0 follow this rule, so the rule must stay. The candidates of one client share a lease, and each
 * such lease has one entry in an index, whose value is the ID of its first candidate:
 *
 * - `lock-order/NAME/new/ID` is written together with the candidate's key, when its revision is not known yet.
 * - `lock-order/NAME/at/PLACE` replaces that entry if the candidate has to wait. Places count down as revisions go up,
 *   so the next key in the index is the candidate before.
 *
 * An entry is replaced in one transaction, so no lease that has a candidate is ever missing from the index. etcd's Lock
 * service with the name `locks/NAME` writes candidates without an entry, as early versions did. Their IDs sort before
 * {@link INDEXED}, and those keys are listed.
 *
 * The owner of a lock that was free has only one such key, which it writes on the condition that the lock has no other
 * key. The owner's lease gets its entry only before it writes a second key.
 *
 * A lock with a limit above 1 has several owners: see `semaphore-line.ts`. Only plain locks read the entries of such a
 * lock. The entry of its waiters stays `new`. When the key of such an entry is gone, a plain lock lists all keys.
 *
 * In a sharded keyspace NAME has a tag, so all these keys have one slot, and their revisions one order.
 */
import {
  candidateIdPrefix,
  type OwnableKind,
  INDEXED,
  indexKey,
  indexPrefix,
  recipePrefix,
  soleCandidateId,
  sortableHex,
} from '@kvorum/protocol/internal/recipe-keys.js';
import { ClientError } from '../base/errors.js';
import type { KeyValue } from '../base/key-value.js';
import { printed } from '../base/printing.js';
import type { CallOptions } from '../kv/call-options.js';
import type { Lease } from '../kv/leases.js';
import type { Txn, TxnBuilder, TxnListOptions, TxnRows } from '../kv/txn.js';
import type { Keys } from './keys.js';
import { checkName, type RecipeDeps } from './recipe.js';
import type { StoredName } from './stored-name.js';

/** A lock or an election. */
export interface Ownable {
  readonly kind: OwnableKind;
  readonly name: string;
}

/** A candidate whose key is written. */
export interface Registration {
  readonly id: string;
  /** The create revision of the candidate's key. */
  readonly token: number;
}

/** A lease's entry in the index. */
export interface Entry {
  readonly key: string;
  /** The candidate that the entry stands for. */
  readonly id: string;
  /** The entry's part of the index. With `none`, the candidate has found the lock free, so the entry is not written. */
  readonly part: 'new' | 'at' | 'none';
}

/** What a candidate saw at `revision`. */
export interface Look {
  readonly revision: number;
  /** The candidate's own key. Undefined if that key is gone. */
  readonly own: Registration | undefined;
  /** The key of an earlier candidate. Undefined if there is none, so this candidate is the owner. */
  readonly before: string | undefined;
}

/** What the first candidate of a lease saw when its key was written. */
export interface Entered extends Look {
  readonly entry: Entry;
}

/** The changes to make in the same transaction as a look. */
export interface Changes {
  /** Keys to delete. */
  readonly deleted?: readonly string[] | undefined;
  readonly entry?: Entry | undefined;
}

/** How many keys without a place a look reads at first. Any earlier candidate among them is enough to wait for. */
const SAMPLE_KEYS = 8;
/** The character after {@link INDEXED}, so it sorts after the ID of every candidate. */
const AFTER_IDS = '\x7f';
const CANNOT_FAIL = 'bug in kvorum, please report it: a transaction without comparisons has failed';

/** The prefix of all candidates' keys. */
export function candidatesPrefix({ kind, name }: Ownable): string {
  return recipePrefix(kind, checkName(name));
}

/** The candidates in order of arrival. Keys with another slash belong to longer names. */
export function inLine(rows: Iterable<KeyValue>, prefix: string): KeyValue[] {
  return [...rows]
    .filter((row) => !row.keyText().includes('/', prefix.length))
    .sort((a, b) => a.createRevision - b.createRevision);
}

/** The keys of one lease's candidates. */
export class OwnershipKeys {
  readonly lease: Lease;
  /** The prefix of the keys of all candidates. */
  readonly prefix: string;
  readonly #kv: RecipeDeps['kv'];
  readonly #txn: Keys['txn'];
  readonly #index: string;
  readonly #idPrefix: string;
  readonly #soleId: string;
  #ids = 0;

  constructor({ kv, batchedTxn }: RecipeDeps, ownable: Ownable & StoredName, lease: Lease) {
    this.lease = lease;
    this.#kv = kv;
    this.#txn = batchedTxn;
    this.prefix = candidatesPrefix(ownable);
    this.#idPrefix = candidateIdPrefix(lease.id);
    this.#soleId = soleCandidateId(lease.id);
    this.#index = indexPrefix(ownable.kind, ownable.name, ownable.tagEnd);
  }

  nextId(): string {
    this.#ids += 1;
    return this.#idPrefix + this.#ids;
  }

  keyOf(id: string): string {
    return this.prefix + id;
  }

  entryAt({ id, token }: Registration, part: Entry['part'] = 'at'): Entry {
    return { key: indexKey(this.#index, 'at', sortableHex(Number.MAX_SAFE_INTEGER - token)), id, part };
  }

  /** Writes the entry of a candidate that has found the lock free. */
  async writeEntry({ key, id }: Entry, call: CallOptions): Promise<Entry> {
    await this.#txn().set(key, id, { lease: this.lease }).commit(call);
    return { key, id, part: 'at' };
  }

  /** Deletes an entry and the key that it stands for, in one write. */
  deleteEntry({ key, id, part }: Entry, call: CallOptions): Promise<unknown> {
    const txn = this.#txn().delete(this.keyOf(id));
    return (part === 'none' ? txn : txn.delete(key)).commit(call);
  }

  /**
   * Moves the key of an owner to this lease, unless the key is gone. The key keeps its create revision, and so its
   * place.
   */
  async adopt(own: Registration, value: string, call: CallOptions): Promise<Entered> {
    const entry = this.entryAt(own);
    const { revision, succeeded } = await this.#txn()
      .if(this.keyOf(own.id), 'createRevision', '=', own.token)
      .set(this.keyOf(own.id), value, { lease: this.lease })
      .set(entry.key, own.id, { lease: this.lease })
      .commit(call);
    return { revision, own: succeeded ? own : undefined, before: undefined, entry };
  }

  /**
   * Takes a lock that is free, with one key. If the lock is not free, the call writes nothing, and resolves with
   * undefined.
   */
  async takeFree(value: string, call: CallOptions): Promise<Entered | undefined> {
    const { revision, succeeded } = await this.#ifFree(value).commit(call);
    return succeeded ? this.#takenAt(revision) : undefined;
  }

  /**
   * Writes a new entry and its candidate's key. All other candidates are before the new candidate, so it can wait for
   * any of them.
   * @param mayTakeFree whether the same write first tries {@link takeFree}
   */
  async enter(value: string, call: CallOptions, mayTakeFree = false): Promise<Entered> {
    const { lease } = this;
    const id = this.nextId();
    const entry = { key: indexKey(this.#index, 'new', id), id, part: 'new' } as const;
    const txn: Txn = mayTakeFree ? this.#ifFree(value).else() : this.#txn();
    const { revision, succeeded, results } = await txn
      .list({ prefix: this.prefix, limit: SAMPLE_KEYS, keysOnly: true })
      .set(this.keyOf(id), value, { lease })
      .set(entry.key, id, { lease })
      .commit(call);
    if (mayTakeFree && succeeded) return this.#takenAt(revision);
    const sample = results[0] as TxnRows;
    const own = { id, token: revision };
    const before = inLine(sample.rows, this.prefix).at(-1)?.keyText();
    // Locks with longer names can fill the sample.
    const look = before === undefined && sample.more ? await this.look(own, {}, call) : { revision, own, before };
    return { ...look, entry };
  }

  /** Makes the changes, and finds a candidate before the given candidate, which must be the first of its lease. */
  async look(own: Registration, changes: Changes, call: CallOptions): Promise<Look> {
    const key = this.keyOf(own.id);
    const { lease } = this;
    const placed = indexKey(this.#index, 'at');
    const fresh = { prefix: indexKey(this.#index, 'new') };
    const unindexed = { start: this.prefix, end: this.prefix + INDEXED, keysOnly: true };
    const start = `${this.entryAt(own).key}\0`;
    const txn = this.#txn()
      .list({ start: key, end: `${key}\0`, keysOnly: true })
      .list({ start, end: placed + INDEXED, limit: 2 })
      .list({ ...fresh, limit: SAMPLE_KEYS })
      .list({ ...unindexed, limit: SAMPLE_KEYS });
    if (changes.entry !== undefined) txn.set(changes.entry.key, changes.entry.id, { lease });
    for (const deleted of changes.deleted ?? []) txn.delete(deleted);
    const { revision, succeeded, results } = await txn.commit(call);
    if (!succeeded) throw new Error(CANNOT_FAIL);
    const [found, next, freshSample, unindexedSample] = results;
    if (found.rows[0]?.createRevision !== own.token) return { revision, own: undefined, before: undefined };
    const read = { ...call, revision };
    // The reads came before the changes, so they can have this lease's former entry, and its key without an entry.
    const isForeign = (row: KeyValue): boolean => {
      const id = row.text() || row.keyText().slice(this.prefix.length);
      return id !== this.#soleId && !id.startsWith(this.#idPrefix);
    };
    const lastIn = async (range: TxnListOptions, prefix: string, sample?: TxnRows) => {
      const seen = lastBefore(sample?.rows.filter(isForeign) ?? [], prefix, own.token);
      if (seen !== undefined || sample?.more === false) return seen;
      return lastBefore(await this.#kv.list({ ...range, ...read }).toArray(), prefix, own.token);
    };
    let before = next.rows.find(isForeign)?.text() ?? (await lastIn(fresh, fresh.prefix, freshSample));
    if (before === undefined) before = await lastIn(unindexed, this.prefix, unindexedSample);
    else if ((await this.#kv.get(this.keyOf(before), read)) === undefined) {
      // Somebody has deleted that key to break the lock. The key's entry hides the other candidates of its lease.
      const all = { prefix: this.prefix, keysOnly: true };
      before = await lastIn(all, this.prefix);
    }
    return { revision, own, before: before === undefined ? undefined : this.keyOf(before) };
  }

  /**
   * The conditional write is a transaction, because a transaction passes a burst of writes, and because an older node
   * would ignore a new condition of `set`.
   */
  #ifFree(value: string): TxnBuilder {
    return (this.#txn() as TxnBuilder)
      .ifAll([this.prefix, this.prefix + AFTER_IDS], 'version', '=', 0)
      .set(this.keyOf(this.#soleId), value, { lease: this.lease });
  }

  #takenAt(revision: number): Entered {
    const own = { id: this.#soleId, token: revision };
    return { revision, own, before: undefined, entry: this.entryAt(own, 'none') };
  }
}

/**
 * A server advises a grant on the key that it refused, which no other lease uses. The new message names the prefixes
 * instead.
 */
export function withGrants(
  error: unknown,
  ownable: (Ownable & StoredName) | undefined,
  { prefix }: RecipeDeps,
): unknown {
  if (ownable === undefined || !(error instanceof ClientError) || error.code !== 'PERMISSION_DENIED') return error;
  const needed = [candidatesPrefix(ownable), indexPrefix(ownable.kind, ownable.name, ownable.tagEnd)]
    .map((own) => JSON.stringify(printed(prefix.prefix(own))))
    .join(' and ');
  const message = `${error.message.replace(/; to allow it: .*$/s, '')}; to allow it, grant readwrite on the prefixes ${needed}`;
  return new ClientError(error.code, message, error);
}

/** The ID of the last row that was created before `token`. */
function lastBefore(rows: readonly KeyValue[], prefix: string, token: number): string | undefined {
  const last = inLine(rows, prefix).findLast(({ createRevision }) => createRevision < token);
  return last?.keyText().slice(prefix.length);
}
