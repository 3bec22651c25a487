/**
 * Stops the start of a node that already runs in another process: its data directory is then a copy. This happens
 * before the node listens, so that whoever answers cannot be the node itself. Peers check again, for a copy that does
 * not reach its original (transport/admitted-runs.ts).
 *
 * A copy that stops at a new peer address gets the file `COPY`, which prevents later starts. One with the original's
 * address does not, and can get in while the original is stopped or slow. A clone of a running machine with its memory
 * is not recognized, and a damaged copy that cannot reach its original joins as a
 * further node.
 */
import type { Env } from '../env/env.js';
import { replaceFile } from '../env/replace-file.js';
import { findRun } from '../membership/calls/find-run.js';
import { DataDirectoryError } from '../storage/directory/data-directory.js';
import type { NodeOfData } from '../storage/directory/old-data.js';
import type { Run } from '../transport/admitted-runs.js';

const OTHER_USE =
  'To add a node, start it with an empty directory and the option join. For a second cluster, use kvorum backup and kvorum restore';

/** A member that is starting. */
export interface StartingNode extends NodeOfData {
  readonly dataDir: string;
  /** Its peer address in this start. */
  readonly address: string;
  /** The peer address that its data directory has for it. */
  readonly savedAddress: string;
}

/** Fails with a DataDirectoryError if an earlier start has found that the directory is a copy. */
export async function refuseMarkedCopy({ disk }: Env, dataDir: string): Promise<void> {
  if (!(await disk.exists(markOf(dataDir)))) return;
  const what = `the data directory ${dataDir} is a copy: at an earlier start, its node was running elsewhere`;
  throw new DataDirectoryError('DATA_DIR_COPY', dataDir, `${what}. ${adviceForMarked(dataDir)}`);
}

/** Fails with a DataDirectoryError if the node answers at the address `at`, or with a DiskError. */
export async function refuseCopy(env: Env, node: StartingNode, at: string): Promise<void> {
  const { nodeId, incarnation, dataDir, address, savedAddress } = node;
  if ((await findRun(env, at, incarnation, at === address)) === undefined) return;
  const what = `node ${nodeId} already runs at ${at}, and the data directory ${dataDir} is a copy of its directory`;
  // A directory that stays at its address may be the original, so it starts again when the other process has ended.
  if (address === savedAddress) {
    const advice = `Stop starting this node, or it takes over with old data when the other one stops. ${OTHER_USE}`;
    throw new DataDirectoryError('DATA_DIR_COPY', dataDir, `${what}. ${advice}`);
  }
  // Otherwise a supervisor would start it again and again, until the original restarts and is silent.
  const message = `${what}. ${adviceForMarked(dataDir)}`;
  await replaceFile(env, markOf(dataDir), new TextEncoder().encode(`${message}\n`), 'registry');
  throw new DataDirectoryError('DATA_DIR_COPY', dataDir, message);
}

/** For `health`, on a node that refuses this process. */
export function secondProcessWarning({ nodeId, peerAddress }: Run): string {
  const where = peerAddress === '' ? '' : ` (it gives the address ${peerAddress})`;
  return `a second process runs as node ${nodeId}, from a copy of its data directory${where}. Stop it, or it can take over with old data when node ${nodeId} stops`;
}

function markOf(dataDir: string): string {
  return `${dataDir}/COPY`;
}

function adviceForMarked(dataDir: string): string {
  return `${OTHER_USE}. To move the node, stop it, and then copy its directory again. Only if the original is lost, delete the file ${markOf(dataDir)}; this copy may lack acknowledged writes`;
}
