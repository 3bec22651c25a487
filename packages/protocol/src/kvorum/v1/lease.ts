// Generated from kvorum/v1/lease.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../../wire/proto-writer.js';

export interface GrantLeaseRequest {
  /**
   * In a sharded keyspace, the lease holds only keys with the slot of this key, which need not exist. The slot is the
   * low 14 bits of the lease's id, so either this or `lease` is required there.
   */
  readonly key: Uint8Array;
  /** Empty means `default`. A lease belongs to one keyspace. */
  readonly keyspace: string;
  /** How long the lease lives without a keep-alive; at least 1. */
  readonly ttlMs: number;
  /** The requested id; 0 means any free one. FAILED_PRECONDITION with code LEASE_EXISTS if it is in use. */
  readonly lease: bigint;
}

const emptyGrantLeaseRequest: GrantLeaseRequest = {
  key: EMPTY_BYTES,
  keyspace: '',
  ttlMs: 0,
  lease: 0n,
};

export function encodeGrantLeaseRequest(message: Init<GrantLeaseRequest>): Uint8Array {
  return sharedWriter.encode(message, writeGrantLeaseRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeGrantLeaseRequest(writer: ProtoWriter, message: Init<GrantLeaseRequest>): void {
  if (message.lease) writer.uint64(112, message.lease);
  if (message.ttlMs) writer.uint64Number(96, message.ttlMs);
  if (message.keyspace) writer.string(26, message.keyspace);
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeGrantLeaseRequest(bytes: Uint8Array): GrantLeaseRequest {
  return readGrantLeaseRequest(new ProtoReader(bytes));
}

export function readGrantLeaseRequest(reader: ProtoReader, base: GrantLeaseRequest = emptyGrantLeaseRequest): GrantLeaseRequest {
  let key = base.key;
  let keyspace = base.keyspace;
  let ttlMs = base.ttlMs;
  let lease = base.lease;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      case 26: keyspace = reader.string(); break;
      case 96: ttlMs = reader.uint64Number(); break;
      case 112: lease = reader.uint64(); break;
      default: reader.skip(tag);
    }
  }
  return { key, keyspace, ttlMs, lease };
}

export interface GrantLeaseResponse {
  readonly ttlMs: number;
  readonly lease: bigint;
}

const emptyGrantLeaseResponse: GrantLeaseResponse = {
  ttlMs: 0,
  lease: 0n,
};

export function encodeGrantLeaseResponse(message: Init<GrantLeaseResponse>): Uint8Array {
  return sharedWriter.encode(message, writeGrantLeaseResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeGrantLeaseResponse(writer: ProtoWriter, message: Init<GrantLeaseResponse>): void {
  if (message.lease) writer.uint64(112, message.lease);
  if (message.ttlMs) writer.uint64Number(96, message.ttlMs);
}

export function decodeGrantLeaseResponse(bytes: Uint8Array): GrantLeaseResponse {
  return readGrantLeaseResponse(new ProtoReader(bytes));
}

export function readGrantLeaseResponse(reader: ProtoReader, base: GrantLeaseResponse = emptyGrantLeaseResponse): GrantLeaseResponse {
  let ttlMs = base.ttlMs;
  let lease = base.lease;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 96: ttlMs = reader.uint64Number(); break;
      case 112: lease = reader.uint64(); break;
      default: reader.skip(tag);
    }
  }
  return { ttlMs, lease };
}

export interface KeepAliveLeaseRequest {
  readonly keyspace: string;
  /** NOT_FOUND if the lease has ended. */
  readonly lease: bigint;
}

const emptyKeepAliveLeaseRequest: KeepAliveLeaseRequest = {
  keyspace: '',
  lease: 0n,
};

export function encodeKeepAliveLeaseRequest(message: Init<KeepAliveLeaseRequest>): Uint8Array {
  return sharedWriter.encode(message, writeKeepAliveLeaseRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeKeepAliveLeaseRequest(writer: ProtoWriter, message: Init<KeepAliveLeaseRequest>): void {
  if (message.lease) writer.uint64(112, message.lease);
  if (message.keyspace) writer.string(26, message.keyspace);
}

export function decodeKeepAliveLeaseRequest(bytes: Uint8Array): KeepAliveLeaseRequest {
  return readKeepAliveLeaseRequest(new ProtoReader(bytes));
}

export function readKeepAliveLeaseRequest(reader: ProtoReader, base: KeepAliveLeaseRequest = emptyKeepAliveLeaseRequest): KeepAliveLeaseRequest {
  let keyspace = base.keyspace;
  let lease = base.lease;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 26: keyspace = reader.string(); break;
      case 112: lease = reader.uint64(); break;
      default: reader.skip(tag);
    }
  }
  return { keyspace, lease };
}

export interface KeepAliveLeaseResponse {
  /** The lease expires after this time. */
  readonly ttlMs: number;
}

const emptyKeepAliveLeaseResponse: KeepAliveLeaseResponse = {
  ttlMs: 0,
};

export function encodeKeepAliveLeaseResponse(message: Init<KeepAliveLeaseResponse>): Uint8Array {
  return sharedWriter.encode(message, writeKeepAliveLeaseResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeKeepAliveLeaseResponse(writer: ProtoWriter, message: Init<KeepAliveLeaseResponse>): void {
  if (message.ttlMs) writer.uint64Number(96, message.ttlMs);
}

export function decodeKeepAliveLeaseResponse(bytes: Uint8Array): KeepAliveLeaseResponse {
  return readKeepAliveLeaseResponse(new ProtoReader(bytes));
}

export function readKeepAliveLeaseResponse(reader: ProtoReader, base: KeepAliveLeaseResponse = emptyKeepAliveLeaseResponse): KeepAliveLeaseResponse {
  let ttlMs = base.ttlMs;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 96: ttlMs = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { ttlMs };
}

export interface RevokeLeaseRequest {
  readonly keyspace: string;
  /** NOT_FOUND if the lease has ended. */
  readonly lease: bigint;
}

const emptyRevokeLeaseRequest: RevokeLeaseRequest = {
  keyspace: '',
  lease: 0n,
};

export function encodeRevokeLeaseRequest(message: Init<RevokeLeaseRequest>): Uint8Array {
  return sharedWriter.encode(message, writeRevokeLeaseRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeRevokeLeaseRequest(writer: ProtoWriter, message: Init<RevokeLeaseRequest>): void {
  if (message.lease) writer.uint64(112, message.lease);
  if (message.keyspace) writer.string(26, message.keyspace);
}

export function decodeRevokeLeaseRequest(bytes: Uint8Array): RevokeLeaseRequest {
  return readRevokeLeaseRequest(new ProtoReader(bytes));
}

export function readRevokeLeaseRequest(reader: ProtoReader, base: RevokeLeaseRequest = emptyRevokeLeaseRequest): RevokeLeaseRequest {
  let keyspace = base.keyspace;
  let lease = base.lease;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 26: keyspace = reader.string(); break;
      case 112: lease = reader.uint64(); break;
      default: reader.skip(tag);
    }
  }
  return { keyspace, lease };
}

export interface RevokeLeaseResponse {
  /** The number of deleted keys. */
  readonly deleted: number;
  /** The revision of the deletion, or the newest one if there were no keys. */
  readonly revision: number;
}

const emptyRevokeLeaseResponse: RevokeLeaseResponse = {
  deleted: 0,
  revision: 0,
};

export function encodeRevokeLeaseResponse(message: Init<RevokeLeaseResponse>): Uint8Array {
  return sharedWriter.encode(message, writeRevokeLeaseResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeRevokeLeaseResponse(writer: ProtoWriter, message: Init<RevokeLeaseResponse>): void {
  if (message.revision) writer.uint64Number(48, message.revision);
  if (message.deleted) writer.uint64Number(16, message.deleted);
}

export function decodeRevokeLeaseResponse(bytes: Uint8Array): RevokeLeaseResponse {
  return readRevokeLeaseResponse(new ProtoReader(bytes));
}

export function readRevokeLeaseResponse(reader: ProtoReader, base: RevokeLeaseResponse = emptyRevokeLeaseResponse): RevokeLeaseResponse {
  let deleted = base.deleted;
  let revision = base.revision;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 16: deleted = reader.uint64Number(); break;
      case 48: revision = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { deleted, revision };
}

export interface GetLeaseRequest {
  readonly keyspace: string;
  /** The first key to return. To continue after a key, add a zero byte to it. */
  readonly start: Uint8Array;
  /** The maximum number of keys; the answer also ends after about 1 MiB. 0 means all keys, which fails above 64 MiB. */
  readonly limit: number;
  /** NOT_FOUND if the lease has ended. */
  readonly lease: bigint;
  /** Whether to return its keys. */
  readonly keys: boolean;
}

const emptyGetLeaseRequest: GetLeaseRequest = {
  keyspace: '',
  start: EMPTY_BYTES,
  limit: 0,
  lease: 0n,
  keys: false,
};

export function encodeGetLeaseRequest(message: Init<GetLeaseRequest>): Uint8Array {
  return sharedWriter.encode(message, writeGetLeaseRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeGetLeaseRequest(writer: ProtoWriter, message: Init<GetLeaseRequest>): void {
  if (message.keys) writer.bool(120, message.keys);
  if (message.lease) writer.uint64(112, message.lease);
  if (message.limit) writer.uint64Number(80, message.limit);
  if (message.start?.length) writer.bytes(66, message.start);
  if (message.keyspace) writer.string(26, message.keyspace);
}

export function decodeGetLeaseRequest(bytes: Uint8Array): GetLeaseRequest {
  return readGetLeaseRequest(new ProtoReader(bytes));
}

export function readGetLeaseRequest(reader: ProtoReader, base: GetLeaseRequest = emptyGetLeaseRequest): GetLeaseRequest {
  let keyspace = base.keyspace;
  let start = base.start;
  let limit = base.limit;
  let lease = base.lease;
  let keys = base.keys;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 26: keyspace = reader.string(); break;
      case 66: start = reader.bytes(); break;
      case 80: limit = reader.uint64Number(); break;
      case 112: lease = reader.uint64(); break;
      case 120: keys = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { keyspace, start, limit, lease, keys };
}

export interface GetLeaseResponse {
  /** The limit has left out keys. */
  readonly more: boolean;
  /** The time to live that was granted. */
  readonly ttlMs: number;
  readonly lease: bigint;
  /** In order. */
  readonly keys: readonly LeaseKey[];
  /** The remaining time. */
  readonly remainingMs: number;
  /** The name of the user who created it; empty while rights are off. */
  readonly owner: string;
}

const emptyGetLeaseResponse: GetLeaseResponse = {
  more: false,
  ttlMs: 0,
  lease: 0n,
  keys: [],
  remainingMs: 0,
  owner: '',
};

export function encodeGetLeaseResponse(message: Init<GetLeaseResponse>): Uint8Array {
  return sharedWriter.encode(message, writeGetLeaseResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeGetLeaseResponse(writer: ProtoWriter, message: Init<GetLeaseResponse>): void {
  if (message.owner) writer.string(194, message.owner);
  if (message.remainingMs) writer.uint64Number(128, message.remainingMs);
  if (message.keys) writer.messages(122, message.keys, writeLeaseKey);
  if (message.lease) writer.uint64(112, message.lease);
  if (message.ttlMs) writer.uint64Number(96, message.ttlMs);
  if (message.more) writer.bool(56, message.more);
}

export function decodeGetLeaseResponse(bytes: Uint8Array): GetLeaseResponse {
  return readGetLeaseResponse(new ProtoReader(bytes));
}

export function readGetLeaseResponse(reader: ProtoReader, base: GetLeaseResponse = emptyGetLeaseResponse): GetLeaseResponse {
  let more = base.more;
  let ttlMs = base.ttlMs;
  let lease = base.lease;
  const keys: LeaseKey[] = base === emptyGetLeaseResponse ? [] : (base.keys as LeaseKey[]);
  let remainingMs = base.remainingMs;
  let owner = base.owner;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 56: more = reader.bool(); break;
      case 96: ttlMs = reader.uint64Number(); break;
      case 112: lease = reader.uint64(); break;
      case 122: keys.push(reader.item().message(readLeaseKey)); break;
      case 128: remainingMs = reader.uint64Number(); break;
      case 194: owner = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { more, ttlMs, lease, keys, remainingMs, owner };
}

export interface LeaseKey {
  readonly key: Uint8Array;
}

const emptyLeaseKey: LeaseKey = {
  key: EMPTY_BYTES,
};

export function encodeLeaseKey(message: Init<LeaseKey>): Uint8Array {
  return sharedWriter.encode(message, writeLeaseKey);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaseKey(writer: ProtoWriter, message: Init<LeaseKey>): void {
  if (message.key?.length) writer.bytes(10, message.key);
}

export function decodeLeaseKey(bytes: Uint8Array): LeaseKey {
  return readLeaseKey(new ProtoReader(bytes));
}

export function readLeaseKey(reader: ProtoReader, base: LeaseKey = emptyLeaseKey): LeaseKey {
  let key = base.key;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: key = reader.bytes(); break;
      default: reader.skip(tag);
    }
  }
  return { key };
}

export interface ListLeasesRequest {
  readonly keyspace: string;
  /** The maximum number of leases; 0 means no limit. 100,000 leases fit into the 4 MiB that most clients accept. */
  readonly limit: number;
  /** Continues a list, on any node: the cursor of the last answer. */
  readonly cursor: number;
  /** Whether to return their owners. Then fewer leases fit into an answer. */
  readonly owners: boolean;
}

const emptyListLeasesRequest: ListLeasesRequest = {
  keyspace: '',
  limit: 0,
  cursor: 0,
  owners: false,
};

export function encodeListLeasesRequest(message: Init<ListLeasesRequest>): Uint8Array {
  return sharedWriter.encode(message, writeListLeasesRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeListLeasesRequest(writer: ProtoWriter, message: Init<ListLeasesRequest>): void {
  if (message.owners) writer.bool(200, message.owners);
  if (message.cursor) writer.uint64Number(88, message.cursor);
  if (message.limit) writer.uint64Number(80, message.limit);
  if (message.keyspace) writer.string(26, message.keyspace);
}

export function decodeListLeasesRequest(bytes: Uint8Array): ListLeasesRequest {
  return readListLeasesRequest(new ProtoReader(bytes));
}

export function readListLeasesRequest(reader: ProtoReader, base: ListLeasesRequest = emptyListLeasesRequest): ListLeasesRequest {
  let keyspace = base.keyspace;
  let limit = base.limit;
  let cursor = base.cursor;
  let owners = base.owners;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 26: keyspace = reader.string(); break;
      case 80: limit = reader.uint64Number(); break;
      case 88: cursor = reader.uint64Number(); break;
      case 200: owners = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { keyspace, limit, cursor, owners };
}

/** Without keys. */
export interface ListLeasesResponse {
  readonly leases: readonly GetLeaseResponse[];
  /** Where the list continues; 0 at its end. */
  readonly cursor: number;
}

const emptyListLeasesResponse: ListLeasesResponse = {
  leases: [],
  cursor: 0,
};

export function encodeListLeasesResponse(message: Init<ListLeasesResponse>): Uint8Array {
  return sharedWriter.encode(message, writeListLeasesResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeListLeasesResponse(writer: ProtoWriter, message: Init<ListLeasesResponse>): void {
  if (message.cursor) writer.uint64Number(88, message.cursor);
  if (message.leases) writer.messages(10, message.leases, writeGetLeaseResponse);
}

export function decodeListLeasesResponse(bytes: Uint8Array): ListLeasesResponse {
  return readListLeasesResponse(new ProtoReader(bytes));
}

export function readListLeasesResponse(reader: ProtoReader, base: ListLeasesResponse = emptyListLeasesResponse): ListLeasesResponse {
  const leases: GetLeaseResponse[] = base === emptyListLeasesResponse ? [] : (base.leases as GetLeaseResponse[]);
  let cursor = base.cursor;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: leases.push(reader.item().message(readGetLeaseResponse)); break;
      case 88: cursor = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { leases, cursor };
}
