/** A diagram of the cluster: the leader, its replication links, and nodes that are lagging or down. */
import type { JSX } from 'preact';
import { count } from './format.js';
import type { Node } from './cluster.js';

const WIDTH = 640;
const HEIGHT = 330;
const RADIUS = 34;

interface Point {
  readonly x: number;
  readonly y: number;
}

/** A node's position does not depend on which node is the leader. */
function placeOf(at: number, total: number): Point {
  if (total === 1) return { x: WIDTH / 2, y: HEIGHT / 2 };
  const angle = (2 * Math.PI * at) / total - Math.PI / 2;
  return { x: WIDTH / 2 + Math.cos(angle) * 230, y: HEIGHT / 2 - 12 + Math.sin(angle) * 105 };
}

export function Picture({ nodes }: { readonly nodes: readonly Node[] }): JSX.Element {
  const leader = nodes.find(({ isLeader, isAlive }) => isLeader && isAlive);
  const places = new Map(nodes.map(({ nodeId }, at) => [nodeId, placeOf(at, nodes.length)]));
  const from = leader && places.get(leader.nodeId);
  const lowest = Math.max(...[...places.values()].map(({ y }) => y));
  return (
    <svg
      class="picture"
      viewBox={`0 0 ${WIDTH} ${lowest + RADIUS + 36}`}
      role="img"
      aria-label={describe(nodes, leader)}
    >
      {from &&
        nodes.map((node) => {
          const to = places.get(node.nodeId);
          return to === undefined || node === leader ? null : (
            <Link key={node.nodeId} from={from} to={to} node={node} />
          );
        })}
      {nodes.map((node) => (
        <Circle key={node.nodeId} place={places.get(node.nodeId) ?? placeOf(0, 1)} node={node} />
      ))}
    </svg>
  );
}

/** The line from the leader to a node that it replicates to. */
function Link({ from, to, node }: { readonly from: Point; readonly to: Point; readonly node: Node }): JSX.Element {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const at = (distance: number): Point => ({
    x: from.x + ((to.x - from.x) * distance) / length,
    y: from.y + ((to.y - from.y) * distance) / length,
  });
  const [start, end, middle] = [at(RADIUS + 6), at(length - RADIUS - 10), at(length / 2)];
  const lag = node.health?.lagEntries ?? 0;
  const kind = node.isAlive ? (lag > 1_000 || node.isHung ? 'behind' : 'well') : 'away';
  return (
    <g class={`link ${kind}`}>
      <line x1={start.x} y1={start.y} x2={end.x} y2={end.y} />
      <text x={middle.x} y={middle.y + 14}>
        {node.isAlive ? (lag === 0 ? '' : `${count(lag)} behind`) : 'no connection'}
      </text>
    </g>
  );
}

function Circle({ place, node }: { readonly place: Point; readonly node: Node }): JSX.Element {
  const kind = node.isAlive ? (node.isLeader ? 'leader' : node.membership) : 'away';
  return (
    <g class={`node ${kind}`} transform={`translate(${place.x} ${place.y})`}>
      <circle r={RADIUS} />
      <text class="id" y="7">
        {node.nodeId}
      </text>
      <text class="role" y={RADIUS + 6}>
        {roleOf(node)}
      </text>
    </g>
  );
}

export function roleOf({ isAlive, isStarting, isHung, isLeader, membership, state }: Node): string {
  if (!isAlive) return isStarting ? 'starting' : 'not answering';
  if (isHung) return 'disk hangs';
  if (isLeader) return 'leader';
  if (state !== 'active') return 'leaving';
  return membership === 'voter' ? 'follower' : membership === 'learner' ? 'learner' : 'joining';
}

function describe(nodes: readonly Node[], leader: Node | undefined): string {
  const lead = leader === undefined ? 'There is no leader.' : `Node ${leader.nodeId} is the leader.`;
  return [lead, ...nodes.map((node) => `Node ${node.nodeId}: ${roleOf(node)}.`)].join(' ');
}
