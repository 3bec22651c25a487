/**
 * What the data directory says about a member: its identity, the other nodes, and where its files are. Opened before
 * log and stores, closed after them.
 */
import { assert } from '@kvorum/core/base/assert.js';
import { decodeNodes, type KnownNodes, nodesOfPeers } from '../membership/known-nodes.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { refusedFile } from '../storage/directory/data-directory.js';
import type { MemberData } from '../storage/directory/member-directory.js';
import type { MemberIdentity } from '../storage/directory/member-files.js';
import { ChecksummedFileError } from '../storage/checksummed-file.js';

export interface NodeData extends MemberIdentity {
  /** `host:port` where other nodes connect to this one. */
  readonly peerAddress: string;
  /** The other nodes, as last known. */
  readonly known: KnownNodes;
  /** Replaces the list of known nodes; durable when it resolves. One save at a time, and none after `close`. */
  readonly saveNodes: (content: Uint8Array) => Promise<void>;
  readonly directory: MemberData;
  /** Waits for running saves, so that the next process finds a complete directory. Idempotent. */
  close(): Promise<void>;
}

/** Fails with DataDirectoryError or DiskError, and leaves the directory open. */
export async function readNodeData(
  directory: MemberData,
  { dataDir, peers }: Pick<ResolvedNodeOptions, 'dataDir' | 'peers'>,
  peerAddress: string,
): Promise<NodeData> {
  const { identity } = directory;
  assert(identity !== undefined, 'the cluster knows the node');
  const known = await readKnownNodes(directory, peers).catch((error: unknown) => {
    throw error instanceof ChecksummedFileError ? refusedFile(dataDir, error) : error;
  });
  let saving: Promise<unknown> = Promise.resolve();
  let closed: Promise<void> | undefined;
  return {
    ...identity,
    peerAddress,
    known,
    directory,
    saveNodes: (content) => {
      if (closed !== undefined) return new Promise(() => undefined);
      const saved = directory.write('NODES', content);
      // The caller of the save gets the failure.
      saving = saved.catch(() => undefined);
      return saved;
    },
    close: () => {
      closed ??= saving.then(() => directory.close());
      return closed;
    },
  };
}

async function readKnownNodes(directory: MemberData, peers: ResolvedNodeOptions['peers']): Promise<KnownNodes> {
  const saved = await directory.read('NODES');
  if (saved !== undefined) return decodeNodes(directory.incarnation, saved);
  // With fixed peers, a node may have no saved list yet: its options name the others.
  if (directory.expectsOthers) throw new ChecksummedFileError('NODES', 'is missing');
  return nodesOfPeers(peers);
}
