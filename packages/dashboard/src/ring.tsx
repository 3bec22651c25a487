/** The slots of a keyspace as a ring: its shards outside, and within them one track for each node's replicas. */
import { sizeText } from '@kvorum/server/internal/cluster/health/words.js';
import type { JSX } from 'preact';
import type { KeyspaceInfo, ShardInfo } from './cluster.js';
import { bytes, counted } from './format.js';
import { roleIn, roles, slotRange, stateOfShard } from './keyspace-state.js';

/** More tracks would be too thin for their labels. */
export const TRACKS_MAX = 10;
/** An arc with a smaller part of the slots than one in so many has no room for its id. */
const LABELS_MAX = 32;
const OUTER = 236;
const SHARD_WIDTH = 26;
const TRACK_WIDTH_MAX = 30;
const HOLE = 62;
/** The ring is open at the top, for the labels of the tracks. */
const OPENING = 56;

interface Props {
  readonly keyspace: KeyspaceInfo;
  readonly nodeIds: readonly number[];
  readonly chosen: ShardInfo | undefined;
  /** The slot to point at. */
  readonly slot: number | undefined;
  readonly onChoose: (shard: number) => void;
}

export function Ring({ keyspace, nodeIds, chosen, slot, onChoose }: Props): JSX.Element {
  const { isSharded, shards } = keyspace;
  const keys = sizeText(shards, counted(keyspace.keys, 'key'));
  const slots = shards.at(-1)?.endSlot ?? 1;
  const top = OUTER - SHARD_WIDTH - 6;
  const width = Math.min(TRACK_WIDTH_MAX, (top - HOLE) / nodeIds.length);
  const inner = top - width * nodeIds.length;
  const opening = 2 * Math.asin(OPENING / 2 / inner);
  const angleOf = (at: number): number => opening / 2 + ((2 * Math.PI - opening) * at) / slots;
  const gap = shards.length > 64 ? 0 : 0.008;
  const arcOf = ({ firstSlot, endSlot }: ShardInfo, from: number, to: number): string =>
    arc(angleOf(firstSlot) + gap, angleOf(endSlot) - gap, from, to);
  const label = `${counted(shards.length, 'shard')} and the nodes that hold them. The tables on this page say the same.`;
  return (
    <svg class="ring" viewBox="-250 -250 500 500" role="img" aria-label={label}>
      {nodeIds.map((nodeId, at) => {
        const [from, to] = [top - (at + 1) * width + 2, top - at * width];
        const pathOf = (role: string): string =>
          shards.flatMap((shard) => (roleIn(shard, nodeId) === role ? arcOf(shard, from, to) : [])).join('');
        return (
          <g key={nodeId}>
            <path class="track" d={arc(angleOf(0), angleOf(slots), from, to)} />
            {roles.map((role) => (
              <path key={role} class={role} d={pathOf(role)} />
            ))}
            <text y={-(from + to) / 2}>node {nodeId}</text>
          </g>
        );
      })}
      <text y={SHARD_WIDTH / 2 - OUTER}>shard</text>
      {shards.map((shard) => {
        const { level, text } = stateOfShard(shard, keyspace);
        const middle = angleOf((shard.firstSlot + shard.endSlot) / 2);
        const [x, y] = point(middle, OUTER - SHARD_WIDTH / 2);
        return (
          <g key={shard.id} class={`shard ${level}`} onClick={() => onChoose(shard.id)}>
            <title>{`Shard ${shard.id}${isSharded ? `, slots ${slotRange(shard)}` : ''}: ${text}`}</title>
            <path class="state" d={arcOf(shard, OUTER - SHARD_WIDTH, OUTER)} />
            {shard.split && (
              <path class="split" d={`M${point(middle, inner).join()}L${point(middle, OUTER - SHARD_WIDTH).join()}`} />
            )}
            {(shard.endSlot - shard.firstSlot) * LABELS_MAX >= slots && (
              <text x={x} y={y}>
                {shard.id}
              </text>
            )}
            <path class={shard === chosen ? 'area chosen' : 'area'} d={arcOf(shard, inner, OUTER)} />
          </g>
        );
      })}
      {slot !== undefined && (
        <path class="pointer" d="M0 -237l-7 -12h14z" transform={`rotate(${(angleOf(slot + 0.5) * 180) / Math.PI})`} />
      )}
      <text class="total" y="-9">
        {sizeText(shards, bytes(keyspace.bytes))}
      </text>
      <text y="13">{keys === 'unknown' ? 'size' : keys}</text>
    </svg>
  );
}

/** Clockwise from the top. */
function point(angle: number, radius: number): readonly [string, string] {
  return [(Math.sin(angle) * radius).toFixed(1), (-Math.cos(angle) * radius).toFixed(1)];
}

/** The outline of the part of a ring between two angles and two radii. */
function arc(start: number, end: number, from: number, to: number): string {
  const isLarge = Number(end - start > Math.PI);
  const at = (angle: number, radius: number): string => point(angle, radius).join();
  const outside = `M${at(start, to)}A${to},${to} 0 ${isLarge} 1 ${at(end, to)}`;
  return `${outside}L${at(end, from)}A${from},${from} 0 ${isLarge} 0 ${at(start, from)}Z`;
}
