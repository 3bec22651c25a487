/**
 * The first format of a data directory, for a node whose options name all nodes of a new cluster (`peers`), or only
 * itself. Format 1:
 *
 * ```
 * FORMAT        1; written last when it is created
 * IDENTITY      node, cluster and incarnation
 * INCARNATIONS  which nodes have met (peer-identities.ts)
 * ```
 * Everything else is as in other data directories (member-files.ts). It is converted to the newer format when the nodes
 * no longer need the introductions.
 */
import { GITIGNORE } from '../../env/make-ignored-dir.js';
import { replaceFile } from '../../env/replace-file.js';
import type { BackupDetails } from '../snapshots/backup-details.js';
import { DataDirectoryError, type DataDirectoryDeps, randomHexId, lockDirectory } from './data-directory.js';
import { PeerIdentities, type IncarnationStore } from './peer-identities.js';
import { beginRestore, endRestore, requireRestorable } from './restore-leftovers.js';
import { restoredClusterId } from './restored-cluster-id.js';
import { type RestoredData, writeRestored } from './restored-data.js';
import {
  isCount,
  isHexId,
  readChecksummed,
  type JsonObject,
  encodeChecksummed,
  ChecksummedFileError,
} from '../checksummed-file.js';

/** The layout above. */
export const FOUNDING_FORMAT = 1;
const IDENTITY_FORMAT = 1;

/** A node that creates a new cluster, alone or together with the nodes in its options. */
export interface Founder {
  readonly nodeId: number;
  /**
   * 8 bytes as 16 hex digits, the same on all of them. With restored data, the id depends on it
   * (restored-cluster-id.ts).
   */
  readonly clusterId: string;
  /** All voters, including this node. */
  readonly voters: readonly number[];
}

/** The identity of such a node, and the nodes that it has met. */
export interface FoundingContent {
  readonly nodeId: number;
  readonly clusterId: string;
  readonly incarnation: string;
  readonly introductions: IncarnationStore;
  /** False if a version created it whose clusters kept all history. */
  readonly limitsHistory: boolean;
  /** The content of IDENTITY. */
  readonly made: JsonObject;
}

/** The initial content of a restored directory. */
export interface RestoredContent extends Pick<RestoredData, 'origin' | 'rights'> {
  /** Default: none, so that all history is kept. */
  readonly details?: BackupDetails | undefined;
  /** Default: none. */
  readonly keyspaces?: RestoredData['keyspaces'];
  /** Creates the stores below this path, durably. */
  readonly fill: (storesPath: string) => Promise<void>;
}

/**
 * Creates a directory around stores restored from a backup; it must be missing or empty. FORMAT comes last, so an
 * interrupted restore leaves no valid data directory, and can be repeated; after a failure its files are removed.
 * Resolves with the id of the new cluster. Fails with {@link DataDirectoryError}, DiskError or the errors of `fill`.
 */
export async function createRestoredDirectory(
  deps: DataDirectoryDeps,
  path: string,
  founder: Founder,
  { origin, details, keyspaces = [], rights, fill }: RestoredContent,
): Promise<string> {
  const { disk, failpoints } = deps;
  const restored = {
    origin,
    ownOrigin: randomHexId(deps.random),
    founder: founder.voters.length > 1 ? founder : undefined,
    settings: details?.settings ?? {},
    keyspaces,
    rights,
  };
  const isNew = !(await disk.exists(path));
  let isEmptied = false;
  const lock = await lockDirectory(disk, path, requireRestorable);
  try {
    await beginRestore(disk, path);
    try {
      failpoints?.hit('restoreBeforeFill');
      await fill(`${path}/shards`);
      await writeRestored(deps, path, restored);
      failpoints?.hit('restoreAfterFill');
    } catch (error) {
      await endRestore(disk, path, false);
      isEmptied = true;
      throw error;
    }
    await createFounding(deps, path, founder, restored);
    failpoints?.hit('restoreAfterCreate');
    await endRestore(disk, path, true);
    return (await readFounding(deps, path, founder)).clusterId;
  } finally {
    await lock.release();
    if (isNew && isEmptied && (await disk.list(path)).every((name) => name === GITIGNORE)) await disk.remove(path);
  }
}

