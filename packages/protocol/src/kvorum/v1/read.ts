// Generated from kvorum/v1/read.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../../wire/proto-writer.js';

/** How fresh the data of a read must be. */
export const Consistency = {
  /** Sees every write that was acknowledged before the call, on any node. */
  LINEARIZABLE: 0,
  /** The node's local data, at once and without a quorum. The answer has its revision. */
  SERIALIZABLE: 1,
  /** The node's local data, if it is at most `max_staleness_ms` old; otherwise UNAVAILABLE. */
  MAX_STALENESS: 2,
} as const;

export interface GetRequest {
  /** 1 to 65,536 bytes. */
  readonly key: Uint8Array;
  /** Empty means `default`. A keyspace that does not exist is NOT_FOUND. */
  readonly keyspace: string;
  readonly consistency: number;
  /** Only for MAX_STALENESS; at least 1. */
  readonly maxStalenessMs: number;
  /** The revision to read; 0 means the newest. OUT_OF_RANGE if it was compacted or is in the future. */
  readonly revision: number;
  /** Answer a missing key with `version` 0 instead of NOT_FOUND, which is faster. */
  readonly allowMissing: boolean;
}

const emptyGetRequest: GetRequest = {
  key: EMPTY_BYTES,
  keyspace: '',
  consistency: 0,
  maxStalenessMs: 0,
  revision: 0,
  allowMissing: false,
};

