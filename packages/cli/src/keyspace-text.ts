/** Keyspaces and their shards as lines for people. They stay short with hundreds of shards or nodes. */
import {
  cacheText,
  counted,
  fullnessOf,
  fullnessText,
  listed,
  movesText,
  quotaText,
  sizeText,
  slotRange,
  slotsOf,
  usedText,
} from '@kvorum/server/internal/cluster/health/words.js';
import type { SeenKeyspace } from './client/cluster.js';
import type { SeenLocation } from './client/keyspaces.js';
import { formatTable } from './output.js';
import { showBytes } from './progress.js';

type SeenShard = SeenKeyspace['shards'][number];

/** Of a table in `describe`, without `--all`. */
const ROWS_MAX = 32;
/** More nodes are only counted. */
const NODES_MAX = 10;

export function keyspaceTable(keyspaces: readonly SeenKeyspace[]): readonly string[] {
  const rows = keyspaces.map((keyspace) => [
    keyspace.name,
    stateOf(keyspace),
    keyspace.isSharded ? String(keyspace.shards.length) : '-',
    String(keyspace.wantedReplicas),
    keyspace.name === 'default' ? 'all' : cell(nodesOf(keyspace.shards, 'replicas')),
    sizeText(keyspace.shards, keyspace.keys.toLocaleString('en-US')),
    usedText(keyspace, showBytes),
  ]);
  return formatTable(['KEYSPACE', 'STATE', 'SHARDS', 'REPLICAS', 'NODES', 'KEYS', 'SIZE'], rows);
}

/** For people: the worst thing that is true. */
export function stateOf(keyspace: SeenKeyspace): string {
  const { state, shards, movesLeft } = keyspace;
  if (state !== 'active') return state;
  const stopped = shards.filter(({ hasMajority }) => !hasMajority).length;
  if (stopped > 0) return stopped === shards.length ? 'down' : 'partly down';
  const fullness = fullnessOf(keyspace);
  if (shards.some(isHurt) || shortage(keyspace).length > 0)
    return fullness === 'full' ? `${fullnessText(keyspace)}, degraded` : 'degraded';
  if (fullness !== undefined) return fullnessText(keyspace);
  if (shards.some(({ split }) => split !== undefined)) return 'splitting';
  return movesLeft > 0 ? 'moving' : 'ok';
}

/** `askedShards` and `asked` are the values of flags, which a keyspace that existed before need not have. */
export function createdLines(
  keyspace: SeenKeyspace,
  askedShards?: string,
  asked: { readonly maxBytes?: number; readonly whenFull?: string; readonly splitAt?: number } = {},
): readonly string[] {
  const { name, isSharded, shards } = keyspace;
  const divided = isSharded ? `, with ${counted(shards.length, 'shard')}` : '';
  const ready = `keyspace ${name} is ready on ${nodesText(nodesOf(shards, 'replicas'))}${divided}`;
  const differs = askedShards !== undefined && !(isSharded && shards.length === Number(askedShards));
  const kept = `It existed before${isSharded ? '' : ' and is not sharded'}: --shards ${askedShards} had no effect.`;
  const { maxBytes = 0, whenFull = 'refuse' } = keyspace.quota ?? {};
  const isAsAsked = (asked.maxBytes ?? maxBytes) === maxBytes && (asked.whenFull ?? whenFull) === whenFull;
  const keptQuota = isAsAsked
    ? []
    : [`It existed before, so its quota was not set. To set it: kvorum keyspace alter ${name}`];
  const splitsAsAsked = asked.splitAt === undefined || asked.splitAt === (keyspace.splitAtBytes ?? 0);
  const keptSplitAt = splitsAsAsked ? [] : ['It existed before: --split-at had no effect.'];
  return [
    ready,
    ...(differs ? [kept] : []),
    ...keptSplitAt,
    ...keptQuota,
    ...quotaText(keyspace, showBytes),
    ...shortage(keyspace),
  ];
}

type Altered = { readonly maxBytes?: number; readonly replicas?: unknown };

export function alteredLines(keyspace: SeenKeyspace, { maxBytes, replicas }: Altered): readonly string[] {
  const { name, wantedReplicas } = keyspace;
  return [
    `keyspace ${name} ${replicas ? `is set to ${counted(wantedReplicas, 'replica')}` : 'has the new settings'}`,
    ...splitSize(keyspace),
    ...(maxBytes === 0 ? ['It has no quota.'] : quotaText(keyspace, showBytes)),
    ...shortage(keyspace),
    ...moves(keyspace),
  ];
}

export function describeLines(keyspace: SeenKeyspace, showsAll: boolean): readonly string[] {
  const { name, isSharded, wantedReplicas, shards } = keyspace;
  const divided = isSharded ? `${counted(shards.length, 'shard')}, ` : '';
  const title = `keyspace ${name}: ${stateOf(keyspace)}, ${divided}set to ${counted(wantedReplicas, 'replica')}`;
  if (shards.length === 0) return [title, `It has no data yet. To load it: kvorum keyspace restore FILE ${name}`];
  const rowsMax = showsAll ? Number.POSITIVE_INFINITY : ROWS_MAX;
  const stopped = shards.filter(({ hasMajority }) => !hasMajority);
  const notes = [
    ...splitSize(keyspace),
    ...quotaText(keyspace, showBytes),
    ...cacheText(keyspace),
    ...(name === 'default' ? ['Every node holds it; the nodes above are its voters.'] : []),
    ...(isSharded && stopped.length > 0 ? [`There is no majority for ${slotsOf(stopped)}.`] : []),
    ...problems(shards),
    ...shortage(keyspace),
    ...moves(keyspace),
  ];
  const parts = [[title], shardTable(keyspace, rowsMax), isSharded ? nodeTable(shards, rowsMax) : [], notes];
  return parts.flatMap((lines, at) => (at === 0 || lines.length === 0 ? lines : ['', ...lines]));
}