/** Other nodes see this incarnation only after FORMAT exists, so an interrupted creation is simply repeated. */
export async function createFounding(
  deps: DataDirectoryDeps,
  path: string,
  founder: Founder,
  restored?: RestoredData,
): Promise<void> {
  const { nodeId, voters } = founder;
  const origin = voters.length === 1 ? restored?.ownOrigin : restored?.origin;
  const incarnation = randomHexId(deps.random);
  const made = { createdMs: Math.floor(deps.clock.wallMs()), limitsHistory: true, origin };
  const identity = { format: IDENTITY_FORMAT, nodeId, clusterId: clusterIdOf(founder, origin), incarnation, ...made };
  await replaceFile(deps, `${path}/IDENTITY`, encodeChecksummed(identity), 'identity');
  const nobody = introductionsOf(founder, incarnation, () => Promise.resolve());
  await replaceFile(deps, `${path}/INCARNATIONS`, nobody.encode(), 'registry');
  await replaceFile(
    deps,
    `${path}/FORMAT`,
    encodeChecksummed({ program: 'kvorum', format: FOUNDING_FORMAT }),
    'format',
  );
}

/** Fails with {@link DataDirectoryError}, ChecksummedFileError or DiskError. */
export async function readFounding(deps: DataDirectoryDeps, path: string, founder: Founder): Promise<FoundingContent> {
  const { disk } = deps;
  const made = await readChecksummed(disk, `${path}/IDENTITY`);
  if (made === undefined) throw new ChecksummedFileError(`${path}/IDENTITY`, 'is missing');
  const { format, nodeId, clusterId, incarnation, limitsHistory = false } = made;
  if (format !== IDENTITY_FORMAT || !isCount(nodeId, 1) || !isHexId(clusterId) || !isHexId(incarnation)) {
    throw new ChecksummedFileError(`${path}/IDENTITY`, 'has an invalid field');
  }
  requireFounder(path, made, founder);
  const file = `${path}/INCARNATIONS`;
  if (!(await disk.exists(file))) throw new ChecksummedFileError(file, 'is missing');
  const save = (lines: Uint8Array) => replaceFile(deps, file, lines, 'registry');
  const introductions = introductionsOf(founder, incarnation, save, await disk.readFile(file));
  return { nodeId, clusterId, incarnation, introductions, limitsHistory: limitsHistory === true, made };
}

/**
 * Gives a node that started alone a unique cluster id; until then all such nodes have the same one, unless their data
 * was restored. Resolves with the new content of IDENTITY, in either format. Only one file changes, so a crash leaves
 * the old id or the new one.
 */
export async function drawOwnCluster(deps: DataDirectoryDeps, path: string): Promise<JsonObject> {
  const file = `${path}/IDENTITY`;
  const made = (await readChecksummed(deps.disk, file)) ?? {};
  const { clusterId, origin } = made;
  if (origin !== undefined || !isHexId(clusterId)) return made;
  const drawn = randomHexId(deps.random);
  const own = { ...made, clusterId: restoredClusterId(clusterId, drawn), origin: drawn };
  await replaceFile(deps, file, encodeChecksummed(own), 'identity');
  return own;
}

/**
 * Refuses a directory of another node or cluster than in the options.
 *
 * @param identity the content of its IDENTITY
 */
export function requireFounder(path: string, identity: JsonObject, founder: Founder): void {
  const { nodeId, clusterId, origin } = identity;
  if (origin !== undefined && !isHexId(origin))
    throw new ChecksummedFileError(`${path}/IDENTITY`, 'has an invalid field');
  const expected = clusterIdOf(founder, origin);
  if (nodeId !== founder.nodeId) {
    const what = `the data directory ${path} belongs to node ${String(nodeId)}, not to node ${founder.nodeId}`;
    throw new DataDirectoryError('DATA_DIR_OTHER_NODE', path, what);
  }
  if (clusterId !== expected) {
    const what = `the data directory ${path} belongs to cluster ${String(clusterId)}, not to ${expected}`;
    throw new DataDirectoryError('DATA_DIR_OTHER_CLUSTER', path, what);
  }
}

/** The nodes that this one has met: none yet, or those that were `saved`. */
export function introductionsOf(
  { nodeId, voters }: Founder,
  incarnation: string,
  save: (content: Uint8Array) => Promise<void>,
  saved?: Uint8Array,
): PeerIdentities {
  return new PeerIdentities({ nodeId, incarnation, configuredNodes: voters }, save, saved);
}

function clusterIdOf({ clusterId }: Founder, origin: string | undefined): string {
  return origin === undefined ? clusterId : restoredClusterId(clusterId, origin);
}
