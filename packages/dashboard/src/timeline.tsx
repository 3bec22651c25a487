/** The Timeline page: the events of all nodes. */
import { clusterEvents } from '@kvorum/server/internal/cluster/charts/events.js';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { clockTime } from './format.js';
import { useHistory } from './history.js';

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
  const { nodes, problem } = useHistory();
  const lines = clusterEvents(nodes, Date.now()).filter((line) => level === 'all' || line.level !== 'info');
  return (
    <>
      {problem && <p class="danger">{problem}</p>}
      {lines.length === 0 && !problem && <p>Nothing in the last hour.</p>}
      <ol class="lines">
        {lines.slice(0, limit).map((line) => (
          <li key={`${line.atMs} ${line.who} ${line.message}`} class={line.level}>
            <time dateTime={new Date(line.atMs).toISOString()}>{clockTime(line.atMs)}</time>
            <span class="who">{line.who}</span>
            <span>
              {line.message} <small class="fields">{detailsOf(line.fields)}</small>
            </span>
          </li>
        ))}
      </ol>
    </>
  );
}

function detailsOf(fields: Readonly<Record<string, string>>): string {
  const details = Object.entries(fields).map(([name, value]) => `${name}: ${value}`);
  return details.length === 0 ? '' : `(${details.join(', ')})`;
}
