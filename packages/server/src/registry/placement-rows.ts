/**
 * Keyspaces and shards as rows of the registry: `keyspaces/<name>`, `shards/<id>`, and `placement` for what belongs to
 * none of them. Pure.
 */
import { encodeDelete, encodePut } from '@kvorum/core/kv/command.js';
import { type Compare, type Operation, OWN_OPERATIONS_MAX } from '@kvorum/core/kv/transaction.js';
import { encodeTransaction } from '@kvorum/core/kv/transaction-codec.js';
import { isKeyspaceName, prefixEnd } from '@kvorum/protocol';
import { isCount } from '../storage/checksummed-file.js';
import { isQuota } from '../storage/snapshots/backup-format.js';
import { boolean, checked, count, type Field, list, object, oneOf, optional, where } from './json-fields.js';
import {
  EMPTY_PLACEMENT,
  FIRST_PLACED_SHARD,
  isReplaced,
  type KeyspaceRow,
  type Placement,
  type PlacementChange,
  REPLICAS_MAX,
  type ShardRow,
  SPLIT_OBSTACLES,
} from './placement.js';
import type { BadRow, StoredRow } from './build-registry.js';
import type { Registry } from './registry.js';
import type { RowWrite } from './registry-shard.js';
import { BadRowError, decodeRow, encodeRow, nodeIds, parse } from './row-codec.js';

/** Rows that one change can write or delete, within the limit of a transaction. */
export const CHANGED_ROWS_MAX = OWN_OPERATIONS_MAX - 2;

const PLACEMENT_KEY = 'placement';
const KEYSPACES_PREFIX = 'keyspaces/';
const SHARDS_PREFIX = 'shards/';

const shardId = count(FIRST_PLACED_SHARD);
const range = checked(
  (value): value is [number, number] =>
    Array.isArray(value) && value.length === 2 && isCount(value[0], 0) && isCount(value[1], value[0] + 1),
);

const placementRow = object({ nextShardId: shardId, ended: list(range), isPaused: boolean, deadNodes: nodeIds });

export const keyspaceRow: Field<KeyspaceRow> = object({
  name: checked(isKeyspaceName),
  id: count(1),
  firstId: optional(count(1)),
  replicas: where(count(1), (replicas) => replicas <= REPLICAS_MAX),
  state: oneOf(['active', 'restoring', 'dropping']),
  isSharded: optional(oneOf([true])),
  quota: optional(checked(isQuota)),
  targetShards: optional(count(1)),
  splitAtBytes: optional(count(1)),
  shards: list(shardId),
});

export const shardRow: Field<Omit<ShardRow, 'revision'>> = object({
  id: shardId,
  keyspace: checked(isKeyspaceName),
  slots: range,
  origin: oneOf(['empty', 'copy']),
  founders: where(nodeIds, (ids) => ids.length > 0),
  planned: nodeIds,
  wanted: nodeIds,
  holders: nodeIds,
  voters: nodeIds,
  corrupt: nodeIds,
  isSealed: boolean,
  isStopped: optional(oneOf([true])),
  recovery: optional(
    object({
      of: shardId,
      source: oneOf(['replica', 'parent', 'backup', 'nothing']),
      raiseBy: count(1),
      acceptsCorrupt: optional(oneOf([true])),
    }),
  ),
  bytes: optional(count(0)),
  memoryBytes: optional(count(0)),
  diskBytes: optional(count(0)),
  firstRevision: optional(count(0)),
  parent: optional(shardId),
  originalSlots: optional(range),
  children: optional(range),
  split: optional(object({ phase: oneOf(['copying', 'replaced']), waitsFor: nodeIds })),
  splitObstacle: optional(object({ nodeId: count(1), reason: oneOf(SPLIT_OBSTACLES) })),
  isOversized: optional(oneOf([true])),
});

export function isPlacementKey(key: string): boolean {
  return key === PLACEMENT_KEY || key.startsWith(KEYSPACES_PREFIX) || key.startsWith(SHARDS_PREFIX);
}

/** Keyspaces in the order of their names, shards in that of their ids. */
export function readPlacement(
  stored: readonly StoredRow[],
  earlier = EMPTY_PLACEMENT,
): { placement: Placement; bad: BadRow[] } {
  let common: Omit<Placement, 'keyspaces' | 'shards'> = EMPTY_PLACEMENT;
  const keyspaces = new Map<string, KeyspaceRow>();
  const shards: ShardRow[] = [];
  const bad: BadRow[] = [];
  for (const { key, value, modRevision } of stored) {
    try {
      if (key === PLACEMENT_KEY) common = parse(placementRow, decodeRow(value));
      else if (key.startsWith(KEYSPACES_PREFIX))
        keyspaces.set(key.slice(KEYSPACES_PREFIX.length), parse(keyspaceRow, decodeRow(value)));
      else if (key.startsWith(SHARDS_PREFIX)) {
        const known = earlier.shards.get(Number(key.slice(SHARDS_PREFIX.length)));
        const isSame = known?.revision === modRevision;
        shards.push(isSame ? known : { ...parse(shardRow, decodeRow(value)), revision: modRevision });
      }
    } catch (error) {
      if (!(error instanceof BadRowError)) throw error;
      bad.push({ key, modRevision, reason: error.message });
    }
  }
  shards.sort((a, b) => a.id - b.id);
  return { placement: { ...common, keyspaces, shards: new Map(shards.map((row) => [row.id, row])) }, bad };
}

