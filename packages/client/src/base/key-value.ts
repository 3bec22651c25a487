/** A key as it was read. */
import type { GetResponse } from '@kvorum/protocol/kvorum/v1/read.js';
import { copyOf, toText } from './bytes.js';
import { ClientError } from './errors.js';
import { parseExactJson } from './json-integers.js';
import {
  inspectAsJson,
  inspectSymbol,
  type KeyField,
  keyField,
  printed,
  type ValueField,
  valueField,
} from './printing.js';

/** Longer keys are cut in error messages. */
const KEY_SHOWN_MAX = 100;

/** The metadata of a key. */
export interface KeyMeta {
  /** The revision that created the key. A key that was deleted and written again is a new one. */
  readonly createRevision: number;
  /** The revision of the last write to the key. `ifModRevision` is compared with this. */
  readonly modRevision: number;
  /** The number of writes to the key since it was created, including the first. */
  readonly version: number;
  /** The revision at which the key was read. The same for all rows of a list. */
  readonly revision: number;
}

type StoredMeta = Omit<KeyMeta, 'revision'>;

/** What a row has in JSON after its key and value. */
export type MetaFields = KeyMeta & { readonly ttlMs?: number };

/** One key and its value. It prints as text, in base64 where the bytes are not UTF-8. */
export class KeyValue implements KeyMeta {
  /** The key as bytes. */
  declare readonly key: Uint8Array;
  /** Empty if the key was listed with `keysOnly`. */
  declare readonly value: Uint8Array;
  declare readonly createRevision: number;
  declare readonly modRevision: number;
  declare readonly version: number;
  declare readonly revision: number;
  /**
   * The remaining time to live in milliseconds, from `get`, `getMany`, and the `get` of a transaction. Undefined in
   * lists and watches, and if the key has no time to live of its own.
   */
  declare readonly ttlMs: number | undefined;
  /** Only from `list` with `lifetimes`: when the key expires, in ms since 1970 by the clock of a node. */
  declare readonly expiresAtMs?: number;
  /** Only from `list` with `lifetimes`: true if the key is deleted with a lease. */
  declare readonly hasLease?: boolean;
  #strictJson = true;
  #key: Uint8Array;
  #value: Uint8Array;
  #isKeyOwn = false;
  #isValueOwn = false;

  /**
   * The row of a page copies its bytes at their first use, because a copy costs more than all the rest of the row. The
   * getters are properties of the row itself, so that `{ ...row }`, `structuredClone` and `deepEqual` see them.
   */
  static readonly #lazyKey: PropertyDescriptor = {
    enumerable: true,
    get(this: KeyValue) {
      if (!this.#isKeyOwn) [this.#key, this.#isKeyOwn] = [copyOf(this.#key), true];
      return this.#key;
    },
  };
  static readonly #lazyValue: PropertyDescriptor = {
    enumerable: true,
    get(this: KeyValue) {
      if (!this.#isValueOwn) [this.#value, this.#isValueOwn] = [copyOf(this.#value), true];
      return this.#value;
    },
  };

  /** @param isOfPage the bytes are views of a page */
  constructor(key: Uint8Array, value: Uint8Array, meta: StoredMeta, revision: number, ttlMs = 0, isOfPage = false) {
    this.#key = key;
    this.#value = value;
    if (isOfPage) {
      Object.defineProperty(this, 'key', KeyValue.#lazyKey);
      Object.defineProperty(this, 'value', KeyValue.#lazyValue);
    } else {
      this.key = key;
      this.value = value;
    }
    this.createRevision = meta.createRevision;
    this.modRevision = meta.modRevision;
    this.version = meta.version;
    this.revision = revision;
    if (ttlMs > 0) this.ttlMs = ttlMs;
  }

  /** The size of its key and value, without copying them. @internal */
  static bytesOf(row: KeyValue): number {
    return row.#key.length + row.#value.length;
  }

  /** The value as text. Invalid UTF-8 becomes U+FFFD. */
  text(): string {
    // A deep copy of a row, or a proxy for it, has only the public fields.
    return toText(#value in this ? this.#value : (this as KeyValue).value);
  }

  /** The key as text. */
  keyText(): string {
    return toText(#key in this ? this.#key : (this as KeyValue).key);
  }

  /** Gives the row its client's option `strictJson`, or that of another row. @internal */
  withStrictJson(from: boolean | KeyValue): this {
    this.#strictJson = typeof from === 'boolean' ? from : from.#strictJson;
    return this;
  }

  /**
   * The value parsed as JSON. An integer beyond ±(2^53 − 1) is a bigint, unless `strictJson` is false. `T` is not
   * checked. Throws INVALID_ARGUMENT if the value is not valid JSON.
   */
  json<T = unknown>(): T {
    try {
      return (!(#strictJson in this) || this.#strictJson ? parseExactJson(this.text()) : JSON.parse(this.text())) as T;
    } catch (cause) {
      const details = { field: 'value', revision: this.revision };
      const key = this.keyText();
      const shown = key.length > KEY_SHOWN_MAX ? `${key.slice(0, KEY_SHOWN_MAX)}…` : key;
      throw new ClientError(
        'INVALID_ARGUMENT',
        `the value of key ${JSON.stringify(shown)} is not JSON`,
        details,
        cause,
      );
    }
  }

  /** `key=value`. */
  toString(): string {
    return `${printed(this.key)}=${printed(this.value)}`;
  }

  /** For `JSON.stringify`: the key and the value as text or base64, and the revisions. */
  toJSON(): KeyField & ValueField & MetaFields {
    return { ...keyField(this.key), ...valueField(this.value), ...metaFields(this) };
  }

  [inspectSymbol](_depth: number, options: object, inspect = inspectAsJson): string {
    return `KeyValue ${inspect(this.toJSON(), options)}`;
  }
}

export function metaFields(row: KeyMeta & Pick<KeyValue, 'ttlMs'>): MetaFields {
  const { createRevision, modRevision, version, revision, ttlMs } = row;
  return { createRevision, modRevision, version, revision, ...(ttlMs === undefined ? {} : { ttlMs }) };
}

type ListedFields = StoredMeta & Pick<KeyValue, 'value' | 'expiresAtMs' | 'hasLease'> & { readonly ttlMs?: number };

/** A row of a page, under the key that its reader sees. */
export function listedRow(key: Uint8Array, row: ListedFields, revision: number): KeyValue {
  const listed = new KeyValue(key, row.value, row, revision, row.ttlMs, true);
  const { expiresAtMs = 0, hasLease = false } = row;
  if (expiresAtMs > 0) return Object.assign(listed, { expiresAtMs });
  return hasLease ? Object.assign(listed, { hasLease }) : listed;
}

/** A copy of a listed row, for keeping it long. The row itself would keep its whole page in memory. */
export function ownRow(row: KeyValue): KeyValue {
  return new KeyValue(row.key, row.value, row, row.revision).withStrictJson(row);
}

/** The response to a get, without the fields for lists. @internal */
export type GetAnswer = Omit<GetResponse, 'more' | 'expiresAtMs' | 'hasLease'>;

/** Copies the value, because a view of it would keep the whole response in memory. */
export function keyValueOf(key: Uint8Array, response: Omit<GetAnswer, 'isBusy'>): KeyValue {
  return new KeyValue(key, copyOf(response.value), response, response.revision, response.ttlMs);
}
