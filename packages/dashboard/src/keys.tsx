/** The Keys page: the key list, live changes, and the selected key. */
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { Changes } from './changes.js';
import type { KeyProps } from './edited-key.js';
import { baseOf, boundsOfPath, nameOf, showKey, splitPath } from './key.js';
import { KeyActions } from './key-actions.js';
import { KeyList } from './key-list.js';
import { KeyView } from './key-view.js';
import { LocalKey } from './local-key.js';
import { grantsFor, may, placeOf, showKeysOf, startOf, useMe } from './me.js';
import { type StoreStatus, useStoreStatus } from './store-status.js';
import { boundsOf, goTo, hashOf, type KeyPlace, keysOf, rangeQueryOf } from './place.js';
import { snippetsOf } from './snippets.js';

interface Props {
  readonly place: KeyPlace;
  /** Those with keys that the user may read. */
  readonly keyspaces: readonly string[];
}

interface Going {
  readonly go: (change: Partial<KeyPlace>) => void;
}

export function Keys({ place, keyspaces }: Props): JSX.Element {
  const { keyspace, prefix, isInFolders, selected } = place;
  const [chosen, setView] = useState<'keys' | 'changes'>('keys');
  // The HTTP API cannot watch a range.
  const noWatch = place.isLocal ? 'Changes need a quorum' : place.within && 'Only a prefix can be watched';
  const view = noWatch === undefined ? chosen : 'keys';
  const me = useMe();
  const bounds = boundsOf(place);
  const mayList = (bounds.end === '' || bounds.start < bounds.end) && may(me, 'read', keyspace, bounds);
  const status = useStoreStatus(place, mayList);
  const shouldFocus = useRef(false);
  const go = (change: Partial<KeyPlace>, isTyping = false): void => goTo({ ...place, ...change }, isTyping);
  return (
    <div class={`data ${selected === undefined ? '' : 'has-key'}`}>
      <section class="panel list">
        <h1>Keys</h1>
        <div class="buttons">
          <Scope place={place} keyspaces={keyspaces} go={go} />
          <input
            type="search"
            aria-label="Prefix"
            placeholder="Filter by prefix"
            value={prefix}
            onInput={({ currentTarget }) => go({ prefix: currentTarget.value }, true)}
          />
          <button type="button" aria-pressed={isInFolders} onClick={() => go({ isInFolders: !isInFolders })}>
            Folders
          </button>
          <button
            type="button"
            aria-pressed={view === 'changes'}
            disabled={noWatch !== undefined}
            title={noWatch}
            onClick={() => setView(view === 'keys' ? 'changes' : 'keys')}
          >
            Live changes
          </button>
          <KeyActions place={place} go={go} total={status.count} />
        </div>
        <CopyNotice place={place} go={go} status={status} />
        {isInFolders && <Folders place={place} />}
        {!mayList && <p class="quiet">You may not list these keys. Choose from your grants.</p>}
        {mayList && view === 'keys' && (
          <KeyList
            key={`${keyspace} ${isInFolders} ${place.isLocal} ${rangeQueryOf(place)}`}
            place={place}
            status={status}
            go={go}
            shouldFocus={shouldFocus}
          />
        )}
        {mayList && view === 'changes' && <Changes key={`${keyspace} ${rangeQueryOf(place)}`} place={place} />}
      </section>
      {selected !== undefined && (
        <div>
          <button type="button" class="back" onClick={() => go({ selected: undefined })}>
            All keys
          </button>
          <Selected
            isLocal={place.isLocal === true}
            key={baseOf(keyspace) + selected}
            path={baseOf(keyspace) + selected}
            onDeleted={() => go({ selected: undefined })}
          />
        </div>
      )}
    </div>
  );
}

/** Chooses the keyspace, and one of the grants in it. */
function Scope({ place, keyspaces, go }: Props & Going): JSX.Element {
  const { keyspace, prefix, within } = place;
  const me = useMe();
  const choices = keyspaces.includes(keyspace) ? keyspaces : [...keyspaces, keyspace];
  const grants = may(me, 'read', keyspace, boundsOf(keysOf(keyspace))) ? [] : grantsFor(me, 'read', keyspace);
  const places = new Map(grants.map((grant) => [showKeysOf(grant), placeOf(grant)]));
  const [chosen = ''] =
    [...places].find(
      ([, each]) => prefix.startsWith(each.prefix) && JSON.stringify(each.within) === JSON.stringify(within),
    ) ?? [];
  return (
    <>
      {choices.length > 1 && (
        <select
          aria-label="Keyspace"
          value={keyspace}
          onChange={({ currentTarget: { value } }) => go(startOf(me, value) ?? keysOf(value))}
        >
          {choices.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      )}
      {places.size > 0 && (
        <select
          aria-label="Grant"
          value={chosen}
          onChange={({ currentTarget }) => go(places.get(currentTarget.value) ?? {})}
        >
          <option value="" disabled>
            Your grants
          </option>
          {[...places.keys()].map((name) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
        </select>
      )}
    </>
  );
}

/** Breadcrumbs for the current folder. */
function Folders({ place }: { readonly place: KeyPlace }): JSX.Element {
  const names = place.prefix.match(/[^/]*\//g) ?? [];
  const folders = names.map((name, at) => ({ name: showKey({ key: name }), prefix: names.slice(0, at + 1).join('') }));
  return (
    <nav class="folders" aria-label="Folders">
      {[{ name: 'All keys', prefix: '' }, ...folders].map(({ name, prefix }) => (
        <a key={prefix} href={hashOf({ ...place, prefix })} aria-current={prefix === place.prefix ? 'page' : undefined}>
          {name}
        </a>
      ))}
    </nav>
  );
}

function Selected({ isLocal, ...props }: KeyProps & { readonly isLocal: boolean }): JSX.Element {
  const { path } = props;
  if (!may(useMe(), 'read', splitPath(path).keyspace, boundsOfPath(path)))
    return <p class="panel">You may not read the key {nameOf(path)}. Ask root for a grant.</p>;
  // Browsers resolve `.` and `..` path segments, even percent-encoded ones.
  if (new URL(path, location.href).pathname === path) return isLocal ? <LocalKey {...props} /> : <KeyView {...props} />;
  return (
    <section class="panel">
      <p>
        Browsers can't open keys that have <code>.</code> or <code>..</code> between slashes. Use the command line:
      </p>
      <pre>{snippetsOf(path, location)['CLI']}</pre>
    </section>
  );
}

/** Offers the node's own copy while the cluster does not answer, and says when the list shows it. */
function CopyNotice({
  place,
  go,
  status,
}: Going & { readonly place: KeyPlace; readonly status: StoreStatus }): JSX.Element | null {
  const { isLocal } = place;
  if (!isLocal && (status.problem === undefined || !status.isUnavailable)) return null;
  return (
    <p class="conflict" role="status">
      {isLocal
        ? 'This is the copy of one node. It may be out of date, and is read-only.'
        : 'The cluster does not answer, but this node may have a copy of the keys.'}{' '}
      <button type="button" onClick={() => go({ isLocal: !isLocal })}>
        {isLocal ? 'Ask the cluster again' : 'Show this node’s copy'}
      </button>
    </p>
  );
}
