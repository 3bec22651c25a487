/**
 * Data that may have writes which the other nodes lack, because a replica was outvoted. A repair sets it aside, and only
 * a person deletes it.
 *
 * ```
 * kept-<date>/       IDENTITY, and shards/shard-N/ of placed replicas, each with its LOG (kept-log.ts)
 * kept-node-<date>/  all old data of a node that has joined anew, instead of removed-<date>/ (directory-moves.ts)
 * ```
 * The file CORRUPT of a replica is the mark. It is durable before the repair begins, so what a crash leaves is set
 * aside, too.
 *
 * Replicas that are set aside together share a folder. A person deletes a folder after saving it, so a save closes it to
 * further replicas, by removing its file OPEN under its lock.
 *
 * A replica joins a folder of the last ten minutes, unless that has some of its slots; it then gets `kept-<date>-2/`,
 * and so on. It is kept even if its keyspace is dropped meanwhile.
 *
 * Nothing is kept if the leader sends a snapshot instead of entries, or if the node had not recorded any of the lost
 * entries as committed. If the others have used the same term again, the logs can look equal, and only a comparison of
 * states finds the difference. A leader starts one when a voter connects, and otherwise within five minutes.
 */
import { type Disk, DiskError } from '../../env/disk.js';
import type { Clock } from '../../env/env.js';
import { replaceFile } from '../../env/replace-file.js';
import { resourceErrorOf } from '../../env/resource-error.js';
import { ChecksummedFileError, readChecksummed } from '../checksummed-file.js';
import { isOutvoted, readCorruption } from '../stores/corruption-mark.js';
import { datedName, move, type MovesDeps } from './directory-moves.js';
import type { OldData } from './old-data.js';
import { readShardIdentity, type ShardIdentity } from './shard-identity.js';

/** A replica that is set aside this long after the one before belongs to another repair, in milliseconds. */
const SAME_REPAIR_MS = 10 * 60_000;

type KeepDeps = MovesDeps & { readonly clock: Pick<Clock, 'wallMs'> };

/** Where this process has last set a replica aside. */
export interface LastKept {
  readonly folder: string;
  readonly atMs: number;
}

/** One folder with such data. */
export interface KeptData {
  /** In the data directory. Undefined for old data that moves to its folder when the cluster has replaced its node. */
  readonly folder: string | undefined;
  /** The keyspaces of its replicas, as far as they can be read; empty for all data of a node. */
  readonly keyspaces: readonly string[];
}

/** Whether the last part of the path is the name of such a folder. */
export function isKeptFolder(path: string): boolean {
  return /(^|\/)kept-(node-)?\d[\d-]*$/.test(path);
}

/** Whether the replica in `stores` has the mark. One that cannot be read counts. */
export async function mustKeep(disk: Disk, stores: string, shard: number): Promise<boolean> {
  try {
    return isOutvoted(await readCorruption(disk, `${stores}/shard-${shard}/CORRUPT`, shard));
  } catch (error) {
    if (error instanceof ChecksummedFileError) return true;
    throw error;
  }
}

/** The name for the data of a node at `path`, once the cluster has replaced that node. */
export async function retiredName(disk: Disk, path: string): Promise<'removed' | 'kept-node'> {
  for (const shard of await shardsIn(disk, path))
    if (await mustKeep(disk, `${path}/shards`, shard).catch(unlessDamaged)) return 'kept-node';
  return 'removed';
}

/**
 * Moves a closed replica of the node at `path` to the last folder, or to a new one. Durable when it resolves. Calls must
 * not overlap.
 */
export async function keepReplica(
  deps: KeepDeps,
  { root, path, shard }: { readonly root: string; readonly path: string; readonly shard: number },
  last: LastKept | undefined,
): Promise<LastKept> {
  const { disk, clock } = deps;
  const isRecent = last !== undefined && Math.abs(clock.wallMs() - last.atMs) < SAME_REPAIR_MS;
  if (isRecent && (await addTo(deps, last.folder, path, shard))) return { folder: last.folder, atMs: clock.wallMs() };
  const dated = `${root}/${datedName(clock, 'kept')}`;
  let folder = dated;
  // A folder without replicas is from an attempt that has failed.
  for (let count = 2; !(await isEmpty(disk, `${folder}/shards`)); count += 1) folder = `${dated}-${count}`;
  await disk.makeDir(`${folder}/shards`);
  await replaceFile(deps, `${folder}/IDENTITY`, await disk.readFile(`${path}/IDENTITY`), 'identity');
  await replaceFile(deps, `${folder}/OPEN`, new Uint8Array(0), 'identity');
  await move(deps, `${path}/shards`, `${folder}/shards`, [`shard-${shard}`]);
  return { folder, atMs: clock.wallMs() };
}

