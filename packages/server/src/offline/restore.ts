/**
 * Verifies backups offline, and creates the data directory of a node of a new cluster from one.
 *
 * With `peers`, every node of the new cluster restores the same file, so all start from one state, as if each had
 * installed the same snapshot. With `join`, one node does, and the others copy its data. The backup's log position
 * (index, term), history and hashes stay, and the log is empty. Position and term stay because the state may refer to
 * them; they cannot be mixed up with those of the old cluster, because the cluster id is new
 * (storage/restored-cluster-id.ts). The members come from the options of the first start (storage/member-files.ts).
 */
import { EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { HISTORY_ID_LEVEL } from '@kvorum/core/kv/feature-level.js';
import { encodeMeta, keyTimeOf, type ShardMeta } from '@kvorum/core/kv/meta.js';
import { hashText } from '@kvorum/core/kv/state-hash.js';
import { clusterIdOf, founderOf } from '../membership/bootstrap/founder.js';
import type { OfflineDeps } from '../membership/recovery/stopped-node.js';
import { DEFAULT_SHARD } from '../node/status.js';
import type { NodeOptions } from '../options/node-options.js';
import { OptionError } from '../options/option-error.js';
import { resolveOptions } from '../options/resolve-options.js';
import { encodeBackupDetails } from '../storage/backup-details.js';
import { asUnusable, requireEmptyDirectory } from '../storage/data-directory.js';
import { FlushGate } from '../storage/flush-gate.js';
import { createRestoredDirectory } from '../storage/founding-directory.js';
import { backupOrigin } from '../storage/restored-cluster-id.js';
import { installSnapshot, type SnapshotContent, verifySnapshot } from '../storage/snapshot-decoder.js';
import { SnapshotError } from '../storage/snapshot-format.js';
import { StoreGenerations } from '../storage/store-generations.js';
import { completeDeps, RAISE_BY_MAX, raiseByDefault, type RecoveryDeps } from './recover.js';

/** A bump goes no further, which leaves as many revisions for writes below 2^53. */
const REVISION_MAX = 2 ** 52;

/** Opens the backup from the beginning at each call. */
export type ReadBackup = () => AsyncIterable<Uint8Array>;

/** The content of a complete and correct backup. */
export interface BackupContent {
  readonly keyspace: 'default';
  readonly revision: number;
  /** It has no versions older than this; 0 if nothing was ever compacted. */
  readonly compactRevision: number;
  /** Stored versions of keys, including deletions. */
  readonly records: number;
  /** 16 hex digits, as in a node's status. */
  readonly contentHash: string;
}

/** The options that the node will start with, and those of the restore. */
export interface RestoreOptions extends NodeOptions {
  /**
   * Added to the revision, so that revisions and fencing tokens never go back: more than the old cluster can have used
   * since the backup. 0 to 10^12, default {@link raiseByDefault}.
   */
  readonly bumpRevision?: number | undefined;
}

/** A data directory created from a backup. */
export interface RestoredNode extends BackupContent {
  readonly dataDir: string;
  readonly nodeId: number;
  /** The revision that the new cluster begins with: that of the backup, plus `bumpRevision`. */
  readonly bumpedRevision: number;
  /**
   * The new cluster's id, equal on all nodes that restore this file with the same name and several `peers`. A node that
   * is started with `join`, `bootstrap` or other `peers` gets another one.
   */
  readonly clusterId: string;
}

/**
 * Checks every byte of a backup without storing it. Rejects with a `SnapshotError` or a read error.
 *
 * @example
 * const { revision } = await verifyBackup(createReadStream('kvorum.backup'));
 */
export async function verifyBackup(chunks: AsyncIterable<Uint8Array>): Promise<BackupContent> {
  return describe(await verifySnapshot(chunks, DEFAULT_SHARD));
}

/**
 * Creates the data directory of one node from a backup. With `peers`, call it with the same backup for each node of the
 * new cluster, while none of them runs. With `join`, call it for one node, and start that one first.
 * The backup is read twice, and verified completely before anything is written.
 * Rejects with a `SnapshotError` (what was written is removed), a `DataDirectoryError` (the directory is not empty, or
 * in use), an `OptionError`, or a read or disk error.
 */
export async function restoreBackup(
  read: ReadBackup,
  { bumpRevision = raiseByDefault, ...options }: RestoreOptions,
  deps: RecoveryDeps = {},
): Promise<RestoredNode> {
  const resolved = resolveOptions(options);
  const { clusterName, dataDir, storage } = resolved;
  const nodeId = resolved.nodeId === 0 ? 1 : resolved.nodeId;
  const founder = founderOf(resolved) ?? { nodeId, clusterId: clusterIdOf(clusterName, [nodeId]), voters: [nodeId] };
  if (storage === 'memory') {
    const message = 'a node with storage in memory cannot use restored data: set the option storage to disk';
    throw new OptionError({ option: 'storage', value: storage, allowed: 'disk', message });
  }
  checkBump(bumpRevision, RAISE_BY_MAX);
  const { env, storeKind } = completeDeps(deps);
  try {
    await requireEmptyDirectory(env.disk, dataDir);
    const verified = await verifySnapshot(read(), DEFAULT_SHARD);
    checkBump(bumpRevision, Math.max(0, REVISION_MAX - verified.meta.currentRevision));
    const meta = restoredMeta(verified.meta, bumpRevision);
    const clusterId = await createRestoredDirectory(env, dataDir, founder, {
      origin: originOf({ ...verified, meta }),
      details: verified.details,
      fill: (storesPath) => fillStores({ env, storeKind }, storesPath, read(), verified, meta),
    });
    return { ...describe(verified), bumpedRevision: meta.currentRevision, dataDir, nodeId, clusterId };
  } catch (error) {
    throw asUnusable(error);
  }
}

function checkBump(value: number, max: number): void {
  if (Number.isSafeInteger(value) && value >= 0 && value <= max) return;
  const allowed = `a whole number from 0 to ${max}`;
  const message = `option bumpRevision is ${value}; allowed: ${allowed}`;
  throw new OptionError({ option: 'bumpRevision', value, allowed, message });
}

/** The state that the new cluster begins with. Its first leader draws the history id. */
function restoredMeta(meta: ShardMeta, bump: number): ShardMeta {
  const gap = { start: meta.currentRevision, end: meta.currentRevision + bump };
  return {
    ...meta,
    currentRevision: gap.end,
    gaps: bump > 1 ? [...meta.gaps, gap] : meta.gaps,
    // Meta rows of lower levels have no gaps.
    featureLevel: Math.max(meta.featureLevel, HISTORY_ID_LEVEL),
    historyId: 0,
    confState: EMPTY_BYTES,
  };
}

async function fillStores(
  { env, storeKind }: OfflineDeps,
  storesPath: string,
  chunks: AsyncIterable<Uint8Array>,
  verified: SnapshotContent,
  meta: ShardMeta,
): Promise<void> {
  const { disk, log, failpoints } = env;
  const stores = new StoreGenerations({ disk, kind: storeKind, gate: new FlushGate(), log, failpoints }, storesPath);
  try {
    const target = await stores.open(DEFAULT_SHARD);
    const { store } = target;
    const content = await installSnapshot(chunks, DEFAULT_SHARD, store, failpoints);
    if (originOf(content) !== originOf(verified)) {
      throw new SnapshotError('SNAPSHOT_DAMAGED', 'another program changed the file during the restore');
    }
    await store.commit({ puts: [], deletes: [], meta: encodeMeta(meta) });
    // The first start counts the time since the backup as it counts that since a stop.
    const wallMs = verified.details?.wallClockMs;
    if (wallMs !== undefined) await target.saveClockReading({ wallMs, keyTimeMs: keyTimeOf(meta) });
  } finally {
    await stores.close();
  }
}

function originOf({ meta, details }: SnapshotContent): string {
  return backupOrigin(encodeMeta(meta), details === undefined ? EMPTY_BYTES : encodeBackupDetails(details));
}

function describe({ meta, rows }: SnapshotContent): BackupContent {
  return {
    keyspace: 'default',
    revision: meta.currentRevision,
    compactRevision: meta.compactRevision,
    records: rows,
    contentHash: hashText(meta.contentHash),
  };
}
