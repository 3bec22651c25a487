/** Checks a backup, and says what it has. */
import { INITIAL_META } from '@kvorum/core/kv/meta.js';
import { hashText } from '@kvorum/core/kv/state-hash.js';
import { slotCount } from '@kvorum/protocol';
import { type OnRecord, type SnapshotContent, verifySnapshot } from './snapshot-decoder.js';
import {
  DEFAULT_PART,
  type KeyspaceSettings,
  type MissingKeyspace,
  type MissingPart,
  readParts,
  settingsOf,
} from './backup-format.js';
import { type Slots } from '../slot-ranges.js';

/** What a backup has of one keyspace. */
export interface KeyspaceContent {
  /** The newest revision that it has. */
  readonly revision: number;
  /** It has no versions older than this; 0 if nothing was ever compacted. */
  readonly compactRevision: number;
  /** Stored versions of keys, including deletions. */
  readonly records: number;
  /** 16 hex digits, as in a node's status. */
  readonly contentHash: string;
}

/** One shard in a backup. */
export interface BackedUpShard extends KeyspaceContent {
  /** The id that the shard had. */
  readonly shard: number;
  /** From its first slot to the one after its last. */
  readonly slots: Slots;
  /** The id that its keyspace had. */
  readonly historyId: number;
  /** The last log entry that it includes: of two copies, the newer has the higher term, then the higher index. */
  readonly lastTerm: number;
  /** The index of the last log entry that it includes. */
  readonly lastIndex: number;
  /** Its place in the file. */
  readonly offset: number;
  /** Where its data begins, after the header that names its slots. */
  readonly dataOffset: number;
  /** Its size in the file. */
  readonly bytes: number;
}

/** Of several shards, it has the highest revisions and the sums of the other figures. */
export interface BackedUpKeyspace extends KeyspaceContent, KeyspaceSettings {
  /** The size of its shards in the file. */
  readonly bytes: number;
  /** At least one. With `missingSlots`, they cover every slot once. */
  readonly shards: readonly BackedUpShard[];
  /** The slots of shards that could not be saved, with the reasons. */
  readonly missingSlots: readonly Pick<MissingPart, 'slots' | 'problem'>[];
}

/** The content of a complete and correct backup. Its own figures are those of `default`, and 0 if it lacks that. */
export interface BackupContent extends KeyspaceContent {
  /** The keyspace that the revisions, `records` and `contentHash` describe. */
  readonly keyspace: 'default';
  /** The keyspaces in the backup. */
  readonly keyspaces: readonly BackedUpKeyspace[];
  /** Those that were skipped, because they were not available. */
  readonly missing: readonly MissingKeyspace[];
  /** Missing unless it has `default`, and the cluster had users or rights. */
  readonly rights?: { readonly isEnabled: boolean; readonly users: number };
  /** Set if rights were on in its cluster, whichever keyspaces it has. */
  readonly wasClosed?: true;
}

interface VerifiedBackup {
  readonly content: BackupContent;
  readonly ofDefault: SnapshotContent | undefined;
}

/**
 * Checks every byte of a backup without storing it. Rejects with a `SnapshotError` or a read error.
 *
 * @example
 * const { revision } = await verifyBackup(createReadStream('kvorum.backup'));
 */
export async function verifyBackup(chunks: AsyncIterable<Uint8Array>): Promise<BackupContent> {
  return (await verifyParts(chunks)).content;
}

/** Like {@link verifyBackup}, with what a restore needs of `default`. */
export async function verifyParts(chunks: AsyncIterable<Uint8Array>, onRecord?: OnRecord): Promise<VerifiedBackup> {
  const keyspaces: BackedUpKeyspace[] = [];
  const missing: MissingKeyspace[] = [];
  let ofDefault: SnapshotContent | undefined;
  let wasClosed = false;
  let shards: BackedUpShard[] = [];
  let missingSlots: Pick<MissingPart, 'slots' | 'problem'>[] = [];
  for await (const part of readParts(chunks)) {
    const { slots } = part;
    // What was collected before belongs to another keyspace, which may have been dropped.
    if (slots[0] === 0) [shards, missingSlots] = [[], []];
    if ('problem' in part) missingSlots.push({ slots, problem: part.problem });
    else {
      const { name, shard, start: offset } = part;
      const content = await verifySnapshot(part.chunks, shard, onRecord);
      if (name === DEFAULT_PART.name) ofDefault = content;
      wasClosed ||= content.rights?.isEnabled === true;
      const { appliedTerm: lastTerm, appliedIndex: lastIndex, historyId } = content.meta;
      shards.push({
        shard,
        slots,
        historyId,
        ...describe(content),
        lastTerm,
        lastIndex,
        offset,
        dataOffset: part.streamStart,
        bytes: part.end() - offset,
      });
    }
    if (slots[1] < slotCount) continue;
    if (shards.length > 0) keyspaces.push({ ...settingsOf(part), ...summed(shards), shards, missingSlots });
    else missing.push({ ...settingsOf(part), problem: missingSlots[0]?.problem ?? '' });
  }
  const figures = describeDefault(ofDefault ?? { meta: { ...INITIAL_META, currentRevision: 0 }, rows: 0 });
  return { content: { ...figures, keyspaces, missing, ...(wasClosed && { wasClosed }) }, ofDefault };
}

/** The fields of {@link BackupContent} that come from `default`. */
export function describeDefault(
  content: Pick<SnapshotContent, 'meta' | 'rows'> & { readonly rights?: SnapshotContent['rights'] | undefined },
): Omit<BackupContent, 'keyspaces' | 'missing'> {
  const { isEnabled, rows = [] } = content.rights ?? {};
  const users = rows.filter(([key]) => key.startsWith('users/')).length;
  const rights = isEnabled !== undefined && { rights: { isEnabled, users } };
  return { keyspace: DEFAULT_PART.name, ...describe(content), ...rights };
}

function summed(shards: readonly BackedUpShard[]): KeyspaceContent & { readonly bytes: number } {
  const hash = shards.reduce((sum, { contentHash }) => sum + BigInt(`0x${contentHash}`), 0n);
  return {
    revision: Math.max(...shards.map(({ revision }) => revision)),
    compactRevision: Math.max(...shards.map(({ compactRevision }) => compactRevision)),
    records: shards.reduce((sum, { records }) => sum + records, 0),
    contentHash: BigInt.asUintN(64, hash).toString(16).padStart(16, '0'),
    bytes: shards.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}

function describe({ meta, rows }: Pick<SnapshotContent, 'meta' | 'rows'>): KeyspaceContent {
  return {
    revision: meta.currentRevision,
    compactRevision: meta.compactRevision,
    records: rows,
    contentHash: hashText(meta.contentHash),
  };
}
