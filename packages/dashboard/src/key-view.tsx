/** The panel for one key: an editor that detects conflicting writes, the key's history, and code snippets. */
import type { JSX, RefObject } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { type EditedKey, type KeyProps, type StoredKey, useEditedKey, type Value } from './edited-key.js';
import { bytes as showBytes } from './format.js';
import { Coloured, looksLikeJson } from './json.js';
import { History } from './key-history.js';
import { boundsOfPath, diffLines, hexDump, splitPath, textOf } from './key.js';
import { LifetimeField, TimeLeft } from './lifetime.js';
import { may, useMe } from './me.js';
import { Snippets } from './snippets.js';

export function KeyView(props: KeyProps): JSX.Element {
  const { path } = props;
  const edited = useEditedKey(props);
  const { stored, draft, theirs, problem, setDraft, save, reload } = edited;
  const { keyspace } = splitPath(path);
  const mayWrite = may(useMe(), 'write', keyspace, boundsOfPath(path));
  const heading = useRef<HTMLHeadingElement>(null);
  /** Also scrolls to the editor, which may be off screen above a long history. */
  const edit = (value: Value): void => {
    setDraft(value);
    heading.current?.scrollIntoView({ block: 'nearest' });
  };
  if (stored === undefined) return <section class="panel">{problem ?? 'Loading …'}</section>;
  return (
    <section class="panel key">
      <h2 ref={heading}>{nameOf(path)}</h2>
      <Facts stored={stored} onExpire={() => void edited.onExpire()} />
      {problem && (
        <p class="danger" role="alert">
          {problem}
        </p>
      )}
      {theirs && draft !== undefined && (
        <Conflict theirs={theirs} draft={draft} onOverwrite={() => void save(theirs)} onDiscard={() => void reload()} />
      )}
      <Editor edited={edited} stored={stored} keyspace={keyspace} mayWrite={mayWrite} />
      <History path={path} newest={stored.modRevision} onEdit={mayWrite ? edit : undefined} />
      <Snippets path={path} />
    </section>
  );
}

function Facts({ stored, onExpire }: { readonly stored: StoredKey; readonly onExpire: () => void }): JSX.Element {
  const { bytes, modRevision, version, lease, expiresAtMs } = stored;
  if (modRevision === 0) return <p class="quiet">This key does not exist.</p>;
  const left = expiresAtMs !== undefined && <TimeLeft expiresAtMs={expiresAtMs} onExpire={onExpire} />;
  return (
    <p class="quiet">
      revision {modRevision}, version {version}, {showBytes(bytes.length)}
      {left && lease === undefined && <>, expires in {left}</>}
      {!left && lease !== undefined && `, expires with lease ${lease}`}
      {left && lease !== undefined && (
        <>
          , expires with lease {lease} in {left} unless the lease is kept alive
        </>
      )}
    </p>
  );
}

interface EditorProps {
  readonly edited: EditedKey;
  readonly stored: StoredKey;
  readonly keyspace: string;
  readonly mayWrite: boolean;
}

function Editor({ edited, stored, keyspace, mayWrite }: EditorProps): JSX.Element {
  const { draft, lifetime, lifetimeProblem, setDraft, setLifetime, save, remove } = edited;
  const [view, setView] = useState<'text' | 'json' | 'hex'>('text');
  const area = useRef<HTMLTextAreaElement>(null);
  const typed = typeof draft === 'string' ? draft : undefined;
  const bytes = typeof draft === 'object' ? draft : stored.bytes;
  const text = textOf(bytes);
  const isNew = stored.modRevision === 0;
  const isChanged = draft !== undefined || lifetime !== undefined;
  const json = asJson(typed ?? text ?? '');
  const toggle = (other: typeof view): void => setView(view === other ? 'text' : other);
  useEffect(() => {
    if (isNew) area.current?.focus();
  }, []);
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        void save(stored);
      }}
    >
      {view === 'hex' || (typed === undefined && text === undefined) ? (
        <pre tabIndex={0}>{hexDump(typed === undefined ? bytes : new TextEncoder().encode(typed))}</pre>
      ) : (
        <ValueField
          area={area}
          text={typed ?? (view === 'json' ? json : undefined) ?? text ?? ''}
          isReadOnly={!mayWrite}
          onInput={(value) => setDraft(withLineEndings(value, text))}
        />
      )}
      {mayWrite && (
        <LifetimeField
          keyspace={keyspace}
          lifetime={lifetime}
          hasExpiry={(stored.expiresAtMs ?? stored.lease) !== undefined}
          problem={lifetimeProblem}
          onChange={setLifetime}
        />
      )}
      <div class="buttons">
        {mayWrite && (
          <button class="primary" disabled={!isChanged && !isNew}>
            Save
          </button>
        )}
        {isChanged && (
          <button type="button" onClick={() => void edited.reload()}>
            Discard changes
          </button>
        )}
        {text !== undefined && (
          <button
            type="button"
            aria-pressed={view === 'json' && typed === undefined && json !== undefined}
            // Formats a draft in place. For a stored value, only the view changes.
            onClick={() => (typed === undefined ? toggle('json') : setDraft(json))}
            disabled={json === undefined}
            title={json === undefined ? 'This is not JSON, or has numbers that formatting would round' : undefined}
          >
            Format JSON
          </button>
        )}
        <button
          type="button"
          aria-pressed={view === 'hex' || (typed === undefined && text === undefined)}
          disabled={typed === undefined && text === undefined}
          onClick={() => toggle('hex')}
        >
          Hex
        </button>
        {!isNew && mayWrite && (
          <button type="button" class="destructive" onClick={() => void remove()}>
            Delete
          </button>
        )}
      </div>
    </form>
  );
}

