/** Reads the entries of the key list: all keys with a prefix, or only the keys and folders directly below it. */
import { request, requestRows } from './request.js';
import { baseOf, binaryOf, bytesOf, endOf, rangeQuery, type Row, textOf } from './key.js';
import { boundsOf, copyQueryOf, type KeyPlace } from './place.js';

export interface Entry extends Row {
  /** The key, or the folder with its trailing slash, as a binary string, so that entries sort in key order. */
  readonly at: string;
  /** The folder's path as text, with its trailing slash. Undefined for a key. */
  readonly folder: string | undefined;
}

/** A contiguous part of the list. */
export interface Entries {
  readonly entries: readonly Entry[];
  /** Where the next page starts. Undefined at the end of the list. */
  readonly next: string | undefined;
}

/** A request costs about as much as reading this many keys, so small folders are read through, not skipped. */
const KEYS_PER_REQUEST = 200;

export type Listed = Pick<KeyPlace, 'keyspace' | 'prefix' | 'within' | 'isInFolders' | 'isLocal'>;

/**
 * Reads at least `count` entries, if there are that many. Skips the contents of a folder, however large it is.
 *
 * @param revision the revision to read at. With an explicit revision, the node need not retain it for the next page.
 * 0 for keys of several slots, which have no common revision.
 */
export async function readEntries(
  { keyspace, prefix, within, isInFolders, isLocal }: Listed,
  { start, count, revision }: { readonly start: string; readonly count: number; readonly revision: number },
): Promise<Entries> {
  const folder = binaryOf({ key: prefix });
  const { end } = boundsOf({ prefix, within });
  const moment = revision === 0 ? '' : `&revision=${revision}`;
  const query = `keys&limit=${isInFolders ? KEYS_PER_REQUEST : count}${moment}${copyQueryOf({ isLocal })}`;
  const entries: Entry[] = [];
  let next: string | undefined = start;
  while (next !== undefined && entries.length < count) {
    const response = await request(`${baseOf(keyspace)}/kv/?${query}&${rangeQuery(next, end)}`);
    next = undefined;
    for (const line of (await response.text()).split('\n')) {
      if (line === '') continue;
      const row = JSON.parse(line);
      const last = entries.at(-1);
      // A final line with a cursor means that there are more keys.
      if (row.cursor !== undefined) next = last && (last.folder === undefined ? `${last.at}\0` : endOf(last.at));
      else if (last?.folder === undefined || !binaryOf(row).startsWith(last.at)) {
        entries.push(entryOf(row, isInFolders ? folder.length : Number.POSITIVE_INFINITY));
      }
    }
    // A granted range can end within a folder.
    if (next !== undefined && end !== '' && next >= end) next = undefined;
  }
  return { entries, next };
}

/** The `at` of an entry up to `count` keys before `at`, or the start of the list if it has fewer. */
export async function startBefore(place: Listed, at: string, count: number): Promise<string> {
  const { start } = boundsOf(place);
  const query = `keys&reverse&limit=${count}&${rangeQuery(start, at)}${copyQueryOf(place)}`;
  const row = (await requestRows(`${baseOf(place.keyspace)}/kv/?${query}`))[count - 1];
  const from = place.isInFolders ? binaryOf({ key: place.prefix }).length : Number.POSITIVE_INFINITY;
  return row === undefined || entryOf(row, from).at < start ? start : entryOf(row, from).at;
}

/**
 * @param from where to start looking for the slash that ends a folder name. A folder whose name is not valid UTF-8
 * cannot be opened, so its keys are listed instead.
 */
function entryOf(row: Row, from: number): Entry {
  const at = binaryOf(row);
  const end = at.indexOf('/', from) + 1;
  const folder = end === 0 ? undefined : textOf(bytesOf(at.slice(0, end)));
  return { ...row, folder, at: folder === undefined ? at : at.slice(0, end) };
}
