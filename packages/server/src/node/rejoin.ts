/**
 * How a node returns that cannot continue as before: its data is damaged or corrupt, or the cluster has removed it. It
 * starts anew beside its old data and joins as a new node (docs/membership.md). A node that knows no others reports the
 * damage instead, and a person decides.
 */
import { founderOf } from '../membership/bootstrap/founder.js';
import { checkMembership, isUnknownToCluster } from '../membership/join/check-membership.js';
import type { MembershipRequest } from '../membership/calls/call-table.js';
import { decodeNodes, type KnownNodes, registeredAddressOf, witnessesOf } from '../membership/known-nodes.js';
import { type StoppedIdentity, readStoppedIdentity } from '../recovery/stopped-node.js';
import { DiskError } from '../env/disk.js';
import type { Env } from '../env/env.js';
import { resourceErrorOf } from '../env/resource-error.js';
import { askPeer } from '../membership/calls/peer-calls.js';
import { refuseCopy, refuseMarkedCopy, type StartingNode } from './copy-check.js';
import { NodeFailedError } from './errors.js';
import { formatAddress } from '../options/address.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { logEvents } from '../shard/log-events.js';
import { DataDirectoryError } from '../storage/directory/data-directory.js';
import { damagedFolders, NEXT } from '../storage/directory/directory-moves.js';
import { beginBesideOldData, type MemberData, openMemberDirectory } from '../storage/directory/member-directory.js';
import { MemoryDirectory } from '../storage/directory/memory-directory.js';
import { type NodeOfData, readOldIdentity } from '../storage/directory/old-data.js';
import { ChecksummedFileError } from '../storage/checksummed-file.js';

/**
 * How long a starting member waits to hear whether it still is one, in milliseconds. Without an answer it continues as
 * a member; its peers refuse it if it is wrong.
 */
export const MEMBERSHIP_CHECK_MS = 1_000;
/** Damaged copies of the data that may be kept at once. One more points to a broken disk. */
const DAMAGED_COPIES_MAX = 3;

/**
 * Opens the data directory. If the cluster no longer has this node as a member, it prepares a new identity beside the
 * old data. Fails with DataDirectoryError, also for a copy of a running node, or with DiskError.
 *
 * @param address the node's peer address in this start
 */
export async function openOwnData(env: Env, options: ResolvedNodeOptions, address: string): Promise<MemberData> {
  const { dataDir, storage } = options;
  const founder = founderOf(options);
  const isKept = storage !== 'memory';
  const data = isKept ? await openMemberDirectory(env, dataDir, founder) : new MemoryDirectory(env.random, founder);
  const { identity, hasOldData, replaces = identity } = data;
  let isWiped = false;
  try {
    if (isKept) await refuseMarkedCopy(env, dataDir);
    if (identity === undefined) return data;
    isWiped = await wasWiped(env, identity, data, peersBut(options, identity.nodeId));
    if (!isWiped && !(await wasRemoved(env, identity, await knownIn(data), { dataDir, address }))) return data;
  } catch (error) {
    await data.close();
    throw error;
  }
  await data.close();
  if (!isKept) return new MemoryDirectory(env.random);
  // Nobody knows which node a wiped directory belonged to.
  return beginBesideOldData(env, dataDir, isWiped ? undefined : hasOldData ? replaces : identity, 'removed');
}

/**
 * Whether a node that should create a cluster with others finds that it exists, and knows this node's id with another
 * data directory. Under the old id it could vote twice.
 */
async function wasWiped(
  env: Env,
  node: MembershipRequest,
  { introductions }: MemberData,
  others: readonly string[],
): Promise<boolean> {
  if (introductions.isComplete() || others.length === 0) return false;
  if (!(await isUnknownToCluster(askPeer(env, MEMBERSHIP_CHECK_MS), others, node))) return false;
  const message =
    'the data directory of this node was emptied or replaced, so this node joins the cluster as a new node';
  env.log.warn(message, { nodeId: node.nodeId });
  return true;
}

async function knownIn(data: MemberData): Promise<KnownNodes> {
  const saved = await data.read('NODES');
  const known = saved === undefined ? undefined : readNodes(data.incarnation, saved);
  return known ?? { hasRegistry: false, nodes: [] };
}

/**
 * Prepares a new identity beside damaged data; an earlier one that is damaged itself is set aside. Returns false if
 * `error` is something else, or the node knows no others: then the error stands. Fails with a DataDirectoryError if
 * this has happened too often.
 */
export async function rejoinAfter(env: Env, options: ResolvedNodeOptions, error: unknown): Promise<boolean> {
  const { dataDir, storage, join } = options;
  if (storage === 'memory' || !isDamage(error)) return false;
  const hasNext = await env.disk.exists(`${dataDir}/${NEXT}`);
  const old = hasNext ? await readOldIdentity(env, `${dataDir}/${NEXT}`) : undefined;
  const { hasRegistry, nodes } = await readOldNodes(env, dataDir);
  const hasOthers = (hasRegistry || hasNext) && witnessesOf(nodes, undefined).length > 0;
  if (!hasOthers && join.length === 0 && !(await canTakeIn(env, options))) return false;
  const message = error instanceof Error ? error.message : String(error);
  const copies = await damagedFolders(env, dataDir);
  if (hasNext && copies.length >= DAMAGED_COPIES_MAX) {
    const what = `the data of this node is damaged again (earlier damaged copies: ${copies.join(', ')}). The disk may be broken`;
    const advice = `start the node with the option join and a new data directory on another disk. Keep the old directory "${dataDir}" until kvorum health reports no problem`;
    throw new DataDirectoryError('DATA_DIR_DAMAGED', dataDir, `${what}: ${advice}. Latest damage: ${message}`, error);
  }
  env.log.error(
    'the data of this node is damaged, so it rejoins with a new id and copies the data from the other nodes. The damaged files are set aside in the data directory. Check the disk',
    { event: logEvents.dataDamaged, message },
  );
  const data = await beginBesideOldData(env, dataDir, old ?? (await readOldIdentity(env, dataDir)), 'damaged');
  await data.close();
  return true;
}