interface ValueProps {
  readonly area: RefObject<HTMLTextAreaElement | null>;
  readonly text: string;
  readonly isReadOnly: boolean;
  readonly onInput: (text: string) => void;
}

/** A textarea has only one colour, so JSON is drawn behind its transparent text. */
function ValueField({ area, text, isReadOnly, onInput }: ValueProps): JSX.Element {
  const isJson = looksLikeJson(text);
  return (
    <div class={isJson ? 'coloured' : ''}>
      <textarea
        ref={area}
        aria-label="Value"
        spellcheck={false}
        readOnly={isReadOnly}
        value={text}
        onInput={({ currentTarget }) => onInput(currentTarget.value)}
      />
      {isJson && (
        <pre aria-hidden="true">
          <Coloured text={`${text}\n`} />
        </pre>
      )}
    </div>
  );
}

interface ConflictProps {
  readonly theirs: StoredKey;
  readonly draft: Value;
  readonly onOverwrite: () => void;
  readonly onDiscard: () => void;
}

function Conflict({ theirs, draft, onOverwrite, onDiscard }: ConflictProps): JSX.Element {
  const text = theirs.modRevision === 0 ? undefined : textOf(theirs.bytes);
  const diff = text !== undefined && typeof draft === 'string' && <Diff before={text} after={draft} />;
  return (
    <div class="conflict" role="alert">
      <p>
        <b>Somebody else has {theirs.modRevision === 0 ? 'deleted' : 'changed'} this key.</b>{' '}
        {diff && 'Lines with − are theirs, lines with + are yours.'}
      </p>
      {diff}
      <div class="buttons">
        <button type="button" onClick={onOverwrite}>
          Save mine
        </button>
        <button type="button" onClick={onDiscard}>
          Take theirs
        </button>
      </div>
    </div>
  );
}

export function Diff({ before, after }: { readonly before: string; readonly after: string }): JSX.Element {
  return (
    <pre class="diff">
      {diffLines(before, after).map((line, at) => (
        <span key={at} class={line.startsWith('-') ? 'old' : line.startsWith('+') ? 'new' : ''}>
          {line.replace(/^-/, '−')}
          {'\n'}
        </span>
      ))}
    </pre>
  );
}

/** Decodes the key in a path. A key that is not valid UTF-8 stays percent-encoded. */
export function nameOf(path: string): string {
  const name = splitPath(path).key;
  try {
    return decodeURIComponent(name);
  } catch {
    return name;
  }
}

/** Restores CRLF line endings, which a textarea converts to LF. */
function withLineEndings(typed: string, before: string | undefined): string {
  return before?.includes('\r\n') === true ? typed.replaceAll('\n', '\r\n') : typed;
}

/** Pretty-prints JSON. Undefined if the text is not JSON, or may contain numbers that would lose precision. */
function asJson(text: string): string | undefined {
  if (/\d{16}/.test(text)) return undefined;
  try {
    return JSON.stringify(JSON.parse(text), undefined, 2);
  } catch {
    return undefined;
  }
}
