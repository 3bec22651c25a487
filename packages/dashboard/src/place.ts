/** The navigation state of the pages for keys and keyspaces. It is stored in the URL, so that links, reloads and the Back button work. */

export interface KeyPlace {
  readonly keyspace: string;
  readonly prefix: string;
  readonly isInFolders: boolean;
  /** The path of the open key within the keyspace. */
  readonly selected: string | undefined;
}

/** `#keys?prefix=a/&view=folders&key=/kv/a/b` */
export function hashOf({ keyspace, prefix, isInFolders, selected }: KeyPlace): string {
  const query = new URLSearchParams({ prefix });
  if (keyspace !== 'default') query.set('keyspace', keyspace);
  if (isInFolders) query.set('view', 'folders');
  if (selected !== undefined) query.set('key', selected);
  return `#keys?${query}`;
}

/** The first keys of a keyspace. */
export function keysOf(keyspace: string): KeyPlace {
  return { keyspace, prefix: '', isInFolders: false, selected: undefined };
}

export function hashOfKeyspace(name: string): string {
  return `#keyspaces?keyspace=${name}`;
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
  return {
    keyspace: keyspaceOf(query) ?? 'default',
    prefix: given.get('prefix') ?? '',
    isInFolders: given.get('view') === 'folders',
    selected: key?.startsWith('/kv/') === true ? key : undefined,
  };
}

/** @param isTyping replaces the history entry, so that the Back button does not step through every keystroke */
export function goTo(place: KeyPlace, isTyping: boolean): void {
  const hash = hashOf(place);
  history[isTyping || hash === location.hash ? 'replaceState' : 'pushState'](undefined, '', hash);
  dispatchEvent(new HashChangeEvent('hashchange'));
}
