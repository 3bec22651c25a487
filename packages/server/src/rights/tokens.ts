/**
 * The two kinds of tokens. A sign-in token is signed, so every node can check it and none stores it. A named token is
 * random, and stored as its hash. Their prefixes tell them apart, also for programs that look for leaked secrets.
 */
import { Buffer } from 'node:buffer';
import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import type { Random } from '../env/env.js';
import type { Rights, User } from './rights.js';

export const SIGN_IN_MS = 12 * 3_600_000;

const NAMED_TOKEN_BYTES = 32;
const signInPattern = /^(kvs_(\d{1,16})\.(\d{1,16}))\.([\w-]{43})$/;

export interface SignIn {
  readonly user: User;
  /** Wall-clock milliseconds since 1970. */
  readonly expiresAtMs: number;
}

export function signInToken(key: Uint8Array, { user, expiresAtMs }: SignIn): string {
  const claims = `kvs_${user.id}.${expiresAtMs}`;
  return `${claims}.${signatureOf(key, claims, user)}`;
}

/** Undefined unless it was signed in this cluster, for the present password of its user. */
export function readSignInToken({ signingKey, usersById }: Rights, token: string): SignIn | undefined {
  const [, claims = '', userId, expiresAtMs, signature = ''] = signInPattern.exec(token) ?? [];
  const user = usersById.get(Number(userId));
  if (signingKey === undefined || user?.passwordHash === undefined) return undefined;
  if (!timingSafeEqual(Buffer.from(signature), Buffer.from(signatureOf(signingKey, claims, user)))) return undefined;
  return { user, expiresAtMs: Number(expiresAtMs) };
}

export function namedToken(random: Random): string {
  return `kvt_${Buffer.from(random.bytes(NAMED_TOKEN_BYTES)).toString('base64url')}`;
}

export function hashOfToken(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}

/** Covers the salted hash, so that a new password also locks out whoever has the key, such as from an old disk. */
function signatureOf(key: Uint8Array, claims: string, { passwordHash }: User): string {
  return createHmac('sha256', key).update(`${claims}.${passwordHash}`).digest('base64url');
}
