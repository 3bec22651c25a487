// Generated from etcd/maintenance.proto by `npm run protos`: edit that file, not this one.
import type { Init, MethodShape } from '../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './header.js';

export const AlarmType = {
  NONE: 0,
  NOSPACE: 1,
  CORRUPT: 2,
} as const;

export const AlarmAction = {
  GET: 0,
  ACTIVATE: 1,
  DEACTIVATE: 2,
} as const;

export interface AlarmRequest {
  readonly action: number;
  readonly memberID: bigint;
  readonly alarm: number;
}

const emptyAlarmRequest: AlarmRequest = {
  action: 0,
  memberID: 0n,
  alarm: 0,
};

export function encodeAlarmRequest(message: Init<AlarmRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAlarmRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAlarmRequest(writer: ProtoWriter, message: Init<AlarmRequest>): void {
  if (message.alarm) writer.int32(24, message.alarm);
  if (message.memberID) writer.uint64(16, message.memberID);
  if (message.action) writer.int32(8, message.action);
}

export function decodeAlarmRequest(bytes: Uint8Array): AlarmRequest {
  return readAlarmRequest(new ProtoReader(bytes));
}

export function readAlarmRequest(reader: ProtoReader, base: AlarmRequest = emptyAlarmRequest): AlarmRequest {
  let action = base.action;
  let memberID = base.memberID;
  let alarm = base.alarm;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: action = reader.int32(); break;
      case 16: memberID = reader.uint64(); break;
      case 24: alarm = reader.int32(); break;
      default: reader.skip(tag);
    }
  }
  return { action, memberID, alarm };
}

export interface AlarmMember {
  readonly memberID: bigint;
  readonly alarm: number;
}

const emptyAlarmMember: AlarmMember = {
  memberID: 0n,
  alarm: 0,
};

export function encodeAlarmMember(message: Init<AlarmMember>): Uint8Array {
  return sharedWriter.encode(message, writeAlarmMember);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAlarmMember(writer: ProtoWriter, message: Init<AlarmMember>): void {
  if (message.alarm) writer.int32(16, message.alarm);
  if (message.memberID) writer.uint64(8, message.memberID);
}

export function decodeAlarmMember(bytes: Uint8Array): AlarmMember {
  return readAlarmMember(new ProtoReader(bytes));
}

export function readAlarmMember(reader: ProtoReader, base: AlarmMember = emptyAlarmMember): AlarmMember {
  let memberID = base.memberID;
  let alarm = base.alarm;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: memberID = reader.uint64(); break;
      case 16: alarm = reader.int32(); break;
      default: reader.skip(tag);
    }
  }
  return { memberID, alarm };
}

export interface AlarmResponse {
  readonly header: ResponseHeader | undefined;
  readonly alarms: readonly AlarmMember[];
}

const emptyAlarmResponse: AlarmResponse = {
  header: undefined,
  alarms: [],
};

