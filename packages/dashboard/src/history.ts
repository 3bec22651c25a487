/** The last hour of all nodes, kept up to date while somebody looks. */
import { useEffect, useState } from 'preact/hooks';
import { askJson } from './ask.js';
import type { MemberHistory } from './cluster.js';

const EVERY_MS = 5_000;
const HOUR_MS = 3_600_000;

type Listener = (nodes: readonly MemberHistory[]) => void;

const listeners = new Set<Listener>();
let nodes: readonly MemberHistory[] = [];
let timer: ReturnType<typeof setTimeout> | undefined;

/** The same for all parts of the page: the nodes are asked once. */
export function useHistory(): readonly MemberHistory[] {
  const [shown, show] = useState(nodes);
  useEffect(() => {
    listeners.add(show);
    if (timer === undefined) void refresh();
    return () => {
      listeners.delete(show);
    };
  }, []);
  return shown;
}

async function refresh(): Promise<void> {
  timer = setTimeout(() => undefined, EVERY_MS);
  try {
    // By the clock of each node, so it is asked for a bit too much.
    const newest = Math.min(...nodes.filter(({ error }) => error === undefined).map(newestOf), Date.now());
    const since = nodes.length === 0 ? '' : `?since=${Math.max(1, newest - EVERY_MS)}`;
    const told = await askJson<{ readonly nodes: readonly MemberHistory[] }>(`/cluster/history${since}`);
    nodes = merged(nodes, told.nodes);
    for (const tell of listeners) tell(nodes);
  } catch {
    // The page says elsewhere that the node does not answer.
  }
  clearTimeout(timer);
  timer = listeners.size === 0 ? undefined : setTimeout(() => void refresh(), EVERY_MS);
}

function newestOf({ samples, lines }: MemberHistory): number {
  return Math.max(samples.at(-1)?.atMs ?? 0, lines.at(-1)?.atMs ?? 0);
}

/** What was known stays, also of nodes that are gone now. */
export function merged(known: readonly MemberHistory[], told: readonly MemberHistory[]): readonly MemberHistory[] {
  const oldestMs = Date.now() - HOUR_MS;
  const ids = [...new Set([...known, ...told].map(({ nodeId }) => nodeId))].sort((a, b) => a - b);
  return ids.map((nodeId) => {
    const [before, now] = [known, told].map((each) => each.find((node) => node.nodeId === nodeId));
    const join = <T extends { readonly atMs: number }>(
      old: readonly T[] = [],
      more: readonly T[] = [],
    ): readonly T[] => {
      const texts = new Set(old.map((each) => JSON.stringify(each)));
      return [...old, ...more.filter((each) => !texts.has(JSON.stringify(each)))].filter(({ atMs }) => atMs > oldestMs);
    };
    return {
      nodeId,
      startedMs: now?.startedMs ?? 0,
      samples: join(before?.samples, now?.samples),
      lines: join(before?.lines, now?.lines),
      error: now?.error,
    };
  });
}
