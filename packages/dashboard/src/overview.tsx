/** The Overview page: cluster health, the nodes, and actions on them. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  type NodeAction,
  NodeButton,
  type ActionName,
  actionsFor,
  Confirm,
  type Runner,
  hasLeader,
  Needed,
  NEEDS_LEADER,
} from './node-actions.js';
import { type Cluster, type KeyspaceInfo, type Node, nodesOf } from './cluster.js';
import { DeadLetters } from './dead-letters.js';
import { DemoLoad, mayRunLoad } from './demo-load.js';
import { Figures } from './figures.js';
import { bytes, count, duration, milliseconds } from './format.js';
import { useHistory } from './history.js';
import { WeakestKeyspaces } from './keyspaces.js';
import { useMe } from './me.js';
import { Picture, roleOf } from './picture.js';
import { Lines } from './timeline.js';

interface Props {
  readonly cluster: Cluster;
  /** If undefined, as on the ops port, the page shows no actions and no log. */
  readonly runner: Runner | undefined;
}

export function Overview({ cluster, runner }: Props): JSX.Element {
  const nodes = nodesOf(cluster);
  const me = useMe();
  const { keyspaces } = cluster.health;
  const mayAct = me.abilities.includes('operate');
  const [chosen, choose] = useState<NodeAction>();
  return (
    <>
      <Health cluster={cluster} />
      <Figures cluster={cluster} hasHistory={runner !== undefined} />
      {runner?.runner === 'demo' && mayRunLoad(me, keyspaces) && (
        <DemoLoad hasSamples={me.isRoot && keyspaces.some(({ name }) => name === 'shop')} />
      )}
      <section id="nodes" tabIndex={-1} class="cards" aria-label="Nodes">
        {nodes.map((node) => (
          <Card
            key={node.nodeId}
            node={node}
            keyspaces={keyspaces}
            actions={runner && mayAct ? actionsFor(node, nodes, runner, true) : []}
            possible={runner ? actionsFor(node, nodes, runner) : []}
            onChoose={choose}
          />
        ))}
      </section>
      {mayAct && runner?.actions.includes('add') && (
        <p>
          <NodeButton action={{ name: 'add', node: undefined }} isPossible={hasLeader(nodes)} onChoose={choose} />
          {!hasLeader(nodes) && <span class="quiet"> {NEEDS_LEADER}</span>}
        </p>
      )}
      {runner && <DeadLetters keyspaces={keyspaces} />}
      <section class="panel">
        <Picture nodes={nodes} />
      </section>
      {cluster.health.keyspaces.length > 1 && (
        <WeakestKeyspaces keyspaces={cluster.health.keyspaces} hasLinks={runner !== undefined} />
      )}
      {runner && (
        <section class="panel">
          <h2>Recent events</h2>
          <Lines limit={8} />
        </section>
      )}
      {runner && chosen && (
        <Confirm
          key={`${chosen.name} ${chosen.node?.nodeId}`}
          action={chosen}
          nodes={nodes}
          keyspaces={cluster.health.keyspaces}
          runner={runner}
          onClose={() => choose(undefined)}
        />
      )}
    </>
  );
}

function Health({ cluster }: Pick<Props, 'cluster'>): JSX.Element {
  const { status, keyspaces, warnings, suggestions } = cluster.health;
  const voters = nodesOf(cluster).filter(({ membership }) => membership === 'voter');
  const alive = voters.filter(({ isAlive }) => isAlive).length;
  const hasMajority = keyspaces[0]?.shards[0]?.hasMajority === true;
  const canElect = status === 'down' && !hasLeader(voters) && hasMajority;
  const summary = canElect
    ? `No leader: requests wait for an election. ${alive} of ${voters.length} voters answer.`
    : cluster.health.summary;
  return (
    <section class={`health ${status}`} role="status">
      <h1>{summary}</h1>
      {[...warnings, ...suggestions].length > 0 && (
        <ul>
          {[...warnings, ...suggestions].map((text) => (
            <li key={text}>{text}</li>
          ))}
        </ul>
      )}
    </section>
  );
}

/** Of more than two peers, only the range fits on a card. */
function roundTrips(times: Readonly<Record<number, number>>): string {
  const all = Object.entries(times);
  if (all.length <= 2) return all.map(([nodeId, ms]) => `${milliseconds(ms)} to node ${nodeId}`).join('\n');
  const values = Object.values(times);
  return `${milliseconds(Math.min(...values))} to ${milliseconds(Math.max(...values))}`;
}

interface CardProps {
  readonly node: Node;
  readonly keyspaces: readonly KeyspaceInfo[];
  readonly actions: readonly ActionName[];
  /** Those that work now. */
  readonly possible: readonly ActionName[];
  readonly onChoose: (action: NodeAction) => void;
}

function Card({ node, keyspaces, actions, possible, onChoose }: CardProps): JSX.Element {
  const history = useHistory().nodes.find((each) => each.nodeId === node.nodeId);
  const memoryBytes = history?.samples.at(-1)?.memoryBytes;
  const { nodeId, clientAddress, peerAddress, zone, version, health, gossip } = node;
  const facts: readonly (readonly [name: string, value: string | undefined])[] = [
    ['Client address', clientAddress || undefined],
    // Warnings name a node by this one, because it is where the other nodes have tried to reach it.
    ['Peer address', peerAddress || undefined],
    ['Zone', zone || undefined],
    ['Version', version],
    ['Uptime', history?.startedMs && node.isAlive ? duration(Date.now() - history.startedMs) : undefined],
    ['Disk sync, p99', health?.syncMs && milliseconds(health.syncMs.p99)],
    ['Round trips', health?.roundTripsMs && roundTrips(health.roundTripsMs)],
    ['Memory', memoryBytes === undefined || !node.isAlive ? undefined : bytes(memoryBytes)],
    // Shown even when 0: a row that comes and goes would move the buttons.
    [
      'Entries behind the leader',
      node.isLeader || health?.lagEntries === undefined ? undefined : count(health.lagEntries),
    ],
    ['Gossip', gossip === 'alive' ? undefined : gossip],
    ['Problem', health?.error],
  ];
  return (
    <article id={`node-${nodeId}`} tabIndex={-1} class={`card ${node.isAlive && !node.isHung ? '' : 'away'}`}>
      <h2>
        Node {nodeId} <span class={`badge ${node.isLeader && node.isAlive ? 'leader' : ''}`}>{roleOf(node)}</span>
      </h2>
      <dl>
        {facts.map(([name, value]) =>
          value === undefined ? null : (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{value}</dd>
            </div>
          ),
        )}
      </dl>
      <div class="buttons">
        {actions.map((name) => (
          <NodeButton key={name} action={{ name, node }} isPossible={possible.includes(name)} onChoose={onChoose} />
        ))}
      </div>
      {actions.some((name) => !possible.includes(name)) && <small class="quiet">{NEEDS_LEADER}</small>}
      {node.state !== 'active' && <p>Its removal is pending, until other nodes have taken over.</p>}
      {node.state !== 'active' && <Needed node={node} keyspaces={keyspaces} />}
    </article>
  );
}
