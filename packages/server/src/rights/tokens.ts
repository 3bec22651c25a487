/**
 * The two kinds of tokens. A sign-in token is signed, so every node can check it and none stores it. A named token is
 * random, and stored as its hash. Their prefixes tell them apart, also for programs that look for leaked secrets.
 */
import { Buffer } from 'node:buffer';
import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import type { Random } from '../env/env.js';

export const SIGN_IN_MS = 12 * 3_600_000;

const NAMED_TOKEN_BYTES = 32;
const signInPattern = /^(kvs_(\d{1,16})\.(\d{1,16})\.(\d{1,16}))\.([\w-]{43})$/;

export interface SignIn {
  readonly userId: number;
  readonly passwordNumber: number;
  /** Wall-clock milliseconds since 1970. */
  readonly expiresAtMs: number;
}

export function signInToken(key: Uint8Array, { userId, passwordNumber, expiresAtMs }: SignIn): string {
  const claims = `kvs_${userId}.${passwordNumber}.${expiresAtMs}`;
  return `${claims}.${signatureOf(key, claims)}`;
}

/** Undefined unless `key` has signed it. */
export function readSignInToken(key: Uint8Array | undefined, token: string): SignIn | undefined {
  const [, claims, userId, passwordNumber, expiresAtMs, signature] = signInPattern.exec(token) ?? [];
  if (key === undefined || claims === undefined || signature === undefined) return undefined;
  if (!timingSafeEqual(Buffer.from(signature), Buffer.from(signatureOf(key, claims)))) return undefined;
  return { userId: Number(userId), passwordNumber: Number(passwordNumber), expiresAtMs: Number(expiresAtMs) };
}

export function namedToken(random: Random): string {
  return `kvt_${Buffer.from(random.bytes(NAMED_TOKEN_BYTES)).toString('base64url')}`;
}

export function hashOfToken(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}

function signatureOf(key: Uint8Array, claims: string): string {
  return createHmac('sha256', key).update(claims).digest('base64url');
}
