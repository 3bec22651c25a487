// Generated from etcd/election.proto by `npm run protos`: edit that file, not this one.
import type { Init, MethodShape } from '../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../wire/proto-reader.js';
import { type KeyValue, readKeyValue, writeKeyValue } from './mvcc.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './header.js';

export interface LeaderKey {
  readonly name: Uint8Array;
  readonly key: Uint8Array;
  readonly rev: number;
  readonly lease: bigint;
}

const emptyLeaderKey: LeaderKey = {
  name: EMPTY_BYTES,
  key: EMPTY_BYTES,
  rev: 0,
  lease: 0n,
};

export function encodeLeaderKey(message: Init<LeaderKey>): Uint8Array {
  return sharedWriter.encode(message, writeLeaderKey);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaderKey(writer: ProtoWriter, message: Init<LeaderKey>): void {
  if (message.lease) writer.int64(32, message.lease);
  if (message.rev) writer.int64Number(24, message.rev);
  if (message.key?.length) writer.bytes(18, message.key);
  if (message.name?.length) writer.bytes(10, message.name);
}

export function decodeLeaderKey(bytes: Uint8Array): LeaderKey {
  return readLeaderKey(new ProtoReader(bytes));
}

export function readLeaderKey(reader: ProtoReader, base: LeaderKey = emptyLeaderKey): LeaderKey {
  let name = base.name;
  let key = base.key;
  let rev = base.rev;
  let lease = base.lease;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: name = reader.bytes(); break;
      case 18: key = reader.bytes(); break;
      case 24: rev = reader.int64Clamped(); break;
      case 32: lease = reader.int64(); break;
      default: reader.skip(tag);
    }
  }
  return { name, key, rev, lease };
}

export interface CampaignRequest {
  readonly name: Uint8Array;
  readonly lease: bigint;
  readonly value: Uint8Array;
}

const emptyCampaignRequest: CampaignRequest = {
  name: EMPTY_BYTES,
  lease: 0n,
  value: EMPTY_BYTES,
};

export function encodeCampaignRequest(message: Init<CampaignRequest>): Uint8Array {
  return sharedWriter.encode(message, writeCampaignRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeCampaignRequest(writer: ProtoWriter, message: Init<CampaignRequest>): void {
  if (message.value?.length) writer.bytes(26, message.value);
  if (message.lease) writer.int64(16, message.lease);
  if (message.name?.length) writer.bytes(10, message.name);
}

export function decodeCampaignRequest(bytes: Uint8Array): CampaignRequest {
  return readCampaignRequest(new ProtoReader(bytes));
}

export function readCampaignRequest(reader: ProtoReader, base: CampaignRequest = emptyCampaignRequest): CampaignRequest {
  let name = base.name;
  let lease = base.lease;
  let value = base.value;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: name = reader.bytes(); break;
      case 16: lease = reader.int64(); break;
      case 26: value = reader.bytes(); break;
      default: reader.skip(tag);
    }
  }
  return { name, lease, value };
}

export interface CampaignResponse {
  readonly header: ResponseHeader | undefined;
  readonly leader: LeaderKey | undefined;
}

const emptyCampaignResponse: CampaignResponse = {
  header: undefined,
  leader: undefined,
};

