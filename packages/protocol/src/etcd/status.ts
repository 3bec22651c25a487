// Generated from etcd/status.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../wire/message.js';
import { ProtoReader } from '../wire/proto-reader.js';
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
