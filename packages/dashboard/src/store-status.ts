/** Polls the store's revision and key count to detect changes. */
import { useEffect, useState } from 'preact/hooks';
import { requestJson, messageOf } from './request.js';
import { binaryOf, percent } from './key.js';

const POLL_MS = 1_000;

export interface StoreStatus {
  /** The store's latest revision; undefined until the first response. */
  readonly revision: number | undefined;
  /** How many keys begin with the prefix. */
  readonly count: number | undefined;
  readonly problem: string | undefined;
}

const none: StoreStatus = { revision: undefined, count: undefined, problem: undefined };

async function fetchStatus(prefix: string): Promise<Partial<StoreStatus>> {
  try {
    const { count, revision } = await requestJson<StoreStatus>(
      `/kv/?prefix=${percent(binaryOf({ key: prefix }))}&count`,
    );
    return { count, revision, problem: undefined };
  } catch (error) {
    return { problem: messageOf(error) };
  }
}

/**
 * Returns a new object once a second. Polls instead of watching, because a browser opens only six connections to a host
 * across all tabs: a few watches would block all other requests.
 */
export function useStoreStatus(prefix: string): StoreStatus {
  const [status, setStatus] = useState(none);
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isStopped = false;
    const poll = async (): Promise<void> => {
      const change = document.hidden ? {} : await fetchStatus(prefix);
      if (isStopped) return;
      setStatus((before) => ({ ...before, ...change }));
      timer = setTimeout(() => void poll(), POLL_MS);
    };
    void poll();
    return () => {
      isStopped = true;
      clearTimeout(timer);
    };
  }, [prefix]);
  return status;
}
