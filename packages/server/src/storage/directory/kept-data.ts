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
 */
import { type Disk, DiskError } from '../../env/disk.js';
import type { Clock } from '../../env/env.js';
import { replaceFile } from '../../env/replace-file.js';
import { resourceErrorOf } from '../../env/resource-error.js';
import { ChecksummedFileError } from '../checksummed-file.js';
import { isOutvoted, readCorruption } from '../stores/corruption-mark.js';
import { datedName, move, type MovesDeps } from './directory-moves.js';
import type { OldData } from './old-data.js';
import { readShardIdentity } from './shard-identity.js';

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
 * Moves a closed replica of the node at `path` to a folder of today that lacks its shard. Durable when it resolves.
 * Calls must not overlap.
 */
export async function keepReplica(
  deps: MovesDeps & { readonly clock: Pick<Clock, 'wallMs'> },
  root: string,
  path: string,
  shard: number,
): Promise<void> {
  const { disk, clock } = deps;
  const dated = `${root}/${datedName(clock, 'kept')}`;
  let folder = dated;
  for (let count = 2; await disk.exists(`${folder}/shards/shard-${shard}`); count += 1) folder = `${dated}-${count}`;
  await disk.makeDir(`${folder}/shards`);
  await replaceFile(deps, `${folder}/IDENTITY`, await disk.readFile(`${path}/IDENTITY`), 'identity');
  await move(deps, `${path}/shards`, `${folder}/shards`, [`shard-${shard}`]);
}

/** Reads as far as damage allows. Fails on problems of the machine. */
export async function findKeptData(
  disk: Disk,
  root: string,
  oldData: readonly OldData[],
): Promise<readonly KeptData[]> {
  const found: KeptData[] = [];
  for (const folder of (await disk.list(root)).filter(isKeptFolder)) {
    // A crash came before the move of its first replica.
    if (!folder.startsWith('kept-node-') && (await isEmpty(disk, `${root}/${folder}/shards`))) continue;
    const keyspaces = new Set<string>();
    for (const shard of folder.startsWith('kept-node-') ? [] : await shardsIn(disk, `${root}/${folder}`)) {
      const identity = await readShardIdentity(disk, `${root}/${folder}/shards/shard-${shard}`).catch(unlessDamaged);
      if (identity !== undefined) keyspaces.add(identity.keyspace);
    }
    found.push({ folder, keyspaces: [...keyspaces].sort() });
  }
  for (const { path } of oldData)
    if ((await retiredName(disk, path)) === 'kept-node') found.push({ folder: undefined, keyspaces: [] });
  return found;
}

async function isEmpty(disk: Disk, path: string): Promise<boolean> {
  return !(await disk.exists(path)) || (await disk.list(path).catch(unlessDamaged))?.length === 0;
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
