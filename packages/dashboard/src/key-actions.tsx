/** What the key list offers besides reading: a new key, and the export, import and deletion of a folder. */
import { CUT_EXPORT } from '@kvorum/protocol/internal/export-marks.js';
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { useDialog } from './dialog.js';
import { Field, Form, type Values } from './form.js';
import { count, counted } from './format.js';
import { baseOf, keyPath, showKey } from './key.js';
import { lifetimeProblemOf } from './lifetime.js';
import { deleteKeys, importKeys, type ImportResult, type Steps } from './many-keys.js';
import { grantsFor, may, useMe } from './me.js';
import { boundsOf, copyQueryOf, type KeyPlace, rangeQueryOf } from './place.js';
import { messageOf, sendTxn } from './request.js';

interface Props {
  readonly place: KeyPlace;
  readonly go: (change: Partial<KeyPlace>) => void;
  /** How many keys the list has, if that is known. */
  readonly total: number | undefined;
}

export function KeyActions(props: Props): JSX.Element {
  const { place } = props;
  const { keyspace, prefix, isLocal } = place;
  const me = useMe();
  // A dialog acts on the place where it was opened, whatever the page shows by then.
  const [open, setOpen] = useState<{ readonly Shown: typeof NewKey; readonly place: KeyPlace }>();
  const isFolder = prefix.endsWith('/') && place.within === undefined;
  const mayAll = (access: 'read' | 'write'): boolean => may(me, access, keyspace, boundsOf(place));
  const writing = { disabled: isLocal, title: isLocal ? 'The copy of a node is read-only' : undefined };
  return (
    <>
      {(me.isRoot || grantsFor(me, 'write', keyspace).length > 0) && (
        <button type="button" {...writing} onClick={() => setOpen({ Shown: NewKey, place })}>
          New key
        </button>
      )}
      {mayAll('read') && (
        <a
          class="button"
          href={`${baseOf(keyspace)}/kv/?${rangeQueryOf(place)}&lifetimes${copyQueryOf(place)}`}
          download={`${keyspace}.jsonl`}
          title="These keys as JSON Lines, for kvorum import"
        >
          Export
        </a>
      )}
      {mayAll('write') && (
        <button type="button" {...writing} onClick={() => setOpen({ Shown: Import, place })}>
          Import
        </button>
      )}
      {isFolder && mayAll('read') && mayAll('write') && (
        <button type="button" class="destructive" {...writing} onClick={() => setOpen({ Shown: DeleteFolder, place })}>
          Delete folder
        </button>
      )}
      {open && <open.Shown {...props} place={open.place} onClose={() => setOpen(undefined)} />}
    </>
  );
}

interface Closable {
  readonly onClose: () => void;
}

function Dialog(props: Closable & { readonly title: string; readonly children: ComponentChildren }): JSX.Element {
  const dialog = useDialog();
  return (
    <dialog ref={dialog} class="key-dialog" onClose={props.onClose} aria-labelledby="dialog-title">
      <h2 id="dialog-title">{props.title}</h2>
      {props.children}
    </dialog>
  );
}

/** Closing through the DOM returns the focus to the button that opened the dialog. */
function Cancel({ label = 'Cancel' }: { readonly label?: string }): JSX.Element {
  return (
    <button type="button" onClick={({ currentTarget }) => currentTarget.closest('dialog')?.close()}>
      {label}
    </button>
  );
}

function NewKey({ place, go, onClose }: Props & Closable): JSX.Element {
  const create = async ({ key = '', value = '', ttl }: Values): Promise<void> => {
    // A transaction also takes names that a browser would change in a path. A form sends line breaks as CRLF.
    const operation = { set: key, value: value.replaceAll('\r\n', '\n'), ttl: ttl?.trim() };
    const isNew = await sendTxn(place.keyspace, [{ key, version: 0 }], [operation]).catch((error: unknown) => {
      throw new Error(lifetimeProblemOf(error) ?? messageOf(error));
    });
    if (!isNew) throw new Error('This key exists already. Choose another name.');
    onClose();
    go({ selected: keyPath({ key }) });
  };
  return (
    <Dialog title="New key" onClose={onClose}>
      <Form action="Create" run={create}>
        <Field label="Name" name="key" defaultValue={place.prefix} required />
        <label>
          Value
          <textarea name="value" spellcheck={false} />
        </label>
        <Field label="Expires after" name="ttl" placeholder="never, or such as 30s, 10m or 7d" />
        <Cancel />
      </Form>
    </Dialog>
  );
}

/** Counts the keys that are done. Closing the dialog stops the work. */
function useSteps(): readonly [done: number | undefined, begin: () => Steps] {
  const [stop] = useState(() => new AbortController());
  const [done, setDone] = useState<number>();
  useEffect(() => () => stop.abort(), []);
  const begin = (): Steps => {
    setDone(undefined);
    return { signal: stop.signal, onDone: (more) => setDone((before = 0) => before + more) };
  };
  return [done, begin];
}

function Import({ place, onClose }: Props & Closable): JSX.Element {
  const input = useRef<HTMLInputElement>(null);
  const [written, begin] = useSteps();
  const [result, setResult] = useState<ImportResult>();
  const skipped = result?.skipped;
  const run = async (): Promise<void> => {
    const file = input.current?.files?.[0];
    setResult(undefined);
    if (file !== undefined) setResult(await importKeys(place, file, begin()));
  };
  return (
    <Dialog title={`Import keys into ${place.keyspace}`} onClose={onClose}>
      <p>The keys keep their names and expiry, and overwrite existing ones.</p>
      <p role="status">
        {skipped === undefined
          ? written !== undefined && `${count(written)} written so far.`
          : `Imported ${counted(written ?? 0, 'key')}.`}
        {skipped ? ` Skipped ${count(skipped)} that had expired or had a lease.` : ''}
        {result?.isCut ? ` But ${CUT_EXPORT}.` : ''}
      </p>
      <Form action="Import" run={run}>
        <label>
          A file from Export or kvorum export
          <input ref={input} type="file" required />
        </label>
        <Cancel label={skipped === undefined ? 'Cancel' : 'Close'} />
      </Form>
    </Dialog>
  );
}

function DeleteFolder({ place, total, onClose }: Props & Closable): JSX.Element {
  const [deleted, begin] = useSteps();
  const run = async (): Promise<void> => {
    const steps = begin();
    await deleteKeys(place, steps);
    if (!steps.signal.aborted) onClose();
  };
  return (
    <Dialog title={`Delete the folder ${showKey({ key: place.prefix })}?`} onClose={onClose}>
      <p role="status">
        {deleted === undefined
          ? `This deletes ${total === undefined ? 'all keys' : counted(total, 'key')} in it and its folders, in the keyspace ${place.keyspace}.`
          : `${count(deleted)} deleted. Cancel keeps the others.`}
      </p>
      <Form action="Delete" run={run} isDestructive>
        <Cancel />
      </Form>
    </Dialog>
  );
}
