/** The errors for callers without a right. They depend only on the request and the caller, never on what is stored. */
import { compareBytes } from '@kvorum/core/base/bytes.js';
import type { KeyRange } from '@kvorum/core/kv/read-types.js';
import { keyAfter, KvorumError, prefixEnd } from '@kvorum/protocol';
import { queuePrefixIn } from '@kvorum/protocol/internal/recipe-keys.js';
import { shellWord } from '../options/shell-word.js';
import { nameWord } from './names.js';
import { type Ability, isAllKeys, type User } from './rights.js';

/** Longer keys are cut, and get no command. */
const KEY_SHOWN_BYTES_MAX = 200;

const SIGN_IN = 'sign in (kvorum login USER), or send a user and password or a token';

export function noCredentials(): KvorumError {
  return unauthenticated(`this cluster has users, and the request has no credentials; ${SIGN_IN}`);
}

export function credentialsUnconfirmed(): KvorumError {
  return unauthenticated(
    'rights were turned on after this request began, and its credentials could not be confirmed; send it again',
  );
}

export function credentialsEnded(): KvorumError {
  return unauthenticated(
    'the token was revoked or has expired, the password was changed, or the user was deleted; sign in again',
  );
}

/** @param user undefined without credentials, here and below */
export function abilityDenied(user: User | undefined, ability: Ability | 'root'): KvorumError {
  if (ability !== 'root') return denied(user, `lacks the ability ${ability}`, `${grantTo(user)} ${ability}`);
  return denied(user, 'lacks the role root', `kvorum user grant ${nameWord(user?.name ?? 'USER', 'USER')} root`);
}

/** The same whether the keyspace exists or not. */
export function keyspaceDenied(user: User | undefined, keyspace: string): KvorumError {
  return denied(user, `has no grant${inKeyspace(keyspace)}`, grantOfPrefix(user, keyspace));
}

export function leaseDenied(user: User | undefined, keyspace: string): KvorumError {
  const problem = `may not create a lease without the right to write some key${inKeyspace(keyspace)}`;
  return denied(user, problem, grantOfPrefix(user, keyspace));
}

/** @param needsBoth the caller has or needs the other access, which a grant of only this one would replace or lack */
export function keysDenied(
  user: User | undefined,
  keyspace: string,
  access: string,
  range: KeyRange,
  needsBoth = false,
): KvorumError {
  const queue = queueAround(range);
  const [[what], [, flags]] = [described(range), described(queue ?? range)];
  const permission = needsBoth || (queue !== undefined && access === 'write') ? 'readwrite' : access;
  const command = flags && `${grantTo(user)} ${permission}${keyspaceFlag(keyspace)} ${flags}`;
  return denied(user, `may not ${access} ${what}${inKeyspace(keyspace)}`, command ?? 'see kvorum role --help');
}

/** Each job has new keys, so only a grant on the whole queue helps. */
function queueAround(range: KeyRange): KeyRange | undefined {
  const prefix = queuePrefixIn(decoded(range.start));
  if (prefix === undefined || range.end === undefined) return undefined;
  const start = new TextEncoder().encode(prefix);
  const end = prefixEnd(start) ?? start;
  return compareBytes(range.end, end) <= 0 ? { start, end } : undefined;
}

function denied(user: User | undefined, problem: string, command: string): KvorumError {
  if (user === undefined) return unauthenticated(`a caller without credentials ${problem}; ${SIGN_IN}`);
  const message = `user ${quoted(user.name)} ${problem}; to allow it: ${command}`;
  return new KvorumError('PERMISSION_DENIED', message, { mayHaveHappened: false });
}

function unauthenticated(message: string): KvorumError {
  return new KvorumError('UNAUTHENTICATED', message, { mayHaveHappened: false });
}

/** Which of several roles should get a right is for a person to say. */
function grantTo(user: User | undefined): string {
  const [role, other] = user?.roles ?? [];
  if (role !== undefined) return `kvorum role grant ${other === undefined ? nameWord(role, 'ROLE') : 'ROLE'}`;
  return `kvorum user grant ${nameWord(user?.name ?? 'USER', 'USER')} ROLE, then kvorum role grant ROLE`;
}

function grantOfPrefix(user: User | undefined, keyspace: string): string {
  return `${grantTo(user)} readwrite${keyspaceFlag(keyspace)} --prefix PREFIX`;
}

function inKeyspace(keyspace: string): string {
  return keyspace === 'default' ? '' : ` in keyspace ${quoted(keyspace.slice(0, 64))}`;
}

function keyspaceFlag(keyspace: string): string {
  return keyspace === 'default' ? '' : ` ${flag('--keyspace', keyspace.slice(0, 64))}`;
}

/** The keys in words, and as arguments; these are undefined if a command line cannot have the keys. */
function described({ start, end }: KeyRange): readonly [string, string | undefined] {
  const first = textOf(start);
  if (isAllKeys({ start, end })) return ['all keys', '--all'];
  if (end === undefined) return [`the keys from ${shownKey(start)} on`, first && flag('--from', first)];
  if (isSame(end, keyAfter(start))) return [`the key ${shownKey(start)}`, first && argument(first)];
  if (isSame(end, prefixEnd(start) ?? start))
    return [`the prefix ${shownKey(start)}`, first && `--prefix ${argument(first)}`];
  const last = textOf(end);
  const flags =
    first === undefined || last === undefined ? undefined : `${flag('--from', first)} ${flag('--to', last)}`;
  return [`the keys from ${shownKey(start)} to ${shownKey(end)}`, flags];
}

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return compareBytes(a, b) === 0;
}

function textOf(key: Uint8Array): string | undefined {
  const text = decoded(key);
  return key.length > KEY_SHOWN_BYTES_MAX || key.includes(0) || text.includes('\ufffd') ? undefined : text;
}

/** In quotes, and safe to print. */
export function shownKey(key: Uint8Array): string {
  return quoted(decoded(key) + (key.length > KEY_SHOWN_BYTES_MAX ? '…' : ''));
}

function decoded(key: Uint8Array): string {
  return new TextDecoder('utf-8', { ignoreBOM: true }).decode(key.subarray(0, KEY_SHOWN_BYTES_MAX));
}

/** Characters that a terminal would obey or hide. */
const unprintable = /[\p{C}\p{Zl}\p{Zp}]/gu;

function quoted(text: string): string {
  return JSON.stringify(text).replace(unprintable, (character) => `\\u{${character.codePointAt(0)?.toString(16)}}`);
}

function argument(value: string): string {
  return `${value.startsWith('-') ? '-- ' : ''}${word(value)}`;
}

function flag(name: string, value: string): string {
  return `${name}${value.startsWith('-') ? '=' : ' '}${word(value)}`;
}

/** Unprintable characters become bytes, in the `$'…'` of shells. */
function word(text: string): string {
  if (text.search(unprintable) < 0) return shellWord(text);
  const bytesOf = (character: string): string =>
    [...new TextEncoder().encode(character)].map((byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('');
  return `$'${text.replace(/[\\']/g, '\\$&').replace(unprintable, bytesOf)}'`;
}
