/**
 * The files of a data directory that identify its node and its format.
 *
 * ```
 * FORMAT      2, written last when it is created; 3 from the first placed replica on
 * LOCK…       held exclusively while a process uses the directory
 * CANDIDATE   incarnation, and the node that this one replaces; the only file until a cluster has admitted the node
 * PROMISES    the coordinator that has the node's promise (membership/bootstrap)
 * IDENTITY    node, cluster, epoch, incarnation, first voters; created when the node becomes a member
 * NODES       the other nodes, as last known (membership/known-nodes.ts)
 * GOSSIP_KEYS the cluster's ring of gossip keys, as last known (membership/gossip-keys)
 * ADDRESSES   the node's own addresses, if the registry lacks some (recovery/last-addresses.ts)
 * BACKUPS     the names of the scheduled backups that it has written (backups/own-backups.ts)
 * COPY        the directory was started while its node ran elsewhere, and must not start again (node/copy-check.ts)
 * STARTED     the log has had content: from then on a missing log counts as damage (node/storage.ts)
 * wal/        the log of all shards
 * shards/     the stores, shard-N/ for shard N (store-generations.ts); RESTORED if they came from a backup
 * next/       the same files: a new start beside damaged data (directory-moves.ts)
 * damaged-…/  a new start that was damaged itself
 * removed-…/  replaced data
 * kept-…/     replaced data that may have writes which the other nodes lack (kept-data.ts)
 * ```
 * A single node, and one that creates its cluster with `peers`, start with format 1 (founding-directory.ts). Code
 * outside this folder sees no difference.
 *
 * Damaged and newer files are refused, and a member without its IDENTITY is never taken for a new node.
 */
import { type Disk, isDiskFull } from '../../env/disk.js';
import { replaceFile } from '../../env/replace-file.js';
import { DataDirectoryError, type DataDirectoryDeps, randomHexId, STARTED } from './data-directory.js';
import {
  createFounding,
  type Founder,
  FOUNDING_FORMAT,
  type FoundingContent,
  readFounding,
  requireFounder,
} from './founding-directory.js';
import { findOldData, nodeOf, type NodeOfData, type OldData } from './old-data.js';
import { readRestored, type RestoredData } from './restored-data.js';
import {
  isCount,
  isHexId,
  isNodeIds,
  isObject,
  readChecksummed,
  type JsonObject,
  encodeChecksummed,
  ChecksummedFileError,
} from '../checksummed-file.js';

const MEMBER_FORMAT = 2;
/**
 * The newest that this version reads: the files of format 1 or 2, as IDENTITY says, with placed replicas and their
 * tombstones. An older program would lose those when it rewrites the table of its log.
 */
export const PLACED_FORMAT = 3;
const CANDIDATE_FORMAT = 1;
const IDENTITY_FORMAT = 2;

/** The node's identity in its cluster. */
export interface MemberIdentity extends NodeOfData {
  readonly clusterId: string;
  readonly epoch: number;
  /** Voters at the start of the logs. */
  readonly firstVoters: readonly number[];
}

/** The content of the files. */
export interface MemberContent {
  readonly path: string;
  readonly incarnation: string;
  readonly replaces: NodeOfData | undefined;
  readonly identity: MemberIdentity | undefined;
  readonly oldData: readonly OldData[];
  readonly expectsOthers: boolean;
  readonly restored: RestoredData | undefined;
  /** Set in a directory of format 1. */
  readonly founding?: FoundingContent | undefined;
}

/**
 * Creates the files of a member in a folder that already has its stores. Durable when it resolves; FORMAT comes last.
 */
export async function completeMemberDirectory(
  deps: DataDirectoryDeps,
  path: string,
  member: MemberIdentity,
  nodes: Uint8Array,
): Promise<void> {
  await writeCandidate(deps, path, member.incarnation);
  await replaceFile(deps, `${path}/NODES`, nodes, 'registry');
  await writeIdentity(deps, path, member);
  await writeFormat(deps, path);
}

/** Converts a directory from format 1. If that is interrupted after IDENTITY, {@link readContent} completes it. */
export async function leaveFoundingFormat(
  deps: DataDirectoryDeps,
  path: string,
  member: MemberIdentity,
  made: JsonObject,
): Promise<void> {
  await writeCandidate(deps, path, member.incarnation);
  await writeIdentity(deps, path, member, { expectsOthers: false, ...made });
  await endFoundingFormat(deps, path);
}

