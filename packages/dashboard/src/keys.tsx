/** The Keys page: the key list, live changes, and the selected key. */
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { KeyProps } from './edited-key.js';
import { baseOf, binaryOf, keyPath, percent, type Row, showKey } from './key.js';
import { KeyList } from './key-list.js';
import { KeyView } from './key-view.js';
import { useStoreStatus } from './store-status.js';
import { goTo, hashOf, type KeyPlace, keysOf } from './place.js';
import { snippetsOf } from './snippets.js';

const CHANGES_MAX = 100;
/** Rendering is batched, because there may be thousands of changes a second. */
const RENDER_INTERVAL_MS = 200;

interface Props {
  readonly place: KeyPlace;
  /** The names of all keyspaces. */
  readonly keyspaces: readonly string[];
}

export function Keys({ place, keyspaces }: Props): JSX.Element {
  const { keyspace, prefix, isInFolders, selected } = place;
  const [view, setView] = useState<'keys' | 'changes'>('keys');
  const status = useStoreStatus(place);
  const choices = keyspaces.includes(keyspace) ? keyspaces : [...keyspaces, keyspace];
  const shouldFocus = useRef(false);
  const go = (change: Partial<KeyPlace>, isTyping = false): void => goTo({ ...place, ...change }, isTyping);
  return (
    <div class={`data ${selected === undefined ? '' : 'has-key'}`}>
      <section class="panel list">
        <h1>Keys</h1>
        <div class="buttons">
          {choices.length > 1 && (
            <select
              aria-label="Keyspace"
              value={keyspace}
              onChange={({ currentTarget }) => go(keysOf(currentTarget.value))}
            >
              {choices.map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          )}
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
            onClick={() => setView(view === 'keys' ? 'changes' : 'keys')}
          >
            Live changes
          </button>
          <NewKey prefix={prefix} go={go} />
        </div>
        {isInFolders && <Folders place={place} />}
        {view === 'keys' ? (
          <KeyList
            key={`${keyspace} ${isInFolders} ${prefix}`}
            place={place}
            status={status}
            go={go}
            shouldFocus={shouldFocus}
          />
        ) : (
          <Changes key={`${keyspace} ${prefix}`} place={place} />
        )}
      </section>
      {selected !== undefined && (
        <div>
          <button type="button" class="back" onClick={() => go({ selected: undefined })}>
            All keys
          </button>
          <Selected
            key={baseOf(keyspace) + selected}
            path={baseOf(keyspace) + selected}
            // With slots, the revision of the list says nothing about this key.
            revision={keyspace === 'default' ? status.revision : status.polls}
            onDeleted={() => go({ selected: undefined })}
          />
        </div>
      )}
    </div>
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

function Selected(props: KeyProps): JSX.Element {
  const { path } = props;
  // Browsers resolve `.` and `..` path segments, even percent-encoded ones.
  if (new URL(path, location.href).pathname === path) return <KeyView {...props} />;
  return (
    <section class="panel">
      <p>
        Browsers can't open keys that have <code>.</code> or <code>..</code> between slashes. Use the command line:
      </p>
      <pre>{snippetsOf(path, location)['CLI']}</pre>
    </section>
  );
}

interface NewKeyProps {
  readonly prefix: string;
  readonly go: (change: Partial<KeyPlace>) => void;
}

function NewKey({ prefix, go }: NewKeyProps): JSX.Element {
  const create = (): void => {
    const key = prompt('Name of the new key', prefix);
    if (key !== null && key !== '') go({ selected: keyPath({ key }) });
  };
  return (
    <button type="button" onClick={create}>
      New key
    </button>
  );
}

interface Change extends Row {
  readonly type: string;
  readonly expired?: boolean;
}

function Changes({ place }: { readonly place: KeyPlace }): JSX.Element {
  const [changes, setChanges] = useState<readonly Change[]>([]);
  const [streams, setStreams] = useState(0);
  useEffect(() => {
    const source = new EventSource(
      `${baseOf(place.keyspace)}/kv/?prefix=${percent(binaryOf({ key: place.prefix }))}&watch`,
    );
    let newest: { readonly type: string; readonly data: string }[] = [];
    const timer = setInterval(() => {
      if (newest.length === 0) return;
      const shown = newest.map(({ type, data }): Change => ({ ...JSON.parse(data), type }));
      newest = [];
      setChanges((before) => [...shown.reverse(), ...before].slice(0, CHANGES_MAX));
    }, RENDER_INTERVAL_MS);
    // The stream ends for good after a compaction or a restore, which it cannot resume from.
    let again: ReturnType<typeof setTimeout> | undefined;
    source.onerror = () => {
      if (source.readyState === EventSource.CLOSED) again = setTimeout(() => setStreams(streams + 1), 1_000);
    };
    for (const type of ['put', 'delete']) {
      source.addEventListener(type, ({ data }) => {
        newest.push({ type, data: String(data) });
        // Bound the buffer: browsers throttle timers in hidden tabs.
        if (newest.length > CHANGES_MAX) newest.shift();
      });
    }
    return () => {
      clearInterval(timer);
      clearTimeout(again);
      source.close();
    };
  }, [streams]);
  if (changes.length === 0) return <p class="quiet">Waiting for changes …</p>;
  return (
    <ol class="lines" aria-live="polite">
      {changes.map((change) => (
        <li key={`${change.modRevision} ${showKey(change)}`}>
          <span class="who">{change.modRevision}</span>
          <span>
            {change.expired === true ? 'expired' : change.type}{' '}
            <a href={hashOf({ ...place, selected: keyPath(change) })}>{showKey(change)}</a>{' '}
            {(change.value ?? change.valueBase64 ?? '').slice(0, 200)}
          </span>
        </li>
      ))}
    </ol>
  );
}
