/** The page of one keyspace: its shards and their nodes, its moves, and where a key is. */
import { cacheText, movesText, quotaText, sizeText } from '@kvorum/server/internal/cluster/health/words.js';
import type { KeyLocation, Rebalance } from '@kvorum/server/internal/membership/keyspace-service.js';
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { type NodeAction, NodeButton, Confirm, hasLeader, type Runner } from './node-actions.js';
import { type Cluster, type KeyspaceInfo, type Node, nodesOf, type ShardInfo } from './cluster.js';
import { bytes, count, counted, named } from './format.js';
import { binaryOf, boundsOfPath, keyPath, percent } from './key.js';
import { roleIn, roles, slotRange, stateOfKeyspace, stateOfShard } from './keyspace-state.js';
import { may, startOf, useMe } from './me.js';
import { hashOf, keysOf } from './place.js';
import { messageOf, requestJson } from './request.js';
import { Ring, TRACKS_MAX } from './ring.js';
import { Table } from './table.js';

const MOVES_MAX = 8;
/** A key is located after this pause in typing. */
const TYPING_MS = 150;

interface Props {
  readonly name: string;
  readonly cluster: Cluster;
  readonly runner: Runner | undefined;
}

export function KeyspacePage({ name, cluster, runner }: Props): JSX.Element {
  const [action, setAction] = useState<NodeAction>();
  const me = useMe();
  const start = startOf(me, name);
  const nodes = nodesOf(cluster);
  const { keyspaces } = cluster.health;
  const keyspace = keyspaces.find((each) => each.name === name);
  if (keyspace === undefined) {
    return (
      <section class="panel">
        <h1>There is no keyspace {name}</h1>
        <a href="#keyspaces">All keyspaces</a>
      </section>
    );
  }
  const { level, text } = stateOfKeyspace(keyspace);
  return (
    <>
      <section class="panel">
        <h1>
          Keyspace {name} <span class={`badge ${level}`}>{text}</span>
        </h1>
        <div class="buttons summary">
          <span>{summaryOf(keyspace)}</span>
          {level !== 'ok' && level !== 'moving' && <a href="#">What to do</a>}
          {start && <a href={hashOf(start)}>Browse its keys</a>}
          {me.abilities.includes('operate') && runner?.actions.includes('add') && (
            <NodeButton action={{ name: 'add', node: undefined }} isPossible={hasLeader(nodes)} onChoose={setAction} />
          )}
        </div>
        {keyspace.splitAtBytes && <p>A shard splits when it exceeds {bytes(keyspace.splitAtBytes)}.</p>}
        {keyspace.quota && <p>{quotaText(keyspace, bytes).join(' ')}</p>}
        {keyspace.cache && <p>{cacheText(keyspace).join(' ')}</p>}
        <details>
          <summary>Commands</summary>
          <pre class="commands">{commandsFor(keyspace).join('\n')}</pre>
        </details>
      </section>
      {keyspace.shards.length > 0 && <Placement keyspace={keyspace} nodes={nodes} />}
      {runner && action && <Confirm {...{ action, nodes, keyspaces, runner }} onClose={() => setAction(undefined)} />}
    </>
  );
}

function summaryOf({ name, isSharded, shards, wantedReplicas, toleratedFailures }: KeyspaceInfo): string {
  if (shards.length === 0) return 'It waits for its data from a backup.';
  const each = counted(wantedReplicas, 'replica');
  const copies = isSharded ? `${counted(shards.length, 'shard')} with ${each} each.` : `Not sharded, with ${each}.`;
  const what = name === 'default' ? 'Every node holds it; this page shows its voters.' : copies;
  if (shards.some(({ hasMajority }) => !hasMajority)) return `${what} Reads and writes fail without a majority.`;
  if (toleratedFailures === 0) return `${what} The next failure of a node can stop ${isSharded ? 'a shard' : 'it'}.`;
  return `${what} ${counted(toleratedFailures, 'node')} may still fail.`;
}

function commandsFor({ name, isSharded }: KeyspaceInfo): readonly string[] {
  const split = isSharded ? [`alter ${name} --shards COUNT  # split its shards`] : [];
  const drop = name === 'default' ? [] : [`drop ${name}  # delete it with all its keys`];
  return [`alter ${name} --max-bytes SIZE  # set a quota`, ...split, ...drop].map((rest) => `kvorum keyspace ${rest}`);
}

interface PartProps {
  readonly keyspace: KeyspaceInfo;
}

