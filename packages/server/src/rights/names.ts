/** The names of users and roles: which are allowed, and how they are written where some characters have a meaning. */
import { unescape } from 'node:querystring';
import { shellWord } from '../options/shell-word.js';
import { NAME_CHARS_MAX } from './rights.js';

export const ALLOWED_NAMES = `1 to ${NAME_CHARS_MAX} printable characters, except the names . and ..`;
export const ALLOWED_PLAIN_NAMES = `1 to ${NAME_CHARS_MAX} letters, digits and _ . @ + -, beginning with a letter, a digit or _`;

/** Without what a terminal would obey or hide. No URL can have `.` or `..` as a part of its path. */
export function isName(name: string): boolean {
  return name.length <= NAME_CHARS_MAX && !/^\.{0,2}$|[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/u.test(name);
}

/** The names of tokens, and all names below feature level 5. */
export function isPlainName(name: string): boolean {
  return name.length <= NAME_CHARS_MAX && /^\w[\w.@+-]*$/.test(name);
}

/** For the key of a row. Plain names stay as they are, and all others get a `%`. */
export function escapeName(name: string): string {
  return name.replace(/^\W|[^\w.@+-]/gu, (character) => Buffer.from(character).toString('hex').replace(/../g, '%$&'));
}

/** For a part of a row's key, and the name in HTTP Basic. A `%` without two hex digits stays. */
export function unescapeName(text: string): string {
  return text.replace(/(%[\da-f]{2})+/gi, (bytes) => unescape(bytes));
}

/** As an argument of a printed command. A name that would be read as an option is left for the reader to fill in. */
export function nameWord(name: string, placeholder: 'USER' | 'ROLE'): string {
  return name.startsWith('-') ? placeholder : shellWord(name);
}

/** No user can have the names by which other owners of leases are shown (`service/owner.ts`). */
export function isReservedName(name: string): boolean {
  return /^(anonymous|node:embedded|deleted:\d+)$/.test(name);
}
