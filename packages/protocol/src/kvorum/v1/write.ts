// Generated from kvorum/v1/write.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../../wire/proto-writer.js';

export interface SetRequest {
  /** 1 to 65,536 bytes. The whole request can have at most 1.5 MiB. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** Empty means `default`. A keyspace that does not exist is NOT_FOUND. */
  readonly keyspace: string;
  /** Write only if this is the key's mod_revision; 0 means no condition. FAILED_PRECONDITION has the actual one. */
  readonly ifModRevision: number;
  /** Write only if the key does not exist. Can't be combined with `if_mod_revision`. */
  readonly ifAbsent: boolean;
  /** The session's id, from OpenSession. */
  readonly session: number;
  /** Numbers the session's writes from 1. */
  readonly sequence: number;
  /** The lowest sequence without a known result. The server deletes the results below it. */
  readonly firstUnacknowledged: number;
  /** The key expires after this time, at most 100 years; 0 means never. A Set without it makes the key permanent. */
  readonly ttlMs: number;
  /** Keep the key's current time to live or lease. Can't be combined with `ttl_ms` or `lease`. */
  readonly keepTtl: boolean;
  /** The key is deleted with this lease; 0 means none. NOT_FOUND if it has ended. Can't be combined with `ttl_ms`. */
  readonly lease: bigint;
  /** The sequences of earlier writes that must go first. */
  readonly after: readonly number[];
}

const emptySetRequest: SetRequest = {
  key: EMPTY_BYTES,
  value: EMPTY_BYTES,
  keyspace: '',
  ifModRevision: 0,
  ifAbsent: false,
  session: 0,
  sequence: 0,
  firstUnacknowledged: 0,
  ttlMs: 0,
  keepTtl: false,
  lease: 0n,
  after: [],
};

