/** Polls the revision and the key count of a keyspace to detect changes. */
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { useActions } from './action.js';
import { baseOf } from './key.js';
import { copyQueryOf, type KeyPlace, rangeQueryOf } from './place.js';
import { messageOf, request, RequestError, requestJson } from './request.js';

const POLL_MS = 1_000;

export interface StoreStatus {
  /** The latest revision; undefined until the first response, and 0 if the keys can have several slots. */
  readonly revision: number | undefined;
  /** Takes the place of the revision 0: it changes with every write. */
  readonly cursor: string | undefined;
  /** How many keys begin with the prefix. Undefined while that is not known, and for a range. */
  readonly count: number | undefined;
  readonly problem: string | undefined;
  /** The node answers, but the cluster does not. */
  readonly isUnavailable?: boolean;
  /** How often the page has asked. */
  readonly polls: number;
}

const none: StoreStatus = { revision: undefined, cursor: undefined, count: undefined, problem: undefined, polls: 0 };

async function fetchStatus(keyspace: string, range: string): Promise<Partial<StoreStatus>> {
  const keys = `${baseOf(keyspace)}/kv/?${range}`;
  const head = async (): Promise<Headers> => (await request(`${keys}&keys&limit=1`, { method: 'HEAD' })).headers;
  const cursorIn = (headers: Headers): string | undefined => headers.get('X-Kvorum-Cursor') ?? undefined;
  try {
    if (!range.startsWith('prefix=')) {
      const headers = await head();
      const revision = Number(headers.get('X-Kvorum-Revision'));
      return { count: undefined, revision, cursor: cursorIn(headers), problem: undefined };
    }
    const { count, revision } = await requestJson<StoreStatus>(`${keys}&count`);
    return { count, revision, cursor: revision === 0 ? cursorIn(await head()) : undefined, problem: undefined };
  } catch (error) {
    const isUnavailable = error instanceof RequestError && error.status === 503;
    return { count: undefined, problem: messageOf(error), isUnavailable };
  }
}

/**
 * Returns a new object once a second, and after each action. Polls instead of watching, because a browser opens only
 * six connections to a host across all tabs: a few watches would block all other requests.
 */
export function useStoreStatus(place: KeyPlace, mayList: boolean): StoreStatus {
  const { keyspace } = place;
  const range = rangeQueryOf(place) + copyQueryOf(place);
  // A revision must not be used for another keyspace or slot. Only `default` is known to have no slots.
  const scope = keyspace === 'default' ? '' : `${keyspace}/${range}`;
  const [known, setKnown] = useState({ ...none, scope });
  const actions = useActions();
  useLayoutEffect(() => setKnown((before) => ({ ...before, count: undefined })), [range]);
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isStopped = false;
    const poll = async (): Promise<void> => {
      const change = document.hidden || !mayList ? { count: undefined } : await fetchStatus(keyspace, range);
      if (isStopped) return;
      setKnown((before) => ({
        ...(before.scope === scope ? before : none),
        ...change,
        scope,
        polls: before.polls + 1,
      }));
      timer = setTimeout(() => void poll(), POLL_MS);
    };
    void poll();
    return () => {
      isStopped = true;
      clearTimeout(timer);
    };
  }, [keyspace, range, mayList, actions]);
  return known.scope === scope ? known : none;
}
