// Generated from kvorum/v1/auth.proto by `npm run protos`: edit that file, not this one.
import type { Init, MethodShape } from '../../wire/message.js';
import { ProtoReader } from '../../wire/proto-reader.js';
import { type ProtoWriter, sharedWriter } from '../../wire/proto-writer.js';

export interface SignInRequest {
  readonly user: string;
  readonly password: string;
}

const emptySignInRequest: SignInRequest = {
  user: '',
  password: '',
};

export function encodeSignInRequest(message: Init<SignInRequest>): Uint8Array {
  return sharedWriter.encode(message, writeSignInRequest);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeSignInRequest(writer: ProtoWriter, message: Init<SignInRequest>): void {
  if (message.password) writer.string(18, message.password);
  if (message.user) writer.string(10, message.user);
}

export function decodeSignInRequest(bytes: Uint8Array): SignInRequest {
  return readSignInRequest(new ProtoReader(bytes));
}

export function readSignInRequest(reader: ProtoReader, base: SignInRequest = emptySignInRequest): SignInRequest {
  let user = base.user;
  let password = base.password;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: user = reader.string(); break;
      case 18: password = reader.string(); break;
      default: reader.skip(tag);
    }
  }
  return { user, password };
}

export interface SignInResponse {
  readonly token: string;
  /**
   * For this long, new connections accept the token. One that has accepted it goes on doing so. 0: rights are off, and
   * the user or the password is wrong.
   */
  readonly expiresInMs: number;
}

const emptySignInResponse: SignInResponse = {
  token: '',
  expiresInMs: 0,
};

export function encodeSignInResponse(message: Init<SignInResponse>): Uint8Array {
  return sharedWriter.encode(message, writeSignInResponse);
}

/** Writes the fields in descending order, as ProtoWriter requires. */
export function writeSignInResponse(writer: ProtoWriter, message: Init<SignInResponse>): void {
  if (message.expiresInMs) writer.uint64Number(16, message.expiresInMs);
  if (message.token) writer.string(10, message.token);
}

export function decodeSignInResponse(bytes: Uint8Array): SignInResponse {
  return readSignInResponse(new ProtoReader(bytes));
}

export function readSignInResponse(reader: ProtoReader, base: SignInResponse = emptySignInResponse): SignInResponse {
  let token = base.token;
  let expiresInMs = base.expiresInMs;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 10: token = reader.string(); break;
      case 16: expiresInMs = reader.uint64Number(); break;
      default: reader.skip(tag);
    }
  }
  return { token, expiresInMs };
}

/**
 * Other calls send a token in the metadata `authorization`, with or without `Bearer `, or in `token`. If it is not
 * valid, they fail with UNAUTHENTICATED, and have done nothing.
 */
export const authMethods = {
  /**
   * Exchanges a password for a token that every node accepts. Needs no quorum. UNAUTHENTICATED if the user or the
   * password is wrong. While rights are off, it succeeds then, too, with a token that stops working when they are on.
   */
  signIn: {
    path: '/kvorum.v1.Auth/SignIn',
    kind: 'unary',
    request: { encode: encodeSignInRequest, decode: decodeSignInRequest },
    response: { encode: encodeSignInResponse, decode: decodeSignInResponse },
  } satisfies MethodShape<SignInRequest, SignInResponse>,
} as const;