/** For a registry that no other node can change yet. @throws BadRowError */
export function keyspaceWrite(row: KeyspaceRow, modRevision: number): RowWrite {
  return { key: `${KEYSPACES_PREFIX}${row.name}`, row: parse(keyspaceRow, { ...row }), modRevision };
}

/** @throws BadRowError */
export function shardWrite(row: ShardRow, modRevision: number): RowWrite {
  return { key: `${SHARDS_PREFIX}${row.id}`, row: parse(shardRow, { ...row }), modRevision };
}

/**
 * A transaction that has no effect if a node, a shard that it writes or ends, or the row `placement` has changed since
 * `registry`. It always writes that row, so two changes never overlap, and a late copy of one does nothing.
 * @throws BadRowError
 */
export function encodePlacementChange({ placement, revision }: Registry, change: PlacementChange): Uint8Array {
  const { keyspaces = [], shards = [], deleteKeyspaces = [], endShards = [] } = change;
  const unusedIds = endShards.flatMap((id) => {
    const row = placement.shards.get(id);
    return row === undefined || isReplaced(row) ? [] : (row.children ?? []);
  });
  const common = {
    nextShardId: Math.max(placement.nextShardId, change.nextShardId ?? 0, ...shards.map(({ id }) => id + 1)),
    ended: withIds(placement.ended, [...endShards, ...unusedIds]),
    isPaused: change.isPaused ?? placement.isPaused,
    deadNodes: change.deadNodes ?? placement.deadNodes,
  };
  const shardWrites = shards.map((row) => shardWrite(row, revision));
  const endedKeys = endShards.map((id) => `${SHARDS_PREFIX}${id}`);
  const unchanged = (key: Uint8Array, rangeEnd?: Uint8Array): Compare => {
    return { key, rangeEnd, target: 'modRevision', result: 'less', operand: revision + 1 };
  };
  const nodes = utf8.encode('nodes/');
  const compares = [PLACEMENT_KEY, ...shardWrites.map(({ key }) => key), ...endedKeys].map((key) =>
    unchanged(utf8.encode(key)),
  );
  const success = [
    put(PLACEMENT_KEY, parse(placementRow, common)),
    ...keyspaces.map((row) => put(`${KEYSPACES_PREFIX}${row.name}`, parse(keyspaceRow, { ...row }))),
    ...shardWrites.map(({ key, row }) => put(key, row)),
    ...deleteKeyspaces.map((name) => remove(`${KEYSPACES_PREFIX}${name}`)),
    ...endedKeys.map(remove),
  ];
  if (success.length > CHANGED_ROWS_MAX + 1) throw new BadRowError(`more than ${CHANGED_ROWS_MAX} rows at once`);
  return encodeTransaction({ compares: [...compares, unchanged(nodes, prefixEnd(nodes))], success, failure: [] });
}

/**
 * Commands for a stopped node, without conditions and of any number: afterwards there are only these keyspaces, and no
 * shards. The shards do not count as ended, because that would allow to delete their stores.
 */
export function encodePlacementReset(
  placement: Placement,
  keyspaces: readonly KeyspaceRow[],
  nextShardId: number,
): readonly Uint8Array[] {
  const common = { nextShardId, ended: placement.ended, isPaused: placement.isPaused, deadNodes: [] };
  const oldKeys = [
    ...[...placement.keyspaces.keys()].map((name) => `${KEYSPACES_PREFIX}${name}`),
    ...[...placement.shards.keys()].map((id) => `${SHARDS_PREFIX}${id}`),
  ];
  const writes = [
    { key: PLACEMENT_KEY, row: parse(placementRow, common) },
    ...keyspaces.map((row) => keyspaceWrite(row, 0)),
  ];
  return [
    ...oldKeys.map((key) => encodeDelete(utf8.encode(key))),
    ...writes.map(({ key, row }) => encodePut(utf8.encode(key), encodeRow(row))),
  ];
}

const utf8 = new TextEncoder();

function put(key: string, row: object): Operation {
  return { kind: 'put', key: utf8.encode(key), value: encodeRow(row), lease: 0n, ttlMs: undefined };
}

function remove(key: string): Operation {
  return { kind: 'delete', key: utf8.encode(key), rangeEnd: undefined };
}

/** Ranges that touch are merged, so there are hardly more of them than shards that have not ended. */
function withIds(ranges: Placement['ended'], ids: readonly number[]): Placement['ended'] {
  const merged: [number, number][] = [];
  for (const [first, end] of [...ranges, ...ids.map((id) => [id, id + 1] as const)].sort(([a], [b]) => a - b)) {
    const last = merged.at(-1);
    if (last !== undefined && first <= last[1]) last[1] = Math.max(last[1], end);
    else merged.push([first, end]);
  }
  return merged;
}
