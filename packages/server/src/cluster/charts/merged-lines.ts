/** The log lines of all nodes as one list, for the dashboard and `kvorum top`. Pure. */

export interface Line {
  readonly atMs: number;
  readonly level: string;
  readonly message: string;
  readonly fields: Readonly<Record<string, string>>;
}

type MergedLine<T extends Line> = T & {
  /** The nodes that logged it: `node 1`, or `nodes 1, 3`. */
  readonly who: string;
  /** One of `logEvents`, if the line has one. It is for programs, so it is no longer among the fields. */
  readonly event: string | undefined;
};

/** Identical lines from different nodes within this time describe the same event. */
const SAME_MS = 10_000;

/**
 * Newest first. Identical lines from several nodes are merged, with the time of the first. Lines about shard 0 (the
 * list of nodes) are left out, because they mostly repeat those about the data shard.
 */
export function mergedLines<T extends Line>(
  nodes: readonly { readonly nodeId: number; readonly lines: readonly T[] }[],
): readonly MergedLine<T>[] {
  const all = nodes
    .flatMap(({ nodeId, lines }) => lines.map((line) => ({ nodeId, line: withEvent(line) })))
    .filter(({ line }) => line.fields['shard'] !== '0')
    .sort((a, b) => a.line.atMs - b.line.atMs);
  const merged: { readonly line: (typeof all)[number]['line']; readonly nodeIds: number[] }[] = [];
  const latest = new Map<string, (typeof merged)[number]>();
  for (const { nodeId, line } of all) {
    const text = JSON.stringify([line.level, line.message, line.fields]);
    const same = latest.get(text);
    // A repeated line from the same node is a new event.
    if (same !== undefined && line.atMs - same.line.atMs <= SAME_MS && !same.nodeIds.includes(nodeId)) {
      same.nodeIds.push(nodeId);
      continue;
    }
    const first = { line, nodeIds: [nodeId] };
    latest.set(text, first);
    merged.push(first);
  }
  return merged.toReversed().map(({ line, nodeIds }) => ({
    ...line,
    who: `${nodeIds.length === 1 ? 'node' : 'nodes'} ${nodeIds.sort((a, b) => a - b).join(', ')}`,
  }));
}

function withEvent<T extends Line>(line: T): T & { readonly event: string | undefined } {
  const { event, ...fields } = line.fields;
  return { ...line, fields, event };
}
