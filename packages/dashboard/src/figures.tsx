/** The figures that the overview begins with. */
import { sizeText } from '@kvorum/server/internal/cluster/health/words.js';
import type { JSX } from 'preact';
import type { Cluster } from './cluster.js';
import { bytes, count, milliseconds } from './format.js';
import { useHistory } from './history.js';

/** @param hasHistory false on the ops port */
export function Figures({
  cluster,
  hasHistory,
}: {
  readonly cluster: Cluster;
  readonly hasHistory: boolean;
}): JSX.Element {
  const { keyspaces } = cluster.health;
  const { load: samples, problem } = useHistory();
  const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
  const busy = samples.filter(({ requestsPerS }) => requestsPerS > 0);
  const isKnown = samples.length > 0 && problem === undefined;
  const shards = keyspaces.flatMap((keyspace) => keyspace.shards);
  const figures = {
    Keys: sizeText(shards, count(sum(keyspaces.map(({ keys }) => keys)))),
    Size: sizeText(shards, bytes(sum(keyspaces.map((keyspace) => keyspace.bytes)))),
    ...(hasHistory && {
      'Requests per second': isKnown && count(sum(samples.map(({ requestsPerS }) => requestsPerS))),
      'Latency, p99': isKnown && busy.length > 0 && milliseconds(Math.max(...busy.map((each) => each.requestP99Ms))),
      'Client connections': isKnown && count(sum(samples.map(({ connections = 0 }) => connections))),
    }),
  };
  return <FigureList figures={figures} />;
}

/** False stands for a figure that is not known. */
export function FigureList({ figures }: { readonly figures: Readonly<Record<string, string | false>> }): JSX.Element {
  return (
    <dl class="figures">
      {Object.entries(figures).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value || '–'}</dd>
        </div>
      ))}
    </dl>
  );
}
