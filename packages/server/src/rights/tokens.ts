/**
 * The two kinds of tokens. A sign-in token is signed, so every node can check it and none stores it. A named token is
 * random, and stored as its hash. Their prefixes tell them apart, also for programs that look for leaked secrets.
 *
 * A sign-in is made from a password or, for a cookie, from a named token, and ends when that does. One for etcd's
 * clients is *renewable*: it can outlast the time in it (`renewals.ts`). The others have an id, by which a
 * sign-out ends them (`sign-outs.ts`).
 */
import { Buffer } from 'node:buffer';
import { createHmac, hash, timingSafeEqual } from 'node:crypto';
import type { Random } from '../env/env.js';
import type { NamedToken, Rights, User } from './rights.js';

export const SIGN_IN_MS = 12 * 3_600_000;

const NAMED_TOKEN_BYTES = 32;
const SIGN_IN_ID_BYTES = 8;
const signInPattern =
  /^(kvs_(\d{1,16})\.(\d{1,16})(?:\.([\da-f]{64})|\.(r))?(?:\.(\d{1,16}-[\da-f]{16}))?)\.([\w-]{43})$/;

export interface SignIn {
  readonly user: User;
  /** What it was made from; undefined: the password. */
  readonly named?: NamedToken | undefined;
  /** Wall-clock milliseconds since 1970. */
  readonly expiresAtMs: number;
  /** Only for a password. */
  readonly isRenewable?: boolean;
  /** Begins with the time of the sign-in. Undefined for a named or a renewable token. */
  readonly id?: string | undefined;
}

/** Identifies a renewable token, and has no secret. */
export interface RenewableToken {
  readonly userId: number;
  readonly signedEndMs: number;
}

/** Undefined for other tokens. Does not check the signature. */
export function renewableOf(token: string): RenewableToken | undefined {
  const [, , userId, expiresAtMs, , mark] = signInPattern.exec(token) ?? [];
  return mark === undefined ? undefined : { userId: Number(userId), signedEndMs: Number(expiresAtMs) };
}

export function newSignInId(wallMs: number, random: Random): string {
  return `${wallMs}-${random.bytes(SIGN_IN_ID_BYTES).toHex()}`;
}

export function signInToken(key: Uint8Array, { user, named, expiresAtMs, isRenewable, id }: SignIn): string {
  const last = isRenewable === true ? 'r' : named?.hash;
  const claims = [`kvs_${user.id}`, expiresAtMs, last, id].filter((part) => part !== undefined).join('.');
  return `${claims}.${signatureOf(key, claims, named?.hash ?? user.passwordHash)}`;
}

/** Undefined unless it was signed in this cluster, for the present password or a present token of its user. */
export function readSignInToken({ signingKey, usersById, tokens }: Rights, token: string): SignIn | undefined {
  const [, claims = '', userId, expiresAtMs, hash, mark, ownId, signature = ''] = signInPattern.exec(token) ?? [];
  const user = usersById.get(Number(userId));
  const named = tokens.get(hash ?? '');
  if (signingKey === undefined || user === undefined) return undefined;
  if (hash === undefined ? user.passwordHash === undefined : named?.userId !== user.id) return undefined;
  const expected = signatureOf(signingKey, claims, hash ?? user.passwordHash);
  if (!timingSafeEqual(Buffer.from(signature), Buffer.from(expected))) return undefined;
  // A token from before level 8 is known by its expiry.
  const id = ownId ?? (mark === undefined ? `${Number(expiresAtMs) - SIGN_IN_MS}-` : undefined);
  return { user, named, expiresAtMs: Number(expiresAtMs), id };
}

/**
 * What a token of either kind stands for; undefined if it is not valid at this time.
 * @param renewedEndMs replaces the time in the token
 */
export function readToken(rights: Rights, token: string, wallMs: number, renewedEndMs?: number): SignIn | undefined {
  const found = readSignInToken(rights, token) ?? readNamedToken(rights, token);
  const expiresAtMs = renewedEndMs ?? found?.expiresAtMs ?? 0;
  return found !== undefined && expiresAtMs > wallMs ? { ...found, expiresAtMs } : undefined;
}

function readNamedToken({ tokens, usersById }: Rights, token: string): SignIn | undefined {
  const named = tokens.get(hashOfToken(token));
  const user = named && usersById.get(named.userId);
  return user && { user, named, expiresAtMs: named?.expiresAtMs ?? Number.POSITIVE_INFINITY };
}

export function namedToken(random: Random): string {
  return `kvt_${Buffer.from(random.bytes(NAMED_TOKEN_BYTES)).toString('base64url')}`;
}

export function hashOfToken(token: string): string {
  return hash('sha256', token);
}

/** Covers the salted hash, so that a new password also locks out whoever has the key, such as from an old disk. */
function signatureOf(key: Uint8Array, claims: string, hash: string | undefined): string {
  return createHmac('sha256', key).update(`${claims}.${hash}`).digest('base64url');
}
