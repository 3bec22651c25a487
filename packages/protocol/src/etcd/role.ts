// Generated from etcd/role.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../wire/proto-reader.js';
import { type Permission, readPermission, writePermission } from './permission.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './header.js';

export interface AuthRoleAddRequest {
  readonly name: string;
}

const emptyAuthRoleAddRequest: AuthRoleAddRequest = {
  name: '',
};

export function encodeAuthRoleAddRequest(message: Init<AuthRoleAddRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthRoleAddRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthRoleAddRequest(writer: ProtoWriter, message: Init<AuthRoleAddRequest>): void {
  if (message.name) writer.string(10, message.name);
}

export function decodeAuthRoleAddRequest(bytes: Uint8Array): AuthRoleAddRequest {
  return readAuthRoleAddRequest(new ProtoReader(bytes));
}

export function readAuthRoleAddRequest(reader: ProtoReader, base: AuthRoleAddRequest = emptyAuthRoleAddRequest): AuthRoleAddRequest {
  let name = base.name;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: name = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { name };
}

export interface AuthRoleAddResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyAuthRoleAddResponse: AuthRoleAddResponse = {
  header: undefined,
};

export function encodeAuthRoleAddResponse(message: Init<AuthRoleAddResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthRoleAddResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthRoleAddResponse(writer: ProtoWriter, message: Init<AuthRoleAddResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthRoleAddResponse(bytes: Uint8Array): AuthRoleAddResponse {
  return readAuthRoleAddResponse(new ProtoReader(bytes));
}

export function readAuthRoleAddResponse(reader: ProtoReader, base: AuthRoleAddResponse = emptyAuthRoleAddResponse): AuthRoleAddResponse {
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

export interface AuthRoleGetRequest {
  readonly role: string;
}

const emptyAuthRoleGetRequest: AuthRoleGetRequest = {
  role: '',
};

export function encodeAuthRoleGetRequest(message: Init<AuthRoleGetRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthRoleGetRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthRoleGetRequest(writer: ProtoWriter, message: Init<AuthRoleGetRequest>): void {
  if (message.role) writer.string(10, message.role);
}

export function decodeAuthRoleGetRequest(bytes: Uint8Array): AuthRoleGetRequest {
  return readAuthRoleGetRequest(new ProtoReader(bytes));
}

export function readAuthRoleGetRequest(reader: ProtoReader, base: AuthRoleGetRequest = emptyAuthRoleGetRequest): AuthRoleGetRequest {
  let role = base.role;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: role = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { role };
}

export interface AuthRoleGetResponse {
  readonly header: ResponseHeader | undefined;
  readonly perm: readonly Permission[];
}

const emptyAuthRoleGetResponse: AuthRoleGetResponse = {
  header: undefined,
  perm: [],
};

export function encodeAuthRoleGetResponse(message: Init<AuthRoleGetResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthRoleGetResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthRoleGetResponse(writer: ProtoWriter, message: Init<AuthRoleGetResponse>): void {
  if (message.perm) writer.messages(18, message.perm, writePermission);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthRoleGetResponse(bytes: Uint8Array): AuthRoleGetResponse {
  return readAuthRoleGetResponse(new ProtoReader(bytes));
}

export function readAuthRoleGetResponse(reader: ProtoReader, base: AuthRoleGetResponse = emptyAuthRoleGetResponse): AuthRoleGetResponse {
  let header: ResponseHeader | undefined = base.header;
  const perm: Permission[] = base === emptyAuthRoleGetResponse ? [] : (base.perm as Permission[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: perm.push(reader.item().message(readPermission)); break;
      default: reader.skip(tag);
    }
  }
  return { header, perm };
}

export type AuthRoleListRequest = Readonly<Record<string, never>>;

const emptyAuthRoleListRequest: AuthRoleListRequest = {};

export function encodeAuthRoleListRequest(message: Init<AuthRoleListRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthRoleListRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthRoleListRequest(_writer: ProtoWriter, _message: Init<AuthRoleListRequest>): void {
}

export function decodeAuthRoleListRequest(bytes: Uint8Array): AuthRoleListRequest {
  return readAuthRoleListRequest(new ProtoReader(bytes));
}

export function readAuthRoleListRequest(reader: ProtoReader, base: AuthRoleListRequest = emptyAuthRoleListRequest): AuthRoleListRequest {
  while (reader.at < reader.end) reader.skip(reader.tag());
  return base;
}

export interface AuthRoleListResponse {
  readonly header: ResponseHeader | undefined;
  readonly roles: readonly string[];
}

const emptyAuthRoleListResponse: AuthRoleListResponse = {
  header: undefined,
  roles: [],
};

export function encodeAuthRoleListResponse(message: Init<AuthRoleListResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthRoleListResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthRoleListResponse(writer: ProtoWriter, message: Init<AuthRoleListResponse>): void {
  if (message.roles) writer.list(18, message.roles);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthRoleListResponse(bytes: Uint8Array): AuthRoleListResponse {
  return readAuthRoleListResponse(new ProtoReader(bytes));
}

export function readAuthRoleListResponse(reader: ProtoReader, base: AuthRoleListResponse = emptyAuthRoleListResponse): AuthRoleListResponse {
  let header: ResponseHeader | undefined = base.header;
  const roles: string[] = base === emptyAuthRoleListResponse ? [] : (base.roles as string[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: roles.push(reader.item().string()); break;
      default: reader.skip(tag);
    }
  }
  return { header, roles };
}

export interface AuthRoleDeleteRequest {
  readonly role: string;
}

const emptyAuthRoleDeleteRequest: AuthRoleDeleteRequest = {
  role: '',
};

export function encodeAuthRoleDeleteRequest(message: Init<AuthRoleDeleteRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthRoleDeleteRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthRoleDeleteRequest(writer: ProtoWriter, message: Init<AuthRoleDeleteRequest>): void {
  if (message.role) writer.string(10, message.role);
}

export function decodeAuthRoleDeleteRequest(bytes: Uint8Array): AuthRoleDeleteRequest {
  return readAuthRoleDeleteRequest(new ProtoReader(bytes));
}

export function readAuthRoleDeleteRequest(reader: ProtoReader, base: AuthRoleDeleteRequest = emptyAuthRoleDeleteRequest): AuthRoleDeleteRequest {
  let role = base.role;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: role = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { role };
}

export interface AuthRoleDeleteResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyAuthRoleDeleteResponse: AuthRoleDeleteResponse = {
  header: undefined,
};

export function encodeAuthRoleDeleteResponse(message: Init<AuthRoleDeleteResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthRoleDeleteResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthRoleDeleteResponse(writer: ProtoWriter, message: Init<AuthRoleDeleteResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthRoleDeleteResponse(bytes: Uint8Array): AuthRoleDeleteResponse {
  return readAuthRoleDeleteResponse(new ProtoReader(bytes));
}

export function readAuthRoleDeleteResponse(reader: ProtoReader, base: AuthRoleDeleteResponse = emptyAuthRoleDeleteResponse): AuthRoleDeleteResponse {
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

export interface AuthRoleGrantPermissionRequest {
  readonly name: string;
  readonly perm: Permission | undefined;
}

const emptyAuthRoleGrantPermissionRequest: AuthRoleGrantPermissionRequest = {
  name: '',
  perm: undefined,
};

export function encodeAuthRoleGrantPermissionRequest(message: Init<AuthRoleGrantPermissionRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthRoleGrantPermissionRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthRoleGrantPermissionRequest(writer: ProtoWriter, message: Init<AuthRoleGrantPermissionRequest>): void {
  if (message.perm) writer.message(18, message.perm, writePermission);
  if (message.name) writer.string(10, message.name);
}

export function decodeAuthRoleGrantPermissionRequest(bytes: Uint8Array): AuthRoleGrantPermissionRequest {
  return readAuthRoleGrantPermissionRequest(new ProtoReader(bytes));
}

export function readAuthRoleGrantPermissionRequest(reader: ProtoReader, base: AuthRoleGrantPermissionRequest = emptyAuthRoleGrantPermissionRequest): AuthRoleGrantPermissionRequest {
  let name = base.name;
  let perm: Permission | undefined = base.perm;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: name = reader.string(); break;
      case 18: perm = reader.message(readPermission, perm); break;
      default: reader.skip(tag);
    }
  }
  return { name, perm };
}

export interface AuthRoleGrantPermissionResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyAuthRoleGrantPermissionResponse: AuthRoleGrantPermissionResponse = {
  header: undefined,
};

export function encodeAuthRoleGrantPermissionResponse(message: Init<AuthRoleGrantPermissionResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthRoleGrantPermissionResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthRoleGrantPermissionResponse(writer: ProtoWriter, message: Init<AuthRoleGrantPermissionResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthRoleGrantPermissionResponse(bytes: Uint8Array): AuthRoleGrantPermissionResponse {
  return readAuthRoleGrantPermissionResponse(new ProtoReader(bytes));
}

export function readAuthRoleGrantPermissionResponse(reader: ProtoReader, base: AuthRoleGrantPermissionResponse = emptyAuthRoleGrantPermissionResponse): AuthRoleGrantPermissionResponse {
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

export interface AuthRoleRevokePermissionRequest {
  readonly role: string;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

const emptyAuthRoleRevokePermissionRequest: AuthRoleRevokePermissionRequest = {
  role: '',
  key: EMPTY_BYTES,
  rangeEnd: EMPTY_BYTES,
};

export function encodeAuthRoleRevokePermissionRequest(message: Init<AuthRoleRevokePermissionRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthRoleRevokePermissionRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthRoleRevokePermissionRequest(writer: ProtoWriter, message: Init<AuthRoleRevokePermissionRequest>): void {
  if (message.rangeEnd?.length) writer.bytes(26, message.rangeEnd);
  if (message.key?.length) writer.bytes(18, message.key);
  if (message.role) writer.string(10, message.role);
}

export function decodeAuthRoleRevokePermissionRequest(bytes: Uint8Array): AuthRoleRevokePermissionRequest {
  return readAuthRoleRevokePermissionRequest(new ProtoReader(bytes));
}

export function readAuthRoleRevokePermissionRequest(reader: ProtoReader, base: AuthRoleRevokePermissionRequest = emptyAuthRoleRevokePermissionRequest): AuthRoleRevokePermissionRequest {
  let role = base.role;
  let key = base.key;
  let rangeEnd = base.rangeEnd;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: role = reader.string(); break;
      case 18: key = reader.bytes(); break;
      case 26: rangeEnd = reader.bytes(); break;
      default: reader.skip(tag);
    }
  }
  return { role, key, rangeEnd };
}

export interface AuthRoleRevokePermissionResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyAuthRoleRevokePermissionResponse: AuthRoleRevokePermissionResponse = {
  header: undefined,
};

export function encodeAuthRoleRevokePermissionResponse(message: Init<AuthRoleRevokePermissionResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthRoleRevokePermissionResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthRoleRevokePermissionResponse(writer: ProtoWriter, message: Init<AuthRoleRevokePermissionResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthRoleRevokePermissionResponse(bytes: Uint8Array): AuthRoleRevokePermissionResponse {
  return readAuthRoleRevokePermissionResponse(new ProtoReader(bytes));
}

export function readAuthRoleRevokePermissionResponse(reader: ProtoReader, base: AuthRoleRevokePermissionResponse = emptyAuthRoleRevokePermissionResponse): AuthRoleRevokePermissionResponse {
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
