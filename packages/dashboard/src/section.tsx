/** A panel of the Coordination page, which reads its contents again and again. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Listed } from './recipes.js';
import { messageOf } from './request.js';

export const POLL_MS = 2_000;
/** Longer values are cut. */
export const TEXT_CHARS = 120;

interface SectionProps<T> {
  readonly title: string;
  /** Gets the items of the last read. */
  readonly read: (known: readonly T[]) => Promise<Listed<T>>;
  /** Reads again at once when this changes. */
  readonly version?: number;
  readonly children: (items: readonly T[]) => ComponentChildren;
}

/** Keeps its items up to date, and says when it cannot. */
export function Section<T>({ title, read, version, children }: SectionProps<T>): JSX.Element {
  const [listed, problem] = usePolled<Listed<T>>((known) => read(known?.items ?? []), version);
  return (
    <section class="panel coordination">
      <h2>{title}</h2>
      {problem && <p class="danger">{problem}</p>}
      {listed === undefined && !problem && <p class="quiet">Loading …</p>}
      {listed?.items.length === 0 && !listed.hasMore && <p class="quiet">None.</p>}
      {listed !== undefined && listed.items.length > 0 && children(listed.items)}
      {listed?.hasMore && <p class="quiet">There are more than this page shows.</p>}
    </section>
  );
}

/** The last result of `read`, which gets the one before, and why it is not up to date. */
export function usePolled<T>(
  read: (known: T | undefined) => Promise<T>,
  version?: number,
): [result: T | undefined, problem: string | undefined] {
  const [result, setResult] = useState<T>();
  const [problem, setProblem] = useState<string>();
  useEffect(() => {
    let isStopped = false;
    let known = result;
    const poll = async (): Promise<void> => {
      while (!isStopped) {
        try {
          const now = document.hidden ? undefined : await read(known);
          known = now ?? known;
          if (now !== undefined && !isStopped) setResult(now);
          setProblem(undefined);
        } catch (error) {
          setProblem(`This is not up to date: ${messageOf(error)}. Trying again …`);
        }
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      }
    };
    void poll();
    return () => {
      isStopped = true;
    };
  }, [version]);
  return [result, problem];
}
