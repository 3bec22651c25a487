/**
 * Creating, altering and dropping a keyspace, as steps for `RegistryStore.changePlacement`: each returns what is left to
 * write, or throws a `KvorumError`. Pure.
 */
import { isKeyspaceName, KvorumError, keyspaceNamesAllowed, slotCount } from '@kvorum/protocol';
import type { Random } from '../env/env.js';
import { randomId } from '../env/random-ids.js';
import type { OptionKind } from '../options/option-kinds.js';
import {
  KEYSPACES_MAX,
  type KeyspaceRow,
  type Placement,
  type PlacementChange,
  REPLICAS_MAX,
  REPLICAS_PER_NODE_MAX,
  SHARDS_MAX,
  type ShardRow,
} from '../registry/placement.js';
import type { RestoredData } from '../storage/directory/restored-data.js';
import { type PlanNode, type PlanShard, planPlacement, takesReplicas } from './planner.js';
import { changedQuota, isSameQuota, type QuotaOptions, readSetting, sizeKind } from './quotas.js';
import { type PlanInput, planNodes, planShards } from './replan.js';

/** `id` is random, and the same in each round of one change. */
export interface NewKeyspace extends Pick<KeyspaceRow, 'name' | 'id' | 'replicas' | 'quota' | 'splitAtBytes'> {
  /** Undefined for a plain keyspace. */
  readonly shards?: number | undefined;
}

/** @param isReachable only such nodes found the shard, so that it serves at once; the others get it by a move */
export function createKeyspace(
  registry: PlanInput,
  { name, id, replicas, quota, splitAtBytes, shards: count }: NewKeyspace,
  isReachable: (nodeId: number) => boolean,
): PlacementChange | undefined {
  const { placement } = registry;
  if (placement.keyspaces.get(name)?.id === id) return undefined;
  checkNewKeyspace(placement, { name, replicas, shards: count });
  const nodes = planNodes(registry);
  const ids = Array.from({ length: count ?? 1 }, (_, at) => placement.nextShardId + at);
  const shards = [
    ...planShards(registry, 'planned'),
    ...ids.map((shard) => ({ id: shard, keyspace: name, replicas, nodes: [] })),
  ];
  const withAll = planOrRefuse(nodes, shards, name);
  const isAway = (node: PlanNode): boolean => takesReplicas(node) && !isReachable(node.nodeId);
  const asFounder = (node: PlanNode): PlanNode => (isAway(node) ? { ...node, isAway: true } : node);
  const plan = nodes.some(isAway) ? planPlacement(nodes.map(asFounder), shards) : withAll;
  const width = slotCount / ids.length;
  const rows = ids.map((shard, at) =>
    newShardRow(shard, name, 'empty', plan.get(shard) ?? [], [at * width, (at + 1) * width]),
  );
  if (rows.some(({ founders }) => founders.length === 0)) {
    const message =
      'no node can take the new keyspace now: each is down, leaving, demoted or short of disk space; to see the reason: kvorum health';
    throw new KvorumError('UNAVAILABLE', message, { mayHaveHappened: false });
  }
  const isSharded = count === undefined ? undefined : true;
  const keyspace: KeyspaceRow = {
    name,
    id,
    replicas,
    state: 'active',
    isSharded,
    ...(quota && { quota }),
    splitAtBytes,
    shards: ids,
  };
  return { keyspaces: [keyspace], shards: rows };
}

/** What is not named stays as it is. */
export interface KeyspaceChange extends QuotaOptions {
  /** The number of copies, from 1 to 7. */
  readonly replicas?: number | undefined;
  /** A power of two up to 256. Shards split until the keyspace has at least so many. They never merge. */
  readonly shards?: number | undefined;
  /** A shard splits when its live keys and values exceed this size, such as `4GiB`; or `off`. */
  readonly splitAt?: number | string | undefined;
}

/** 0 stands for `off`. */
export const splitAtKind: OptionKind<number> = {
  ...sizeKind,
  allowed: 'a size from 1KiB to 1024TiB, such as 4GiB; or "off"',
  read: (given) => (given === 'off' ? { value: 0 } : sizeKind.read(given)),
};

/** Of a new keyspace: 0 for `off`, and undefined for the default. */
export function firstSplitAt({ shards, splitAt }: KeyspaceChange): number | undefined {
  const bytes = readSetting('splitAt', splitAt, splitAtKind);
  if (shards !== undefined) return bytes;
  if (bytes === undefined || bytes === 0) return 0;
  throw invalid('splitAt', 'a plain keyspace never splits', 'splitAt together with shards, such as --shards 1');
}

