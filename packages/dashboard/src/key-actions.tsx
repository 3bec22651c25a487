/** What the key list offers besides reading: a new key, and the export and deletion of a folder. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Field, Form, type Values } from './form.js';
import { count, counted } from './format.js';
import { baseOf, binaryOf, keyPath, percent, type Row, showKey } from './key.js';
import { lifetimeProblemOf } from './lifetime.js';
import { grantsFor, may, useMe } from './me.js';
import { boundsOf, copyQueryOf, type KeyPlace, rangeQueryOf } from './place.js';
import { messageOf, RequestError, requestRows, sendTxn } from './request.js';

/** A transaction has at most 128 operations. */
const KEYS_PER_STEP = 128;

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
  const [open, setOpen] = useState<'new' | 'delete'>();
  const isFolder = prefix.endsWith('/') && place.within === undefined;
  const mayAll = (access: 'read' | 'write'): boolean => may(me, access, keyspace, boundsOf(place));
  const writing = { disabled: isLocal, title: isLocal ? 'The copy of a node is read-only' : undefined };
  const close = (): void => setOpen(undefined);
  return (
    <>
      {(me.isRoot || grantsFor(me, 'write', keyspace).length > 0) && (
        <button type="button" {...writing} onClick={() => setOpen('new')}>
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
      {isFolder && mayAll('read') && mayAll('write') && (
        <button type="button" class="destructive" {...writing} onClick={() => setOpen('delete')}>
          Delete folder
        </button>
      )}
      {open === 'new' && <NewKey {...props} onClose={close} />}
      {open === 'delete' && <DeleteFolder key={`${keyspace} ${prefix}`} {...props} onClose={close} />}
    </>
  );
}

interface Closable {
  readonly onClose: () => void;
}

function Dialog(props: Closable & { readonly title: string; readonly children: ComponentChildren }): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} class="key-dialog" onClose={props.onClose} aria-labelledby="dialog-title">
      <h2 id="dialog-title">{props.title}</h2>
      {props.children}
    </dialog>
  );
}

/** Closing through the DOM returns the focus to the button that opened the dialog. */
function Cancel(): JSX.Element {
  return (
    <button type="button" onClick={({ currentTarget }) => currentTarget.closest('dialog')?.close()}>
      Cancel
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

/** In small steps, so that other writes need not wait. */
async function deleteKeys(place: KeyPlace, signal: AbortSignal, onDeleted: (count: number) => void): Promise<void> {
  const base = baseOf(place.keyspace);
  const remove = async (rows: readonly Row[]): Promise<void> => {
    const deletes = rows.map((row) => ({ deleteBase64: btoa(binaryOf(row)) }));
    await sendTxn(place.keyspace, [], deletes);
    onDeleted(rows.length);
  };
  let { start, end } = boundsOf(place);
  while (!signal.aborted) {
    const rows = await requestRows(
      `${base}/kv/?keys&limit=${KEYS_PER_STEP}&end=${percent(end)}&start=${percent(start)}`,
    );
    const last = rows.at(-1);
    if (last === undefined || signal.aborted) return;
    await remove(rows).catch((error: unknown) => {
      if (!(error instanceof RequestError && error.code === 'CROSS_SLOT')) throw error;
      return Promise.all(rows.map((row) => remove([row])));
    });
    start = `${binaryOf(last)}\0`;
  }
}

function DeleteFolder({ place, total, onClose }: Props & Closable): JSX.Element {
  const [stop] = useState(() => new AbortController());
  const [deleted, setDeleted] = useState<number>();
  useEffect(() => () => stop.abort(), []);
  const run = async (): Promise<void> => {
    await deleteKeys(place, stop.signal, (more) => setDeleted((before = 0) => before + more));
    if (!stop.signal.aborted) onClose();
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
