// Generated from etcd/auth.proto by `npm run protos`: edit that file, not this one.
import type { Init, MethodShape } from '../wire/message.js';
import { ProtoReader } from '../wire/proto-reader.js';
import { type AuthRoleAddRequest, decodeAuthRoleAddRequest, encodeAuthRoleAddRequest, type AuthRoleAddResponse, decodeAuthRoleAddResponse, encodeAuthRoleAddResponse, type AuthRoleGetRequest, decodeAuthRoleGetRequest, encodeAuthRoleGetRequest, type AuthRoleGetResponse, decodeAuthRoleGetResponse, encodeAuthRoleGetResponse, type AuthRoleListRequest, decodeAuthRoleListRequest, encodeAuthRoleListRequest, type AuthRoleListResponse, decodeAuthRoleListResponse, encodeAuthRoleListResponse, type AuthRoleDeleteRequest, decodeAuthRoleDeleteRequest, encodeAuthRoleDeleteRequest, type AuthRoleDeleteResponse, decodeAuthRoleDeleteResponse, encodeAuthRoleDeleteResponse, type AuthRoleGrantPermissionRequest, decodeAuthRoleGrantPermissionRequest, encodeAuthRoleGrantPermissionRequest, type AuthRoleGrantPermissionResponse, decodeAuthRoleGrantPermissionResponse, encodeAuthRoleGrantPermissionResponse, type AuthRoleRevokePermissionRequest, decodeAuthRoleRevokePermissionRequest, encodeAuthRoleRevokePermissionRequest, type AuthRoleRevokePermissionResponse, decodeAuthRoleRevokePermissionResponse, encodeAuthRoleRevokePermissionResponse } from './role.js';
import { type AuthUserAddRequest, decodeAuthUserAddRequest, encodeAuthUserAddRequest, type AuthUserAddResponse, decodeAuthUserAddResponse, encodeAuthUserAddResponse, type AuthUserGetRequest, decodeAuthUserGetRequest, encodeAuthUserGetRequest, type AuthUserGetResponse, decodeAuthUserGetResponse, encodeAuthUserGetResponse, type AuthUserListRequest, decodeAuthUserListRequest, encodeAuthUserListRequest, type AuthUserListResponse, decodeAuthUserListResponse, encodeAuthUserListResponse, type AuthUserDeleteRequest, decodeAuthUserDeleteRequest, encodeAuthUserDeleteRequest, type AuthUserDeleteResponse, decodeAuthUserDeleteResponse, encodeAuthUserDeleteResponse, type AuthUserChangePasswordRequest, decodeAuthUserChangePasswordRequest, encodeAuthUserChangePasswordRequest, type AuthUserChangePasswordResponse, decodeAuthUserChangePasswordResponse, encodeAuthUserChangePasswordResponse, type AuthUserGrantRoleRequest, decodeAuthUserGrantRoleRequest, encodeAuthUserGrantRoleRequest, type AuthUserGrantRoleResponse, decodeAuthUserGrantRoleResponse, encodeAuthUserGrantRoleResponse, type AuthUserRevokeRoleRequest, decodeAuthUserRevokeRoleRequest, encodeAuthUserRevokeRoleRequest, type AuthUserRevokeRoleResponse, decodeAuthUserRevokeRoleResponse, encodeAuthUserRevokeRoleResponse } from './user.js';
import { type ProtoWriter, sharedWriter } from '../wire/proto-writer.js';
import { type ResponseHeader, readResponseHeader, writeResponseHeader } from './header.js';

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