export function encodeAlarmResponse(message: Init<AlarmResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAlarmResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAlarmResponse(writer: ProtoWriter, message: Init<AlarmResponse>): void {
  if (message.alarms) writer.messages(18, message.alarms, writeAlarmMember);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAlarmResponse(bytes: Uint8Array): AlarmResponse {
  return readAlarmResponse(new ProtoReader(bytes));
}

export function readAlarmResponse(reader: ProtoReader, base: AlarmResponse = emptyAlarmResponse): AlarmResponse {
  let header: ResponseHeader | undefined = base.header;
  const alarms: AlarmMember[] = base === emptyAlarmResponse ? [] : (base.alarms as AlarmMember[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: alarms.push(reader.item().message(readAlarmMember)); break;
      default: reader.skip(tag);
    }
  }
  return { header, alarms };
}

export type StatusRequest = Readonly<Record<string, never>>;

const emptyStatusRequest: StatusRequest = {};

export function encodeStatusRequest(message: Init<StatusRequest>): Uint8Array {
  return sharedWriter.encode(message, writeStatusRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeStatusRequest(_writer: ProtoWriter, _message: Init<StatusRequest>): void {
}

export function decodeStatusRequest(bytes: Uint8Array): StatusRequest {
  return readStatusRequest(new ProtoReader(bytes));
}

export function readStatusRequest(reader: ProtoReader, base: StatusRequest = emptyStatusRequest): StatusRequest {
  while (reader.at < reader.end) reader.skip(reader.tag());
  return base;
}

export interface DowngradeInfo {
  readonly enabled: boolean;
  readonly targetVersion: string;
}

const emptyDowngradeInfo: DowngradeInfo = {
  enabled: false,
  targetVersion: '',
};

export function encodeDowngradeInfo(message: Init<DowngradeInfo>): Uint8Array {
  return sharedWriter.encode(message, writeDowngradeInfo);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeDowngradeInfo(writer: ProtoWriter, message: Init<DowngradeInfo>): void {
  if (message.targetVersion) writer.string(18, message.targetVersion);
  if (message.enabled) writer.bool(8, message.enabled);
}

export function decodeDowngradeInfo(bytes: Uint8Array): DowngradeInfo {
  return readDowngradeInfo(new ProtoReader(bytes));
}

export function readDowngradeInfo(reader: ProtoReader, base: DowngradeInfo = emptyDowngradeInfo): DowngradeInfo {
  let enabled = base.enabled;
  let targetVersion = base.targetVersion;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: enabled = reader.bool(); break;
      case 18: targetVersion = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { enabled, targetVersion };
}

export interface StatusResponse {
  readonly header: ResponseHeader | undefined;
  readonly version: string;
  readonly dbSize: number;
  readonly leader: bigint;
  readonly raftIndex: number;
  readonly raftTerm: number;
  readonly raftAppliedIndex: number;
  readonly errors: readonly string[];
  readonly dbSizeInUse: number;
  readonly isLearner: boolean;
  readonly storageVersion: string;
  readonly dbSizeQuota: number;
  readonly downgradeInfo: DowngradeInfo | undefined;
}

const emptyStatusResponse: StatusResponse = {
  header: undefined,
  version: '',
  dbSize: 0,
  leader: 0n,
  raftIndex: 0,
  raftTerm: 0,
  raftAppliedIndex: 0,
  errors: [],
  dbSizeInUse: 0,
  isLearner: false,
  storageVersion: '',
  dbSizeQuota: 0,
  downgradeInfo: undefined,
};

export function encodeStatusResponse(message: Init<StatusResponse>): Uint8Array {
  return sharedWriter.encode(message, writeStatusResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeStatusResponse(writer: ProtoWriter, message: Init<StatusResponse>): void {
  if (message.downgradeInfo) writer.message(106, message.downgradeInfo, writeDowngradeInfo);
  if (message.dbSizeQuota) writer.int64Number(96, message.dbSizeQuota);
  if (message.storageVersion) writer.string(90, message.storageVersion);
  if (message.isLearner) writer.bool(80, message.isLearner);
  if (message.dbSizeInUse) writer.int64Number(72, message.dbSizeInUse);
  if (message.errors) writer.list(66, message.errors);
  if (message.raftAppliedIndex) writer.uint64Number(56, message.raftAppliedIndex);
  if (message.raftTerm) writer.uint64Number(48, message.raftTerm);
  if (message.raftIndex) writer.uint64Number(40, message.raftIndex);
  if (message.leader) writer.uint64(32, message.leader);
  if (message.dbSize) writer.int64Number(24, message.dbSize);
  if (message.version) writer.string(18, message.version);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeStatusResponse(bytes: Uint8Array): StatusResponse {
  return readStatusResponse(new ProtoReader(bytes));
}

export function readStatusResponse(reader: ProtoReader, base: StatusResponse = emptyStatusResponse): StatusResponse {
  let header: ResponseHeader | undefined = base.header;
  let version = base.version;
  let dbSize = base.dbSize;
  let leader = base.leader;
  let raftIndex = base.raftIndex;
  let raftTerm = base.raftTerm;
  let raftAppliedIndex = base.raftAppliedIndex;
  const errors: string[] = base === emptyStatusResponse ? [] : (base.errors as string[]);
  let dbSizeInUse = base.dbSizeInUse;
  let isLearner = base.isLearner;
  let storageVersion = base.storageVersion;
  let dbSizeQuota = base.dbSizeQuota;
  let downgradeInfo: DowngradeInfo | undefined = base.downgradeInfo;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: version = reader.string(); break;
      case 24: dbSize = reader.int64Clamped(); break;
      case 32: leader = reader.uint64(); break;
      case 40: raftIndex = reader.uint64Number(); break;
      case 48: raftTerm = reader.uint64Number(); break;
      case 56: raftAppliedIndex = reader.uint64Number(); break;
      case 66: errors.push(reader.item().string()); break;
      case 72: dbSizeInUse = reader.int64Clamped(); break;
      case 80: isLearner = reader.bool(); break;
      case 90: storageVersion = reader.string(); break;
      case 96: dbSizeQuota = reader.int64Clamped(); break;
      case 106: downgradeInfo = reader.message(readDowngradeInfo, downgradeInfo); break;
      default: reader.skip(tag);
    }
  }
  return { header, version, dbSize, leader, raftIndex, raftTerm, raftAppliedIndex, errors, dbSizeInUse, isLearner, storageVersion, dbSizeQuota, downgradeInfo };
}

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