function Placement({ keyspace, nodes }: PartProps & { readonly nodes: readonly Node[] }): JSX.Element {
  const { name, shards } = keyspace;
  const [key, setKey] = useState('');
  const [clicked, setClicked] = useState<number>();
  const me = useMe();
  const selected = keyPath({ key });
  const { slot, problem } = useSlot(name, key);
  const located = shards.find(({ firstSlot, endSlot }) => slot !== undefined && slot >= firstSlot && slot < endSlot);
  const chosen = shards.find(({ id }) => id === clicked) ?? located;
  const all = nodeIdsOf(shards, keyspace.isSharded ? nodes : []);
  const tracks = all.length <= TRACKS_MAX ? all : nodeIdsOf(chosen ? [chosen] : shards.slice(0, 1), []);
  const onInput = (text: string): void => {
    setKey(text);
    setClicked(undefined);
  };
  return (
    <>
      <div class="placement">
        <section class="panel">
          <Ring keyspace={keyspace} nodeIds={tracks} chosen={chosen} slot={slot} onChoose={setClicked} />
          <p class="roles">
            {roles.map((role) => (
              <span key={role}>
                <i class={role} /> {role}
              </span>
            ))}
          </p>
          {tracks !== all && <p class="quiet">The ring shows the nodes of one shard. Choose a shard, or type a key.</p>}
          {chosen && chosen !== located && <p>Shard {whereIs(chosen, keyspace)}</p>}
        </section>
        <div>
          <section class="panel locate">
            <h2>Where is a key?</h2>
            <input
              type="search"
              aria-label="Key"
              placeholder="Type a key"
              value={key}
              onInput={({ currentTarget }) => onInput(currentTarget.value)}
            />
            <p role="status" class={problem && 'danger'}>
              {problem}
              {located && `${keyspace.isSharded ? `Slot ${slot}, in` : 'In'} shard ${whereIs(located, keyspace)} `}
              {located && may(me, 'read', name, boundsOfPath(selected)) && (
                <a href={hashOf({ ...(startOf(me, name) ?? keysOf(name)), selected })}>Open the key</a>
              )}
            </p>
          </section>
          <section class="panel">
            <h2>Replicas by node</h2>
            <NodeTable keyspace={keyspace} nodeIds={all} nodes={nodes} />
          </section>
          {keyspace.movesLeft > 0 && <Moves keyspace={keyspace} />}
        </div>
      </div>
      <section class="panel">
        <h2>Shards</h2>
        <ShardTable keyspace={keyspace} chosen={chosen} />
      </section>
    </>
  );
}

/** The nodes with a role in one of the shards, and `others`. */
function nodeIdsOf(shards: readonly ShardInfo[], others: readonly Node[]): readonly number[] {
  const holding = shards.flatMap(({ replicas, planned }) => [...replicas, ...planned]);
  return [...new Set([...holding, ...others.map(({ nodeId }) => nodeId)])].sort((a, b) => a - b);
}

function whereIs(shard: ShardInfo, keyspace: KeyspaceInfo): string {
  const { level, text } = stateOfShard(shard, keyspace);
  const leader = shard.leader === null || !shard.hasMajority ? '' : `; node ${shard.leader} leads`;
  const slots = keyspace.isSharded ? ` (slots ${slotRange(shard)})` : '';
  return `${shard.id}${slots}, on ${named('node', shard.replicas)}${leader}${level === 'ok' ? '' : `; ${text}`}.`;
}

interface Located {
  /** 0 in a keyspace without slots. */
  readonly slot?: number;
  readonly problem?: string;
}

/** A key's slot never changes, so one answer is enough; its shard and nodes come from the live state. */
function useSlot(name: string, key: string): Located {
  const [found, setFound] = useState<Located & { readonly key: string }>();
  useEffect(() => {
    if (key === '') return undefined;
    const asking = new AbortController();
    const { signal } = asking;
    const ask = (): Promise<unknown> =>
      requestJson<KeyLocation>(`/keyspaces/${name}/locate?key=${percent(binaryOf({ key }))}`, { signal }).then(
        ({ slot }) => setFound({ key, slot: slot ?? 0 }),
        (error: unknown) => signal.aborted || setFound({ key, problem: messageOf(error) }),
      );
    const timer = setTimeout(() => void ask(), TYPING_MS);
    return () => {
      clearTimeout(timer);
      asking.abort();
    };
  }, [key]);
  return found?.key === key ? found : {};
}

interface NodeTableProps extends PartProps {
  readonly nodeIds: readonly number[];
  readonly nodes: readonly Node[];
}