export function encodeCampaignResponse(message: Init<CampaignResponse>): Uint8Array {
  return sharedWriter.encode(message, writeCampaignResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeCampaignResponse(writer: ProtoWriter, message: Init<CampaignResponse>): void {
  if (message.leader) writer.message(18, message.leader, writeLeaderKey);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeCampaignResponse(bytes: Uint8Array): CampaignResponse {
  return readCampaignResponse(new ProtoReader(bytes));
}

export function readCampaignResponse(reader: ProtoReader, base: CampaignResponse = emptyCampaignResponse): CampaignResponse {
  let header: ResponseHeader | undefined = base.header;
  let leader: LeaderKey | undefined = base.leader;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: leader = reader.message(readLeaderKey, leader); break;
      default: reader.skip(tag);
    }
  }
  return { header, leader };
}

export interface ProclaimRequest {
  readonly leader: LeaderKey | undefined;
  readonly value: Uint8Array;
}

const emptyProclaimRequest: ProclaimRequest = {
  leader: undefined,
  value: EMPTY_BYTES,
};

export function encodeProclaimRequest(message: Init<ProclaimRequest>): Uint8Array {
  return sharedWriter.encode(message, writeProclaimRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeProclaimRequest(writer: ProtoWriter, message: Init<ProclaimRequest>): void {
  if (message.value?.length) writer.bytes(18, message.value);
  if (message.leader) writer.message(10, message.leader, writeLeaderKey);
}

export function decodeProclaimRequest(bytes: Uint8Array): ProclaimRequest {
  return readProclaimRequest(new ProtoReader(bytes));
}

export function readProclaimRequest(reader: ProtoReader, base: ProclaimRequest = emptyProclaimRequest): ProclaimRequest {
  let leader: LeaderKey | undefined = base.leader;
  let value = base.value;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: leader = reader.message(readLeaderKey, leader); break;
      case 18: value = reader.bytes(); break;
      default: reader.skip(tag);
    }
  }
  return { leader, value };
}

export interface ProclaimResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyProclaimResponse: ProclaimResponse = {
  header: undefined,
};

export function encodeProclaimResponse(message: Init<ProclaimResponse>): Uint8Array {
  return sharedWriter.encode(message, writeProclaimResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeProclaimResponse(writer: ProtoWriter, message: Init<ProclaimResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeProclaimResponse(bytes: Uint8Array): ProclaimResponse {
  return readProclaimResponse(new ProtoReader(bytes));
}

export function readProclaimResponse(reader: ProtoReader, base: ProclaimResponse = emptyProclaimResponse): ProclaimResponse {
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

export interface LeaderRequest {
  readonly name: Uint8Array;
}

const emptyLeaderRequest: LeaderRequest = {
  name: EMPTY_BYTES,
};

export function encodeLeaderRequest(message: Init<LeaderRequest>): Uint8Array {
  return sharedWriter.encode(message, writeLeaderRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaderRequest(writer: ProtoWriter, message: Init<LeaderRequest>): void {
  if (message.name?.length) writer.bytes(10, message.name);
}

export function decodeLeaderRequest(bytes: Uint8Array): LeaderRequest {
  return readLeaderRequest(new ProtoReader(bytes));
}

export function readLeaderRequest(reader: ProtoReader, base: LeaderRequest = emptyLeaderRequest): LeaderRequest {
  let name = base.name;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: name = reader.bytes(); break;
      default: reader.skip(tag);
    }
  }
  return { name };
}

export interface LeaderResponse {
  readonly header: ResponseHeader | undefined;
  readonly kv: KeyValue | undefined;
}

const emptyLeaderResponse: LeaderResponse = {
  header: undefined,
  kv: undefined,
};

export function encodeLeaderResponse(message: Init<LeaderResponse>): Uint8Array {
  return sharedWriter.encode(message, writeLeaderResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeLeaderResponse(writer: ProtoWriter, message: Init<LeaderResponse>): void {
  if (message.kv) writer.message(18, message.kv, writeKeyValue);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeLeaderResponse(bytes: Uint8Array): LeaderResponse {
  return readLeaderResponse(new ProtoReader(bytes));
}

export function readLeaderResponse(reader: ProtoReader, base: LeaderResponse = emptyLeaderResponse): LeaderResponse {
  let header: ResponseHeader | undefined = base.header;
  let kv: KeyValue | undefined = base.kv;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: kv = reader.message(readKeyValue, kv); break;
      default: reader.skip(tag);
    }
  }
  return { header, kv };
}

export interface ResignRequest {
  readonly leader: LeaderKey | undefined;
}

const emptyResignRequest: ResignRequest = {
  leader: undefined,
};

export function encodeResignRequest(message: Init<ResignRequest>): Uint8Array {
  return sharedWriter.encode(message, writeResignRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeResignRequest(writer: ProtoWriter, message: Init<ResignRequest>): void {
  if (message.leader) writer.message(10, message.leader, writeLeaderKey);
}

export function decodeResignRequest(bytes: Uint8Array): ResignRequest {
  return readResignRequest(new ProtoReader(bytes));
}

export function readResignRequest(reader: ProtoReader, base: ResignRequest = emptyResignRequest): ResignRequest {
  let leader: LeaderKey | undefined = base.leader;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: leader = reader.message(readLeaderKey, leader); break;
      default: reader.skip(tag);
    }
  }
  return { leader };
}

export interface ResignResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyResignResponse: ResignResponse = {
  header: undefined,
};

export function encodeResignResponse(message: Init<ResignResponse>): Uint8Array {
  return sharedWriter.encode(message, writeResignResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeResignResponse(writer: ProtoWriter, message: Init<ResignResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeResignResponse(bytes: Uint8Array): ResignResponse {
  return readResignResponse(new ProtoReader(bytes));
}

export function readResignResponse(reader: ProtoReader, base: ResignResponse = emptyResignResponse): ResignResponse {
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

export const electionMethods = {
  campaign: {
    path: '/v3electionpb.Election/Campaign',
    kind: 'unary',
    request: { encode: encodeCampaignRequest, decode: decodeCampaignRequest },
    response: { encode: encodeCampaignResponse, decode: decodeCampaignResponse },
  } satisfies MethodShape<CampaignRequest, CampaignResponse>,
  proclaim: {
    path: '/v3electionpb.Election/Proclaim',
    kind: 'unary',
    request: { encode: encodeProclaimRequest, decode: decodeProclaimRequest },
    response: { encode: encodeProclaimResponse, decode: decodeProclaimResponse },
  } satisfies MethodShape<ProclaimRequest, ProclaimResponse>,
  leader: {
    path: '/v3electionpb.Election/Leader',
    kind: 'unary',
    request: { encode: encodeLeaderRequest, decode: decodeLeaderRequest },
    response: { encode: encodeLeaderResponse, decode: decodeLeaderResponse },
  } satisfies MethodShape<LeaderRequest, LeaderResponse>,
  observe: {
    path: '/v3electionpb.Election/Observe',
    kind: 'serverStream',
    request: { encode: encodeLeaderRequest, decode: decodeLeaderRequest },
    response: { encode: encodeLeaderResponse, decode: decodeLeaderResponse },
  } satisfies MethodShape<LeaderRequest, LeaderResponse>,
  resign: {
    path: '/v3electionpb.Election/Resign',
    kind: 'unary',
    request: { encode: encodeResignRequest, decode: decodeResignRequest },
    response: { encode: encodeResignResponse, decode: decodeResignResponse },
  } satisfies MethodShape<ResignRequest, ResignResponse>,
} as const;