/** Records in IDENTITY, in either format, that others have joined the node. Resolves with the new content. */
export async function saveExpectation(deps: DataDirectoryDeps, path: string): Promise<JsonObject> {
  const made = { ...(await readChecksummed(deps.disk, `${path}/IDENTITY`)), expectsOthers: true };
  await replaceFile(deps, `${path}/IDENTITY`, encodeChecksummed(made), 'identity');
  return made;
}

async function endFoundingFormat(deps: DataDirectoryDeps, path: string): Promise<void> {
  await deps.disk.remove(`${path}/INCARNATIONS`);
  await deps.disk.syncDir(path);
  await raiseFormat(deps, path, MEMBER_FORMAT);
}

/** Durable when it resolves. Calls must not overlap. */
export async function raiseFormat(deps: DataDirectoryDeps, path: string, format: number): Promise<void> {
  if ((await readFormat(deps.disk, path)) < format) await writeFormat(deps, path, format);
}

/** Other nodes see this incarnation only after FORMAT exists, so an interrupted creation is simply repeated. */
export async function createCandidate(deps: DataDirectoryDeps, path: string, replaces?: NodeOfData): Promise<void> {
  await deps.disk.remove(`${path}/IDENTITY`);
  await writeCandidate(deps, path, randomHexId(deps.random), replaces);
  await writeFormat(deps, path);
}

/**
 * Restored data belongs to no kind of cluster until its node has run: the options of the start decide, as for an empty
 * directory. No other node has stored this one's identity by then, so an interrupted change is simply repeated.
 */
export async function adaptRestored(
  deps: DataDirectoryDeps,
  path: string,
  founder: Founder | undefined,
): Promise<void> {
  const { disk } = deps;
  // First, so that a directory of a newer version stays unchanged.
  await readFormat(disk, path);
  const restored = await readRestored(disk, path);
  if (restored === undefined || (await disk.exists(`${path}/wal`)) || (await disk.exists(`${path}/${STARTED}`))) return;
  for (const name of ['CANDIDATE', 'INCARNATIONS', 'NODES', 'GOSSIP_KEYS']) await disk.remove(`${path}/${name}`);
  await (founder === undefined
    ? createCandidate(deps, path)
    : createFounding(deps, path, restored.founder ?? founder, restored));
}

function writeCandidate(
  deps: DataDirectoryDeps,
  path: string,
  incarnation: string,
  replaces?: NodeOfData,
): Promise<void> {
  const content = encodeChecksummed({ format: CANDIDATE_FORMAT, incarnation, replaces });
  return replaceFile(deps, `${path}/CANDIDATE`, content, 'identity');
}

export function writeIdentity(
  deps: DataDirectoryDeps,
  path: string,
  member: MemberIdentity,
  made: JsonObject = { createdMs: Math.floor(deps.clock.wallMs()) },
): Promise<void> {
  const content = encodeChecksummed({ ...made, ...member, format: IDENTITY_FORMAT });
  return replaceFile(deps, `${path}/IDENTITY`, content, 'identity');
}

function writeFormat(deps: DataDirectoryDeps, path: string, format = MEMBER_FORMAT): Promise<void> {
  return replaceFile(deps, `${path}/FORMAT`, encodeChecksummed({ program: 'kvorum', format }), 'format');
}

/** Fails with {@link DataDirectoryError}, ChecksummedFileError or DiskError. */
export async function readContent(
  deps: DataDirectoryDeps,
  root: string,
  path: string,
  founder?: Founder,
): Promise<MemberContent> {
  const { disk } = deps;
  const oldData = await findOldData(deps, root);
  const found = await readFormat(disk, path);
  const isFounding = found === FOUNDING_FORMAT || (found === PLACED_FORMAT && (await hasFoundingFiles(disk, path)));
  const restored = await readRestored(disk, path);
  if (isFounding) {
    const { format } = (await readChecksummed(disk, `${path}/IDENTITY`)) ?? {};
    if (format !== IDENTITY_FORMAT) return { path, oldData, restored, ...(await readFounder(deps, path, founder)) };
    try {
      await endFoundingFormat(deps, path);
    } catch (error) {
      // The next start completes it: nothing else depends on the format.
      if (!isDiskFull(error)) throw error;
    }
  }
  const file = `${path}/CANDIDATE`;
  const { format, incarnation, replaces } = (await readChecksummed(disk, file)) ?? {};
  if (format !== CANDIDATE_FORMAT || !isHexId(incarnation))
    throw new ChecksummedFileError(file, 'is missing or invalid');
  const member = await readMember(disk, path, incarnation, founder);
  if (member.identity === undefined) await refuseFormerMember(disk, path, restored !== undefined);
  return { path, incarnation, replaces: nodeOfData(file, replaces), oldData, restored, ...member };
}

