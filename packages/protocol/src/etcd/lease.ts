// Generated from etcd/lease.proto by `npm run protos`: edit that file, not this one.
import type { Init, MethodShape } from '../wire/message.js';
import { ProtoReader } from '../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './header.js';

export interface LeaseGrantRequest {
  readonly TTL: number;
  /** 0: the server chooses one. */
  readonly ID: bigint;
}

const emptyLeaseGrantRequest: LeaseGrantRequest = {
  TTL: 0,
  ID: 0n,
};

export function encodeLeaseGrantRequest(message: Init<LeaseGrantRequest>): Uint8Array {
  return sharedWriter.encode(message, writeLeaseGrantRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaseGrantRequest(writer: ProtoWriter, message: Init<LeaseGrantRequest>): void {
  if (message.ID) writer.int64(16, message.ID);
  if (message.TTL) writer.int64Number(8, message.TTL);
}

export function decodeLeaseGrantRequest(bytes: Uint8Array): LeaseGrantRequest {
  return readLeaseGrantRequest(new ProtoReader(bytes));
}

export function readLeaseGrantRequest(reader: ProtoReader, base: LeaseGrantRequest = emptyLeaseGrantRequest): LeaseGrantRequest {
  let TTL = base.TTL;
  let ID = base.ID;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: TTL = reader.int64Clamped(); break;
      case 16: ID = reader.int64(); break;
      default: reader.skip(tag);
    }
  }
  return { TTL, ID };
}

export interface LeaseGrantResponse {
  readonly header: ResponseHeader | undefined;
  readonly ID: bigint;
  readonly TTL: number;
  readonly error: string;
}

const emptyLeaseGrantResponse: LeaseGrantResponse = {
  header: undefined,
  ID: 0n,
  TTL: 0,
  error: '',
};

