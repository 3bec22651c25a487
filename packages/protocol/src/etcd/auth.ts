// Generated from etcd/auth.proto by `npm run protos`: edit that file, not this one.
import type { Init, MethodShape } from '../wire/message.js';
import { EMPTY_BYTES, ProtoReader } from '../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './header.js';
import { type UserAddOptions, readUserAddOptions, writeUserAddOptions, type Permission, readPermission, writePermission } from './permission.js';

export type AuthEnableRequest = Readonly<Record<string, never>>;

const emptyAuthEnableRequest: AuthEnableRequest = {};

export function encodeAuthEnableRequest(message: Init<AuthEnableRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthEnableRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthEnableRequest(_writer: ProtoWriter, _message: Init<AuthEnableRequest>): void {
}

export function decodeAuthEnableRequest(bytes: Uint8Array): AuthEnableRequest {
  return readAuthEnableRequest(new ProtoReader(bytes));
}

export function readAuthEnableRequest(reader: ProtoReader, base: AuthEnableRequest = emptyAuthEnableRequest): AuthEnableRequest {
  while (reader.at < reader.end) reader.skip(reader.tag());
  return base;
}

export interface AuthEnableResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyAuthEnableResponse: AuthEnableResponse = {
  header: undefined,
};

export function encodeAuthEnableResponse(message: Init<AuthEnableResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthEnableResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthEnableResponse(writer: ProtoWriter, message: Init<AuthEnableResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthEnableResponse(bytes: Uint8Array): AuthEnableResponse {
  return readAuthEnableResponse(new ProtoReader(bytes));
}

export function readAuthEnableResponse(reader: ProtoReader, base: AuthEnableResponse = emptyAuthEnableResponse): AuthEnableResponse {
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

export type AuthDisableRequest = Readonly<Record<string, never>>;

const emptyAuthDisableRequest: AuthDisableRequest = {};

export function encodeAuthDisableRequest(message: Init<AuthDisableRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthDisableRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthDisableRequest(_writer: ProtoWriter, _message: Init<AuthDisableRequest>): void {
}

export function decodeAuthDisableRequest(bytes: Uint8Array): AuthDisableRequest {
  return readAuthDisableRequest(new ProtoReader(bytes));
}

export function readAuthDisableRequest(reader: ProtoReader, base: AuthDisableRequest = emptyAuthDisableRequest): AuthDisableRequest {
  while (reader.at < reader.end) reader.skip(reader.tag());
  return base;
}

export interface AuthDisableResponse {
  readonly header: ResponseHeader | undefined;
}

const emptyAuthDisableResponse: AuthDisableResponse = {
  header: undefined,
};

export function encodeAuthDisableResponse(message: Init<AuthDisableResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthDisableResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthDisableResponse(writer: ProtoWriter, message: Init<AuthDisableResponse>): void {
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthDisableResponse(bytes: Uint8Array): AuthDisableResponse {
  return readAuthDisableResponse(new ProtoReader(bytes));
}

export function readAuthDisableResponse(reader: ProtoReader, base: AuthDisableResponse = emptyAuthDisableResponse): AuthDisableResponse {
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

export type AuthStatusRequest = Readonly<Record<string, never>>;

const emptyAuthStatusRequest: AuthStatusRequest = {};

export function encodeAuthStatusRequest(message: Init<AuthStatusRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthStatusRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthStatusRequest(_writer: ProtoWriter, _message: Init<AuthStatusRequest>): void {
}

export function decodeAuthStatusRequest(bytes: Uint8Array): AuthStatusRequest {
  return readAuthStatusRequest(new ProtoReader(bytes));
}

export function readAuthStatusRequest(reader: ProtoReader, base: AuthStatusRequest = emptyAuthStatusRequest): AuthStatusRequest {
  while (reader.at < reader.end) reader.skip(reader.tag());
  return base;
}

export interface AuthStatusResponse {
  readonly header: ResponseHeader | undefined;
  readonly enabled: boolean;
  readonly authRevision: number;
}

const emptyAuthStatusResponse: AuthStatusResponse = {
  header: undefined,
  enabled: false,
  authRevision: 0,
};

export function encodeAuthStatusResponse(message: Init<AuthStatusResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthStatusResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthStatusResponse(writer: ProtoWriter, message: Init<AuthStatusResponse>): void {
  if (message.authRevision) writer.uint64Number(24, message.authRevision);
  if (message.enabled) writer.bool(16, message.enabled);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthStatusResponse(bytes: Uint8Array): AuthStatusResponse {
  return readAuthStatusResponse(new ProtoReader(bytes));
}

export function readAuthStatusResponse(reader: ProtoReader, base: AuthStatusResponse = emptyAuthStatusResponse): AuthStatusResponse {
  let header: ResponseHeader | undefined = base.header;
  let enabled = base.enabled;
  let authRevision = base.authRevision;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 16: enabled = reader.bool(); break;
      case 24: authRevision = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { header, enabled, authRevision };
}

export interface AuthenticateRequest {
  readonly name: string;
  readonly password: string;
}

const emptyAuthenticateRequest: AuthenticateRequest = {
  name: '',
  password: '',
};

export function encodeAuthenticateRequest(message: Init<AuthenticateRequest>): Uint8Array {
  return sharedWriter.encode(message, writeAuthenticateRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthenticateRequest(writer: ProtoWriter, message: Init<AuthenticateRequest>): void {
  if (message.password) writer.string(18, message.password);
  if (message.name) writer.string(10, message.name);
}

export function decodeAuthenticateRequest(bytes: Uint8Array): AuthenticateRequest {
  return readAuthenticateRequest(new ProtoReader(bytes));
}

export function readAuthenticateRequest(reader: ProtoReader, base: AuthenticateRequest = emptyAuthenticateRequest): AuthenticateRequest {
  let name = base.name;
  let password = base.password;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: name = reader.string(); break;
      case 18: password = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { name, password };
}

export interface AuthenticateResponse {
  readonly header: ResponseHeader | undefined;
  readonly token: string;
}

const emptyAuthenticateResponse: AuthenticateResponse = {
  header: undefined,
  token: '',
};

export function encodeAuthenticateResponse(message: Init<AuthenticateResponse>): Uint8Array {
  return sharedWriter.encode(message, writeAuthenticateResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeAuthenticateResponse(writer: ProtoWriter, message: Init<AuthenticateResponse>): void {
  if (message.token) writer.string(18, message.token);
  if (message.header) writer.message(10, message.header, writeResponseHeader);
}

export function decodeAuthenticateResponse(bytes: Uint8Array): AuthenticateResponse {
  return readAuthenticateResponse(new ProtoReader(bytes));
}

export function readAuthenticateResponse(reader: ProtoReader, base: AuthenticateResponse = emptyAuthenticateResponse): AuthenticateResponse {
  let header: ResponseHeader | undefined = base.header;
  let token = base.token;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: header = reader.message(readResponseHeader, header); break;
      case 18: token = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { header, token };
}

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

export const authMethods = {
  authEnable: {
    path: '/etcdserverpb.Auth/AuthEnable',
    kind: 'unary',
    request: { encode: encodeAuthEnableRequest, decode: decodeAuthEnableRequest },
    response: { encode: encodeAuthEnableResponse, decode: decodeAuthEnableResponse },
  } satisfies MethodShape<AuthEnableRequest, AuthEnableResponse>,
  authDisable: {
    path: '/etcdserverpb.Auth/AuthDisable',
    kind: 'unary',
    request: { encode: encodeAuthDisableRequest, decode: decodeAuthDisableRequest },
    response: { encode: encodeAuthDisableResponse, decode: decodeAuthDisableResponse },
  } satisfies MethodShape<AuthDisableRequest, AuthDisableResponse>,
  authStatus: {
    path: '/etcdserverpb.Auth/AuthStatus',
    kind: 'unary',
    request: { encode: encodeAuthStatusRequest, decode: decodeAuthStatusRequest },
    response: { encode: encodeAuthStatusResponse, decode: decodeAuthStatusResponse },
  } satisfies MethodShape<AuthStatusRequest, AuthStatusResponse>,
  authenticate: {
    path: '/etcdserverpb.Auth/Authenticate',
    kind: 'unary',
    request: { encode: encodeAuthenticateRequest, decode: decodeAuthenticateRequest },
    response: { encode: encodeAuthenticateResponse, decode: decodeAuthenticateResponse },
  } satisfies MethodShape<AuthenticateRequest, AuthenticateResponse>,
  userAdd: {
    path: '/etcdserverpb.Auth/UserAdd',
    kind: 'unary',
    request: { encode: encodeAuthUserAddRequest, decode: decodeAuthUserAddRequest },
    response: { encode: encodeAuthUserAddResponse, decode: decodeAuthUserAddResponse },
  } satisfies MethodShape<AuthUserAddRequest, AuthUserAddResponse>,
  userGet: {
    path: '/etcdserverpb.Auth/UserGet',
    kind: 'unary',
    request: { encode: encodeAuthUserGetRequest, decode: decodeAuthUserGetRequest },
    response: { encode: encodeAuthUserGetResponse, decode: decodeAuthUserGetResponse },
  } satisfies MethodShape<AuthUserGetRequest, AuthUserGetResponse>,
  userList: {
    path: '/etcdserverpb.Auth/UserList',
    kind: 'unary',
    request: { encode: encodeAuthUserListRequest, decode: decodeAuthUserListRequest },
    response: { encode: encodeAuthUserListResponse, decode: decodeAuthUserListResponse },
  } satisfies MethodShape<AuthUserListRequest, AuthUserListResponse>,
  userDelete: {
    path: '/etcdserverpb.Auth/UserDelete',
    kind: 'unary',
    request: { encode: encodeAuthUserDeleteRequest, decode: decodeAuthUserDeleteRequest },
    response: { encode: encodeAuthUserDeleteResponse, decode: decodeAuthUserDeleteResponse },
  } satisfies MethodShape<AuthUserDeleteRequest, AuthUserDeleteResponse>,
  userChangePassword: {
    path: '/etcdserverpb.Auth/UserChangePassword',
    kind: 'unary',
    request: { encode: encodeAuthUserChangePasswordRequest, decode: decodeAuthUserChangePasswordRequest },
    response: { encode: encodeAuthUserChangePasswordResponse, decode: decodeAuthUserChangePasswordResponse },
  } satisfies MethodShape<AuthUserChangePasswordRequest, AuthUserChangePasswordResponse>,
  userGrantRole: {
    path: '/etcdserverpb.Auth/UserGrantRole',
    kind: 'unary',
    request: { encode: encodeAuthUserGrantRoleRequest, decode: decodeAuthUserGrantRoleRequest },
    response: { encode: encodeAuthUserGrantRoleResponse, decode: decodeAuthUserGrantRoleResponse },
  } satisfies MethodShape<AuthUserGrantRoleRequest, AuthUserGrantRoleResponse>,
  userRevokeRole: {
    path: '/etcdserverpb.Auth/UserRevokeRole',
    kind: 'unary',
    request: { encode: encodeAuthUserRevokeRoleRequest, decode: decodeAuthUserRevokeRoleRequest },
    response: { encode: encodeAuthUserRevokeRoleResponse, decode: decodeAuthUserRevokeRoleResponse },
  } satisfies MethodShape<AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse>,
  roleAdd: {
    path: '/etcdserverpb.Auth/RoleAdd',
    kind: 'unary',
    request: { encode: encodeAuthRoleAddRequest, decode: decodeAuthRoleAddRequest },
    response: { encode: encodeAuthRoleAddResponse, decode: decodeAuthRoleAddResponse },
  } satisfies MethodShape<AuthRoleAddRequest, AuthRoleAddResponse>,
  roleGet: {
    path: '/etcdserverpb.Auth/RoleGet',
    kind: 'unary',
    request: { encode: encodeAuthRoleGetRequest, decode: decodeAuthRoleGetRequest },
    response: { encode: encodeAuthRoleGetResponse, decode: decodeAuthRoleGetResponse },
  } satisfies MethodShape<AuthRoleGetRequest, AuthRoleGetResponse>,
  roleList: {
    path: '/etcdserverpb.Auth/RoleList',
    kind: 'unary',
    request: { encode: encodeAuthRoleListRequest, decode: decodeAuthRoleListRequest },
    response: { encode: encodeAuthRoleListResponse, decode: decodeAuthRoleListResponse },
  } satisfies MethodShape<AuthRoleListRequest, AuthRoleListResponse>,
  roleDelete: {
    path: '/etcdserverpb.Auth/RoleDelete',
    kind: 'unary',
    request: { encode: encodeAuthRoleDeleteRequest, decode: decodeAuthRoleDeleteRequest },
    response: { encode: encodeAuthRoleDeleteResponse, decode: decodeAuthRoleDeleteResponse },
  } satisfies MethodShape<AuthRoleDeleteRequest, AuthRoleDeleteResponse>,
  roleGrantPermission: {
    path: '/etcdserverpb.Auth/RoleGrantPermission',
    kind: 'unary',
    request: { encode: encodeAuthRoleGrantPermissionRequest, decode: decodeAuthRoleGrantPermissionRequest },
    response: { encode: encodeAuthRoleGrantPermissionResponse, decode: decodeAuthRoleGrantPermissionResponse },
  } satisfies MethodShape<AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionResponse>,
  roleRevokePermission: {
    path: '/etcdserverpb.Auth/RoleRevokePermission',
    kind: 'unary',
    request: { encode: encodeAuthRoleRevokePermissionRequest, decode: decodeAuthRoleRevokePermissionRequest },
    response: { encode: encodeAuthRoleRevokePermissionResponse, decode: decodeAuthRoleRevokePermissionResponse },
  } satisfies MethodShape<AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse>,
} as const;