export function encodeGetRequest(message: Init<GetRequest>): Uint8Array {
  return sharedWriter.encode(message, writeGetRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeGetRequest(writer: ProtoWriter, message: Init<GetRequest>): void {
  if (message.allowMissing) writer.bool(216, message.allowMissing);
  if (message.revision) writer.uint64Number(48, message.revision);
  if (message.maxStalenessMs) writer.uint32(40, message.maxStalenessMs);
  if (message.consistency) writer.int32(32, message.consistency);
  if (message.keyspace) writer.string(26, message.keyspace);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeGetRequest(bytes: Uint8Array): GetRequest {
  return readGetRequest(new ProtoReader(bytes));
}

export function readGetRequest(reader: ProtoReader, base: GetRequest = emptyGetRequest): GetRequest {
  let key = base.key;
  let keyspace = base.keyspace;
  let consistency = base.consistency;
  let maxStalenessMs = base.maxStalenessMs;
  let revision = base.revision;
  let allowMissing = base.allowMissing;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 26: keyspace = reader.string(); break;
      case 32: consistency = reader.int32(); break;
      case 40: maxStalenessMs = reader.uint32(); break;
      case 48: revision = reader.uint64Number(); break;
      case 216: allowMissing = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { key, keyspace, consistency, maxStalenessMs, revision, allowMissing };
}

/** A key: the answer of Get, and a row of List. */
export interface GetResponse {
  readonly key: Uint8Array;
  /** Empty with `keys_only`. */
  readonly value: Uint8Array;
  /** The revision that created the key. A key that was deleted and written again is a new one. */
  readonly createRevision: number;
  /** The revision of the last write to the key. */
  readonly modRevision: number;
  /** The number of writes to the key since it was created, including the first. */
  readonly version: number;
  /** The revision that was read. Get: the newest on this node. List: the same in all rows. */
  readonly revision: number;
  /**
   * List: set in the last row if there are more keys than `limit`. The next page starts after this key, or with
   * `reverse` ends before it, at the same revision.
   */
  readonly more: boolean;
  /** The remaining time to live, at least 1; 0 if the key has no time to live of its own. */
  readonly ttlMs: number;
  /** List with `lifetimes`: when the key expires, in ms since 1970 by the node's clock; 0 as for `ttl_ms`. */
  readonly expiresAtMs: number;
  /** List with `lifetimes`: the key is deleted with a lease. */
  readonly hasLease: boolean;
  /** Get: the node had many other calls open. A client that reads from the leader should use the followers for a while. */
  readonly isBusy: boolean;
}

const emptyGetResponse: GetResponse = {
  key: EMPTY_BYTES,
  value: EMPTY_BYTES,
  createRevision: 0,
  modRevision: 0,
  version: 0,
  revision: 0,
  more: false,
  ttlMs: 0,
  expiresAtMs: 0,
  hasLease: false,
  isBusy: false,
};

export function encodeGetResponse(message: Init<GetResponse>): Uint8Array {
  return sharedWriter.encode(message, writeGetResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeGetResponse(writer: ProtoWriter, message: Init<GetResponse>): void {
  if (message.isBusy) writer.bool(192, message.isBusy);
  if (message.hasLease) writer.bool(184, message.hasLease);
  if (message.expiresAtMs) writer.uint64Number(176, message.expiresAtMs);
  if (message.ttlMs) writer.uint64Number(96, message.ttlMs);
  if (message.more) writer.bool(56, message.more);
  if (message.revision) writer.uint64Number(48, message.revision);
  if (message.version) writer.uint64Number(40, message.version);
  if (message.modRevision) writer.uint64Number(32, message.modRevision);
  if (message.createRevision) writer.uint64Number(24, message.createRevision);
  if (message.value?.length) writer.bytes(18, message.value);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeGetResponse(bytes: Uint8Array): GetResponse {
  return readGetResponse(new ProtoReader(bytes));
}

export function readGetResponse(reader: ProtoReader, base: GetResponse = emptyGetResponse): GetResponse {
  let key = base.key;
  let value = base.value;
  let createRevision = base.createRevision;
  let modRevision = base.modRevision;
  let version = base.version;
  let revision = base.revision;
  let more = base.more;
  let ttlMs = base.ttlMs;
  let expiresAtMs = base.expiresAtMs;
  let hasLease = base.hasLease;
  let isBusy = base.isBusy;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 18: value = reader.bytes(); break;
      case 24: createRevision = reader.uint64Number(); break;
      case 32: modRevision = reader.uint64Number(); break;
      case 40: version = reader.uint64Number(); break;
      case 48: revision = reader.uint64Number(); break;
      case 56: more = reader.bool(); break;
      case 96: ttlMs = reader.uint64Number(); break;
      case 176: expiresAtMs = reader.uint64Number(); break;
      case 184: hasLease = reader.bool(); break;
      case 192: isBusy = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { key, value, createRevision, modRevision, version, revision, more, ttlMs, expiresAtMs, hasLease, isBusy };
}

/** Lists the keys that begin with `prefix` and are in [start, end). */
export interface ListRequest {
  readonly keyspace: string;
  readonly consistency: number;
  /** Only for MAX_STALENESS; at least 1. */
  readonly maxStalenessMs: number;
  /** The revision to read; 0 means the newest. */
  readonly revision: number;
  /** Empty means all keys. */
  readonly prefix: Uint8Array;
  /** The first key; empty means the beginning. */
  readonly start: Uint8Array;
  /** The end of the range, not included; empty means no end. */
  readonly end: Uint8Array;
  /** The maximum number of keys; 0 means no limit. */
  readonly limit: number;
  /** Omit the values. */
  readonly keysOnly: boolean;
  /**
   * The same range, with the highest key first; `limit` counts from there. The response then has the header
   * `kvorum-reverse: true`.
   */
  readonly reverse: boolean;
  /**
   * A list of several slots of a sharded keyspace has revision 0, and the response header `kvorum-cursor`. Send that
   * here, instead of `revision`, to continue the list.
   */
  readonly cursor: string;
  /** Rows say when they end. The header `kvorum-lifetimes: true` confirms it, as for `reverse`. */
  readonly lifetimes: boolean;
  /** The client will delete the keys of this list, whose range is `prefix`. The node logs that. */
  readonly forDelete: boolean;
  /**
   * Only for ListPage: the `page_token` of the previous page. The node then continues the list that it has open, if
   * the request is exactly its rest. Otherwise it opens a new one, which is slower but gives the same rows.
   */
  readonly pageToken: number;
  /** With `page_token`: closes that list. The answer is empty. */
  readonly close: boolean;
  /**
   * Only for ListPage, from feature level 8: reads these keys in place of a range, up to 1,000 of one slot. The page has
   * a row for each of its first `count` keys, with `version` 0 if the key is missing. Read the other keys with Get.
   */
  readonly keys: readonly Uint8Array[];
  /**
   * Only for ListPage: ends this page at about so many bytes, for a slow line. It leaves out a larger value. Later pages
   * without this field double in size, until they are full.
   */
  readonly pageBytes: number;
}

const emptyListRequest: ListRequest = {
  keyspace: '',
  consistency: 0,
  maxStalenessMs: 0,
  revision: 0,
  prefix: EMPTY_BYTES,
  start: EMPTY_BYTES,
  end: EMPTY_BYTES,
  limit: 0,
  keysOnly: false,
  reverse: false,
  cursor: '',
  lifetimes: false,
  forDelete: false,
  pageToken: 0,
  close: false,
  keys: [],
  pageBytes: 0,
};

export function encodeListRequest(message: Init<ListRequest>): Uint8Array {
  return sharedWriter.encode(message, writeListRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeListRequest(writer: ProtoWriter, message: Init<ListRequest>): void {
  if (message.pageBytes) writer.uint32(272, message.pageBytes);
  if (message.keys) writer.list(266, message.keys);
  if (message.close) writer.bool(240, message.close);
  if (message.pageToken) writer.uint64Number(232, message.pageToken);
  if (message.forDelete) writer.bool(208, message.forDelete);
  if (message.lifetimes) writer.bool(168, message.lifetimes);
  if (message.cursor) writer.string(154, message.cursor);
  if (message.reverse) writer.bool(144, message.reverse);
  if (message.keysOnly) writer.bool(88, message.keysOnly);
  if (message.limit) writer.uint64Number(80, message.limit);
  if (message.end?.length) writer.bytes(74, message.end);
  if (message.start?.length) writer.bytes(66, message.start);
  if (message.prefix?.length) writer.bytes(58, message.prefix);
  if (message.revision) writer.uint64Number(48, message.revision);
  if (message.maxStalenessMs) writer.uint32(40, message.maxStalenessMs);
  if (message.consistency) writer.int32(32, message.consistency);
  if (message.keyspace) writer.string(26, message.keyspace);
}

export function decodeListRequest(bytes: Uint8Array): ListRequest {
  return readListRequest(new ProtoReader(bytes));
}

export function readListRequest(reader: ProtoReader, base: ListRequest = emptyListRequest): ListRequest {
  let keyspace = base.keyspace;
  let consistency = base.consistency;
  let maxStalenessMs = base.maxStalenessMs;
  let revision = base.revision;
  let prefix = base.prefix;
  let start = base.start;
  let end = base.end;
  let limit = base.limit;
  let keysOnly = base.keysOnly;
  let reverse = base.reverse;
  let cursor = base.cursor;
  let lifetimes = base.lifetimes;
  let forDelete = base.forDelete;
  let pageToken = base.pageToken;
  let close = base.close;
  const keys: Uint8Array[] = base === emptyListRequest ? [] : (base.keys as Uint8Array[]);
  let pageBytes = base.pageBytes;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 26: keyspace = reader.string(); break;
      case 32: consistency = reader.int32(); break;
      case 40: maxStalenessMs = reader.uint32(); break;
      case 48: revision = reader.uint64Number(); break;
      case 58: prefix = reader.bytes(); break;
      case 66: start = reader.bytes(); break;
      case 74: end = reader.bytes(); break;
      case 80: limit = reader.uint64Number(); break;
      case 88: keysOnly = reader.bool(); break;
      case 144: reverse = reader.bool(); break;
      case 154: cursor = reader.string(); break;
      case 168: lifetimes = reader.bool(); break;
      case 208: forDelete = reader.bool(); break;
      case 232: pageToken = reader.uint64Number(); break;
      case 240: close = reader.bool(); break;
      case 266: keys.push(reader.item().bytes()); break;
      case 272: pageBytes = reader.uint32(); break;
      default: reader.skip(tag);
    }
  }
  return { keyspace, consistency, maxStalenessMs, revision, prefix, start, end, limit, keysOnly, reverse, cursor, lifetimes, forDelete, pageToken, close, keys, pageBytes };
}

/**
 * A part of a list: up to 1,000 rows, or about 256 KiB. It can be empty although rows follow.
 *
 * To get the next page, repeat the request with these changes: set `revision`, `cursor` and `page_token` from this
 * page; set `start` to `next_key`, or with `reverse` set `end` to `next_key` and a zero byte; lower `limit` by `count`;
 * clear `max_staleness_ms` and `for_delete`; and use SERIALIZABLE in place of MAX_STALENESS.
 */
export interface ListPageResponse {
  /** The number of rows. */
  readonly count: number;
  /** The revision of the whole list; 0 if it has a `cursor`. */
  readonly revision: number;
  /** Only in a list of several slots of a sharded keyspace. */
  readonly cursor: string;
  /** 0 in the last page. */
  readonly pageToken: number;
  /** An encoded `Rows`. */
  readonly rows: Uint8Array;
  /** Where the list continues, also beyond its `limit`. Empty if there are no more keys. */
  readonly nextKey: Uint8Array;
  /** In the first page of a list with a `revision`: for a watch from the next revision, as in WatchResponse. */
  readonly branchId: number;
}

const emptyListPageResponse: ListPageResponse = {
  count: 0,
  revision: 0,
  cursor: '',
  pageToken: 0,
  rows: EMPTY_BYTES,
  nextKey: EMPTY_BYTES,
  branchId: 0,
};

export function encodeListPageResponse(message: Init<ListPageResponse>): Uint8Array {
  return sharedWriter.encode(message, writeListPageResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeListPageResponse(writer: ProtoWriter, message: Init<ListPageResponse>): void {
  if (message.branchId) writer.uint32(320, message.branchId);
  if (message.nextKey?.length) writer.bytes(258, message.nextKey);
  if (message.rows?.length) writer.bytes(250, message.rows);
  if (message.pageToken) writer.uint64Number(232, message.pageToken);
  if (message.cursor) writer.string(154, message.cursor);
  if (message.revision) writer.uint64Number(48, message.revision);
  if (message.count) writer.uint32(16, message.count);
}

export function decodeListPageResponse(bytes: Uint8Array): ListPageResponse {
  return readListPageResponse(new ProtoReader(bytes));
}

export function readListPageResponse(reader: ProtoReader, base: ListPageResponse = emptyListPageResponse): ListPageResponse {
  let count = base.count;
  let revision = base.revision;
  let cursor = base.cursor;
  let pageToken = base.pageToken;
  let rows = base.rows;
  let nextKey = base.nextKey;
  let branchId = base.branchId;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 16: count = reader.uint32(); break;
      case 48: revision = reader.uint64Number(); break;
      case 154: cursor = reader.string(); break;
      case 232: pageToken = reader.uint64Number(); break;
      case 250: rows = reader.bytes(); break;
      case 258: nextKey = reader.bytes(); break;
      case 320: branchId = reader.uint32(); break;
      default: reader.skip(tag);
    }
  }
  return { count, revision, cursor, pageToken, rows, nextKey, branchId };
}

export interface Rows {
  readonly rows: readonly Row[];
}

const emptyRows: Rows = {
  rows: [],
};

export function encodeRows(message: Init<Rows>): Uint8Array {
  return sharedWriter.encode(message, writeRows);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeRows(writer: ProtoWriter, message: Init<Rows>): void {
  if (message.rows) writer.messages(18, message.rows, writeRow);
}

export function decodeRows(bytes: Uint8Array): Rows {
  return readRows(new ProtoReader(bytes));
}

export function readRows(reader: ProtoReader, base: Rows = emptyRows): Rows {
  const rows: Row[] = base === emptyRows ? [] : (base.rows as Row[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 18: rows.push(reader.item().message(readRow)); break;
      default: reader.skip(tag);
    }
  }
  return { rows };
}

/** A key of a page. Nodes send its stored bytes, so the first six fields have the numbers of etcd's KeyValue. */
export interface Row {
  readonly key: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly value: Uint8Array;
  /** May be 0 although the key has a lease; use `has_lease`. */
  readonly lease: bigint;
  /** Only with `keys`, as in GetResponse. */
  readonly ttlMs: number;
  /** Only with `lifetimes`, as in GetResponse. */
  readonly expiresAtMs: number;
  readonly hasLease: boolean;
}

const emptyRow: Row = {
  key: EMPTY_BYTES,
  createRevision: 0,
  modRevision: 0,
  version: 0,
  value: EMPTY_BYTES,
  lease: 0n,
  ttlMs: 0,
  expiresAtMs: 0,
  hasLease: false,
};

export function encodeRow(message: Init<Row>): Uint8Array {
  return sharedWriter.encode(message, writeRow);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeRow(writer: ProtoWriter, message: Init<Row>): void {
  if (message.hasLease) writer.bool(184, message.hasLease);
  if (message.expiresAtMs) writer.uint64Number(176, message.expiresAtMs);
  if (message.ttlMs) writer.uint64Number(96, message.ttlMs);
  if (message.lease) writer.uint64(48, message.lease);
  if (message.value?.length) writer.bytes(42, message.value);
  if (message.version) writer.uint64Number(32, message.version);
  if (message.modRevision) writer.uint64Number(24, message.modRevision);
  if (message.createRevision) writer.uint64Number(16, message.createRevision);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeRow(bytes: Uint8Array): Row {
  return readRow(new ProtoReader(bytes));
}

export function readRow(reader: ProtoReader, base: Row = emptyRow): Row {
  let key = base.key;
  let createRevision = base.createRevision;
  let modRevision = base.modRevision;
  let version = base.version;
  let value = base.value;
  let lease = base.lease;
  let ttlMs = base.ttlMs;
  let expiresAtMs = base.expiresAtMs;
  let hasLease = base.hasLease;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 16: createRevision = reader.uint64Number(); break;
      case 24: modRevision = reader.uint64Number(); break;
      case 32: version = reader.uint64Number(); break;
      case 42: value = reader.bytes(); break;
      case 48: lease = reader.uint64(); break;
      case 96: ttlMs = reader.uint64Number(); break;
      case 176: expiresAtMs = reader.uint64Number(); break;
      case 184: hasLease = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { key, createRevision, modRevision, version, value, lease, ttlMs, expiresAtMs, hasLease };
}

/** Counts the keys that begin with `prefix` and are in [start, end). The fields are those of ListRequest. */
export interface CountRequest {
  readonly keyspace: string;
  readonly consistency: number;
  readonly maxStalenessMs: number;
  readonly revision: number;
  readonly prefix: Uint8Array;
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  /**
   * Only in this message: leaves out the keys that have a "/" after `prefix`. The server then has to look at each key
   * that it counts.
   */
  readonly shallow: boolean;
}

const emptyCountRequest: CountRequest = {
  keyspace: '',
  consistency: 0,
  maxStalenessMs: 0,
  revision: 0,
  prefix: EMPTY_BYTES,
  start: EMPTY_BYTES,
  end: EMPTY_BYTES,
  shallow: false,
};

export function encodeCountRequest(message: Init<CountRequest>): Uint8Array {
  return sharedWriter.encode(message, writeCountRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeCountRequest(writer: ProtoWriter, message: Init<CountRequest>): void {
  if (message.shallow) writer.bool(160, message.shallow);
  if (message.end?.length) writer.bytes(74, message.end);
  if (message.start?.length) writer.bytes(66, message.start);
  if (message.prefix?.length) writer.bytes(58, message.prefix);
  if (message.revision) writer.uint64Number(48, message.revision);
  if (message.maxStalenessMs) writer.uint32(40, message.maxStalenessMs);
  if (message.consistency) writer.int32(32, message.consistency);
  if (message.keyspace) writer.string(26, message.keyspace);
}

export function decodeCountRequest(bytes: Uint8Array): CountRequest {
  return readCountRequest(new ProtoReader(bytes));
}

export function readCountRequest(reader: ProtoReader, base: CountRequest = emptyCountRequest): CountRequest {
  let keyspace = base.keyspace;
  let consistency = base.consistency;
  let maxStalenessMs = base.maxStalenessMs;
  let revision = base.revision;
  let prefix = base.prefix;
  let start = base.start;
  let end = base.end;
  let shallow = base.shallow;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 26: keyspace = reader.string(); break;
      case 32: consistency = reader.int32(); break;
      case 40: maxStalenessMs = reader.uint32(); break;
      case 48: revision = reader.uint64Number(); break;
      case 58: prefix = reader.bytes(); break;
      case 66: start = reader.bytes(); break;
      case 74: end = reader.bytes(); break;
      case 160: shallow = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { keyspace, consistency, maxStalenessMs, revision, prefix, start, end, shallow };
}

export interface CountResponse {
  readonly count: number;
  /** The revision that was read. */
  readonly revision: number;
}

const emptyCountResponse: CountResponse = {
  count: 0,
  revision: 0,
};

export function encodeCountResponse(message: Init<CountResponse>): Uint8Array {
  return sharedWriter.encode(message, writeCountResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeCountResponse(writer: ProtoWriter, message: Init<CountResponse>): void {
  if (message.revision) writer.uint64Number(48, message.revision);
  if (message.count) writer.uint64Number(16, message.count);
}

export function decodeCountResponse(bytes: Uint8Array): CountResponse {
  return readCountResponse(new ProtoReader(bytes));
}

export function readCountResponse(reader: ProtoReader, base: CountResponse = emptyCountResponse): CountResponse {
  let count = base.count;
  let revision = base.revision;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 16: count = reader.uint64Number(); break;
      case 48: revision = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { count, revision };
}
