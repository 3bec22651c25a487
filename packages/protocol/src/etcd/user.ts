// Generated from etcd/user.proto by `npm run protos`: edit that file, not this one.
import type { Init } from '../wire/message.js';
import { ProtoReader } from '../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './header.js';
import { type UserAddOptions, readUserAddOptions, writeUserAddOptions } from './permission.js';

export interface AuthUserAddRequest {
  readonly name: string;
  readonly password: string;
  readonly options: UserAddOptions | undefined;
  readonly hashedPassword: string;
}

const emptyAuthUserAddRequest: AuthUserAddRequest = {
  name: '',
  password: '',
  options: undefined,
  hashedPassword: '',
};

export function encodeAuthUserAddRequest(message: Init<AuthUserAddRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserAddRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserAddRequest(writer: ProtoWriter, message: Init<AuthUserAddRequest>): void {
  if (message.hashedPassword) writer.string(34, message.hashedPassword);
  if (message.options) writer.message(26, message.options, writeUserAddOptions);
  if (message.password) writer.string(18, message.password);
  if (message.name) writer.string(10, message.name);
}

export function decodeAuthUserAddRequest(bytes: Uint8Array): AuthUserAddRequest {
  return readAuthUserAddRequest(new ProtoReader(bytes));
}

export function readAuthUserAddRequest(reader: ProtoReader, base: AuthUserAddRequest = emptyAuthUserAddRequest): AuthUserAddRequest {
  let name = base.name;
  let password = base.password;
  let options: UserAddOptions | undefined = base.options;
  let hashedPassword = base.hashedPassword;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: name = reader.string(); break;
      case 18: password = reader.string(); break;
      case 26: options = reader.message(readUserAddOptions, options); break;
      case 34: hashedPassword = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { name, password, options, hashedPassword };
}

export interface AuthUserAddResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyAuthUserAddResponse: AuthUserAddResponse = {
  header: undefined,
};

export function encodeAuthUserAddResponse(message: Init<AuthUserAddResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserAddResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserAddResponse(writer: ProtoWriter, message: Init<AuthUserAddResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthUserAddResponse(bytes: Uint8Array): AuthUserAddResponse {
  return readAuthUserAddResponse(new ProtoReader(bytes));
}

export function readAuthUserAddResponse(reader: ProtoReader, base: AuthUserAddResponse = emptyAuthUserAddResponse): AuthUserAddResponse {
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

export interface AuthUserGetRequest {
  readonly name: string;
}

const emptyAuthUserGetRequest: AuthUserGetRequest = {
  name: '',
};

export function encodeAuthUserGetRequest(message: Init<AuthUserGetRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserGetRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserGetRequest(writer: ProtoWriter, message: Init<AuthUserGetRequest>): void {
  if (message.name) writer.string(10, message.name);
}

export function decodeAuthUserGetRequest(bytes: Uint8Array): AuthUserGetRequest {
  return readAuthUserGetRequest(new ProtoReader(bytes));
}

export function readAuthUserGetRequest(reader: ProtoReader, base: AuthUserGetRequest = emptyAuthUserGetRequest): AuthUserGetRequest {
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

export interface AuthUserGetResponse {
  readonly header: ResponseHeader | undefined;
  readonly roles: readonly string[];
}

const emptyAuthUserGetResponse: AuthUserGetResponse = {
  header: undefined,
  roles: [],
};

export function encodeAuthUserGetResponse(message: Init<AuthUserGetResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserGetResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserGetResponse(writer: ProtoWriter, message: Init<AuthUserGetResponse>): void {
  if (message.roles) writer.list(18, message.roles);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthUserGetResponse(bytes: Uint8Array): AuthUserGetResponse {
  return readAuthUserGetResponse(new ProtoReader(bytes));
}

export function readAuthUserGetResponse(reader: ProtoReader, base: AuthUserGetResponse = emptyAuthUserGetResponse): AuthUserGetResponse {
  let header: ResponseHeader | undefined = base.header;
  const roles: string[] = base === emptyAuthUserGetResponse ? [] : (base.roles as string[]);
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

export type AuthUserListRequest = Readonly<Record<string, never>>;

const emptyAuthUserListRequest: AuthUserListRequest = {};

export function encodeAuthUserListRequest(message: Init<AuthUserListRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserListRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserListRequest(_writer: ProtoWriter, _message: Init<AuthUserListRequest>): void {
}

export function decodeAuthUserListRequest(bytes: Uint8Array): AuthUserListRequest {
  return readAuthUserListRequest(new ProtoReader(bytes));
}

export function readAuthUserListRequest(reader: ProtoReader, base: AuthUserListRequest = emptyAuthUserListRequest): AuthUserListRequest {
  while (reader.at < reader.end) reader.skip(reader.tag());
  return base;
}

export interface AuthUserListResponse {
  readonly header: ResponseHeader | undefined;
  readonly users: readonly string[];
}

const emptyAuthUserListResponse: AuthUserListResponse = {
  header: undefined,
  users: [],
};

export function encodeAuthUserListResponse(message: Init<AuthUserListResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserListResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserListResponse(writer: ProtoWriter, message: Init<AuthUserListResponse>): void {
  if (message.users) writer.list(18, message.users);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthUserListResponse(bytes: Uint8Array): AuthUserListResponse {
  return readAuthUserListResponse(new ProtoReader(bytes));
}

export function readAuthUserListResponse(reader: ProtoReader, base: AuthUserListResponse = emptyAuthUserListResponse): AuthUserListResponse {
  let header: ResponseHeader | undefined = base.header;
  const users: string[] = base === emptyAuthUserListResponse ? [] : (base.users as string[]);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: users.push(reader.item().string()); break;
      default: reader.skip(tag);
    }
  }
  return { header, users };
}

export interface AuthUserDeleteRequest {
  readonly name: string;
}

const emptyAuthUserDeleteRequest: AuthUserDeleteRequest = {
  name: '',
};

export function encodeAuthUserDeleteRequest(message: Init<AuthUserDeleteRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserDeleteRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserDeleteRequest(writer: ProtoWriter, message: Init<AuthUserDeleteRequest>): void {
  if (message.name) writer.string(10, message.name);
}

export function decodeAuthUserDeleteRequest(bytes: Uint8Array): AuthUserDeleteRequest {
  return readAuthUserDeleteRequest(new ProtoReader(bytes));
}

export function readAuthUserDeleteRequest(reader: ProtoReader, base: AuthUserDeleteRequest = emptyAuthUserDeleteRequest): AuthUserDeleteRequest {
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

export interface AuthUserDeleteResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyAuthUserDeleteResponse: AuthUserDeleteResponse = {
  header: undefined,
};

export function encodeAuthUserDeleteResponse(message: Init<AuthUserDeleteResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserDeleteResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserDeleteResponse(writer: ProtoWriter, message: Init<AuthUserDeleteResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthUserDeleteResponse(bytes: Uint8Array): AuthUserDeleteResponse {
  return readAuthUserDeleteResponse(new ProtoReader(bytes));
}

export function readAuthUserDeleteResponse(reader: ProtoReader, base: AuthUserDeleteResponse = emptyAuthUserDeleteResponse): AuthUserDeleteResponse {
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

export interface AuthUserChangePasswordRequest {
  readonly name: string;
  readonly password: string;
  readonly hashedPassword: string;
}

const emptyAuthUserChangePasswordRequest: AuthUserChangePasswordRequest = {
  name: '',
  password: '',
  hashedPassword: '',
};

export function encodeAuthUserChangePasswordRequest(message: Init<AuthUserChangePasswordRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserChangePasswordRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserChangePasswordRequest(writer: ProtoWriter, message: Init<AuthUserChangePasswordRequest>): void {
  if (message.hashedPassword) writer.string(26, message.hashedPassword);
  if (message.password) writer.string(18, message.password);
  if (message.name) writer.string(10, message.name);
}

export function decodeAuthUserChangePasswordRequest(bytes: Uint8Array): AuthUserChangePasswordRequest {
  return readAuthUserChangePasswordRequest(new ProtoReader(bytes));
}

export function readAuthUserChangePasswordRequest(reader: ProtoReader, base: AuthUserChangePasswordRequest = emptyAuthUserChangePasswordRequest): AuthUserChangePasswordRequest {
  let name = base.name;
  let password = base.password;
  let hashedPassword = base.hashedPassword;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: name = reader.string(); break;
      case 18: password = reader.string(); break;
      case 26: hashedPassword = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { name, password, hashedPassword };
}

export interface AuthUserChangePasswordResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyAuthUserChangePasswordResponse: AuthUserChangePasswordResponse = {
  header: undefined,
};

export function encodeAuthUserChangePasswordResponse(message: Init<AuthUserChangePasswordResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserChangePasswordResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserChangePasswordResponse(writer: ProtoWriter, message: Init<AuthUserChangePasswordResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthUserChangePasswordResponse(bytes: Uint8Array): AuthUserChangePasswordResponse {
  return readAuthUserChangePasswordResponse(new ProtoReader(bytes));
}

export function readAuthUserChangePasswordResponse(reader: ProtoReader, base: AuthUserChangePasswordResponse = emptyAuthUserChangePasswordResponse): AuthUserChangePasswordResponse {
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

export interface AuthUserGrantRoleRequest {
  readonly user: string;
  readonly role: string;
}

const emptyAuthUserGrantRoleRequest: AuthUserGrantRoleRequest = {
  user: '',
  role: '',
};

export function encodeAuthUserGrantRoleRequest(message: Init<AuthUserGrantRoleRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserGrantRoleRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserGrantRoleRequest(writer: ProtoWriter, message: Init<AuthUserGrantRoleRequest>): void {
  if (message.role) writer.string(18, message.role);
  if (message.user) writer.string(10, message.user);
}

export function decodeAuthUserGrantRoleRequest(bytes: Uint8Array): AuthUserGrantRoleRequest {
  return readAuthUserGrantRoleRequest(new ProtoReader(bytes));
}

export function readAuthUserGrantRoleRequest(reader: ProtoReader, base: AuthUserGrantRoleRequest = emptyAuthUserGrantRoleRequest): AuthUserGrantRoleRequest {
  let user = base.user;
  let role = base.role;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: user = reader.string(); break;
      case 18: role = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { user, role };
}

export interface AuthUserGrantRoleResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyAuthUserGrantRoleResponse: AuthUserGrantRoleResponse = {
  header: undefined,
};

export function encodeAuthUserGrantRoleResponse(message: Init<AuthUserGrantRoleResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserGrantRoleResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserGrantRoleResponse(writer: ProtoWriter, message: Init<AuthUserGrantRoleResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthUserGrantRoleResponse(bytes: Uint8Array): AuthUserGrantRoleResponse {
  return readAuthUserGrantRoleResponse(new ProtoReader(bytes));
}

export function readAuthUserGrantRoleResponse(reader: ProtoReader, base: AuthUserGrantRoleResponse = emptyAuthUserGrantRoleResponse): AuthUserGrantRoleResponse {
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

export interface AuthUserRevokeRoleRequest {
  readonly name: string;
  readonly role: string;
}

const emptyAuthUserRevokeRoleRequest: AuthUserRevokeRoleRequest = {
  name: '',
  role: '',
};

export function encodeAuthUserRevokeRoleRequest(message: Init<AuthUserRevokeRoleRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserRevokeRoleRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserRevokeRoleRequest(writer: ProtoWriter, message: Init<AuthUserRevokeRoleRequest>): void {
  if (message.role) writer.string(18, message.role);
  if (message.name) writer.string(10, message.name);
}

export function decodeAuthUserRevokeRoleRequest(bytes: Uint8Array): AuthUserRevokeRoleRequest {
  return readAuthUserRevokeRoleRequest(new ProtoReader(bytes));
}

export function readAuthUserRevokeRoleRequest(reader: ProtoReader, base: AuthUserRevokeRoleRequest = emptyAuthUserRevokeRoleRequest): AuthUserRevokeRoleRequest {
  let name = base.name;
  let role = base.role;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: name = reader.string(); break;
      case 18: role = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { name, role };
}

export interface AuthUserRevokeRoleResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyAuthUserRevokeRoleResponse: AuthUserRevokeRoleResponse = {
  header: undefined,
};

export function encodeAuthUserRevokeRoleResponse(message: Init<AuthUserRevokeRoleResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthUserRevokeRoleResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthUserRevokeRoleResponse(writer: ProtoWriter, message: Init<AuthUserRevokeRoleResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthUserRevokeRoleResponse(bytes: Uint8Array): AuthUserRevokeRoleResponse {
  return readAuthUserRevokeRoleResponse(new ProtoReader(bytes));
}

export function readAuthUserRevokeRoleResponse(reader: ProtoReader, base: AuthUserRevokeRoleResponse = emptyAuthUserRevokeRoleResponse): AuthUserRevokeRoleResponse {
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
