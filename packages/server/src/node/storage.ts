/**
 * The log and the stores of a node, on disk or in memory. Opened in order and closed in reverse, the data directory
 * last.
 *
 * A missing log must never look like a new one: the node could vote twice, and the first node of a cluster would create
 * another one. So a file STARTED beside the log says that there was one.
 */
import type { Disk } from '../env/disk.js';
import type { Env } from '../env/env.js';
import type { WalMetrics } from '../env/node-metrics.js';
import { directoryOf, replaceFile } from '../env/replace-file.js';
import type { JoinedNode } from './join-cluster.js';
import type { NodeData } from './node-data.js';
import type { StartDeps } from './start-deps.js';
import { MemoryNodeLog, type NodeLog } from '../shard/log/node-log.js';
import { DataDirectoryError, STARTED } from '../storage/directory/data-directory.js';
import { FreeSpace } from '../storage/free-space.js';
import { FlushMutex } from '../storage/stores/flush-mutex.js';
import { lmdbStoreKind } from '../storage/stores/lmdb-revision-store.js';
import { MemoryShardStores } from '../storage/stores/memory-shard-stores.js';
import { isNameOfDisk } from '../storage/directory/names-of-disk.js';
import { StoreError } from '../storage/revision-store.js';
import { encodeChecksummed } from '../storage/checksummed-file.js';
import type { ShardStores } from '../storage/stores/shard-stores.js';
import { StoreGenerations } from '../storage/stores/store-generations.js';
import { StoreRewriter } from '../storage/stores/store-rewriter.js';
import { openWal } from '../storage/wal/open-wal.js';
import type { RecoveredShard, Wal } from '../storage/wal/wal.js';

export interface NodeStorage {
  readonly nodeLog: NodeLog;
  /** Size of the log and of the stores in use, without a call to the disk. Undefined for memory storage. */
  diskBytes(): number | undefined;
  /** The part of that which the stores write to before they grow. */
  unusedBytes(): number;
  /** The recovered log of a shard. Only the first call gets it, so that the entries do not stay in memory. */
  takeRecovered(shard: number): RecoveredShard | undefined;
  /** The same for all shards that were not taken yet. */
  takeRest(): ReadonlyMap<number, RecoveredShard>;
  /**
   * Call it when the log has content, before the node takes part. From then on, a missing log counts as damage. Durable
   * when it resolves.
   */
  hasStarted(): Promise<void>;
  readonly stores: ShardStores;
  readonly space: FreeSpace;
  /** At most one flush at a time per node. */
  readonly gate: FlushMutex;
  /** Log first, so that no flush is ahead of it; then stores and data directory. Idempotent. */
  close(): Promise<void>;
}

/**
 * Segments beyond the retained log (in use, prepared, half freed, and one to spare) before entries of idle shards are
 * copied forward. Otherwise a few bytes of an idle shard would keep everything after them.
 */
const COPY_FORWARD_SEGMENTS = 4;

/**
 * Takes over the data directory: it is closed with the rest, and also if this function fails. `fail` stops the node
 * when a later write or sync fails.
 */
export async function openNodeStorage(
  env: Env,
  { data, options }: JoinedNode,
  deps: StartDeps,
  metrics: WalMetrics,
  fail: (error: unknown) => void,
): Promise<NodeStorage> {
  const { storeKind = lmdbStoreKind, testing = {}, rewrite } = deps;
  const { disk, log, failpoints, runSubprocess } = env;
  const { paths } = data.directory;
  const space = new FreeSpace(disk, options, paths?.wal);
  if (paths === undefined) return openMemory(env, data, space);
  try {
    const walOptions = {
      segmentBytes: options.walSegmentBytes,
      reserveBytes: options.diskReserveBytes,
      copyForwardBytes: options.logRetainBytesNode + COPY_FORWARD_SEGMENTS * options.walSegmentBytes,
      testing,
    };
    const startedFile = `${directoryOf(paths.wal)}/${STARTED}`;
    const hasStarted = await disk.exists(startedFile);
    if (hasStarted && !(await hasFiles(disk, paths.wal))) throw missingLog(paths.wal);
    await disk.makeDir(paths.wal);
    const gate = new FlushMutex();
    await data.directory.lookForKeptData();
    const keepReplica = async (shard: number): Promise<void> => {
      await data.directory.keepReplica(shard);
      log.warn('set a replica aside, because it may have writes that the other nodes lack; see kvorum health', {
        shard,
      });
    };
    const storeDeps = { disk, kind: storeKind, gate, log, failpoints, runSubprocess, keepReplica };
    const stores = new StoreGenerations(storeDeps, paths.stores);
    const walDeps = { ...env, metrics, unusedStoreBytes: () => stores.unusedBytes };
    const events = { onFailure: fail, onSpace: () => undefined };
    const { wal, recovered } = await openWal(walDeps, paths.wal, walOptions, events);
    const rewriter = new StoreRewriter({ ...env, stores, space, gate, fail }, paths.stores, rewrite);
    rewriter.start();
    return {
      nodeLog: wal,
      diskBytes: () => diskBytesOf(wal, stores),
      unusedBytes: () => stores.unusedBytes,
      takeRecovered: (shard) => {
        const found = recovered.get(shard);
        recovered.delete(shard);
        return found;
      },
      takeRest: () => {
        const rest = new Map(recovered);
        recovered.clear();
        return rest;
      },
      hasStarted: async () => {
        if (!hasStarted) await replaceFile(env, startedFile, encodeChecksummed({ format: 1 }), 'identity');
      },
      stores,
      space,
      gate,
      close: closeOnce([() => wal.close(), () => rewriter.close(), () => stores.close(), () => data.close()]),
    };
  } catch (error) {
    await data.close();
    throw error;
  }
}

function diskBytesOf(wal: Wal, stores: StoreGenerations): number | undefined {
  try {
    return stores.inUse.reduce(
      (sum, { store, savedIndex }) => sum + store.sizeBytes() + (savedIndex.bytes ?? 0),
      wal.bytes,
    );
  } catch (error) {
    // A failed store has no size. Its commit reports the failure, and stops the node.
    if (error instanceof StoreError) return undefined;
    throw error;
  }
}

async function hasFiles(disk: Disk, path: string): Promise<boolean> {
  return (await disk.exists(path)) && !(await disk.list(path)).every(isNameOfDisk);
}

function missingLog(path: string): DataDirectoryError {
  const message = `the write-ahead log ("${path}") is missing or empty, although the node has run before. If it was only moved, or its disk is not mounted, put it back`;
  return new DataDirectoryError('DATA_DIR_DAMAGED', directoryOf(path), message);
}

function openMemory(env: Env, data: NodeData, space: FreeSpace): NodeStorage {
  const stores = new MemoryShardStores();
  return {
    nodeLog: new MemoryNodeLog(env.clock),
    diskBytes: () => undefined,
    unusedBytes: () => 0,
    takeRecovered: () => undefined,
    takeRest: () => new Map(),
    hasStarted: () => Promise.resolve(),
    stores,
    space,
    gate: new FlushMutex(),
    close: closeOnce([() => stores.close(), () => data.close()]),
  };
}

function closeOnce(steps: readonly (() => Promise<void>)[]): () => Promise<void> {
  let closed: Promise<void> | undefined;
  const run = async (): Promise<void> => {
    for (const step of steps) await step();
  };
  return () => {
    closed ??= run();
    return closed;
  };
}