/** The planner then adds or removes replicas and splits shards, and the leaders of the shards set their quotas. */
export function alterKeyspace(registry: PlanInput, name: string, change: KeyspaceChange): PlacementChange | undefined {
  if (change.replicas !== undefined) checkReplicas(change.replicas);
  else if ([change.maxBytes, change.whenFull, change.shards, change.splitAt].every((one) => one === undefined))
    throw invalid('replicas', 'no setting to change was given', 'replicas, shards, splitAt, maxBytes and whenFull');
  const row = existingKeyspace(registry.placement, name);
  if (row.state === 'dropping') throw notFound(name);
  const { replicas = row.replicas } = change;
  const quota = changedQuota(row.quota, change);
  const splits = changedSplits(row, change);
  const splitsAlike = splits.targetShards === row.targetShards && splits.splitAtBytes === row.splitAtBytes;
  if (splitsAlike && row.replicas === replicas && isSameQuota(row.quota, quota)) return undefined;
  if (replicas > row.replicas) {
    const shards = planShards(registry, 'planned').map((one) => (one.keyspace === name ? { ...one, replicas } : one));
    planOrRefuse(planNodes(registry), shards, name);
  }
  return { keyspaces: [{ ...row, replicas, quota, ...splits }] };
}

/** The quota is the only setting of `default`, and it never evicts. @throws KvorumError */
export function checkDefaultChange({ replicas, shards, splitAt, maxBytes, whenFull }: KeyspaceChange): void {
  const refused = { replicas, shards, splitAt, whenFull: whenFull === 'refuse' ? undefined : whenFull };
  const [field] = Object.entries(refused).find(([, value]) => value !== undefined) ?? [];
  const allowed = 'maxBytes (--max-bytes), or another keyspace';
  if (field !== undefined)
    throw invalid(field, 'the keyspace default is on every node, and neither splits nor evicts keys', allowed);
  if ((maxBytes ?? whenFull) === undefined) throw invalid('maxBytes', 'no setting to change was given', 'maxBytes');
}

function changedSplits(row: KeyspaceRow, { shards, splitAt }: KeyspaceChange) {
  const { name } = row;
  const bytes = readSetting('splitAt', splitAt, splitAtKind) ?? row.splitAtBytes ?? 0;
  const refuse = (problem: string, flag: string): KvorumError => {
    const message = `the keyspace ${name} ${problem}. Create another one with ${flag}, stop the writers, and copy the keys: kvorum export --keyspace ${name} | kvorum import - --keyspace NEW`;
    const field = shards === undefined ? 'splitAt' : 'shards';
    return new KvorumError('INVALID_ARGUMENT', message, { field, mayHaveHappened: false });
  };
  if (shards !== undefined) checkShards(shards);
  if (row.isSharded !== true && (shards !== undefined || bytes > 0))
    throw refuse('is plain, and cannot split, because its transactions and leases can span all keys', '--shards');
  // The same command may come again after shards have split by size.
  if (shards !== undefined && shards < row.shards.length && shards !== row.targetShards)
    throw refuse(`has ${row.shards.length} shards, and shards never merge`, `--shards ${shards}`);
  return { targetShards: shards ?? row.targetShards, splitAtBytes: bytes || undefined };
}

/**
 * Starts the drop: the shards are sealed, and then the name is free.
 * @param keyspace from {@link existingKeyspace}, so that a later keyspace of the same name is left alone
 */
export function dropKeyspace({ placement }: PlanInput, { name, id }: KeyspaceRow): PlacementChange | undefined {
  const row = placement.keyspaces.get(name);
  if (row?.id !== id || row.state === 'dropping') return undefined;
  // It has never accepted a write, so it needs no seal.
  if (row.state === 'restoring') return { deleteKeyspaces: [name], endShards: row.shards };
  return { keyspaces: [{ ...row, state: 'dropping' }] };
}

/** The row of a keyspace other than `default`. */
export function existingKeyspace({ keyspaces }: Placement, name: string): KeyspaceRow {
  checkName(name);
  if (name === 'default')
    throw invalid('name', 'the keyspace default is on every node, and cannot be dropped', 'another keyspace');
  const row = keyspaces.get(name);
  if (row === undefined) throw notFound(name);
  return row;
}

