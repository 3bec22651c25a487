/**
 * Detects the content of a file in place of its path, a common mistake with container variables. It may be secret, so
 * it must never be repeated in a message.
 */
import { isKey } from './list-kinds.js';
import { type OptionKind, pathOrNone } from './option-kinds.js';

/** The path of a file with keys or certificates, or "none". */
export function fileOrNone(): OptionKind<string | undefined> {
  const kind = pathOrNone();
  return {
    ...kind,
    allowed: 'the path of a file, or "none"',
    slip: contentForPath,
    read: (given) => (contentForPath(given) === undefined ? kind.read(given) : undefined),
  };
}

/** What is given instead of a path; undefined if it may be a path. */
export function contentForPath(given: unknown): 'a key' | 'a certificate' | undefined {
  // The bytes of a file, or an object made of them.
  if (typeof given === 'object' && given !== null) return 'a key';
  if (typeof given !== 'string') return undefined;
  const text = given.trim();
  if (text.includes('-----BEGIN CERTIFICATE') && !text.includes('PRIVATE KEY')) return 'a certificate';
  return text.includes('-----BEGIN') || text.includes('\n') || isBareKey(text) ? 'a key' : undefined;
}

/** Longer text without a dot, a dash or an underscore is not a path. */
const PATH_LENGTH_MAX = 100;

/** Base64 alone, also with one character missing or added. */
function isBareKey(text: string): boolean {
  if (!/^[A-Za-z0-9+/]{16,}={0,2}$/.test(text)) return false;
  if (text.endsWith('=') || text.length > PATH_LENGTH_MAX) return true;
  // A key without = at its end could be a path, but hardly one with both upper and lower case letters.
  return isKey(text) && /[a-z]/.test(text) && /[A-Z]/.test(text) && (!text.startsWith('/') || /\d/.test(text));
}
