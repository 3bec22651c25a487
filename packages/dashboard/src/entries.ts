/** What the list of keys shows: keys, or the keys and folders right below a prefix. */
import { ask } from './ask.js';
import { binaryOf, bytesOf, percent, type Row, textOf } from './key.js';
import type { KeyPlace } from './place.js';

export interface Entry extends Row {
  /** The key, or the folder with its slash, with one character per byte: strings have the order of the keys then. */
  readonly at: string;
  /** As text, with its slash. Undefined for a key. */
  readonly folder: string | undefined;
}

/** A part of the list without gaps. */
export interface Entries {
  readonly entries: readonly Entry[];
  /** Where it goes on. Undefined: there is no more. */
  readonly next: string | undefined;
}

/** A request costs about as much as reading this many keys, so the keys of small folders are read and dropped. */
const KEYS_AT_ONCE = 200;

export type Listed = Pick<KeyPlace, 'prefix' | 'isInFolders'>;

/**
 * Reads at least `count` entries, if there are that many. Skips the content of a folder, however large it is.
 *
 * @param revision all at this one. The node then need not keep it for the next page.
 */
export async function readEntries(
  { prefix, isInFolders }: Listed,
  { start, count, revision }: { readonly start: string; readonly count: number; readonly revision: number },
): Promise<Entries> {
  const folder = binaryOf({ key: prefix });
  const range = `keys&limit=${isInFolders ? KEYS_AT_ONCE : count}&revision=${revision}&end=${percent(endOf(folder))}`;
  const entries: Entry[] = [];
  let next: string | undefined = start;
  while (next !== undefined && entries.length < count) {
    const response = await ask(`/kv/?${range}&start=${percent(next)}`);
    next = undefined;
    for (const line of (await response.text()).split('\n')) {
      if (line === '') continue;
      const row = JSON.parse(line);
      const last = entries.at(-1);
      // The last line says that there is more.
      if (row.cursor !== undefined) next = last && (last.folder === undefined ? `${last.at}\0` : endOf(last.at));
      else if (last?.folder === undefined || !binaryOf(row).startsWith(last.at)) {
        entries.push(entryOf(row, isInFolders ? folder.length : Number.POSITIVE_INFINITY));
      }
    }
  }
  return { entries, next };
}

/** The first key after all that begin with this text. */
function endOf(prefix: string): string {
  return prefix === '' ? '' : prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
}

/**
 * @param from where to look for the slash that ends the name of a folder. If the name is not text, the folder cannot be
 *   opened, and its keys are listed.
 */
function entryOf(row: Row, from: number): Entry {
  const at = binaryOf(row);
  const end = at.indexOf('/', from) + 1;
  const folder = end === 0 ? undefined : textOf(bytesOf(at.slice(0, end)));
  return { ...row, folder, at: folder === undefined ? at : at.slice(0, end) };
}
