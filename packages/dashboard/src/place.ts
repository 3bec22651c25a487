/** The navigation state of the Keys page. It is stored in the URL, so that links, reloads and the Back button work. */

export interface KeyPlace {
  readonly prefix: string;
  readonly isInFolders: boolean;
  /** The path of the open key. */
  readonly selected: string | undefined;
}

/** `#keys?prefix=a/&view=folders&key=/kv/a/b` */
export function hashOf({ prefix, isInFolders, selected }: KeyPlace): string {
  const query = new URLSearchParams({ prefix });
  if (isInFolders) query.set('view', 'folders');
  if (selected !== undefined) query.set('key', selected);
  return `#keys?${query}`;
}

/** @param query what follows `#keys?` */
export function keyPlaceOf(query: string | undefined): KeyPlace {
  const given = new URLSearchParams(query);
  // Only `/kv/` paths are accepted below, so that a crafted link cannot make the page request another route.
  const key = given.get('key');
  return {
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