export function encodeLeaseGrantResponse(message: Init<LeaseGrantResponse>): Uint8Array {
  return sharedWriter.encode(message, writeLeaseGrantResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaseGrantResponse(writer: ProtoWriter, message: Init<LeaseGrantResponse>): void {
  if (message.error) writer.string(34, message.error);
  if (message.TTL) writer.int64Number(24, message.TTL);
  if (message.ID) writer.int64(16, message.ID);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeLeaseGrantResponse(bytes: Uint8Array): LeaseGrantResponse {
  return readLeaseGrantResponse(new ProtoReader(bytes));
}

export function readLeaseGrantResponse(reader: ProtoReader, base: LeaseGrantResponse = emptyLeaseGrantResponse): LeaseGrantResponse {
  let header: ResponseHeader | undefined = base.header;
  let ID = base.ID;
  let TTL = base.TTL;
  let error = base.error;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 16: ID = reader.int64(); break;
      case 24: TTL = reader.int64Clamped(); break;
      case 34: error = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { header, ID, TTL, error };
}

export interface LeaseRevokeRequest {
  readonly ID: bigint;
}

const emptyLeaseRevokeRequest: LeaseRevokeRequest = {
  ID: 0n,
};

export function encodeLeaseRevokeRequest(message: Init<LeaseRevokeRequest>): Uint8Array {
  return sharedWriter.encode(message, writeLeaseRevokeRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaseRevokeRequest(writer: ProtoWriter, message: Init<LeaseRevokeRequest>): void {
  if (message.ID) writer.int64(8, message.ID);
}

export function decodeLeaseRevokeRequest(bytes: Uint8Array): LeaseRevokeRequest {
  return readLeaseRevokeRequest(new ProtoReader(bytes));
}

export function readLeaseRevokeRequest(reader: ProtoReader, base: LeaseRevokeRequest = emptyLeaseRevokeRequest): LeaseRevokeRequest {
  let ID = base.ID;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: ID = reader.int64(); break;
      default: reader.skip(tag);
    }
  }
  return { ID };
}

export interface LeaseRevokeResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyLeaseRevokeResponse: LeaseRevokeResponse = {
  header: undefined,
};

export function encodeLeaseRevokeResponse(message: Init<LeaseRevokeResponse>): Uint8Array {
  return sharedWriter.encode(message, writeLeaseRevokeResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaseRevokeResponse(writer: ProtoWriter, message: Init<LeaseRevokeResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeLeaseRevokeResponse(bytes: Uint8Array): LeaseRevokeResponse {
  return readLeaseRevokeResponse(new ProtoReader(bytes));
}

export function readLeaseRevokeResponse(reader: ProtoReader, base: LeaseRevokeResponse = emptyLeaseRevokeResponse): LeaseRevokeResponse {
  let header: ResponseHeader | undefined = base.header;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      default: reader.skip(tag);
    }
  }
  return { header };
}

export interface LeaseKeepAliveRequest {
  readonly ID: bigint;
}

const emptyLeaseKeepAliveRequest: LeaseKeepAliveRequest = {
  ID: 0n,
};

export function encodeLeaseKeepAliveRequest(message: Init<LeaseKeepAliveRequest>): Uint8Array {
  return sharedWriter.encode(message, writeLeaseKeepAliveRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaseKeepAliveRequest(writer: ProtoWriter, message: Init<LeaseKeepAliveRequest>): void {
  if (message.ID) writer.int64(8, message.ID);
}

export function decodeLeaseKeepAliveRequest(bytes: Uint8Array): LeaseKeepAliveRequest {
  return readLeaseKeepAliveRequest(new ProtoReader(bytes));
}

export function readLeaseKeepAliveRequest(reader: ProtoReader, base: LeaseKeepAliveRequest = emptyLeaseKeepAliveRequest): LeaseKeepAliveRequest {
  let ID = base.ID;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: ID = reader.int64(); break;
      default: reader.skip(tag);
    }
  }
  return { ID };
}

export interface LeaseKeepAliveResponse {
  readonly header: ResponseHeader | undefined;
  readonly ID: bigint;
  /** 0 for an unknown lease. */
  readonly TTL: number;
}

const emptyLeaseKeepAliveResponse: LeaseKeepAliveResponse = {
  header: undefined,
  ID: 0n,
  TTL: 0,
};

export function encodeLeaseKeepAliveResponse(message: Init<LeaseKeepAliveResponse>): Uint8Array {
  return sharedWriter.encode(message, writeLeaseKeepAliveResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaseKeepAliveResponse(writer: ProtoWriter, message: Init<LeaseKeepAliveResponse>): void {
  if (message.TTL) writer.int64Number(24, message.TTL);
  if (message.ID) writer.int64(16, message.ID);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeLeaseKeepAliveResponse(bytes: Uint8Array): LeaseKeepAliveResponse {
  return readLeaseKeepAliveResponse(new ProtoReader(bytes));
}

export function readLeaseKeepAliveResponse(reader: ProtoReader, base: LeaseKeepAliveResponse = emptyLeaseKeepAliveResponse): LeaseKeepAliveResponse {
  let header: ResponseHeader | undefined = base.header;
  let ID = base.ID;
  let TTL = base.TTL;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 16: ID = reader.int64(); break;
      case 24: TTL = reader.int64Clamped(); break;
      default: reader.skip(tag);
    }
  }
  return { header, ID, TTL };
}

export interface LeaseTimeToLiveRequest {
  readonly ID: bigint;
  readonly keys: boolean;
}

const emptyLeaseTimeToLiveRequest: LeaseTimeToLiveRequest = {
  ID: 0n,
  keys: false,
};

export function encodeLeaseTimeToLiveRequest(message: Init<LeaseTimeToLiveRequest>): Uint8Array {
  return sharedWriter.encode(message, writeLeaseTimeToLiveRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaseTimeToLiveRequest(writer: ProtoWriter, message: Init<LeaseTimeToLiveRequest>): void {
  if (message.keys) writer.bool(16, message.keys);
  if (message.ID) writer.int64(8, message.ID);
}

export function decodeLeaseTimeToLiveRequest(bytes: Uint8Array): LeaseTimeToLiveRequest {
  return readLeaseTimeToLiveRequest(new ProtoReader(bytes));
}

export function readLeaseTimeToLiveRequest(reader: ProtoReader, base: LeaseTimeToLiveRequest = emptyLeaseTimeToLiveRequest): LeaseTimeToLiveRequest {
  let ID = base.ID;
  let keys = base.keys;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: ID = reader.int64(); break;
      case 16: keys = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { ID, keys };
}

export interface LeaseTimeToLiveResponse {
  readonly header: ResponseHeader | undefined;
  readonly ID: bigint;
  /** -1 for an unknown lease. */
  readonly TTL: number;
  readonly grantedTTL: number;
  readonly keys: readonly Uint8Array[];
}

const emptyLeaseTimeToLiveResponse: LeaseTimeToLiveResponse = {
  header: undefined,
  ID: 0n,
  TTL: 0,
  grantedTTL: 0,
  keys: [],
};

export function encodeLeaseTimeToLiveResponse(message: Init<LeaseTimeToLiveResponse>): Uint8Array {
  return sharedWriter.encode(message, writeLeaseTimeToLiveResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaseTimeToLiveResponse(writer: ProtoWriter, message: Init<LeaseTimeToLiveResponse>): void {
  if (message.keys) writer.list(42, message.keys);
  if (message.grantedTTL) writer.int64Number(32, message.grantedTTL);
  if (message.TTL) writer.int64Number(24, message.TTL);
  if (message.ID) writer.int64(16, message.ID);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeLeaseTimeToLiveResponse(bytes: Uint8Array): LeaseTimeToLiveResponse {
  return readLeaseTimeToLiveResponse(new ProtoReader(bytes));
}

export function readLeaseTimeToLiveResponse(reader: ProtoReader, base: LeaseTimeToLiveResponse = emptyLeaseTimeToLiveResponse): LeaseTimeToLiveResponse {
  let header: ResponseHeader | undefined = base.header;
  let ID = base.ID;
  let TTL = base.TTL;
  let grantedTTL = base.grantedTTL;
  const keys: Uint8Array[] = base === emptyLeaseTimeToLiveResponse ? [] : (base.keys as Uint8Array[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 16: ID = reader.int64(); break;
      case 24: TTL = reader.int64Clamped(); break;
      case 32: grantedTTL = reader.int64Clamped(); break;
      case 42: keys.push(reader.item().bytes()); break;
      default: reader.skip(tag);
    }
  }
  return { header, ID, TTL, grantedTTL, keys };
}

export type LeaseLeasesRequest = Readonly<Record<string, never>>;

const emptyLeaseLeasesRequest: LeaseLeasesRequest = {};

export function encodeLeaseLeasesRequest(message: Init<LeaseLeasesRequest>): Uint8Array {
  return sharedWriter.encode(message, writeLeaseLeasesRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaseLeasesRequest(_writer: ProtoWriter, _message: Init<LeaseLeasesRequest>): void {
}

export function decodeLeaseLeasesRequest(bytes: Uint8Array): LeaseLeasesRequest {
  return readLeaseLeasesRequest(new ProtoReader(bytes));
}

export function readLeaseLeasesRequest(reader: ProtoReader, base: LeaseLeasesRequest = emptyLeaseLeasesRequest): LeaseLeasesRequest {
  while (reader.at < reader.end) reader.skip(reader.tag());
  return base;
}

export interface LeaseStatus {
  readonly ID: bigint;
}

const emptyLeaseStatus: LeaseStatus = {
  ID: 0n,
};

export function encodeLeaseStatus(message: Init<LeaseStatus>): Uint8Array {
  return sharedWriter.encode(message, writeLeaseStatus);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaseStatus(writer: ProtoWriter, message: Init<LeaseStatus>): void {
  if (message.ID) writer.int64(8, message.ID);
}

export function decodeLeaseStatus(bytes: Uint8Array): LeaseStatus {
  return readLeaseStatus(new ProtoReader(bytes));
}

export function readLeaseStatus(reader: ProtoReader, base: LeaseStatus = emptyLeaseStatus): LeaseStatus {
  let ID = base.ID;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: ID = reader.int64(); break;
      default: reader.skip(tag);
    }
  }
  return { ID };
}

export interface LeaseLeasesResponse {
  readonly header: ResponseHeader | undefined;
  readonly leases: readonly LeaseStatus[];
}

const emptyLeaseLeasesResponse: LeaseLeasesResponse = {
  header: undefined,
  leases: [],
};

export function encodeLeaseLeasesResponse(message: Init<LeaseLeasesResponse>): Uint8Array {
  return sharedWriter.encode(message, writeLeaseLeasesResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaseLeasesResponse(writer: ProtoWriter, message: Init<LeaseLeasesResponse>): void {
  if (message.leases) writer.messages(18, message.leases, writeLeaseStatus);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeLeaseLeasesResponse(bytes: Uint8Array): LeaseLeasesResponse {
  return readLeaseLeasesResponse(new ProtoReader(bytes));
}

export function readLeaseLeasesResponse(reader: ProtoReader, base: LeaseLeasesResponse = emptyLeaseLeasesResponse): LeaseLeasesResponse {
  let header: ResponseHeader | undefined = base.header;
  const leases: LeaseStatus[] = base === emptyLeaseLeasesResponse ? [] : (base.leases as LeaseStatus[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: leases.push(reader.item().message(readLeaseStatus)); break;
      default: reader.skip(tag);
    }
  }
  return { header, leases };
}

export const leaseMethods = {
  leaseGrant: {
    path: '/etcdserverpb.Lease/LeaseGrant',
    kind: 'unary',
    request: { encode: encodeLeaseGrantRequest, decode: decodeLeaseGrantRequest },
    response: { encode: encodeLeaseGrantResponse, decode: decodeLeaseGrantResponse },
  } satisfies MethodShape<LeaseGrantRequest, LeaseGrantResponse>,
  leaseRevoke: {
    path: '/etcdserverpb.Lease/LeaseRevoke',
    kind: 'unary',
    request: { encode: encodeLeaseRevokeRequest, decode: decodeLeaseRevokeRequest },
    response: { encode: encodeLeaseRevokeResponse, decode: decodeLeaseRevokeResponse },
  } satisfies MethodShape<LeaseRevokeRequest, LeaseRevokeResponse>,
  leaseKeepAlive: {
    path: '/etcdserverpb.Lease/LeaseKeepAlive',
    kind: 'bidi',
    request: { encode: encodeLeaseKeepAliveRequest, decode: decodeLeaseKeepAliveRequest },
    response: { encode: encodeLeaseKeepAliveResponse, decode: decodeLeaseKeepAliveResponse },
  } satisfies MethodShape<LeaseKeepAliveRequest, LeaseKeepAliveResponse>,
  leaseTimeToLive: {
    path: '/etcdserverpb.Lease/LeaseTimeToLive',
    kind: 'unary',
    request: { encode: encodeLeaseTimeToLiveRequest, decode: decodeLeaseTimeToLiveRequest },
    response: { encode: encodeLeaseTimeToLiveResponse, decode: decodeLeaseTimeToLiveResponse },
  } satisfies MethodShape<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse>,
  leaseLeases: {
    path: '/etcdserverpb.Lease/LeaseLeases',
    kind: 'unary',
    request: { encode: encodeLeaseLeasesRequest, decode: decodeLeaseLeasesRequest },
    response: { encode: encodeLeaseLeasesResponse, decode: decodeLeaseLeasesResponse },
  } satisfies MethodShape<LeaseLeasesRequest, LeaseLeasesResponse>,
} as const;
