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
};

export function encodeGetResponse(message: Init<GetResponse>): Uint8Array {
  return sharedWriter.encode(message, writeGetResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeGetResponse(writer: ProtoWriter, message: Init<GetResponse>): void {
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
      default: reader.skip(tag);
    }
  }
  return { key, value, createRevision, modRevision, version, revision, more, ttlMs, expiresAtMs, hasLease };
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
};

export function encodeListRequest(message: Init<ListRequest>): Uint8Array {
  return sharedWriter.encode(message, writeListRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeListRequest(writer: ProtoWriter, message: Init<ListRequest>): void {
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
      default: reader.skip(tag);
    }
  }
  return { keyspace, consistency, maxStalenessMs, revision, prefix, start, end, limit, keysOnly, reverse, cursor, lifetimes, forDelete };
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