export function encodeSetRequest(message: Init<SetRequest>): Uint8Array {
  return sharedWriter.encode(message, writeSetRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeSetRequest(writer: ProtoWriter, message: Init<SetRequest>): void {
  if (message.after) writer.packed(146, message.after);
  if (message.lease) writer.uint64(112, message.lease);
  if (message.keepTtl) writer.bool(104, message.keepTtl);
  if (message.ttlMs) writer.uint64Number(96, message.ttlMs);
  if (message.firstUnacknowledged) writer.uint64Number(72, message.firstUnacknowledged);
  if (message.sequence) writer.uint64Number(64, message.sequence);
  if (message.session) writer.uint64Number(56, message.session);
  if (message.ifAbsent) writer.bool(40, message.ifAbsent);
  if (message.ifModRevision) writer.uint64Number(32, message.ifModRevision);
  if (message.keyspace) writer.string(26, message.keyspace);
  if (message.value?.length) writer.bytes(18, message.value);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeSetRequest(bytes: Uint8Array): SetRequest {
  return readSetRequest(new ProtoReader(bytes));
}

export function readSetRequest(reader: ProtoReader, base: SetRequest = emptySetRequest): SetRequest {
  let key = base.key;
  let value = base.value;
  let keyspace = base.keyspace;
  let ifModRevision = base.ifModRevision;
  let ifAbsent = base.ifAbsent;
  let session = base.session;
  let sequence = base.sequence;
  let firstUnacknowledged = base.firstUnacknowledged;
  let ttlMs = base.ttlMs;
  let keepTtl = base.keepTtl;
  let lease = base.lease;
  const after: number[] = base === emptySetRequest ? [] : (base.after as number[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 18: value = reader.bytes(); break;
      case 26: keyspace = reader.string(); break;
      case 32: ifModRevision = reader.uint64Number(); break;
      case 40: ifAbsent = reader.bool(); break;
      case 56: session = reader.uint64Number(); break;
      case 64: sequence = reader.uint64Number(); break;
      case 72: firstUnacknowledged = reader.uint64Number(); break;
      case 96: ttlMs = reader.uint64Number(); break;
      case 104: keepTtl = reader.bool(); break;
      case 112: lease = reader.uint64(); break;
      case 144: after.push(reader.item().uint64Number()); break;
      case 146: for (const outer = reader.open(); ; ) {
        if (reader.at >= reader.end) {
          reader.close(outer);
          break;
        }
        after.push(reader.item().uint64Number());
      }
      break;
      default: reader.skip(tag);
    }
  }
  return { key, value, keyspace, ifModRevision, ifAbsent, session, sequence, firstUnacknowledged, ttlMs, keepTtl, lease, after };
}

export interface SetResponse {
  /** Always true. Errors have a gRPC status. */
  readonly ok: boolean;
  /** The revision that created the key. */
  readonly createRevision: number;
  /** The number of writes to the key since it was created, including this one. */
  readonly version: number;
  /** The revision of the write, and the key's new mod_revision. */
  readonly revision: number;
}

const emptySetResponse: SetResponse = {
  ok: false,
  createRevision: 0,
  version: 0,
  revision: 0,
};

export function encodeSetResponse(message: Init<SetResponse>): Uint8Array {
  return sharedWriter.encode(message, writeSetResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeSetResponse(writer: ProtoWriter, message: Init<SetResponse>): void {
  if (message.revision) writer.uint64Number(48, message.revision);
  if (message.version) writer.uint64Number(40, message.version);
  if (message.createRevision) writer.uint64Number(24, message.createRevision);
  if (message.ok) writer.bool(8, message.ok);
}

export function decodeSetResponse(bytes: Uint8Array): SetResponse {
  return readSetResponse(new ProtoReader(bytes));
}

export function readSetResponse(reader: ProtoReader, base: SetResponse = emptySetResponse): SetResponse {
  let ok = base.ok;
  let createRevision = base.createRevision;
  let version = base.version;
  let revision = base.revision;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: ok = reader.bool(); break;
      case 24: createRevision = reader.uint64Number(); break;
      case 40: version = reader.uint64Number(); break;
      case 48: revision = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { ok, createRevision, version, revision };
}

export interface DeleteRequest {
  /** 1 to 65,536 bytes. */
  readonly key: Uint8Array;
  /** Empty means `default`. A keyspace that does not exist is NOT_FOUND. */
  readonly keyspace: string;
  /** Delete only if this is the key's mod_revision; 0 means no condition. FAILED_PRECONDITION has the actual one. */
  readonly ifModRevision: number;
  /**
   * Deletes nothing, and fails if the key exists: a check that is ordered with the writes. Can't be combined with
   * `if_mod_revision`.
   */
  readonly ifAbsent: boolean;
  /** The session's id, from OpenSession. */
  readonly session: number;
  /** Numbers the session's writes from 1. */
  readonly sequence: number;
  /** The lowest sequence without a known result. The server deletes the results below it. */
  readonly firstUnacknowledged: number;
  /** The sequences of earlier writes that must go first. */
  readonly after: readonly number[];
}

const emptyDeleteRequest: DeleteRequest = {
  key: EMPTY_BYTES,
  keyspace: '',
  ifModRevision: 0,
  ifAbsent: false,
  session: 0,
  sequence: 0,
  firstUnacknowledged: 0,
  after: [],
};

export function encodeDeleteRequest(message: Init<DeleteRequest>): Uint8Array {
  return sharedWriter.encode(message, writeDeleteRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeDeleteRequest(writer: ProtoWriter, message: Init<DeleteRequest>): void {
  if (message.after) writer.packed(146, message.after);
  if (message.firstUnacknowledged) writer.uint64Number(72, message.firstUnacknowledged);
  if (message.sequence) writer.uint64Number(64, message.sequence);
  if (message.session) writer.uint64Number(56, message.session);
  if (message.ifAbsent) writer.bool(40, message.ifAbsent);
  if (message.ifModRevision) writer.uint64Number(32, message.ifModRevision);
  if (message.keyspace) writer.string(26, message.keyspace);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeDeleteRequest(bytes: Uint8Array): DeleteRequest {
  return readDeleteRequest(new ProtoReader(bytes));
}

export function readDeleteRequest(reader: ProtoReader, base: DeleteRequest = emptyDeleteRequest): DeleteRequest {
  let key = base.key;
  let keyspace = base.keyspace;
  let ifModRevision = base.ifModRevision;
  let ifAbsent = base.ifAbsent;
  let session = base.session;
  let sequence = base.sequence;
  let firstUnacknowledged = base.firstUnacknowledged;
  const after: number[] = base === emptyDeleteRequest ? [] : (base.after as number[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 26: keyspace = reader.string(); break;
      case 32: ifModRevision = reader.uint64Number(); break;
      case 40: ifAbsent = reader.bool(); break;
      case 56: session = reader.uint64Number(); break;
      case 64: sequence = reader.uint64Number(); break;
      case 72: firstUnacknowledged = reader.uint64Number(); break;
      case 144: after.push(reader.item().uint64Number()); break;
      case 146: for (const outer = reader.open(); ; ) {
        if (reader.at >= reader.end) {
          reader.close(outer);
          break;
        }
        after.push(reader.item().uint64Number());
      }
      break;
      default: reader.skip(tag);
    }
  }
  return { key, keyspace, ifModRevision, ifAbsent, session, sequence, firstUnacknowledged, after };
}

export interface DeleteResponse {
  /** Always true. Errors have a gRPC status. */
  readonly ok: boolean;
  /** The number of deleted keys: 1, or 0 if the key did not exist. */
  readonly deleted: number;
  /** The revision of the deletion, or the newest one if nothing was deleted. */
  readonly revision: number;
}

const emptyDeleteResponse: DeleteResponse = {
  ok: false,
  deleted: 0,
  revision: 0,
};

export function encodeDeleteResponse(message: Init<DeleteResponse>): Uint8Array {
  return sharedWriter.encode(message, writeDeleteResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeDeleteResponse(writer: ProtoWriter, message: Init<DeleteResponse>): void {
  if (message.revision) writer.uint64Number(48, message.revision);
  if (message.deleted) writer.uint64Number(16, message.deleted);
  if (message.ok) writer.bool(8, message.ok);
}

export function decodeDeleteResponse(bytes: Uint8Array): DeleteResponse {
  return readDeleteResponse(new ProtoReader(bytes));
}

export function readDeleteResponse(reader: ProtoReader, base: DeleteResponse = emptyDeleteResponse): DeleteResponse {
  let ok = base.ok;
  let deleted = base.deleted;
  let revision = base.revision;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: ok = reader.bool(); break;
      case 16: deleted = reader.uint64Number(); break;
      case 48: revision = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { ok, deleted, revision };
}

/**
 * Adds to an integer that is stored in decimal digits. A missing key counts as 0. The key keeps its time to live or
 * lease.
 */
export interface IncrementRequest {
  /** 1 to 65,536 bytes. */
  readonly key: Uint8Array;
  /** Empty means `default`. A keyspace that does not exist is NOT_FOUND. */
  readonly keyspace: string;
  /** The session's id, from OpenSession. */
  readonly session: number;
  /** Numbers the session's writes from 1. */
  readonly sequence: number;
  /** The lowest sequence without a known result. The server deletes the results below it. */
  readonly firstUnacknowledged: number;
  /** What to add; 0 means 1. */
  readonly by: number;
  /** If the key is new, it expires after this time; 0 means never. */
  readonly ttlMs: number;
  readonly min: number | undefined;
  readonly max: number | undefined;
  /** The sequences of earlier writes that must go first. */
  readonly after: readonly number[];
}

const emptyIncrementRequest: IncrementRequest = {
  key: EMPTY_BYTES,
  keyspace: '',
  session: 0,
  sequence: 0,
  firstUnacknowledged: 0,
  by: 0,
  ttlMs: 0,
  min: undefined,
  max: undefined,
  after: [],
};

export function encodeIncrementRequest(message: Init<IncrementRequest>): Uint8Array {
  return sharedWriter.encode(message, writeIncrementRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeIncrementRequest(writer: ProtoWriter, message: Init<IncrementRequest>): void {
  if (message.after) writer.packed(146, message.after);
  if (message.max !== undefined) writer.int64Number(128, message.max);
  if (message.min !== undefined) writer.int64Number(120, message.min);
  if (message.ttlMs) writer.uint64Number(96, message.ttlMs);
  if (message.by) writer.int64Number(80, message.by);
  if (message.firstUnacknowledged) writer.uint64Number(72, message.firstUnacknowledged);
  if (message.sequence) writer.uint64Number(64, message.sequence);
  if (message.session) writer.uint64Number(56, message.session);
  if (message.keyspace) writer.string(26, message.keyspace);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeIncrementRequest(bytes: Uint8Array): IncrementRequest {
  return readIncrementRequest(new ProtoReader(bytes));
}

export function readIncrementRequest(reader: ProtoReader, base: IncrementRequest = emptyIncrementRequest): IncrementRequest {
  let key = base.key;
  let keyspace = base.keyspace;
  let session = base.session;
  let sequence = base.sequence;
  let firstUnacknowledged = base.firstUnacknowledged;
  let by = base.by;
  let ttlMs = base.ttlMs;
  let min: number | undefined = base.min;
  let max: number | undefined = base.max;
  const after: number[] = base === emptyIncrementRequest ? [] : (base.after as number[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 26: keyspace = reader.string(); break;
      case 56: session = reader.uint64Number(); break;
      case 64: sequence = reader.uint64Number(); break;
      case 72: firstUnacknowledged = reader.uint64Number(); break;
      case 80: by = reader.int64Number(); break;
      case 96: ttlMs = reader.uint64Number(); break;
      case 120: min = reader.int64Number(); break;
      case 128: max = reader.int64Number(); break;
      case 144: after.push(reader.item().uint64Number()); break;
      case 146: for (const outer = reader.open(); ; ) {
        if (reader.at >= reader.end) {
          reader.close(outer);
          break;
        }
        after.push(reader.item().uint64Number());
      }
      break;
      default: reader.skip(tag);
    }
  }
  return { key, keyspace, session, sequence, firstUnacknowledged, by, ttlMs, min, max, after };
}

/**
 * An increment in a transaction; the fields are those of IncrementRequest. If the key's value is not an integer
 * (`NOT_A_NUMBER`) or the result would be outside the bounds (`OUT_OF_BOUNDS`), the call fails, and nothing of the
 * transaction is written. Needs feature level 4.
 */
export interface TxnIncrement {
  readonly key: Uint8Array;
  readonly by: number;
  readonly ttlMs: number;
  readonly min: number | undefined;
  readonly max: number | undefined;
}

const emptyTxnIncrement: TxnIncrement = {
  key: EMPTY_BYTES,
  by: 0,
  ttlMs: 0,
  min: undefined,
  max: undefined,
};

export function encodeTxnIncrement(message: Init<TxnIncrement>): Uint8Array {
  return sharedWriter.encode(message, writeTxnIncrement);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeTxnIncrement(writer: ProtoWriter, message: Init<TxnIncrement>): void {
  if (message.max !== undefined) writer.int64Number(128, message.max);
  if (message.min !== undefined) writer.int64Number(120, message.min);
  if (message.ttlMs) writer.uint64Number(96, message.ttlMs);
  if (message.by) writer.int64Number(80, message.by);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeTxnIncrement(bytes: Uint8Array): TxnIncrement {
  return readTxnIncrement(new ProtoReader(bytes));
}

export function readTxnIncrement(reader: ProtoReader, base: TxnIncrement = emptyTxnIncrement): TxnIncrement {
  let key = base.key;
  let by = base.by;
  let ttlMs = base.ttlMs;
  let min: number | undefined = base.min;
  let max: number | undefined = base.max;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 80: by = reader.int64Number(); break;
      case 96: ttlMs = reader.uint64Number(); break;
      case 120: min = reader.int64Number(); break;
      case 128: max = reader.int64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { key, by, ttlMs, min, max };
}

export interface IncrementResponse {
  /** The new number. */
  readonly value: number;
  readonly revision: number;
}

const emptyIncrementResponse: IncrementResponse = {
  value: 0,
  revision: 0,
};

export function encodeIncrementResponse(message: Init<IncrementResponse>): Uint8Array {
  return sharedWriter.encode(message, writeIncrementResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeIncrementResponse(writer: ProtoWriter, message: Init<IncrementResponse>): void {
  if (message.revision) writer.uint64Number(48, message.revision);
  if (message.value) writer.int64Number(16, message.value);
}

export function decodeIncrementResponse(bytes: Uint8Array): IncrementResponse {
  return readIncrementResponse(new ProtoReader(bytes));
}

export function readIncrementResponse(reader: ProtoReader, base: IncrementResponse = emptyIncrementResponse): IncrementResponse {
  let value = base.value;
  let revision = base.revision;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 16: value = reader.int64Number(); break;
      case 48: revision = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { value, revision };
}

/**
 * Sets or removes the time to live of a key. The key keeps its value and create_revision, and gets a new version, as
 * with a Set. FAILED_PRECONDITION (`KEY_HAS_LEASE`) if it has a lease.
 */
export interface ExpireRequest {
  /** 1 to 65,536 bytes. */
  readonly key: Uint8Array;
  /** Empty means `default`. A keyspace that does not exist is NOT_FOUND. */
  readonly keyspace: string;
  /** The session's id, from OpenSession. */
  readonly session: number;
  /** Numbers the session's writes from 1. */
  readonly sequence: number;
  /** The lowest sequence without a known result. The server deletes the results below it. */
  readonly firstUnacknowledged: number;
  /** The key expires after this time from now: 1 ms to 100 years. Set either this or `never`. */
  readonly ttlMs: number;
  /** The key no longer expires. */
  readonly never: boolean;
  /** The sequences of earlier writes that must go first. */
  readonly after: readonly number[];
}

const emptyExpireRequest: ExpireRequest = {
  key: EMPTY_BYTES,
  keyspace: '',
  session: 0,
  sequence: 0,
  firstUnacknowledged: 0,
  ttlMs: 0,
  never: false,
  after: [],
};

export function encodeExpireRequest(message: Init<ExpireRequest>): Uint8Array {
  return sharedWriter.encode(message, writeExpireRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeExpireRequest(writer: ProtoWriter, message: Init<ExpireRequest>): void {
  if (message.after) writer.packed(146, message.after);
  if (message.never) writer.bool(136, message.never);
  if (message.ttlMs) writer.uint64Number(96, message.ttlMs);
  if (message.firstUnacknowledged) writer.uint64Number(72, message.firstUnacknowledged);
  if (message.sequence) writer.uint64Number(64, message.sequence);
  if (message.session) writer.uint64Number(56, message.session);
  if (message.keyspace) writer.string(26, message.keyspace);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeExpireRequest(bytes: Uint8Array): ExpireRequest {
  return readExpireRequest(new ProtoReader(bytes));
}

export function readExpireRequest(reader: ProtoReader, base: ExpireRequest = emptyExpireRequest): ExpireRequest {
  let key = base.key;
  let keyspace = base.keyspace;
  let session = base.session;
  let sequence = base.sequence;
  let firstUnacknowledged = base.firstUnacknowledged;
  let ttlMs = base.ttlMs;
  let never = base.never;
  const after: number[] = base === emptyExpireRequest ? [] : (base.after as number[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 26: keyspace = reader.string(); break;
      case 56: session = reader.uint64Number(); break;
      case 64: sequence = reader.uint64Number(); break;
      case 72: firstUnacknowledged = reader.uint64Number(); break;
      case 96: ttlMs = reader.uint64Number(); break;
      case 136: never = reader.bool(); break;
      case 144: after.push(reader.item().uint64Number()); break;
      case 146: for (const outer = reader.open(); ; ) {
        if (reader.at >= reader.end) {
          reader.close(outer);
          break;
        }
        after.push(reader.item().uint64Number());
      }
      break;
      default: reader.skip(tag);
    }
  }
  return { key, keyspace, session, sequence, firstUnacknowledged, ttlMs, never, after };
}

export interface ExpireResponse {
  /** False if the key does not exist or has expired. It is not created. */
  readonly existed: boolean;
  /** The key's new mod_revision, or the newest revision if the key did not exist. */
  readonly revision: number;
}

const emptyExpireResponse: ExpireResponse = {
  existed: false,
  revision: 0,
};

export function encodeExpireResponse(message: Init<ExpireResponse>): Uint8Array {
  return sharedWriter.encode(message, writeExpireResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeExpireResponse(writer: ProtoWriter, message: Init<ExpireResponse>): void {
  if (message.revision) writer.uint64Number(48, message.revision);
  if (message.existed) writer.bool(16, message.existed);
}

export function decodeExpireResponse(bytes: Uint8Array): ExpireResponse {
  return readExpireResponse(new ProtoReader(bytes));
}

export function readExpireResponse(reader: ProtoReader, base: ExpireResponse = emptyExpireResponse): ExpireResponse {
  let existed = base.existed;
  let revision = base.revision;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 16: existed = reader.bool(); break;
      case 48: revision = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { existed, revision };
}
