/** A key that a person edits: what the node has, what was changed here, and what somebody else made of it meanwhile. */
import { type Dispatch, type StateUpdater, useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ask, AskError, askJson, messageOf } from './ask.js';
import { type Lifetime, lifetimeProblemOf, queryOf } from './lifetime.js';

export interface StoredKey {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** 0: there is no such key. */
  readonly modRevision: number;
  readonly version: number;
  readonly lease: string | undefined;
  /** When it expires, alone or with its lease, by `performance.now()`. */
  readonly endsAtMs: number | undefined;
  /** It was saved here and not read since, so its lease and its end may be missing. */
  readonly isUnread?: true;
}

/** Bytes if it is no text. */
export type Value = string | Uint8Array<ArrayBuffer>;

const none: StoredKey = {
  bytes: new Uint8Array(),
  modRevision: 0,
  version: 0,
  lease: undefined,
  endsAtMs: undefined,
};

/** @param known is returned if it is still right, without reading its value again */
async function load(path: string, known = none): Promise<StoredKey> {
  let response: Response;
  try {
    response = await ask(path, known === none ? {} : { headers: { 'If-None-Match': `"${known.modRevision}"` } });
  } catch (error) {
    if (error instanceof AskError && error.status === 304) return known;
    if (error instanceof AskError && error.code === 'KEY_NOT_FOUND') return none;
    throw error;
  }
  const header = (name: string): string | undefined => response.headers.get(`X-Kvorum-${name}`) ?? undefined;
  const lease = header('Lease');
  const leftMs = lease === undefined ? header('Ttl-Ms') : await leaseLeftMs(lease);
  return {
    bytes: new Uint8Array(await response.arrayBuffer()),
    modRevision: Number(header('Mod-Revision')),
    version: Number(header('Version')),
    lease,
    endsAtMs: leftMs === undefined ? undefined : performance.now() + Number(leftMs),
  };
}

/** Writes only if `over` is still the newest version. Returns the written version, or undefined if it is not. */
async function store(
  path: string,
  over: StoredKey,
  value: Value,
  lifetime: Lifetime | undefined,
): Promise<StoredKey | undefined> {
  const condition = over.modRevision === 0 ? { 'If-None-Match': '*' } : { 'If-Match': `"${over.modRevision}"` };
  const bytes = typeof value === 'string' ? new TextEncoder().encode(value) : value;
  try {
    const { headers } = await ask(`${path}${queryOf(lifetime)}`, { method: 'PUT', body: bytes, headers: condition });
    return {
      ...(lifetime === undefined ? over : none),
      bytes,
      modRevision: Number(headers.get('X-Kvorum-Revision')),
      version: Number(headers.get('X-Kvorum-Version')),
      isUnread: true,
    };
  } catch (error) {
    if (error instanceof AskError && error.status === 412) return undefined;
    throw error;
  }
}

/** 0 if it has ended by now. */
async function leaseLeftMs(id: string): Promise<number> {
  try {
    return (await askJson<{ readonly remainingMs: number }>(`/leases/${id}`)).remainingMs;
  } catch (error) {
    if (error instanceof AskError && error.code === 'LEASE_NOT_FOUND') return 0;
    throw error;
  }
}

type Unsaved = Pick<EditedKey, 'stored' | 'draft' | 'lifetime'>;

/** Changes by the key's path. They stay when somebody looks at another key, and at another page. */
const unsaved = new Map<string, Unsaved>();

/** Drops a draft that was saved, but not one that was changed since. */
function forget(path: string, draft: Unsaved['draft'], lifetime: Unsaved['lifetime']): void {
  const kept = unsaved.get(path);
  if (kept?.draft === draft && kept?.lifetime === lifetime) unsaved.delete(path);
}

addEventListener('beforeunload', (event) => {
  if (hasDrafts()) event.preventDefault();
});

export interface KeyProps {
  readonly path: string;
  /** Of the store: after another one, somebody may have changed the key. */
  readonly revision: number | undefined;
  readonly onDeleted: () => void;
}

export interface EditedKey {
  /** Undefined while it is loaded. */
  readonly stored: StoredKey | undefined;
  /** The new value; undefined if it was not changed. */
  readonly draft: Value | undefined;
  /** Undefined if it was not changed. */
  readonly lifetime: Lifetime | undefined;
  readonly theirs: StoredKey | undefined;
  readonly problem: string | undefined;
  /** What is wrong with `lifetime`. */
  readonly lifetimeProblem: string | undefined;
  readonly setDraft: (draft: Value | undefined) => void;
  readonly setLifetime: (lifetime: Lifetime | undefined) => void;
  /** @param over the version that it replaces */
  readonly save: (over: StoredKey) => Promise<void>;
  readonly remove: () => Promise<void>;
  /** Drops what was changed here. */
  readonly reload: () => Promise<void>;
  /** The key should have expired. */
  readonly onEnd: () => Promise<void>;
}

