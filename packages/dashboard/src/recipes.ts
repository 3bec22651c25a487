/** Finds the client's recipes, and reads locks and elections from their keys (docs/recipes.md). */
import { limitIn } from '@kvorum/protocol/internal/lock-value.js';
import {
  leaseOfCandidate,
  prefixBeforeRecipe,
  recipeFolders,
  untaggedName,
} from '@kvorum/protocol/internal/recipe-keys.js';
import { baseOf, binaryOf, endOf, percent, rangeQuery, type Row, showKey } from './key.js';
import { grantsFor, mayUse, type Me } from './me.js';
import { requestRows } from './request.js';

const CANDIDATES_MAX = 2_000;
export const KEYS_PER_REQUEST = 200;
/** After these numbers of requests, the search for prefixes skips large folders, then their top folders, then ends. */
const searchSteps = { skipFolders: 10, skipTops: 25, end: 40 };
/** The next search waits this long for each request of the last. */
const SEARCH_PAUSE_MS = 3_000;

/** The folders of the recipes, in the order of their keys. */
const kinds = Object.values(recipeFolders);

/** Where the recipes of one kind are. */
export interface Folder {
  readonly keyspace: string;
  /** What the client was given in `prefix()`, such as `app/`. */
  readonly below: string;
  /** Such as `app/locks/`. */
  readonly prefix: string;
  /** The prefixes within it that the user may read: itself, or those of single recipes. */
  readonly readable: readonly string[];
}

/** A lock or an election. */
export interface Claim {
  readonly name: string;
  /** In order of arrival: the first one holds or leads. */
  readonly line: readonly Row[];
}

export interface Listed<T> {
  readonly items: readonly T[];
  readonly hasMore: boolean;
}

/** The prefix itself if the user may read all of it, or else the granted prefixes within it. */
export function readableIn(me: Me, keyspace: string, prefix: string): readonly string[] {
  if (mayUse(me, 'read', keyspace, prefix)) return [prefix];
  const granted = new Set(grantsFor(me, 'read', keyspace).flatMap((grant) => grant.prefix ?? []));
  const within = [...granted].filter((each) => each.startsWith(prefix)).sort();
  return within.filter((each) => !within.some((other) => other !== each && each.startsWith(other)));
}

/** Recipes can be below any prefix. */
export function maySeeRecipes(me: Me, keyspace: string): boolean {
  return readableIn(me, keyspace, '').length > 0;
}

/** Undefined if the user may read nothing in it. */
export function folderOf(me: Me, keyspace: string, below: string, kind: string): Folder | undefined {
  const readable = readableIn(me, keyspace, below + kind);
  return readable.length === 0 ? undefined : { keyspace, below, prefix: below + kind, readable };
}

export function keysWith(keyspace: string, prefix: string): string {
  return `${baseOf(keyspace)}/kv/?prefix=${percent(binaryOf({ key: prefix }))}`;
}

/** Reads each readable part of a folder. */
export async function readAll<T>({ readable }: Folder, read: (part: string) => Promise<Listed<T>>): Promise<Listed<T>> {
  const parts = await Promise.all(readable.map(read));
  return { items: parts.flatMap(({ items }) => items), hasMore: parts.some(({ hasMore }) => hasMore) };
}

/** The prefixes that clients were given in `prefix()`. */
export interface Prefixes {
  readonly found: readonly string[];
  /** The search has skipped keys that may be of recipes. */
  readonly isIncomplete: boolean;
  /** Where it has looked. */
  readonly scope: string;
  readonly nextAtMs: number;
}

