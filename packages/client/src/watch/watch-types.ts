/** The options and results of watches. */
import { type Bytes, toText } from '../base/bytes.js';
import type { KeyValue } from '../base/key-value.js';
import { inspectAsJson, inspectSymbol, type KeyField, keyField, printed } from '../base/printing.js';

/**
 * A change of one key. It has its own copy of all bytes. If `type` is `'put'`, TypeScript knows that `kv` is defined.
 */
export type WatchEvent<Value = KeyValue> = WatchChange<'put', Value, Value> | WatchChange<'delete', undefined, Value>;

type FieldsButKey<Type, Kv, Value> = Pick<
  WatchChange<Type, Kv, Value>,
  'type' | 'revision' | 'kv' | 'prevKv' | 'expired'
>;

/** What puts and deletions have in common. */
export class WatchChange<Type, Kv, Value> {
  /** `put` or `delete`. */
  readonly type: Type;
  /** The key as bytes. */
  readonly key: Uint8Array;
  /** The revision of the change. */
  readonly revision: number;
  /** The key after the change. Undefined if it was deleted. */
  readonly kv: Kv;
  /**
   * The key before the change. Only set with {@link WatchOptions.prevKv}, and only if the key existed and that revision
   * has not been compacted.
   */
  readonly prevKv: Value | undefined;
  /** Whether the key was deleted because it or its lease expired. */
  readonly expired: boolean;

  constructor(change: FieldsButKey<Type, Kv, Value> & { readonly key: Uint8Array }) {
    this.type = change.type;
    this.key = change.key;
    this.revision = change.revision;
    this.kv = change.kv;
    this.prevKv = change.prevKv;
    this.expired = change.expired;
  }

  /** The key as text. */
  keyText(): string {
    return toText(this.key);
  }

  /** `put key=value` or `delete key`. */
  toString(): string {
    return `${String(this.type)} ${this.kv === undefined ? printed(this.key) : String(this.kv)}`;
  }

  /** For `JSON.stringify`: the same fields, with the key as text or base64. */
  toJSON(): KeyField & FieldsButKey<Type, Kv, Value> {
    const { type, revision, kv, prevKv, expired } = this;
    return { type, ...keyField(this.key), revision, kv, prevKv, expired };
  }

  [inspectSymbol](_depth: number, options: object, inspect = inspectAsJson): string {
    return `WatchEvent ${inspect(this.toJSON(), options)}`;
  }
}

/** Changes in order of revision. In a sharded keyspace, only those of one slot have an order. */
export interface WatchBatch<Value = KeyValue> {
  /** All changes up to this revision have been delivered. To resume, watch from the next one. 0 with a `cursor`. */
  readonly revision: number;
  /** Only in a watch of several slots of a sharded keyspace. To resume after this batch, watch from this cursor. */
  readonly cursor?: string;
  /** Whole revisions, unless {@link WatchOptions.fragment} is set. Empty if the batch only reports progress. */
  readonly events: readonly WatchEvent<Value>[];
  /** True if the next batch has more events of this batch's last revision. `revision` is then the revision before. */
  readonly isFragment: boolean;
}

/** What to watch: a `key`, a `prefix`, or a range from `start` to `end`. Default: all keys. */
export interface WatchOptions {
  /** Only this key. An explicit undefined is refused if no prefix or range is given. */
  readonly key?: Bytes | undefined;
  /** All keys that begin with this. */
  readonly prefix?: Bytes | undefined;
  /** The first key of the range. */
  readonly start?: Bytes | undefined;
  /** The end of the range (exclusive). Default: no end. */
  readonly end?: Bytes | undefined;
  /** The first revision to deliver. Default 0: only new changes. */
  readonly fromRevision?: number | undefined;
  /** In a sharded keyspace, instead of `fromRevision`: deliver what follows this cursor of a list or a batch. */
  readonly cursor?: string | undefined;
  /** Include the previous value of each key. */
  readonly prevKv?: boolean | undefined;
  /**
   * Also deliver empty batches that report the current revision: one when the watch starts, then periodically while
   * nothing changes.
   */
  readonly progress?: boolean | undefined;
  /** Allow very large revisions to arrive in several batches. Default false: they are buffered until complete. */
  readonly fragment?: boolean | undefined;
  /** Aborting this signal ends the watch with CANCELLED. */
  readonly signal?: AbortSignal | undefined;
}
