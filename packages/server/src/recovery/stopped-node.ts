/** The data directory of a stopped node, intact or damaged, for reading. Changes nothing in it. */
import type { Disk } from '../env/disk.js';
import type { Env } from '../env/env.js';
import type { StoreKind } from '../storage/revision-store.js';
import { isCount, isHexId, readChecksummed, ChecksummedFileError } from '../storage/checksummed-file.js';
import { readShardIdentity, type ShardIdentity } from '../storage/directory/shard-identity.js';
import { readKeptLog } from '../storage/stores/kept-log.js';
import { type StoppedStore, openLeftStore } from '../storage/stores/stopped-store.js';
import { type ReadableLog, readLog } from '../storage/wal/recover.js';
import type { LoadedShard } from '../storage/wal/wal.js';
import { isPlaced } from '../registry/placement.js';

/** The identity in a data directory. */
export interface StoppedIdentity {
  readonly nodeId: number;
  readonly clusterId: string;
  readonly incarnation: string;
  /** Counts the recoveries of the cluster, from 1. */
  readonly epoch: number;
}

/** An open shard. The caller closes it. */
export interface StoppedShard extends StoppedStore {
  readonly log: LoadedShard;
}

/** The machine that reads and writes the data of stopped nodes. */
export interface OfflineDeps {
  readonly env: Env;
  readonly storeKind: StoreKind;
}

/** The log's answer for a shard that it does not know. */
export const NO_LOG: LoadedShard = {
  hardState: { term: 0, vote: 0, commit: 0 },
  logStart: { index: 0, term: 0 },
  confState: new Uint8Array(0),
  entries: [],
  isRemoved: false,
};

/** The directory must be locked by this process. */
export class StoppedNode {
  readonly path: string;
  readonly identity: StoppedIdentity;
  /** Up to the first damage. */
  readonly log: ReadableLog;
  readonly #deps: OfflineDeps;

  private constructor(deps: OfflineDeps, path: string, identity: StoppedIdentity, log: ReadableLog) {
    this.#deps = deps;
    this.path = path;
    this.identity = identity;
    this.log = log;
  }

  /** Fails with ChecksummedFileError if the identity is unreadable, with WalVersionError or DiskError. */
  static async open(deps: OfflineDeps, path: string): Promise<StoppedNode> {
    const { disk } = deps.env;
    const identity = await readStoppedIdentity(disk, path);
    const hasLog = await disk.exists(`${path}/wal`);
    const log = hasLog ? await readLog(disk, `${path}/wal`) : { shards: new Map(), damage: undefined };
    return new StoppedNode(deps, path, identity, log);
  }

  /** The placed shards that have a directory here, with the identity in it. */
  async placedShards(): Promise<ReadonlyMap<number, ShardIdentity | undefined>> {
    const { disk } = this.#deps.env;
    const root = `${this.path}/shards`;
    const found = new Map<number, ShardIdentity | undefined>();
    const names = (await disk.exists(root)) ? await disk.list(root) : [];
    for (const shard of names.map((name) => Number(/^shard-(\d+)$/.exec(name)?.[1])).filter(isPlaced)) {
      const path = `${root}/shard-${shard}`;
      if (await disk.exists(`${path}/CURRENT`)) found.set(shard, await readShardIdentity(disk, path));
    }
    return found;
  }

  /** Undefined if the node has no such shard. Fails with ChecksummedFileError, StoreError or DiskError. */
  async openShard(shard: number): Promise<StoppedShard | undefined> {
    const { env, storeKind: kind } = this.#deps;
    const logged = this.log.shards.get(shard);
    const hasEntries = logged !== undefined && !logged.isRemoved;
    const kept = hasEntries ? undefined : await readKeptLog(env.disk, `${this.path}/shards/shard-${shard}`);
    const left = await openLeftStore({ ...env, kind }, `${this.path}/shards`, shard);
    return left && { ...left, log: kept === undefined ? (logged ?? NO_LOG) : { ...NO_LOG, ...kept } };
  }
}

/** Fails with ChecksummedFileError or DiskError. */
export async function readStoppedIdentity(disk: Disk, path: string): Promise<StoppedIdentity> {
  const file = `${path}/IDENTITY`;
  const content = await readChecksummed(disk, file);
  if (content === undefined) throw new ChecksummedFileError(file, 'is missing');
  // Directories of format 1 have no epoch.
  const { nodeId, clusterId, incarnation, epoch = 1 } = content;
  if (!isCount(nodeId, 1) || !isHexId(clusterId) || !isHexId(incarnation) || !isCount(epoch, 1)) {
    throw new ChecksummedFileError(file, 'has an invalid field');
  }
  return { nodeId, clusterId, incarnation, epoch };
}
