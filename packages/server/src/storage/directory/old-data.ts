/**
 * Data of earlier nodes in a data directory, which the cluster may still need: beside `next/`, and in folders
 * `damaged-…` (directory-moves.ts). Reads only, as far as damage allows.
 */
import { type Disk, DiskError } from '../../env/disk.js';
import { resourceErrorOf } from '../../env/resource-error.js';
import { damagedFolders, NEXT } from './directory-moves.js';
import { isCount, isHexId, isObject, readChecksummed, ChecksummedFileError } from '../checksummed-file.js';

/** A node by its data directory. */
export interface NodeOfData {
  readonly nodeId: number;
  readonly incarnation: string;
}

export interface OldData {
  /** The data directory itself, or a folder in it. */
  readonly path: string;
  /** Its owner; undefined if that cannot be read. */
  readonly node: NodeOfData | undefined;
}

/** All old data in the directory, without removed data. */
export async function findOldData(deps: { readonly disk: Disk }, root: string): Promise<readonly OldData[]> {
  const paths = (await damagedFolders(deps, root)).map((name) => `${root}/${name}`);
  if (await deps.disk.exists(`${root}/${NEXT}`)) paths.unshift(root);
  const found: OldData[] = [];
  for (const path of paths) found.push({ path, node: await readOldIdentity(deps, path) });
  return found;
}

/**
 * The owner of a folder's data, whatever else is damaged; undefined if that cannot be read. Fails on problems of the
 * machine.
 */
export async function readOldIdentity(
  { disk }: { readonly disk: Disk },
  path: string,
): Promise<NodeOfData | undefined> {
  try {
    const identity = await readChecksummed(disk, `${path}/IDENTITY`);
    if (identity === undefined) return await findInNodes(disk, path);
    return nodeOf(identity);
  } catch (error) {
    if (resourceErrorOf(error) !== undefined) throw error;
    if (error instanceof ChecksummedFileError || error instanceof DiskError) return undefined;
    throw error;
  }
}

/** Without IDENTITY, the incarnation is also in CANDIDATE, and the list of nodes has its id. */
async function findInNodes(disk: Disk, path: string): Promise<NodeOfData | undefined> {
  const { incarnation } = (await readChecksummed(disk, `${path}/CANDIDATE`)) ?? {};
  const { nodes } = (await readChecksummed(disk, `${path}/NODES`)) ?? {};
  const rows: readonly unknown[] = Array.isArray(nodes) ? nodes : [];
  const own = rows.find((row) => isObject(row) && row['incarnation'] === incarnation);
  return isObject(own) ? nodeOf(own) : undefined;
}

/** The node that a file names; undefined if there is none. */
export function nodeOf({ nodeId, incarnation }: Readonly<Record<string, unknown>>): NodeOfData | undefined {
  return isCount(nodeId, 1) && isHexId(incarnation) ? { nodeId, incarnation } : undefined;
}