async function hasFoundingFiles(disk: Disk, path: string): Promise<boolean> {
  return (await disk.exists(`${path}/INCARNATIONS`)) || !(await disk.exists(`${path}/CANDIDATE`));
}

async function readFounder(
  deps: DataDirectoryDeps,
  path: string,
  founder: Founder | undefined,
): Promise<Omit<MemberContent, 'path' | 'oldData' | 'restored'>> {
  if (founder === undefined) {
    const what = `the data directory ${path} was created without the options join, bootstrap and bootstrapExpect, and cannot be used with them yet`;
    const advice = 'remove those options, or choose an empty data directory';
    throw new DataDirectoryError('DATA_DIR_OTHER_CLUSTER', path, `${what}: ${advice}`);
  }
  const founding = await readFounding(deps, path, founder);
  const { nodeId, clusterId, incarnation } = founding;
  const identity = { nodeId, clusterId, epoch: 1, incarnation, firstVoters: founder.voters };
  const expectsOthers = founding.made['expectsOthers'] === true;
  return { incarnation, replaces: undefined, identity, expectsOthers, founding };
}

async function readFormat(disk: Disk, path: string): Promise<number> {
  const file = `${path}/FORMAT`;
  const { program, format } = (await readChecksummed(disk, file)) ?? {};
  if (program !== 'kvorum' || !isCount(format, 1)) throw new ChecksummedFileError(file, 'has no format number');
  if (format <= PLACED_FORMAT) return format;
  const what = `the data directory ${path} has format ${format}; this version of kvorum reads up to format ${PLACED_FORMAT}`;
  throw new DataDirectoryError('DATA_DIR_NEWER_FORMAT', path, what);
}

async function readMember(
  disk: Disk,
  path: string,
  ownIncarnation: string,
  founder: Founder | undefined,
): Promise<Pick<MemberContent, 'identity' | 'expectsOthers'>> {
  const file = `${path}/IDENTITY`;
  const content = await readChecksummed(disk, file);
  if (content === undefined) return { identity: undefined, expectsOthers: true };
  const { format, nodeId, clusterId, epoch, incarnation, firstVoters } = content;
  const isWhole = format === IDENTITY_FORMAT && isCount(nodeId, 1) && isHexId(clusterId) && isCount(epoch, 1);
  if (!isWhole || !isNodeIds(firstVoters) || incarnation !== ownIncarnation)
    throw new ChecksummedFileError(file, 'has an invalid field');
  const expectsOthers = content['expectsOthers'] !== false;
  if (!expectsOthers && founder !== undefined) requireFounder(path, content, founder);
  return { identity: { nodeId, clusterId, epoch, incarnation: ownIncarnation, firstVoters }, expectsOthers };
}

/**
 * A member without its IDENTITY must not join as a new node. Its cluster would recognise the incarnation and return the
 * old id, although votes may be lost, and it could create a cluster on the log of another one.
 *
 * @throws ChecksummedFileError
 */
async function refuseFormerMember(disk: Disk, path: string, isRestored: boolean): Promise<void> {
  for (const name of isRestored ? [STARTED, 'wal'] : [STARTED, 'wal', 'shards']) {
    if (!(await disk.exists(`${path}/${name}`))) continue;
    throw new ChecksummedFileError(
      `${path}/IDENTITY`,
      `is missing, although the node has run before ("${name}" exists)`,
    );
  }
}

function nodeOfData(file: string, value: unknown): NodeOfData | undefined {
  if (value === undefined) return undefined;
  const node = isObject(value) ? nodeOf(value) : undefined;
  if (node === undefined) throw new ChecksummedFileError(file, 'has an invalid field');
  return node;
}
