// Generated from etcd/cluster.proto by `npm run protos`: edit that file, not this one.
import type { Init, MethodShape } from '../wire/message.js';
import { ProtoReader } from '../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './header.js';

export interface Member {
  readonly ID: bigint;
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
  readonly isLearner: boolean;
}

const emptyMember: Member = {
  ID: 0n,
  name: '',
  peerURLs: [],
  clientURLs: [],
  isLearner: false,
};

export function encodeMember(message: Init<Member>): Uint8Array {
  return sharedWriter.encode(message, writeMember);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeMember(writer: ProtoWriter, message: Init<Member>): void {
  if (message.isLearner) writer.bool(40, message.isLearner);
  if (message.clientURLs) writer.list(34, message.clientURLs);
  if (message.peerURLs) writer.list(26, message.peerURLs);
  if (message.name) writer.string(18, message.name);
  if (message.ID) writer.uint64(8, message.ID);
}

export function decodeMember(bytes: Uint8Array): Member {
  return readMember(new ProtoReader(bytes));
}

export function readMember(reader: ProtoReader, base: Member = emptyMember): Member {
  let ID = base.ID;
  let name = base.name;
  const peerURLs: string[] = base === emptyMember ? [] : (base.peerURLs as string[]);
  const clientURLs: string[] = base === emptyMember ? [] : (base.clientURLs as string[]);
  let isLearner = base.isLearner;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: ID = reader.uint64(); break;
      case 18: name = reader.string(); break;
      case 26: peerURLs.push(reader.item().string()); break;
      case 34: clientURLs.push(reader.item().string()); break;
      case 40: isLearner = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { ID, name, peerURLs, clientURLs, isLearner };
}

export interface MemberAddRequest {
  readonly peerURLs: readonly string[];
  readonly isLearner: boolean;
}

const emptyMemberAddRequest: MemberAddRequest = {
  peerURLs: [],
  isLearner: false,
};

export function encodeMemberAddRequest(message: Init<MemberAddRequest>): Uint8Array {
  return sharedWriter.encode(message, writeMemberAddRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeMemberAddRequest(writer: ProtoWriter, message: Init<MemberAddRequest>): void {
  if (message.isLearner) writer.bool(16, message.isLearner);
  if (message.peerURLs) writer.list(10, message.peerURLs);
}

export function decodeMemberAddRequest(bytes: Uint8Array): MemberAddRequest {
  return readMemberAddRequest(new ProtoReader(bytes));
}

export function readMemberAddRequest(reader: ProtoReader, base: MemberAddRequest = emptyMemberAddRequest): MemberAddRequest {
  const peerURLs: string[] = base === emptyMemberAddRequest ? [] : (base.peerURLs as string[]);
  let isLearner = base.isLearner;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: peerURLs.push(reader.item().string()); break;
      case 16: isLearner = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { peerURLs, isLearner };
}

export interface MemberAddResponse {
  readonly header: ResponseHeader | undefined;
  readonly member: Member | undefined;
  readonly members: readonly Member[];
}

const emptyMemberAddResponse: MemberAddResponse = {
  header: undefined,
  member: undefined,
  members: [],
};

export function encodeMemberAddResponse(message: Init<MemberAddResponse>): Uint8Array {
  return sharedWriter.encode(message, writeMemberAddResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeMemberAddResponse(writer: ProtoWriter, message: Init<MemberAddResponse>): void {
  if (message.members) writer.messages(26, message.members, writeMember);
  if (message.member) writer.message(18, message.member, writeMember);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeMemberAddResponse(bytes: Uint8Array): MemberAddResponse {
  return readMemberAddResponse(new ProtoReader(bytes));
}

export function readMemberAddResponse(reader: ProtoReader, base: MemberAddResponse = emptyMemberAddResponse): MemberAddResponse {
  let header: ResponseHeader | undefined = base.header;
  let member: Member | undefined = base.member;
  const members: Member[] = base === emptyMemberAddResponse ? [] : (base.members as Member[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: member = reader.message(readMember, member); break;
      case 26: members.push(reader.item().message(readMember)); break;
      default: reader.skip(tag);
    }
  }
  return { header, member, members };
}

export interface MemberRemoveRequest {
  readonly ID: bigint;
}

const emptyMemberRemoveRequest: MemberRemoveRequest = {
  ID: 0n,
};

export function encodeMemberRemoveRequest(message: Init<MemberRemoveRequest>): Uint8Array {
  return sharedWriter.encode(message, writeMemberRemoveRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeMemberRemoveRequest(writer: ProtoWriter, message: Init<MemberRemoveRequest>): void {
  if (message.ID) writer.uint64(8, message.ID);
}

export function decodeMemberRemoveRequest(bytes: Uint8Array): MemberRemoveRequest {
  return readMemberRemoveRequest(new ProtoReader(bytes));
}

export function readMemberRemoveRequest(reader: ProtoReader, base: MemberRemoveRequest = emptyMemberRemoveRequest): MemberRemoveRequest {
  let ID = base.ID;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: ID = reader.uint64(); break;
      default: reader.skip(tag);
    }
  }
  return { ID };
}

export interface MemberRemoveResponse {
  readonly header: ResponseHeader | undefined;
  readonly members: readonly Member[];
}

const emptyMemberRemoveResponse: MemberRemoveResponse = {
  header: undefined,
  members: [],
};

export function encodeMemberRemoveResponse(message: Init<MemberRemoveResponse>): Uint8Array {
  return sharedWriter.encode(message, writeMemberRemoveResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeMemberRemoveResponse(writer: ProtoWriter, message: Init<MemberRemoveResponse>): void {
  if (message.members) writer.messages(18, message.members, writeMember);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeMemberRemoveResponse(bytes: Uint8Array): MemberRemoveResponse {
  return readMemberRemoveResponse(new ProtoReader(bytes));
}

export function readMemberRemoveResponse(reader: ProtoReader, base: MemberRemoveResponse = emptyMemberRemoveResponse): MemberRemoveResponse {
  let header: ResponseHeader | undefined = base.header;
  const members: Member[] = base === emptyMemberRemoveResponse ? [] : (base.members as Member[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: members.push(reader.item().message(readMember)); break;
      default: reader.skip(tag);
    }
  }
  return { header, members };
}

export interface MemberUpdateRequest {
  readonly ID: bigint;
  readonly peerURLs: readonly string[];
}

const emptyMemberUpdateRequest: MemberUpdateRequest = {
  ID: 0n,
  peerURLs: [],
};

export function encodeMemberUpdateRequest(message: Init<MemberUpdateRequest>): Uint8Array {
  return sharedWriter.encode(message, writeMemberUpdateRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeMemberUpdateRequest(writer: ProtoWriter, message: Init<MemberUpdateRequest>): void {
  if (message.peerURLs) writer.list(18, message.peerURLs);
  if (message.ID) writer.uint64(8, message.ID);
}

export function decodeMemberUpdateRequest(bytes: Uint8Array): MemberUpdateRequest {
  return readMemberUpdateRequest(new ProtoReader(bytes));
}

export function readMemberUpdateRequest(reader: ProtoReader, base: MemberUpdateRequest = emptyMemberUpdateRequest): MemberUpdateRequest {
  let ID = base.ID;
  const peerURLs: string[] = base === emptyMemberUpdateRequest ? [] : (base.peerURLs as string[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: ID = reader.uint64(); break;
      case 18: peerURLs.push(reader.item().string()); break;
      default: reader.skip(tag);
    }
  }
  return { ID, peerURLs };
}

export interface MemberUpdateResponse {
  readonly header: ResponseHeader | undefined;
  readonly members: readonly Member[];
}

const emptyMemberUpdateResponse: MemberUpdateResponse = {
  header: undefined,
  members: [],
};

export function encodeMemberUpdateResponse(message: Init<MemberUpdateResponse>): Uint8Array {
  return sharedWriter.encode(message, writeMemberUpdateResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeMemberUpdateResponse(writer: ProtoWriter, message: Init<MemberUpdateResponse>): void {
  if (message.members) writer.messages(18, message.members, writeMember);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeMemberUpdateResponse(bytes: Uint8Array): MemberUpdateResponse {
  return readMemberUpdateResponse(new ProtoReader(bytes));
}

export function readMemberUpdateResponse(reader: ProtoReader, base: MemberUpdateResponse = emptyMemberUpdateResponse): MemberUpdateResponse {
  let header: ResponseHeader | undefined = base.header;
  const members: Member[] = base === emptyMemberUpdateResponse ? [] : (base.members as Member[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: members.push(reader.item().message(readMember)); break;
      default: reader.skip(tag);
    }
  }
  return { header, members };
}

export interface MemberListRequest {
  readonly linearizable: boolean;
}

const emptyMemberListRequest: MemberListRequest = {
  linearizable: false,
};

export function encodeMemberListRequest(message: Init<MemberListRequest>): Uint8Array {
  return sharedWriter.encode(message, writeMemberListRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeMemberListRequest(writer: ProtoWriter, message: Init<MemberListRequest>): void {
  if (message.linearizable) writer.bool(8, message.linearizable);
}

export function decodeMemberListRequest(bytes: Uint8Array): MemberListRequest {
  return readMemberListRequest(new ProtoReader(bytes));
}

export function readMemberListRequest(reader: ProtoReader, base: MemberListRequest = emptyMemberListRequest): MemberListRequest {
  let linearizable = base.linearizable;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: linearizable = reader.bool(); break;
      default: reader.skip(tag);
    }
  }
  return { linearizable };
}

export interface MemberListResponse {
  readonly header: ResponseHeader | undefined;
  readonly members: readonly Member[];
}

const emptyMemberListResponse: MemberListResponse = {
  header: undefined,
  members: [],
};

export function encodeMemberListResponse(message: Init<MemberListResponse>): Uint8Array {
  return sharedWriter.encode(message, writeMemberListResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeMemberListResponse(writer: ProtoWriter, message: Init<MemberListResponse>): void {
  if (message.members) writer.messages(18, message.members, writeMember);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeMemberListResponse(bytes: Uint8Array): MemberListResponse {
  return readMemberListResponse(new ProtoReader(bytes));
}

export function readMemberListResponse(reader: ProtoReader, base: MemberListResponse = emptyMemberListResponse): MemberListResponse {
  let header: ResponseHeader | undefined = base.header;
  const members: Member[] = base === emptyMemberListResponse ? [] : (base.members as Member[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: members.push(reader.item().message(readMember)); break;
      default: reader.skip(tag);
    }
  }
  return { header, members };
}

export interface MemberPromoteRequest {
  readonly ID: bigint;
}

const emptyMemberPromoteRequest: MemberPromoteRequest = {
  ID: 0n,
};

export function encodeMemberPromoteRequest(message: Init<MemberPromoteRequest>): Uint8Array {
  return sharedWriter.encode(message, writeMemberPromoteRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeMemberPromoteRequest(writer: ProtoWriter, message: Init<MemberPromoteRequest>): void {
  if (message.ID) writer.uint64(8, message.ID);
}

export function decodeMemberPromoteRequest(bytes: Uint8Array): MemberPromoteRequest {
  return readMemberPromoteRequest(new ProtoReader(bytes));
}

export function readMemberPromoteRequest(reader: ProtoReader, base: MemberPromoteRequest = emptyMemberPromoteRequest): MemberPromoteRequest {
  let ID = base.ID;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 8: ID = reader.uint64(); break;
      default: reader.skip(tag);
    }
  }
  return { ID };
}

export interface MemberPromoteResponse {
  readonly header: ResponseHeader | undefined;
  readonly members: readonly Member[];
}

const emptyMemberPromoteResponse: MemberPromoteResponse = {
  header: undefined,
  members: [],
};

export function encodeMemberPromoteResponse(message: Init<MemberPromoteResponse>): Uint8Array {
  return sharedWriter.encode(message, writeMemberPromoteResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeMemberPromoteResponse(writer: ProtoWriter, message: Init<MemberPromoteResponse>): void {
  if (message.members) writer.messages(18, message.members, writeMember);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeMemberPromoteResponse(bytes: Uint8Array): MemberPromoteResponse {
  return readMemberPromoteResponse(new ProtoReader(bytes));
}

export function readMemberPromoteResponse(reader: ProtoReader, base: MemberPromoteResponse = emptyMemberPromoteResponse): MemberPromoteResponse {
  let header: ResponseHeader | undefined = base.header;
  const members: Member[] = base === emptyMemberPromoteResponse ? [] : (base.members as Member[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: members.push(reader.item().message(readMember)); break;
      default: reader.skip(tag);
    }
  }
  return { header, members };
}

export const clusterMethods = {
  memberAdd: {
    path: '/etcdserverpb.Cluster/MemberAdd',
    kind: 'unary',
    request: { encode: encodeMemberAddRequest, decode: decodeMemberAddRequest },
    response: { encode: encodeMemberAddResponse, decode: decodeMemberAddResponse },
  } satisfies MethodShape<MemberAddRequest, MemberAddResponse>,
  memberRemove: {
    path: '/etcdserverpb.Cluster/MemberRemove',
    kind: 'unary',
    request: { encode: encodeMemberRemoveRequest, decode: decodeMemberRemoveRequest },
    response: { encode: encodeMemberRemoveResponse, decode: decodeMemberRemoveResponse },
  } satisfies MethodShape<MemberRemoveRequest, MemberRemoveResponse>,
  memberUpdate: {
    path: '/etcdserverpb.Cluster/MemberUpdate',
    kind: 'unary',
    request: { encode: encodeMemberUpdateRequest, decode: decodeMemberUpdateRequest },
    response: { encode: encodeMemberUpdateResponse, decode: decodeMemberUpdateResponse },
  } satisfies MethodShape<MemberUpdateRequest, MemberUpdateResponse>,
  memberList: {
    path: '/etcdserverpb.Cluster/MemberList',
    kind: 'unary',
    request: { encode: encodeMemberListRequest, decode: decodeMemberListRequest },
    response: { encode: encodeMemberListResponse, decode: decodeMemberListResponse },
  } satisfies MethodShape<MemberListRequest, MemberListResponse>,
  memberPromote: {
    path: '/etcdserverpb.Cluster/MemberPromote',
    kind: 'unary',
    request: { encode: encodeMemberPromoteRequest, decode: decodeMemberPromoteRequest },
    response: { encode: encodeMemberPromoteResponse, decode: decodeMemberPromoteResponse },
  } satisfies MethodShape<MemberPromoteRequest, MemberPromoteResponse>,
} as const;
