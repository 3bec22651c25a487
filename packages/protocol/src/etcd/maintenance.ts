// Generated from etcd/maintenance.proto by `npm run protos`: edit that file, not this one.
import type { Init, MethodShape } from '../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../wire/proto-reader.js';
import { type AlarmRequest, decodeAlarmRequest, encodeAlarmRequest, type AlarmResponse, decodeAlarmResponse, encodeAlarmResponse, type StatusRequest, decodeStatusRequest, encodeStatusRequest, type StatusResponse, decodeStatusResponse, encodeStatusResponse } from './status.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './header.js';

export type DefragmentRequest = Readonly<Record<string, never>>;

const emptyDefragmentRequest: DefragmentRequest = {};

export function encodeDefragmentRequest(message: Init<DefragmentRequest>): Uint8Array {
  return sharedWriter.encode(message, writeDefragmentRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeDefragmentRequest(_writer: ProtoWriter, _message: Init<DefragmentRequest>): void {
}

export function decodeDefragmentRequest(bytes: Uint8Array): DefragmentRequest {
  return readDefragmentRequest(new ProtoReader(bytes));
}

export function readDefragmentRequest(reader: ProtoReader, base: DefragmentRequest = emptyDefragmentRequest): DefragmentRequest {
  while (reader.at < reader.end) reader.skip(reader.tag());
  return base;
}

export interface DefragmentResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyDefragmentResponse: DefragmentResponse = {
  header: undefined,
};

export function encodeDefragmentResponse(message: Init<DefragmentResponse>): Uint8Array {
  return sharedWriter.encode(message, writeDefragmentResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeDefragmentResponse(writer: ProtoWriter, message: Init<DefragmentResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeDefragmentResponse(bytes: Uint8Array): DefragmentResponse {
  return readDefragmentResponse(new ProtoReader(bytes));
}

export function readDefragmentResponse(reader: ProtoReader, base: DefragmentResponse = emptyDefragmentResponse): DefragmentResponse {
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

export type HashRequest = Readonly<Record<string, never>>;

const emptyHashRequest: HashRequest = {};

export function encodeHashRequest(message: Init<HashRequest>): Uint8Array {
  return sharedWriter.encode(message, writeHashRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeHashRequest(_writer: ProtoWriter, _message: Init<HashRequest>): void {
}

export function decodeHashRequest(bytes: Uint8Array): HashRequest {
  return readHashRequest(new ProtoReader(bytes));
}

export function readHashRequest(reader: ProtoReader, base: HashRequest = emptyHashRequest): HashRequest {
  while (reader.at < reader.end) reader.skip(reader.tag());
  return base;
}

export interface HashResponse {
  readonly header: ResponseHeader | undefined;
  readonly hash: number;
}

const emptyHashResponse: HashResponse = {
  header: undefined,
  hash: 0,
};

export function encodeHashResponse(message: Init<HashResponse>): Uint8Array {
  return sharedWriter.encode(message, writeHashResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeHashResponse(writer: ProtoWriter, message: Init<HashResponse>): void {
  if (message.hash) writer.uint32(16, message.hash);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeHashResponse(bytes: Uint8Array): HashResponse {
  return readHashResponse(new ProtoReader(bytes));
}

export function readHashResponse(reader: ProtoReader, base: HashResponse = emptyHashResponse): HashResponse {
  let header: ResponseHeader | undefined = base.header;
  let hash = base.hash;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 16: hash = reader.uint32(); break;
      default: reader.skip(tag);
    }
  }
  return { header, hash };
}

export interface HashKVRequest {
  readonly revision: number;
}

const emptyHashKVRequest: HashKVRequest = {
  revision: 0,
};

export function encodeHashKVRequest(message: Init<HashKVRequest>): Uint8Array {
  return sharedWriter.encode(message, writeHashKVRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeHashKVRequest(writer: ProtoWriter, message: Init<HashKVRequest>): void {
  if (message.revision) writer.int64Number(8, message.revision);
}

export function decodeHashKVRequest(bytes: Uint8Array): HashKVRequest {
  return readHashKVRequest(new ProtoReader(bytes));
}

export function readHashKVRequest(reader: ProtoReader, base: HashKVRequest = emptyHashKVRequest): HashKVRequest {
  let revision = base.revision;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: revision = reader.int64Clamped(); break;
      default: reader.skip(tag);
    }
  }
  return { revision };
}

export interface HashKVResponse {
  readonly header: ResponseHeader | undefined;
  readonly hash: number;
  /** -1 if there was no compaction. */
  readonly compactRevision: number;
  readonly hashRevision: number;
}

const emptyHashKVResponse: HashKVResponse = {
  header: undefined,
  hash: 0,
  compactRevision: 0,
  hashRevision: 0,
};

export function encodeHashKVResponse(message: Init<HashKVResponse>): Uint8Array {
  return sharedWriter.encode(message, writeHashKVResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeHashKVResponse(writer: ProtoWriter, message: Init<HashKVResponse>): void {
  if (message.hashRevision) writer.int64Number(32, message.hashRevision);
  if (message.compactRevision) writer.int64Number(24, message.compactRevision);
  if (message.hash) writer.uint32(16, message.hash);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeHashKVResponse(bytes: Uint8Array): HashKVResponse {
  return readHashKVResponse(new ProtoReader(bytes));
}

export function readHashKVResponse(reader: ProtoReader, base: HashKVResponse = emptyHashKVResponse): HashKVResponse {
  let header: ResponseHeader | undefined = base.header;
  let hash = base.hash;
  let compactRevision = base.compactRevision;
  let hashRevision = base.hashRevision;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 16: hash = reader.uint32(); break;
      case 24: compactRevision = reader.int64Clamped(); break;
      case 32: hashRevision = reader.int64Clamped(); break;
      default: reader.skip(tag);
    }
  }
  return { header, hash, compactRevision, hashRevision };
}

export type SnapshotRequest = Readonly<Record<string, never>>;

const emptySnapshotRequest: SnapshotRequest = {};

export function encodeSnapshotRequest(message: Init<SnapshotRequest>): Uint8Array {
  return sharedWriter.encode(message, writeSnapshotRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeSnapshotRequest(_writer: ProtoWriter, _message: Init<SnapshotRequest>): void {
}

export function decodeSnapshotRequest(bytes: Uint8Array): SnapshotRequest {
  return readSnapshotRequest(new ProtoReader(bytes));
}

export function readSnapshotRequest(reader: ProtoReader, base: SnapshotRequest = emptySnapshotRequest): SnapshotRequest {
  while (reader.at < reader.end) reader.skip(reader.tag());
  return base;
}

export interface SnapshotResponse {
  readonly header: ResponseHeader | undefined;
  readonly remainingBytes: number;
  readonly blob: Uint8Array;
  readonly version: string;
}

const emptySnapshotResponse: SnapshotResponse = {
  header: undefined,
  remainingBytes: 0,
  blob: EMPTY_BYTES,
  version: '',
};

export function encodeSnapshotResponse(message: Init<SnapshotResponse>): Uint8Array {
  return sharedWriter.encode(message, writeSnapshotResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeSnapshotResponse(writer: ProtoWriter, message: Init<SnapshotResponse>): void {
  if (message.version) writer.string(34, message.version);
  if (message.blob?.length) writer.bytes(26, message.blob);
  if (message.remainingBytes) writer.uint64Number(16, message.remainingBytes);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeSnapshotResponse(bytes: Uint8Array): SnapshotResponse {
  return readSnapshotResponse(new ProtoReader(bytes));
}

export function readSnapshotResponse(reader: ProtoReader, base: SnapshotResponse = emptySnapshotResponse): SnapshotResponse {
  let header: ResponseHeader | undefined = base.header;
  let remainingBytes = base.remainingBytes;
  let blob = base.blob;
  let version = base.version;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 16: remainingBytes = reader.uint64Number(); break;
      case 26: blob = reader.bytes(); break;
      case 34: version = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { header, remainingBytes, blob, version };
}

export interface MoveLeaderRequest {
  readonly targetID: bigint;
}

const emptyMoveLeaderRequest: MoveLeaderRequest = {
  targetID: 0n,
};

export function encodeMoveLeaderRequest(message: Init<MoveLeaderRequest>): Uint8Array {
  return sharedWriter.encode(message, writeMoveLeaderRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeMoveLeaderRequest(writer: ProtoWriter, message: Init<MoveLeaderRequest>): void {
  if (message.targetID) writer.uint64(8, message.targetID);
}

export function decodeMoveLeaderRequest(bytes: Uint8Array): MoveLeaderRequest {
  return readMoveLeaderRequest(new ProtoReader(bytes));
}

export function readMoveLeaderRequest(reader: ProtoReader, base: MoveLeaderRequest = emptyMoveLeaderRequest): MoveLeaderRequest {
  let targetID = base.targetID;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: targetID = reader.uint64(); break;
      default: reader.skip(tag);
    }
  }
  return { targetID };
}

export interface MoveLeaderResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyMoveLeaderResponse: MoveLeaderResponse = {
  header: undefined,
};

export function encodeMoveLeaderResponse(message: Init<MoveLeaderResponse>): Uint8Array {
  return sharedWriter.encode(message, writeMoveLeaderResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeMoveLeaderResponse(writer: ProtoWriter, message: Init<MoveLeaderResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeMoveLeaderResponse(bytes: Uint8Array): MoveLeaderResponse {
  return readMoveLeaderResponse(new ProtoReader(bytes));
}

export function readMoveLeaderResponse(reader: ProtoReader, base: MoveLeaderResponse = emptyMoveLeaderResponse): MoveLeaderResponse {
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

export const DowngradeAction = {
  VALIDATE: 0,
  ENABLE: 1,
  CANCEL: 2,
} as const;

export interface DowngradeRequest {
  readonly action: number;
  readonly version: string;
}

const emptyDowngradeRequest: DowngradeRequest = {
  action: 0,
  version: '',
};

export function encodeDowngradeRequest(message: Init<DowngradeRequest>): Uint8Array {
  return sharedWriter.encode(message, writeDowngradeRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeDowngradeRequest(writer: ProtoWriter, message: Init<DowngradeRequest>): void {
  if (message.version) writer.string(18, message.version);
  if (message.action) writer.int32(8, message.action);
}

export function decodeDowngradeRequest(bytes: Uint8Array): DowngradeRequest {
  return readDowngradeRequest(new ProtoReader(bytes));
}

export function readDowngradeRequest(reader: ProtoReader, base: DowngradeRequest = emptyDowngradeRequest): DowngradeRequest {
  let action = base.action;
  let version = base.version;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: action = reader.int32(); break;
      case 18: version = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { action, version };
}

export interface DowngradeResponse {
  readonly header: ResponseHeader | undefined;
  readonly version: string;
}

const emptyDowngradeResponse: DowngradeResponse = {
  header: undefined,
  version: '',
};

export function encodeDowngradeResponse(message: Init<DowngradeResponse>): Uint8Array {
  return sharedWriter.encode(message, writeDowngradeResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeDowngradeResponse(writer: ProtoWriter, message: Init<DowngradeResponse>): void {
  if (message.version) writer.string(18, message.version);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeDowngradeResponse(bytes: Uint8Array): DowngradeResponse {
  return readDowngradeResponse(new ProtoReader(bytes));
}

export function readDowngradeResponse(reader: ProtoReader, base: DowngradeResponse = emptyDowngradeResponse): DowngradeResponse {
  let header: ResponseHeader | undefined = base.header;
  let version = base.version;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: version = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { header, version };
}

export const maintenanceMethods = {
  alarm: {
    path: '/etcdserverpb.Maintenance/Alarm',
    kind: 'unary',
    request: { encode: encodeAlarmRequest, decode: decodeAlarmRequest },
    response: { encode: encodeAlarmResponse, decode: decodeAlarmResponse },
  } satisfies MethodShape<AlarmRequest, AlarmResponse>,
  status: {
    path: '/etcdserverpb.Maintenance/Status',
    kind: 'unary',
    request: { encode: encodeStatusRequest, decode: decodeStatusRequest },
    response: { encode: encodeStatusResponse, decode: decodeStatusResponse },
  } satisfies MethodShape<StatusRequest, StatusResponse>,
  defragment: {
    path: '/etcdserverpb.Maintenance/Defragment',
    kind: 'unary',
    request: { encode: encodeDefragmentRequest, decode: decodeDefragmentRequest },
    response: { encode: encodeDefragmentResponse, decode: decodeDefragmentResponse },
  } satisfies MethodShape<DefragmentRequest, DefragmentResponse>,
  hash: {
    path: '/etcdserverpb.Maintenance/Hash',
    kind: 'unary',
    request: { encode: encodeHashRequest, decode: decodeHashRequest },
    response: { encode: encodeHashResponse, decode: decodeHashResponse },
  } satisfies MethodShape<HashRequest, HashResponse>,
  hashKV: {
    path: '/etcdserverpb.Maintenance/HashKV',
    kind: 'unary',
    request: { encode: encodeHashKVRequest, decode: decodeHashKVRequest },
    response: { encode: encodeHashKVResponse, decode: decodeHashKVResponse },
  } satisfies MethodShape<HashKVRequest, HashKVResponse>,
  snapshot: {
    path: '/etcdserverpb.Maintenance/Snapshot',
    kind: 'serverStream',
    request: { encode: encodeSnapshotRequest, decode: decodeSnapshotRequest },
    response: { encode: encodeSnapshotResponse, decode: decodeSnapshotResponse },
  } satisfies MethodShape<SnapshotRequest, SnapshotResponse>,
  moveLeader: {
    path: '/etcdserverpb.Maintenance/MoveLeader',
    kind: 'unary',
    request: { encode: encodeMoveLeaderRequest, decode: decodeMoveLeaderRequest },
    response: { encode: encodeMoveLeaderResponse, decode: decodeMoveLeaderResponse },
  } satisfies MethodShape<MoveLeaderRequest, MoveLeaderResponse>,
  downgrade: {
    path: '/etcdserverpb.Maintenance/Downgrade',
    kind: 'unary',
    request: { encode: encodeDowngradeRequest, decode: decodeDowngradeRequest },
    response: { encode: encodeDowngradeResponse, decode: decodeDowngradeResponse },
  } satisfies MethodShape<DowngradeRequest, DowngradeResponse>,
} as const;
