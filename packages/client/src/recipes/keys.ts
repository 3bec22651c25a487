/** The calls that recipes are built on. Types only. */
import type { Bytes } from '../base/bytes.js';
import type { KeyValue } from '../base/key-value.js';
import type { CallOptions, ReadOptions, UpdateOptions } from '../kv/call-options.js';
import type { KeyCalls } from '../kv/key-calls.js';
import type { KeyList } from '../kv/key-list.js';
import type { JsonView } from '../json/json-view.js';
import type { Lease, LeaseOptions } from '../kv/leases.js';
import type { ListOptions } from '../kv/list.js';
import type { DeletePrefixResult } from '../kv/many.js';
import type { Entries, SetManyOptions, SetManyResult } from '../kv/set-many.js';
import type { Txn } from '../kv/txn.js';
import type { UpdateResult } from '../kv/update.js';
import type { Watch } from '../watch/watch.js';
import type { WatchOptions } from '../watch/watch-types.js';

/** Reads, writes and watches keys. */
export interface Keys extends Pick<KeyCalls, keyof KeyCalls> {
  /**
   * Reads a value, calls `change`, and writes the result. Starts over if the key was written in between. `change` gets
   * undefined if the key does not exist, and may be called many times. `options.timeoutMs` applies to each read and
   * write.
   * @example
   * await kv.update('log', (old) => `${old?.text() ?? ''}one more line\n`);
   */
  update<Value extends Bytes>(
    key: Bytes,
    change: (old: KeyValue | undefined) => Value | Promise<Value>,
    options?: UpdateOptions,
  ): Promise<UpdateResult<Value>>;
  /**
   * Starts building a transaction. Call `commit()` to run it.
   * @example
   * const result = await kv
   *   .txn()
   *   .if('stock', 'modRevision', '=', 7)
   *   .set('stock', '41')
   *   .get('orders')
   *   .else()
   *   .get('stock')
   *   .commit();
   * if (result.succeeded) console.log(result.results[1]?.text());
   */
  txn(): Txn<[], [], 'then'>;
  /**
   * Creates a lease and keeps it alive until `revoke()`, or until the client closes. Keys that are set with it are
   * deleted when this program dies.
   * @example
   * const lease = await kv.lease({ ttl: '10s' });
   * await kv.set('node/1', 'here', { lease });
   */
  lease(options: LeaseOptions): Promise<Lease>;
  /**
   * Lists keys in order, all at one revision, even if servers fail meanwhile. Sends nothing before the first row is
   * read. In a sharded keyspace, each slot has its own revision; see {@link KeyList.cursor}.
   */
  list(options?: ListOptions): KeyList;
  /**
   * Reads several keys at one revision, and returns them in the order given. In a sharded keyspace, each shard has its
   * own revision.
   */
  getMany(keys: readonly Bytes[], options?: ReadOptions): Promise<(KeyValue | undefined)[]>;
  /**
   * Writes any number of keys. The call is not atomic: it works in steps, and `options` apply to each write. Up to 128
   * keys can share a revision. Writes nothing if an entry is invalid. If a key is given twice, its last value counts.
   * @example
   * await kv.setMany({ 'user/1': 'Ann', 'user/2': 'Bob' }, { ttl: '1h' });
   */
  setMany(entries: Entries, options?: SetManyOptions): Promise<SetManyResult>;
  /** Counts the keys that `list` would return, without fetching them. */
  count(options?: Omit<ListOptions, 'keysOnly' | 'cursor'>): Promise<number>;
  /**
   * Deletes all keys with a prefix. The call is not atomic: it works in steps, so readers may see only some of the keys
   * deleted. `options` apply to each step.
   */
  deletePrefix(prefix: Bytes, options?: CallOptions): Promise<DeletePrefixResult>;
  /**
   * Watches a key, a prefix, a range or all keys. Delivers each change exactly once and in order, even if servers fail.
   * Without `fromRevision` or `cursor`, the watch can miss changes until {@link Watch.started} resolves. This client's
   * writes to the watched keys wait for that start, but for at most a second, or a quarter of their time limit. Throws
   * INVALID_ARGUMENT or KEY_TOO_LARGE for wrong options; other errors reject when reading, see {@link Watch}.
   */
  watch(options?: WatchOptions): Watch;
  /** The same calls with JSON values. */
  readonly json: JsonView;
}