/** No repair adds to the folder after this. Call it with the folder locked. */
export function closeKeptFolder(disk: Disk, folder: string): Promise<void> {
  return disk.remove(`${folder}/OPEN`);
}

/** Reads as far as damage allows. Fails on problems of the machine. */
export async function findKeptData(
  disk: Disk,
  root: string,
  oldData: readonly OldData[],
): Promise<readonly KeptData[]> {
  const found: KeptData[] = [];
  for (const folder of (await disk.list(root)).filter(isKeptFolder)) {
    const isOfNode = folder.startsWith('kept-node-');
    // A crash came before the move of its first replica.
    if (!isOfNode && (await isEmpty(disk, `${root}/${folder}/shards`))) continue;
    const identities = isOfNode ? [] : await identitiesIn(disk, `${root}/${folder}`);
    found.push({ folder, keyspaces: [...new Set(identities.flatMap((identity) => identity?.keyspace ?? []))].sort() });
  }
  for (const { path } of oldData)
    if ((await retiredName(disk, path)) === 'kept-node') found.push({ folder: undefined, keyspaces: [] });
  return found;
}

/** A folder with the stores of an earlier node. */
export interface OldStores {
  /** In the data directory. */
  readonly folder: string;
  /** Undefined if it is unknown, or no longer a member. */
  readonly nodeId: number | undefined;
  /** Only for a node that is no longer a member, whose data may be from before a recovery. */
  readonly removed?: { readonly clusterId: unknown; readonly epoch: unknown; readonly shards: readonly number[] };
}

/** Those that need not be kept. Of a node that is still a member only `shards`, because its other files say who it was. */
export async function findOldStores(
  disk: Disk,
  root: string,
  oldData: readonly OldData[],
): Promise<readonly OldStores[]> {
  const removed = (await disk.list(root)).filter((name) => /^removed-[\d-]+$/.test(name));
  const found: OldStores[] = [];
  for (const folder of removed) {
    const identity = await readChecksummed(disk, `${root}/${folder}/IDENTITY`).catch((error: unknown) =>
      error instanceof ChecksummedFileError ? undefined : unlessDamaged(error),
    );
    const { clusterId, epoch } = identity ?? {};
    const shards = await shardsIn(disk, `${root}/${folder}`);
    found.push({ folder, nodeId: undefined, removed: { clusterId, epoch, shards } });
  }
  for (const { path, node } of oldData) {
    if ((await isEmpty(disk, `${path}/shards`)) || (await retiredName(disk, path)) === 'kept-node') continue;
    found.push({ folder: `${path}/shards`.slice(root.length + 1), nodeId: node?.nodeId });
  }
  return found;
}

async function isEmpty(disk: Disk, path: string): Promise<boolean> {
  return !(await disk.exists(path)) || (await disk.list(path).catch(unlessDamaged))?.length === 0;
}

/** False if the folder is closed, or may have some of the replica's slots: a save takes only one copy of each. */
async function addTo(deps: KeepDeps, folder: string, path: string, shard: number): Promise<boolean> {
  const { disk } = deps;
  const lock = await disk.lock(`${folder}/LOCK`).catch(unlessDamaged);
  if (lock === undefined) return false;
  try {
    const own = await identityOf(disk, path, shard);
    const others = await identitiesIn(disk, folder);
    if (!others.every((other) => areApart(own, other)) || !(await disk.exists(`${folder}/OPEN`))) return false;
    await move(deps, `${path}/shards`, `${folder}/shards`, [`shard-${shard}`]);
    return true;
  } finally {
    await lock.release();
  }
}

function areApart(a: ShardIdentity | undefined, b: ShardIdentity | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  return a.keyspace !== b.keyspace || a.slots[1] <= b.slots[0] || b.slots[1] <= a.slots[0];
}

async function identitiesIn(disk: Disk, path: string): Promise<readonly (ShardIdentity | undefined)[]> {
  const identities: (ShardIdentity | undefined)[] = [];
  for (const shard of await shardsIn(disk, path)) identities.push(await identityOf(disk, path, shard));
  return identities;
}

function identityOf(disk: Disk, path: string, shard: number): Promise<ShardIdentity | undefined> {
  return readShardIdentity(disk, `${path}/shards/shard-${shard}`).catch(unlessDamaged);
}

async function shardsIn(disk: Disk, path: string): Promise<readonly number[]> {
  const names = (await disk.list(`${path}/shards`).catch(unlessDamaged)) ?? [];
  return names.flatMap((name) => /^shard-(\d+)$/.exec(name)?.[1] ?? []).map(Number);
}

/** Old data may be incomplete or unreadable, which must not stop the node. */
function unlessDamaged(error: unknown): undefined {
  if (!(error instanceof DiskError) || resourceErrorOf(error) !== undefined) throw error;
  return undefined;
}
