/** The Timeline page: the merged logs of all nodes. */
import { mergedLines } from '@kvorum/server/internal/cluster/charts/merged-lines.js';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { MemberHistory } from './cluster.js';
import { clockTime } from './format.js';
import { useHistory } from './history.js';

type Line = ReturnType<typeof mergedLines<MemberHistory['lines'][number]>>[number];

export function Timeline(): JSX.Element {
  const [level, setLevel] = useState<'all' | 'warn'>('all');
  return (
    <section class="panel">
      <h1>Timeline</h1>
      <label class="inline">
        <input
          type="checkbox"
          checked={level === 'warn'}
          onChange={({ currentTarget }) => setLevel(currentTarget.checked ? 'warn' : 'all')}
        />{' '}
        only warnings and errors
      </label>
      <Lines limit={500} level={level} />
    </section>
  );
}

export function Lines({
  limit,
  level = 'all',
}: {
  readonly limit: number;
  readonly level?: 'all' | 'warn';
}): JSX.Element {
  const lines = mergedLines(useHistory()).filter((line) => level === 'all' || line.level !== 'info');
  if (lines.length === 0) return <p>Nothing in the last hour.</p>;
  return (
    <ol class="lines">
      {lines.slice(0, limit).map((line) => (
        <li key={`${line.atMs} ${line.who} ${line.message}`} class={line.level}>
          <time dateTime={new Date(line.atMs).toISOString()}>{clockTime(line.atMs)}</time>
          <span class="who">{line.who}</span>
          <span>
            {line.message}
            <span class="fields">{fieldsOf(line)}</span>
          </span>
        </li>
      ))}
    </ol>
  );
}

/** Lines without a shard are about `default`, or about the whole node. */
function fieldsOf({ fields }: Line): string {
  const shown = Object.entries(fields).filter(([name, value]) => name !== 'shard' || value !== '1');
  return shown.map(([name, value]) => ` ${name}: ${value}`).join(',');
}