export function locationLines({ keyspace, slot, shard }: SeenLocation): readonly string[] {
  const where = slot === null ? `shard ${shard.id}` : `slot ${slot}, in shard ${shard.id} (slots ${slotRange(shard)})`;
  const nodes = keyspace === 'default' ? 'every node' : nodesText(shard.replicas);
  const elected = shard.leader === null ? 'it has no leader' : `node ${shard.leader} leads`;
  return [`${where}, on ${nodes}; ${shard.hasMajority ? elected : 'it has no majority'}`, ...problems([shard])];
}

/** A shortened table prefers the shards that need attention. */
function shardTable({ isSharded, shards }: SeenKeyspace, rowsMax: number): readonly string[] {
  const rank = (shard: SeenShard): number => Number(shard.hasMajority) + Number(!isHurt(shard));
  const shown = new Set(shards.toSorted((a, b) => rank(a) - rank(b)).slice(0, rowsMax));
  const ifSharded = (text: string): readonly string[] => (isSharded ? [text] : []);
  const rows = shards
    .filter((shard) => shown.has(shard))
    .map((shard) => [
      ...[String(shard.id), ...ifSharded(slotRange(shard)), cell(shard.replicas)],
      String(shard.hasMajority ? (shard.leader ?? 'none') : 'no majority'),
      sizeText([shard], shard.keys.toLocaleString('en-US')),
      ...[shard.bytes, shard.historyBytes].map((bytes) => sizeText([shard], showBytes(bytes))),
    ]);
  const table = formatTable(['SHARD', ...ifSharded('SLOTS'), 'NODES', 'LEADER', 'KEYS', 'SIZE', 'HISTORY'], rows);
  return [...table, ...leftOut(shards.length - rows.length)];
}

function nodeTable(shards: readonly SeenShard[], rowsMax: number): readonly string[] {
  const nodeIds = nodesOf(shards, 'replicas');
  const rows = nodeIds.slice(0, rowsMax).map((nodeId) => {
    const held = shards.filter(({ replicas }) => replicas.includes(nodeId));
    const led = held.filter(({ leader }) => leader === nodeId);
    const bytes = held.reduce((sum, shard) => sum + shard.bytes, 0);
    return [String(nodeId), String(held.length), String(led.length), sizeText(held, showBytes(bytes))];
  });
  return [...formatTable(['NODE', 'REPLICAS', 'LEADS', 'SIZE'], rows), ...leftOut(nodeIds.length - rows.length)];
}

function leftOut(count: number): readonly string[] {
  return count === 0 ? [] : [`and ${count} more; --all lists them`];
}

function isHurt({ missing, corrupt }: SeenShard): boolean {
  return missing.length + corrupt.length > 0;
}

function problems(shards: readonly SeenShard[]): readonly string[] {
  return (['missing', 'corrupt'] as const).flatMap((problem) => {
    const nodes = nodesOf(shards, problem);
    const what = shards.length === 1 ? 'Its replica is' : 'Replicas are';
    return nodes.length === 0 ? [] : [`${what} ${problem} on ${nodesText(nodes)}. For advice: kvorum health`];
  });
}

function shortage({ name, wantedReplicas, shards }: SeenKeyspace): readonly string[] {
  const placed = Math.min(...shards.map(({ planned }) => planned.length));
  if (name === 'default' || placed >= wantedReplicas) return [];
  return [`Only ${counted(placed, 'node')} can hold it: it grows to ${wantedReplicas} replicas when more nodes join.`];
}

function splitSize({ isSharded, splitAtBytes }: SeenKeyspace): readonly string[] {
  if (splitAtBytes !== undefined) return [`A shard splits when it exceeds ${showBytes(splitAtBytes)}.`];
  return isSharded ? ['Its shards do not split by size (--split-at off).'] : [];
}

function moves({ shards, movesLeft }: SeenKeyspace): readonly string[] {
  if (movesLeft === 0) return [];
  const splits = shards.flatMap(({ split }) => split ?? []);
  const total = splits.reduce((sum, { count }) => sum + count, shards.length);
  const goal = splits.length > 0 ? `have ${total} shards` : `be on ${nodesText(nodesOf(shards, 'planned'))}`;
  const held = splits.filter(({ state }) => state === 'blocked' || state === 'paused');
  return [
    `After ${movesText(movesLeft, splits)} it will ${goal}. To see the progress: kvorum rebalance`,
    ...new Set(held.map(({ reason }) => `A split waits, because ${reason}.`)),
  ];
}

function nodesOf(
  shards: readonly SeenShard[],
  list: 'replicas' | 'planned' | 'missing' | 'corrupt',
): readonly number[] {
  return [...new Set(shards.flatMap((shard) => shard[list]))].sort((a, b) => a - b);
}

function nodesText(nodeIds: readonly number[]): string {
  if (nodeIds.length > NODES_MAX) return counted(nodeIds.length, 'node');
  return `${nodeIds.length === 1 ? 'node' : 'nodes'} ${listed(nodeIds.map(String), 'and')}`;
}

function cell(nodeIds: readonly number[]): string {
  return nodeIds.length > NODES_MAX ? nodesText(nodeIds) : nodeIds.join(',') || '-';
}
