/** The state of the key editor: the stored value, unsaved edits, and conflicts with other writers. */
import { type Dispatch, type StateUpdater, useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { request, RequestError, requestJson, messageOf } from './request.js';
import { baseOf, splitPath } from './key.js';
import { type Lifetime, lifetimeProblemOf, queryOf } from './lifetime.js';

export interface StoredKey {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** 0 if the key does not exist. */
  readonly modRevision: number;
  readonly version: number;
  readonly lease: string | undefined;
  /** When the key or its lease expires, on the `performance.now()` clock. */
  readonly expiresAtMs: number | undefined;
  /** Set after a save until the key is read again; `lease` and `expiresAtMs` may be missing until then. */
  readonly isUnread?: true;
}

/** A string for valid UTF-8, raw bytes otherwise. */
export type Value = string | Uint8Array<ArrayBuffer>;

const none: StoredKey = {
  bytes: new Uint8Array(),
  modRevision: 0,
  version: 0,
  lease: undefined,
  expiresAtMs: undefined,
};

/** @param known a cached copy; if it is still current, it is returned and the value is not downloaded again */
async function load(path: string, known = none): Promise<StoredKey> {
  let response: Response;
  try {
    response = await request(path, known === none ? {} : { headers: { 'If-None-Match': `"${known.modRevision}"` } });
  } catch (error) {
    if (error instanceof RequestError && error.status === 304) return known;
    if (error instanceof RequestError && error.code === 'KEY_NOT_FOUND') return none;
    throw error;
  }
  const header = (name: string): string | undefined => response.headers.get(`X-Kvorum-${name}`) ?? undefined;
  const lease = header('Lease');
  const leftMs = lease === undefined ? header('Ttl-Ms') : await leaseLeftMs(splitPath(path).keyspace, lease);
  return {
    bytes: new Uint8Array(await response.arrayBuffer()),
    modRevision: Number(header('Mod-Revision')),
    version: Number(header('Version')),
    lease,
    expiresAtMs: leftMs === undefined ? undefined : performance.now() + Number(leftMs),
  };
}

/** Writes only if `over` is still the latest version. Returns the new version, or undefined on a conflict. */
async function store(
  path: string,
  over: StoredKey,
  value: Value,
  lifetime: Lifetime | undefined,
): Promise<StoredKey | undefined> {
  const condition = over.modRevision === 0 ? { 'If-None-Match': '*' } : { 'If-Match': `"${over.modRevision}"` };
  const bytes = typeof value === 'string' ? new TextEncoder().encode(value) : value;
  try {
    const { headers } = await request(`${path}${queryOf(lifetime)}`, {
      method: 'PUT',
      body: bytes,
      headers: condition,
    });
    return {
      ...(lifetime === undefined ? over : none),
      bytes,
      modRevision: Number(headers.get('X-Kvorum-Revision')),
      version: Number(headers.get('X-Kvorum-Version')),
      isUnread: true,
    };
  } catch (error) {
    if (error instanceof RequestError && error.status === 412) return undefined;
    throw error;
  }
}

/** Returns 0 if the lease no longer exists, and undefined if it is another user's. */
async function leaseLeftMs(keyspace: string, id: string): Promise<number | undefined> {
  try {
    return (await requestJson<{ readonly remainingMs: number }>(`${baseOf(keyspace)}/leases/${id}`)).remainingMs;
  } catch (error) {
    if (error instanceof RequestError && error.code === 'LEASE_NOT_FOUND') return 0;
    if (error instanceof RequestError && (error.status === 401 || error.status === 403)) return undefined;
    throw error;
  }
}

type Unsaved = Pick<EditedKey, 'stored' | 'draft' | 'lifetime'>;

/** Unsaved edits by key path. They survive switching to another key or another page of the dashboard. */
const unsaved = new Map<string, Unsaved>();

/** Drops a saved draft, unless it was edited again during the save. */
function forget(path: string, draft: Unsaved['draft'], lifetime: Unsaved['lifetime']): void {
  const kept = unsaved.get(path);
  if (kept?.draft === draft && kept?.lifetime === lifetime) unsaved.delete(path);
}

export function dropDrafts(): void {
  unsaved.clear();
}

export interface KeyProps {
  /** With the base of its keyspace. */
  readonly path: string;
  /** When this number changes, the key may have changed too. */
  readonly revision: number | undefined;
  readonly onDeleted: () => void;
}

export interface EditedKey {
  /** Undefined while loading. */
  readonly stored: StoredKey | undefined;
  /** The edited value; undefined if unchanged. */
  readonly draft: Value | undefined;
  /** The edited expiry; undefined if unchanged. */
  readonly lifetime: Lifetime | undefined;
  readonly theirs: StoredKey | undefined;
  readonly problem: string | undefined;
  /** The validation error for `lifetime`. */
  readonly lifetimeProblem: string | undefined;
  readonly setDraft: (draft: Value | undefined) => void;
  readonly setLifetime: (lifetime: Lifetime | undefined) => void;
  /** @param over the version to replace */
  readonly save: (over: StoredKey) => Promise<void>;
  readonly remove: () => Promise<void>;
  /** Discards unsaved edits and loads the key again. */
  readonly reload: () => Promise<void>;
  /** Call when the key's expiry time has passed. */
  readonly onExpire: () => Promise<void>;
}

interface Attempts extends Pick<EditedKey, 'problem' | 'lifetimeProblem'> {
  readonly setProblem: (problem: string) => void;
  /** Never rejects: errors are reported in `problem` or `lifetimeProblem`. */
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

/** Whether leaving the page would lose unsaved edits. */
export function hasDrafts(): boolean {
  return unsaved.size > 0;
}

/**
 * Loads the key, and reloads it after other clients' writes unless there are unsaved edits. The effect runs at least
 * once a second, so a failed load is retried. Returns the error message if the key could not be loaded yet.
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
        // Keep the first message: a new one would cause a render, and with it an immediate retry.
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
  // A layout effect records the draft immediately, before a reload can replace the version that it is based on.
  useLayoutEffect(() => {
    if (draft === undefined && lifetime === undefined) unsaved.delete(path);
    else unsaved.set(path, { stored, draft, lifetime });
  }, [stored, draft, lifetime]);
  const loadProblem = useNewValue(path, revision, stored, setStored);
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
      // If the user has opened another key during the save, the effect above no longer runs.
      forget(path, draft, lifetime);
      // Do not reload here: text typed during the save could then overwrite another client's write without a conflict.
      setStored(saved);
      setTheirs(undefined);
      // Keep edits made during the save.
      setDraft((now) => (now === draft ? undefined : now));
      setLifetime((now) => (now === lifetime ? undefined : now));
    });
  const remove = (): Promise<void> =>
    attempt(async () => {
      if (!confirm('Delete this key?')) return;
      await request(path, { method: 'DELETE', headers: { 'If-Match': `"${stored?.modRevision}"` } });
      unsaved.delete(path);
      onDeleted();
    });
  const onExpire = (): Promise<void> =>
    attempt(async () => {
      const now = await load(path);
      // Keep the draft's base version, so that saving it reports the conflict.
      if (draft === undefined || now.modRevision === stored?.modRevision) setStored(now);
      else setStored(stored && { ...stored, expiresAtMs: undefined });
    });
  return {
    ...{ stored, draft, lifetime, theirs, problem: loadProblem ?? problem, lifetimeProblem },
    ...{ setDraft, setLifetime, save, remove, reload, onExpire },
  };
}