/** Checks that the name is free, and the limits. */
export function checkNewKeyspace(
  { keyspaces }: Placement,
  { name, replicas, shards = 1 }: Omit<NewKeyspace, 'id'>,
): void {
  checkName(name);
  checkReplicas(replicas);
  checkShards(shards);
  // Status and metrics show shard 0 under this name.
  if (name === 'system') throw invalid('name', 'the keyspace name system is reserved', 'any other name');
  const state = name === 'default' ? 'active' : keyspaces.get(name)?.state;
  if (state !== undefined) {
    const messages = {
      active: `the keyspace ${name} already exists; use it, or choose another name`,
      dropping: `the keyspace ${name} is still being dropped; try again when kvorum keyspace list no longer shows it`,
      restoring: `the keyspace ${name} waits for its data from a backup. To load it: kvorum keyspace restore FILE ${name}. To give it up: kvorum keyspace drop ${name}`,
    };
    throw new KvorumError('KEYSPACE_EXISTS', messages[state], { field: 'name', mayHaveHappened: false });
  }
  if (keyspaces.size >= KEYSPACES_MAX) {
    const message = `a cluster can have ${KEYSPACES_MAX} keyspaces beside default; drop one, or share one by key prefixes`;
    throw new KvorumError('TOO_MANY_KEYSPACES', message, { mayHaveHappened: false });
  }
}

/** The row of a keyspace that waits for its data from a backup. */
export function restoringKeyspace(
  { name, replicas, isSharded }: Pick<KeyspaceRow, 'name' | 'replicas' | 'isSharded'>,
  id: number,
  firstId?: number,
): KeyspaceRow {
  const ids = firstId === undefined ? { id } : { id, firstId };
  return { name, ...ids, replicas: Math.min(replicas, REPLICAS_MAX), state: 'restoring', isSharded, shards: [] };
}

/** The rows for the keyspaces of the backup that a node was restored from. */
export function restoredKeyspaceRows(restored: RestoredData | undefined, random: Random): readonly KeyspaceRow[] {
  const firstIds = new Map(restored?.rights?.keyspaceIds);
  return (restored?.keyspaces ?? []).map((one) =>
    restoringKeyspace(one, randomId(random.float()), firstIds.get(one.name)),
  );
}

export function newShardRow(
  id: number,
  keyspace: string,
  origin: ShardRow['origin'],
  founders: readonly number[],
  slots: ShardRow['slots'] = [0, slotCount],
): ShardRow {
  const nodes = { founders, planned: founders, wanted: founders, holders: founders, voters: [], corrupt: [] };
  return { id, keyspace, slots, origin, ...nodes, isSealed: false, revision: 0 };
}

/** Too few nodes are no reason to refuse, because the keyspace grows later. Nodes that are at their limit are. */
function planOrRefuse(nodes: readonly PlanNode[], shards: readonly PlanShard[], name: string): Map<number, number[]> {
  const usable = nodes.filter(takesReplicas);
  const plan = planPlacement(nodes, shards);
  const own = shards.filter(({ keyspace }) => keyspace === name);
  if (
    own.every(
      ({ id, replicas, tooLargeFor = [] }) =>
        (plan.get(id)?.length ?? 0) >=
        Math.min(replicas, usable.filter(({ nodeId }) => !tooLargeFor.includes(nodeId)).length),
    )
  )
    return plan;
  const low = nodes.find(({ replicasMax }) => replicasMax !== undefined);
  const limit = low && ` (node ${low.nodeId} only ${low.replicasMax}, until you raise its open file limit)`;
  const message = `too few nodes have room for the replicas of ${name}, because a node holds at most ${REPLICAS_PER_NODE_MAX}${limit ?? ''}; add a node, drop a keyspace, or choose fewer replicas or shards`;
  throw new KvorumError('TOO_MANY_REPLICAS', message, { field: 'replicas', mayHaveHappened: false });
}

function checkName(name: unknown): void {
  if (isKeyspaceName(name)) return;
  const shown = typeof name === 'string' ? JSON.stringify(name.slice(0, 80)) : typeof name;
  throw invalid('name', `invalid keyspace name ${shown}`, keyspaceNamesAllowed);
}

function checkReplicas(replicas: number): void {
  if (Number.isInteger(replicas) && replicas >= 1 && replicas <= REPLICAS_MAX) return;
  throw invalid('replicas', 'invalid number of replicas', `1 to ${REPLICAS_MAX}`);
}

function checkShards(shards: number): void {
  if (Number.isInteger(shards) && shards >= 1 && shards <= SHARDS_MAX && (shards & (shards - 1)) === 0) return;
  throw invalid('shards', 'invalid number of shards', `a power of two, from 1 to ${SHARDS_MAX}`);
}

function invalid(field: string, problem: string, allowed: string): KvorumError {
  const details = { field, allowed, mayHaveHappened: false };
  return new KvorumError('INVALID_ARGUMENT', `${problem}; allowed: ${allowed}`, details);
}

function notFound(name: string): KvorumError {
  const message = `unknown keyspace "${name}"; to see all: kvorum keyspace list`;
  return new KvorumError('KEYSPACE_NOT_FOUND', message, { field: 'keyspace', mayHaveHappened: false });
}
