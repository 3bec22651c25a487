/** Lists of keyspaces: all on the Keyspaces page, and a few in the overview. */
import { sizeText, usedText } from '@kvorum/server/internal/cluster/health/words.js';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { KeyspaceInfo } from './cluster.js';
import { bytes, count } from './format.js';
import { levels, stateOfKeyspace } from './keyspace-state.js';
import { hashOfKeyspace } from './place.js';
import { Table } from './table.js';

/** In the overview. A longer list has a filter. */
const ROWS_MAX = 8;

interface Props {
  readonly keyspaces: readonly KeyspaceInfo[];
  /** False on the ops port, which has only the overview. */
  readonly hasLinks?: boolean;
}

export function Keyspaces({ keyspaces }: Props): JSX.Element {
  const [filter, setFilter] = useState('');
  const hasFilter = keyspaces.length > ROWS_MAX || filter !== '';
  return (
    <section class="panel">
      <h1>Keyspaces</h1>
      {hasFilter && (
        <input
          type="search"
          aria-label="Filter by name"
          placeholder="Filter by name"
          value={filter}
          onInput={({ currentTarget }) => setFilter(currentTarget.value)}
        />
      )}
      <KeyspaceTable keyspaces={keyspaces.filter(({ name }) => name.toLowerCase().includes(filter.toLowerCase()))} />
      <p class="quiet">
        To spread keys over the nodes: <code>kvorum keyspace create NAME --shards 16</code>
        <br />
        For a cache: <code>kvorum keyspace create NAME --max-bytes 1GiB --when-full evict-oldest</code>
      </p>
    </section>
  );
}

/** Those that need attention come first. */
export function WeakestKeyspaces({ keyspaces, hasLinks = true }: Props): JSX.Element {
  const rank = (keyspace: KeyspaceInfo): number => levels.indexOf(stateOfKeyspace(keyspace).level);
  const sorted = keyspaces.toSorted((a, b) => rank(a) - rank(b) || a.toleratedFailures - b.toleratedFailures);
  const more = `and ${count(keyspaces.length - ROWS_MAX)} more`;
  return (
    <section class="panel">
      <h2>Keyspaces</h2>
      <KeyspaceTable keyspaces={sorted.slice(0, ROWS_MAX)} hasLinks={hasLinks} />
      {keyspaces.length > ROWS_MAX && (hasLinks ? <a href="#keyspaces">{more}</a> : more)}
    </section>
  );
}

function KeyspaceTable({ keyspaces, hasLinks = true }: Props): JSX.Element {
  const columns = ['Keyspace', 'State', 'Nodes that may still fail', 'Shards', 'Replicas', 'Keys', 'Size'];
  return (
    <Table label="List of keyspaces" columns={columns}>
      {keyspaces.map((keyspace) => {
        const { name, isSharded, shards } = keyspace;
        const { level, text } = stateOfKeyspace(keyspace);
        return (
          <tr key={name}>
            <th scope="row" class="keyspace-name">
              {hasLinks ? <a href={hashOfKeyspace(name)}>{name}</a> : name}
            </th>
            <td class={level}>{text}</td>
            <td>{keyspace.toleratedFailures}</td>
            <td>{isSharded ? shards.length : '–'}</td>
            <td>{name === 'default' ? 'every node' : keyspace.wantedReplicas}</td>
            <td>{sizeText(shards, count(keyspace.keys))}</td>
            <td>{usedText(keyspace, bytes)}</td>
          </tr>
        );
      })}
    </Table>
  );
}