interface Attempts extends Pick<EditedKey, 'problem' | 'lifetimeProblem'> {
  readonly setProblem: (problem: string) => void;
  /** Never rejects: a failure becomes a problem. */
  readonly attempt: (run: () => Promise<void>) => Promise<void>;
}

function useAttempts(): Attempts {
  const [problem, setProblem] = useState<string>();
  const [lifetimeProblem, setLifetimeProblem] = useState<string>();
  const attempt = async (run: () => Promise<void>): Promise<void> => {
    setProblem(undefined);
    setLifetimeProblem(undefined);
    try {
      await run();
    } catch (error) {
      const own = lifetimeProblemOf(error);
      setLifetimeProblem(own);
      if (own === undefined) setProblem(messageOf(error));
    }
  };
  return { problem, lifetimeProblem, setProblem, attempt };
}

/** Whether the browser would lose something by leaving the page. */
export function hasDrafts(): boolean {
  return unsaved.size > 0;
}

/**
 * Loads the key, and takes over what others write while nothing is edited. Runs at least once a second, so a failed load
 * is repeated. Returns why the key is not loaded yet.
 */
function useNewValue(
  path: string,
  revision: number | undefined,
  stored: StoredKey | undefined,
  setStored: Dispatch<StateUpdater<StoredKey | undefined>>,
): string | undefined {
  const [problem, setProblem] = useState<string>();
  const isLoading = useRef(false);
  const seen = useRef<number | undefined>(undefined);
  useEffect(() => {
    const known = stored?.isUnread ? undefined : stored;
    if (unsaved.has(path) || isLoading.current || (known !== undefined && seen.current === revision)) return;
    isLoading.current = true;
    load(path, known)
      .then(
        (now) => {
          seen.current = revision;
          setStored((before) => (before === stored && !unsaved.has(path) ? now : before));
        },
        // Only the first one: each new text would cause the next load at once.
        (error: unknown) => setProblem((first) => first ?? messageOf(error)),
      )
      .finally(() => {
        isLoading.current = false;
      });
  });
  return stored === undefined ? problem : undefined;
}

export function useEditedKey({ path, revision, onDeleted }: KeyProps): EditedKey {
  const [stored, setStored] = useState(unsaved.get(path)?.stored);
  const [draft, setDraft] = useState(unsaved.get(path)?.draft);
  const [lifetime, setLifetime] = useState(unsaved.get(path)?.lifetime);
  const [theirs, setTheirs] = useState<StoredKey>();
  const { problem, lifetimeProblem, setProblem, attempt } = useAttempts();
  const reload = (): Promise<void> =>
    attempt(async () => {
      setStored(await load(path));
      setDraft(undefined);
      setLifetime(undefined);
      setTheirs(undefined);
    });
  // At once, so that a new value of somebody else never gets below a draft.
  useLayoutEffect(() => {
    if (draft === undefined && lifetime === undefined) unsaved.delete(path);
    else unsaved.set(path, { stored, draft, lifetime });
  }, [stored, draft, lifetime]);
  const loadProblem = useNewValue(path, revision, stored, setStored);
  /** Somebody else has changed the key. */
  const onConflict = async (): Promise<void> => {
    const now = await load(path);
    if (draft !== undefined) {
      setTheirs(now);
      return;
    }
    setStored(now);
    setProblem('Somebody else has changed this key since you opened it. Check its new value, then save again.');
  };
  const save = (over: StoredKey): Promise<void> =>
    attempt(async () => {
      const saved = await store(path, over, draft ?? over.bytes, lifetime);
      if (saved === undefined) {
        await onConflict();
        return;
      }
      // Somebody may have opened another key meanwhile; then the effect above does not run.
      forget(path, draft, lifetime);
      // Not read again here: a newer version of somebody else would get below what was typed meanwhile.
      setStored(saved);
      setTheirs(undefined);
      // What was changed meanwhile stays.
      setDraft((now) => (now === draft ? undefined : now));
      setLifetime((now) => (now === lifetime ? undefined : now));
    });
  const remove = (): Promise<void> =>
    attempt(async () => {
      if (!confirm('Delete this key?')) return;
      await ask(path, { method: 'DELETE', headers: { 'If-Match': `"${stored?.modRevision}"` } });
      unsaved.delete(path);
      onDeleted();
    });
  const onEnd = (): Promise<void> =>
    attempt(async () => {
      const now = await load(path);
      // A draft is not dropped: saving it shows what has happened.
      if (draft === undefined || now.modRevision === stored?.modRevision) setStored(now);
      else setStored(stored && { ...stored, endsAtMs: undefined });
    });
  return {
    ...{ stored, draft, lifetime, theirs, problem: loadProblem ?? problem, lifetimeProblem },
    ...{ setDraft, setLifetime, save, remove, reload, onEnd },
  };
}