/** Peer addresses of the cluster that the old data belonged to. */
export async function peersOfOldData(
  env: Env,
  data: MemberData,
  options: ResolvedNodeOptions,
): Promise<readonly string[]> {
  if (!data.hasOldData) return [];
  return witnessesOf((await readOldNodes(env, options.dataDir)).nodes, undefined);
}

/** Whether the other nodes say that this one was removed. Meanwhile it checks that the node does not run already. */
async function wasRemoved(
  env: Env,
  node: MembershipRequest,
  { hasRegistry, nodes }: KnownNodes,
  place: Pick<StartingNode, 'dataDir' | 'address'>,
): Promise<boolean> {
  const own = nodes.find(({ nodeId }) => nodeId === node.nodeId);
  const savedAddress = (own && registeredAddressOf(own)) ?? place.address;
  const starting = { ...node, ...place, savedAddress };
  // In a cluster without a registry, no node can be removed.
  const witnesses = hasRegistry ? witnessesOf(nodes, node.nodeId) : [];
  let registered = savedAddress;
  const [answer] = await Promise.all([
    checkMembership(askPeer(env, MEMBERSHIP_CHECK_MS), witnesses, node, (address) => (registered = address)),
    nodes.some((other) => other !== own) && refuseCopy(env, starting, savedAddress),
  ]);
  // The node has moved since this directory was last used.
  if (registered !== savedAddress) await refuseCopy(env, starting, registered);
  if (answer === undefined || answer === 'member') return false;
  env.log.warn(
    'this node was removed from the cluster while it was stopped, so it joins again as a new node; the old data stays in the data directory',
    {
      nodeId: node.nodeId,
      why: answer,
    },
  );
  return true;
}

/** The cluster of the old data, if it can still be read. */
export async function clusterOfOldData(env: Env, { oldData }: MemberData): Promise<string | undefined> {
  for (const { path } of oldData) {
    const identity = await identityIn(env, path);
    if (identity !== undefined) return identity.clusterId;
  }
  return undefined;
}

/** The peer addresses from the options, without that of node `own`. */
export function peersBut({ peers }: ResolvedNodeOptions, own: number): readonly string[] {
  return [...peers].flatMap(([nodeId, address]) => (nodeId === own ? [] : [formatAddress(address)]));
}

/**
 * Whether the cluster accepts new nodes. The saved list of nodes may be damaged as well, or older than the registry.
 */
async function canTakeIn(env: Env, options: ResolvedNodeOptions): Promise<boolean> {
  const identity = await identityIn(env, options.dataDir);
  if (identity === undefined) return false;
  const others = peersBut(options, identity.nodeId);
  return (await checkMembership(askPeer(env, MEMBERSHIP_CHECK_MS), others, identity)) !== undefined;
}

/** Undefined when it is missing or damaged. */
async function identityIn({ disk }: Env, path: string): Promise<StoppedIdentity | undefined> {
  try {
    return await readStoppedIdentity(disk, path);
  } catch (error) {
    if (resourceErrorOf(error) !== undefined) throw error;
    if (error instanceof ChecksummedFileError || error instanceof DiskError) return undefined;
    throw error;
  }
}

function isDamage(error: unknown): boolean {
  if (error instanceof NodeFailedError) return error.kind === 'damaged' || error.kind === 'corrupt';
  return error instanceof DataDirectoryError && error.code === 'DATA_DIR_DAMAGED';
}

/** The other nodes, from all data here that can still be read. */
async function readOldNodes(env: Env, dataDir: string): Promise<KnownNodes> {
  const folders = [NEXT, ...(await damagedFolders(env, dataDir))].map((name) => `${dataDir}/${name}`);
  const own = new Set<number>();
  const lists: KnownNodes[] = [];
  for (const path of [dataDir, ...folders]) {
    const owner = await readOldIdentity(env, path);
    if (owner === undefined) continue;
    own.add(owner.nodeId);
    const list = await readOldList(env, path, owner);
    if (list !== undefined) lists.push(list);
  }
  const nodes = lists.flatMap((list) => list.nodes).filter(({ nodeId }) => !own.has(nodeId));
  return { hasRegistry: lists.some(({ hasRegistry }) => hasRegistry), nodes };
}

async function readOldList(env: Env, path: string, owner: NodeOfData): Promise<KnownNodes | undefined> {
  try {
    return readNodes(owner.incarnation, await env.disk.readFile(`${path}/NODES`));
  } catch (error) {
    if (error instanceof DiskError && resourceErrorOf(error) === undefined) return undefined;
    throw error;
  }
}

/** Undefined when the list is damaged like the rest. */
function readNodes(owner: string, bytes: Uint8Array): KnownNodes | undefined {
  try {
    return decodeNodes(owner, bytes);
  } catch (error) {
    if (error instanceof ChecksummedFileError) return undefined;
    throw error;
  }
}