function NodeTable({ keyspace: { shards }, nodeIds, nodes }: NodeTableProps): JSX.Element {
  return (
    <Table label="Replicas by node" columns={['Node', 'Replicas', 'Leads', 'Size', 'State']}>
      {nodeIds.map((nodeId) => {
        const held = shards.filter(({ replicas }) => replicas.includes(nodeId));
        const countOf = (role: string): number => shards.filter((shard) => roleIn(shard, nodeId) === role).length;
        const [missing, arriving] = [countOf('missing'), countOf('arriving')];
        const leaving = held.filter(({ planned }) => !planned.includes(nodeId)).length;
        const notes = Object.entries({ missing, arriving, leaving }).flatMap(([what, n]) => (n ? `${n} ${what}` : []));
        const { zone, isAlive } = nodes.find((node) => node.nodeId === nodeId) ?? {};
        if (!isAlive) notes.unshift('not answering');
        return (
          <tr key={nodeId}>
            <th scope="row">
              {nodeId} <span class="quiet">{zone}</span>
            </th>
            <td>{held.length}</td>
            <td>{countOf('leader')}</td>
            <td>{sizeText(held, bytes(held.reduce((sum, shard) => sum + shard.bytes, 0)))}</td>
            <td class={missing > 0 || !isAlive ? 'down' : notes.length > 0 ? 'moving' : 'ok'}>
              {notes.join(', ') || 'ok'}
            </td>
          </tr>
        );
      })}
    </Table>
  );
}

function ShardTable({ keyspace, chosen }: PartProps & { readonly chosen: ShardInfo | undefined }): JSX.Element {
  const { isSharded, shards } = keyspace;
  const columns = ['Shard', ...(isSharded ? ['Slots'] : []), 'Nodes', 'Leader', 'Keys', 'Size', 'History', 'State'];
  // Those without a majority first; the others keep their places.
  const rows = shards.toSorted((a, b) => Number(a.hasMajority) - Number(b.hasMajority));
  return (
    <Table label="List of shards" columns={columns}>
      {rows.map((shard) => {
        const { level, text } = stateOfShard(shard, keyspace);
        return (
          <tr key={shard.id} aria-current={shard === chosen}>
            <th scope="row">{shard.id}</th>
            {isSharded && <td>{slotRange(shard)}</td>}
            <td>{shard.replicas.join(', ')}</td>
            <td>{(shard.hasMajority && shard.leader) || '–'}</td>
            <td>{sizeText([shard], count(shard.keys))}</td>
            <td>{sizeText([shard], bytes(shard.bytes))}</td>
            <td>{sizeText([shard], bytes(shard.historyBytes))}</td>
            <td class={level}>{text}</td>
          </tr>
        );
      })}
    </Table>
  );
}

/** Asks for the progress with each update of the live state. */
function Moves({ keyspace }: PartProps): JSX.Element {
  const [known, setKnown] = useState<{ readonly all?: Rebalance; readonly problem?: string }>({});
  const isAsking = useRef(false);
  useEffect(() => {
    if (isAsking.current) return;
    isAsking.current = true;
    void requestJson<Rebalance>('/cluster/rebalance')
      .then(
        (all) => setKnown({ all }),
        (error: unknown) => setKnown({ problem: messageOf(error) }),
      )
      .finally(() => {
        isAsking.current = false;
      });
  }, [keyspace]);
  const moves = known.all?.moves.filter((move) => move.keyspace === keyspace.name) ?? [];
  const splits = keyspace.shards.flatMap(({ split }) => split ?? []);
  const nodeOf = (nodeId: number | null): string => (nodeId === null ? '–' : `node ${nodeId}`);
  return (
    <section class="panel">
      <h2>{movesText(keyspace.movesLeft, splits)} left</h2>
      {known.problem && <p class="danger">{known.problem}</p>}
      {known.all?.isPaused && (
        <p>
          Paused: only repairs start. To continue: <code>kvorum rebalance --resume</code>
        </p>
      )}
      {splits.length > 0 && <p class="quiet">Dashed lines in the ring show where shards split.</p>}
      {moves.length > 0 && (
        <Table label="Moves" columns={['Shard', 'From', 'To', 'State', 'Copied']}>
          {moves.slice(0, MOVES_MAX).map(({ shard, from, to, state, bytes: total, copiedBytes }) => (
            <tr key={`${shard} ${from} ${to}`}>
              <th scope="row">{shard}</th>
              <td>{nodeOf(from)}</td>
              <td>{nodeOf(to)}</td>
              <td class={state === 'blocked' ? 'down' : state === 'running' ? 'moving' : 'quiet'}>{state}</td>
              <td>
                {total > 0 && <progress aria-label={`Shard ${shard}`} max={total} value={copiedBytes} />}
                {total > 0 ? ` of ${bytes(total)}` : '–'}
              </td>
            </tr>
          ))}
        </Table>
      )}
      {moves.length > MOVES_MAX && <span class="quiet">and {count(moves.length - MOVES_MAX)} more</span>}
    </section>
  );
}
