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
const SEARCH_REQUESTS_MAX = 30;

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

/**
 * Looks for recipes that were made with `prefix()`. Within a large folder it jumps to where its recipes would be, so it
 * can miss those of deeper folders.
 */
export async function findPrefixes(
  keyspace: string,
  readable: readonly string[],
  wanted: readonly string[],
): Promise<readonly string[]> {
  const found = await Promise.all(readable.map((below) => findPrefixesBelow(keyspace, below, wanted)));
  return [...new Set(found.flat())];
}

async function findPrefixesBelow(keyspace: string, below: string, wanted: readonly string[]): Promise<string[]> {
  const found = new Set<string>();
  const first = binaryOf({ key: below });
  const end = endOf(first);
  let start: string | undefined = first;
  for (let step = 0; start !== undefined && step < SEARCH_REQUESTS_MAX; step += 1) {
    const range = `keys&limit=${KEYS_PER_REQUEST}&${rangeQuery(start, end)}`;
    const rows: readonly Row[] = await requestRows(`${baseOf(keyspace)}/kv/?${range}`);
    for (const { key = '' } of rows) {
      const prefix = prefixBeforeRecipe(key);
      if (prefix !== undefined && wanted.some((kind) => key.startsWith(kind, prefix.length))) found.add(prefix);
    }
    const last = rows[KEYS_PER_REQUEST - 1];
    start = last && afterFolderOf(binaryOf(last), first.length);
    if (start === '' || (start !== undefined && end !== '' && start >= end)) break;
  }
  return [...found];
}

/** The next recipe folder within the key's first folder after `from`, or else the end of that folder. */
function afterFolderOf(key: string, from: number): string {
  const length = key.slice(from).search(/[/:]/) + 1;
  if (length === 0) return `${key}\0`;
  const folder = key.slice(0, from + length);
  return kinds.map((kind) => folder + kind).find((start) => start > key) ?? endOf(folder);
}

export async function readClaims({ keyspace, prefix }: Folder, part: string): Promise<Listed<Claim>> {
  const rows = await requestRows(`${keysWith(keyspace, part)}&preview&limit=${CANDIDATES_MAX + 1}`);
  const unread = rows[CANDIDATES_MAX];
  const lines = new Map<string, Row[]>();
  for (const row of rows.toSorted((a, b) => (a.createRevision ?? 0) - (b.createRevision ?? 0))) {
    const folder = row.key?.slice(0, row.key.lastIndexOf('/') + 1) ?? prefix;
    // Of a line that is not read to its end, the first is not known.
    if (folder !== prefix && !unread?.key?.startsWith(folder)) lines.set(folder, [...(lines.get(folder) ?? []), row]);
  }
  const items = [...lines].map(([folder, line]) => ({ name: folder.slice(prefix.length, -1), line }));
  return { items: items.sort((a, b) => (a.name < b.name ? -1 : 1)), hasMore: unread !== undefined };
}

/** The client's candidates have the id of their lease in their name, but a semaphore's key can move to another lease. */
export function leaseOf({ key = '', preview = '', version }: Row): string | undefined {
  return version !== 1 && limitIn(preview) > 1 ? undefined : leaseOfCandidate(key)?.toString();
}

/** Only root can ask whether a keyspace is sharded, but `default` never is. */
export function showName(keyspace: string, name: string): string {
  return showKey({ key: keyspace === 'default' ? name : untaggedName(name) });
}
