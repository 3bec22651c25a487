/** Checks a backup, and says what it has. */
import { INITIAL_META } from '@kvorum/core/kv/meta.js';
import { hashText } from '@kvorum/core/kv/state-hash.js';
import { type SnapshotContent, verifySnapshot } from './snapshot-decoder.js';
import { DEFAULT_PART, type KeyspaceSettings, type MissingKeyspace, readParts, settingsOf } from './backup-format.js';

/** What a backup has of one keyspace. */
export interface KeyspaceContent {
  readonly revision: number;
  /** It has no versions older than this; 0 if nothing was ever compacted. */
  readonly compactRevision: number;
  /** Stored versions of keys, including deletions. */
  readonly records: number;
  /** 16 hex digits, as in a node's status. */
  readonly contentHash: string;
}

export interface BackedUpKeyspace extends KeyspaceContent, KeyspaceSettings {
  /** The last log entry that it includes: of two copies, the newer has the higher term, then the higher index. */
  readonly lastTerm: number;
  readonly lastIndex: number;
  /** Its place in the file. */
  readonly offset: number;
  readonly bytes: number;
}

/** The content of a complete and correct backup. Its own figures are those of `default`, and 0 if it lacks that. */
export interface BackupContent extends KeyspaceContent {
  readonly keyspace: 'default';
  readonly keyspaces: readonly BackedUpKeyspace[];
  /** Those that were skipped, because they were not available. */
  readonly missing: readonly MissingKeyspace[];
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
export async function verifyParts(chunks: AsyncIterable<Uint8Array>): Promise<VerifiedBackup> {
  const keyspaces: BackedUpKeyspace[] = [];
  const missing: MissingKeyspace[] = [];
  let ofDefault: SnapshotContent | undefined;
  for await (const part of readParts(chunks)) {
    if ('problem' in part) {
      missing.push(part);
      continue;
    }
    const { name, start } = part;
    const content = await verifySnapshot(part.chunks, part.shard);
    if (name === DEFAULT_PART.name) ofDefault = content;
    const { appliedTerm: lastTerm, appliedIndex: lastIndex } = content.meta;
    keyspaces.push({
      ...settingsOf(part),
      ...describe(content),
      lastTerm,
      lastIndex,
      offset: start,
      bytes: part.end() - start,
    });
  }
  const figures = describe(ofDefault ?? { meta: { ...INITIAL_META, currentRevision: 0 }, rows: 0 });
  return { content: { keyspace: DEFAULT_PART.name, ...figures, keyspaces, missing }, ofDefault };
}

function describe({ meta, rows }: Pick<SnapshotContent, 'meta' | 'rows'>): KeyspaceContent {
  return {
    revision: meta.currentRevision,
    compactRevision: meta.compactRevision,
    records: rows,
    contentHash: hashText(meta.contentHash),
  };
}
