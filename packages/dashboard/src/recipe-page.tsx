/** The frame of the pages Coordination and Queues: the choice of a keyspace and a prefix. */
import type { ComponentChildren, JSX } from 'preact';
import { prefixBeforeRecipe } from '@kvorum/protocol/internal/recipe-keys.js';
import { showKey } from './key.js';
import { useMe } from './me.js';
import { goToHash, hashOfRecipes } from './place.js';
import { findPrefixes, type Folder, folderOf, maySeeRecipes, type Prefixes, readableIn } from './recipes.js';
import { usePolled } from './section.js';

const PREFIXES_SHOWN = 30;

export interface RecipePlace {
  readonly keyspace: string | undefined;
  /** What the client was given in `prefix()`. */
  readonly prefix: string | undefined;
  readonly keyspaces: readonly string[];
}

interface Props extends RecipePlace {
  readonly page: 'coordination' | 'queues';
  readonly title: string;
  /** The folders of the page's recipes, such as `locks/`. */
  readonly kinds: readonly string[];
  /** Gets a folder for each kind, if the user may read something in it. */
  readonly children: (folders: readonly (Folder | undefined)[], keyspace: string) => ComponentChildren;
}

export function RecipePage(props: Props): JSX.Element {
  const { page, title, kinds, children } = props;
  const me = useMe();
  const allowed = props.keyspaces.filter((name) => maySeeRecipes(me, name));
  const keyspace = props.keyspace ?? allowed[0] ?? 'default';
  const choices = [...new Set([...allowed, keyspace])];
  const granted = readableIn(me, keyspace, '').map((each) => prefixBeforeRecipe(each) ?? each);
  const isOpen = (below: string): boolean => kinds.some((kind) => folderOf(me, keyspace, below, kind));
  const prefix = props.prefix ?? granted.sort().find(isOpen) ?? '';
  return (
    <>
      <div class="buttons title">
        <h1>{title}</h1>
        {choices.length > 1 && (
          <select
            aria-label="Keyspace"
            value={keyspace}
            onChange={({ currentTarget }) => location.assign(`#${page}?keyspace=${currentTarget.value}`)}
          >
            {choices.map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        )}
        <input
          type="search"
          aria-label="Prefix"
          placeholder="Prefix, as in kv.prefix()"
          value={prefix}
          onInput={({ currentTarget }) => goToHash(hashOfRecipes(page, keyspace, currentTarget.value), true)}
        />
      </div>
      <OtherPrefixes key={keyspace} page={page} kinds={kinds} keyspace={keyspace} current={prefix} />
      <div key={`${keyspace} ${prefix}`}>
        {!isOpen(prefix) && <p class="panel">You may not read the {namesOf(kinds)} with this prefix.</p>}
        {children(
          kinds.map((kind) => folderOf(me, keyspace, prefix, kind)),
          keyspace,
        )}
      </div>
    </>
  );
}

/** Such as `locks or elections`. */
function namesOf(kinds: readonly string[]): string {
  return kinds.map((kind) => kind.slice(0, -1)).join(' or ');
}

interface PrefixesProps extends Pick<Props, 'page' | 'kinds'> {
  readonly keyspace: string;
  readonly current: string;
}

/** Links to the other prefixes that have such recipes. */
function OtherPrefixes({ page, kinds, keyspace, current }: PrefixesProps): JSX.Element {
  const me = useMe();
  const [prefixes, problem] = usePolled<Prefixes>((known) => findPrefixes(me, keyspace, kinds, known));
  const others = prefixes?.found.filter((prefix) => prefix !== current) ?? [];
  return (
    <>
      {others.length > 0 && (
        <p class="prefixes">
          Other prefixes with {namesOf(kinds)}:{' '}
          {others.slice(0, PREFIXES_SHOWN).map((prefix) => (
            <a key={prefix} href={hashOfRecipes(page, keyspace, prefix)}>
              {prefix === '' ? 'no prefix' : showKey({ key: prefix })}
            </a>
          ))}
          {others.length > PREFIXES_SHOWN && `and ${others.length - PREFIXES_SHOWN} more`}
        </p>
      )}
      {problem && <p class="danger">The search for other prefixes has failed. {problem}</p>}
      {prefixes?.isIncomplete && (
        <p class="quiet">
          The search for prefixes was incomplete, because there are too many keys. If yours is missing, type it above.
        </p>
      )}
    </>
  );
}