/** @param known the last result, which is returned until it is time to search again */
export async function findPrefixes(
  me: Me,
  keyspace: string,
  wanted: readonly string[],
  known: Prefixes | undefined,
): Promise<Prefixes> {
  const readable = readableIn(me, keyspace, '');
  const scope = JSON.stringify(readable);
  if (known?.scope === scope && performance.now() < known.nextAtMs) return known;
  const found = new Set<string>();
  let [isIncomplete, requests] = [false, 0];
  for (const first of readable.map((key) => binaryOf({ key }))) {
    const end = endOf(first);
    let start: string | undefined = first;
    for (let step = 0; start !== undefined && step < searchSteps.end; step += 1) {
      const range = `keys&limit=${KEYS_PER_REQUEST}&${rangeQuery(start, end)}`;
      const rows: readonly Row[] = await requestRows(`${baseOf(keyspace)}/kv/?${range}`);
      requests += 1;
      for (const { key = '' } of rows) {
        const prefix = prefixBeforeRecipe(key);
        if (prefix !== undefined && wanted.some((kind) => key.startsWith(kind, prefix.length))) found.add(prefix);
      }
      const next = afterPage(rows.map(binaryOf), step, first.length);
      isIncomplete ||= next?.skips === true;
      start = next?.start === '' || (end !== '' && (next?.start ?? '') >= end) ? undefined : next?.start;
    }
    isIncomplete ||= start !== undefined;
  }
  return { found: [...found], isIncomplete, scope, nextAtMs: performance.now() + requests * SEARCH_PAUSE_MS };
}

/**
 * Where the search goes on. In a folder that it skips, it still visits the folder's own recipes.
 * @param from the length of the prefix that is searched
 */
function afterPage(keys: readonly string[], step: number, from: number): { start: string; skips: boolean } | undefined {
  const last = keys[KEYS_PER_REQUEST - 1];
  if (last === undefined) return undefined;
  // The other keys in the folder of a recipe have the same prefix.
  const prefix = prefixBeforeRecipe(last);
  const own = prefix !== undefined && kinds.find((kind) => last.startsWith(kind, prefix.length));
  if (own) return { start: endOf(prefix + own), skips: false };
  const folders = Array.from(last.slice(from).matchAll(/[/:]/g), ({ index }) => last.slice(0, from + index + 1));
  const folder = step < searchSteps.skipTops ? folders.findLast((each) => keys[0]?.startsWith(each)) : folders[0];
  if (folder === undefined || step < searchSteps.skipFolders) return { start: `${last}\0`, skips: false };
  return { start: kinds.map((kind) => folder + kind).find((start) => start > last) ?? endOf(folder), skips: true };
}

export async function readClaims({ keyspace, prefix }: Folder, part: string): Promise<Listed<Claim>> {
  const rows = await requestRows(`${keysWith(keyspace, part)}&preview&limit=${CANDIDATES_MAX + 1}`);
  const unread = rows[CANDIDATES_MAX];
  const lines = new Map<string, Row[]>();
  for (const row of rows.toSorted((a, b) => (a.createRevision ?? 0) - (b.createRevision ?? 0))) {
    const folder = row.key?.slice(0, row.key.lastIndexOf('/') + 1) ?? prefix;
    // Of a line that is not read to its end, the first is not known.
    const isWhole = folder.startsWith(part) && !unread?.key?.startsWith(folder);
    if (folder !== prefix && isWhole) lines.set(folder, [...(lines.get(folder) ?? []), row]);
  }
  const items = [...lines].map(([folder, line]) => ({ name: folder.slice(prefix.length, -1), line }));
  return { items: items.sort((a, b) => (a.name < b.name ? -1 : 1)), hasMore: unread !== undefined };
}

/** The client's candidates have the id of their lease in their name, but a semaphore's key can move to another lease. */
export function leaseOf({ key = '', preview = '', version }: Row): string | undefined {
  return version !== 1 && limitIn(preview) > 1 ? undefined : leaseOfCandidate(key)?.toString();
}

/** Such as `mails below app/ in shop`. Recipes in different places can have the same name. */
export function showFullName({ keyspace, below }: Pick<Folder, 'keyspace' | 'below'>, name: string): string {
  const place = `${below && ` below ${showKey({ key: below })}`}${keyspace === 'default' ? '' : ` in ${keyspace}`}`;
  return showName(keyspace, name) + place;
}

/** Only root can ask whether a keyspace is sharded, but `default` never is. */
export function showName(keyspace: string, name: string): string {
  return showKey({ key: keyspace === 'default' ? name : untaggedName(name) });
}
