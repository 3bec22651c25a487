/** The navigation state of the pages for keys and keyspaces. It is stored in the URL, so that links, reloads and the Back button work. */
import { binaryOf, type Bounds, endOf, percent, rangeQuery } from './key.js';
import type { Queue } from './queue-calls.js';

export interface KeyPlace {
  readonly keyspace: string;
  readonly prefix: string;
  /** Narrows the list to a grant that is not a prefix. */
  readonly within: Bounds | undefined;
  readonly isInFolders: boolean;
  /** Reads the copy of the page's node, which needs no quorum. */
  readonly isLocal?: boolean | undefined;
  /** The path of the open key within the keyspace. */
  readonly selected: string | undefined;
}

/** `#keys?prefix=a/&view=folders&key=/kv/a/b` */
export function hashOf({ keyspace, prefix, within, isInFolders, isLocal, selected }: KeyPlace): string {
  const query = new URLSearchParams({ prefix });
  if (keyspace !== 'default') query.set('keyspace', keyspace);
  for (const [name, bound] of Object.entries(within ?? {})) query.set(name, bound);
  if (isInFolders) query.set('view', 'folders');
  if (isLocal) query.set('copy', 'local');
  if (selected !== undefined) query.set('key', selected);
  return `#keys?${query}`;
}

/** The first keys of a keyspace. */
export function keysOf(keyspace: string): KeyPlace {
  return { keyspace, prefix: '', within: undefined, isInFolders: false, selected: undefined };
}

/** The keys of the list. */
export function boundsOf({ prefix, within }: Pick<KeyPlace, 'prefix' | 'within'>): Bounds {
  const start = binaryOf({ key: prefix });
  const ends = [endOf(start), within?.end ?? ''].filter((end) => end !== '');
  return { start: within !== undefined && within.start > start ? within.start : start, end: ends.sort()[0] ?? '' };
}

/** The same as a query. A prefix with a tag keeps the request in one slot. */
export function rangeQueryOf(place: KeyPlace): string {
  const { start, end } = boundsOf(place);
  return place.within === undefined ? `prefix=${percent(start)}` : rangeQuery(start, end);
}

/** What to append to the query of a read. */
export function copyQueryOf({ isLocal }: Pick<KeyPlace, 'isLocal'>): string {
  return isLocal ? '&serializable' : '';
}

export function hashOfKeyspace(name: string): string {
  return `#keyspaces?keyspace=${name}`;
}

/** @param prefix what the client was given in `prefix()` */
export function hashOfRecipes(page: 'coordination' | 'queues', keyspace: string, prefix: string): string {
  return `#${page}?${new URLSearchParams({ keyspace, prefix })}`;
}

/** `#queues?keyspace=shop&prefix=&queue=emails&group=ann&state=dead`. Without a state, the page chooses one that has jobs. */
export function hashOfQueue({ keyspace, below, name, group }: Queue, state?: string): string {
  return `${hashOfRecipes('queues', keyspace, below)}&${new URLSearchParams({ queue: name, ...(group && { group }), ...(state && { state }) })}`;
}

export function hashOfJob(queue: Queue, id: string): string {
  return `${hashOfQueue(queue)}&${new URLSearchParams({ job: id })}`;
}

export function jobIdOf(hash: string): string | undefined {
  return new URLSearchParams(hash.split('?')[1]).get('job') || undefined;
}

/** Only a valid name, because it becomes a part of paths. @param query what follows the `?` */
export function keyspaceOf(query: string | undefined): string | undefined {
  const name = new URLSearchParams(query).get('keyspace') ?? '';
  return /^[A-Za-z0-9][\w.-]{0,63}$/.test(name) ? name : undefined;
}

/** @param query what follows `#keys?` */
export function keyPlaceOf(query: string | undefined): KeyPlace {
  const given = new URLSearchParams(query);
  // Only `/kv/` paths are accepted below, so that a crafted link cannot make the page request another route.
  const key = given.get('key');
  const start = given.get('start');
  return {
    keyspace: keyspaceOf(query) ?? 'default',
    prefix: given.get('prefix') ?? '',
    within: start === null ? undefined : { start, end: given.get('end') ?? '' },
    isInFolders: given.get('view') === 'folders',
    isLocal: given.get('copy') === 'local',
    selected: key?.startsWith('/kv/') === true ? key : undefined,
  };
}

/** @param isTyping replaces the history entry, so that the Back button does not step through every keystroke */
export function goTo(place: KeyPlace, isTyping: boolean): void {
  goToHash(hashOf(place), isTyping);
}

/** Tells the page at once. The browser's own event comes later, when a field may have got more letters. */
export function goToHash(hash: string, isTyping: boolean): void {
  history[isTyping || hash === location.hash ? 'replaceState' : 'pushState'](undefined, '', hash);
  dispatchEvent(new HashChangeEvent('hashchange'));
}
