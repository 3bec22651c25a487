/** A panel that reads its contents again and again. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { useActions } from './action.js';
import { useMe } from './me.js';
import type { Listed } from './recipes.js';
import { messageOf } from './request.js';
import { sleep } from './stream.js';

export const POLL_MS = 2_000;
/** The pause after a slow read is this many times as long as the read, so that a page cannot keep a node busy. */
const PAUSE_FACTOR = 4;
/** But it lasts at most this many usual pauses, because the read may only have waited for an election. */
const PAUSES_MAX = 15;
/** A read that takes longer marks what is shown. */
const SLOW_MS = 8_000;
/** Longer values are cut. */
export const TEXT_CHARS = 120;

interface SectionProps<T> {
  readonly title: string;
  readonly read: () => Promise<Listed<T>>;
  /** Says what the list leaves out. */
  readonly note?: string | undefined;
  readonly children: (items: readonly T[]) => ComponentChildren;
}

/** Keeps its items up to date, and says when it cannot. */
export function Section<T>({ title, read, note, children }: SectionProps<T>): JSX.Element {
  const [listed, problem] = usePolled(read);
  return (
    <section class="panel coordination">
      <h2>{title}</h2>
      {problem && <p class="danger">{problem}</p>}
      {listed === undefined && !problem && <p class="quiet">Loading …</p>}
      {listed?.items.length === 0 && !listed.hasMore && <p class="quiet">None.</p>}
      {listed !== undefined && listed.items.length > 0 && children(listed.items)}
      {listed?.hasMore && <p class="quiet">There are more than this page shows.</p>}
      {note && <p class="quiet">{note}</p>}
    </section>
  );
}

/**
 * The last result of `read`, which gets the one before, and why it is not up to date.
 * @param version reads again at once when this changes, as it does after each action and each change of rights
 */
export function usePolled<T>(
  read: (known: T | undefined, signal: AbortSignal) => Promise<T>,
  version?: number | string,
  everyMs = POLL_MS,
): [result: T | undefined, problem: string | undefined] {
  const [result, setResult] = useState<T>();
  const [problem, setProblem] = useState<string>();
  const latest = useRef(read);
  latest.current = read;
  const actions = useActions();
  const me = useMe();
  useEffect(() => {
    const stop = new AbortController();
    const { signal } = stop;
    let known = result;
    /** Resolves with the pause before the next read. */
    const readOnce = async (): Promise<number> => {
      const startMs = performance.now();
      const slow = setTimeout(
        () => signal.aborted || setProblem('This is not up to date: the node is slow to answer.'),
        SLOW_MS,
      );
      try {
        known = await latest.current(known, signal);
        signal.throwIfAborted();
        setResult(known);
        setProblem(undefined);
        return Math.min(PAUSES_MAX * everyMs, Math.max(everyMs, PAUSE_FACTOR * (performance.now() - startMs)));
      } catch (error) {
        if (!signal.aborted) setProblem(`This is not up to date: ${messageOf(error)}. Trying again …`);
        return everyMs;
      } finally {
        clearTimeout(slow);
      }
    };
    const poll = async (): Promise<void> => {
      while (!signal.aborted) {
        const pauseMs = document.hidden ? POLL_MS : await readOnce();
        await sleep(pauseMs);
      }
    };
    void poll();
    return () => stop.abort();
  }, [version, actions, me]);
  return [result, problem];
}
