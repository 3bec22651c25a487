/**
 * Reads a snapshot stream into a staging store, or only verifies it (a backup, offline). Every byte is checked: chunk
 * checksums and their chain, order of the rows, their count, and the content hash against trailer and meta row. An
 * invalid stream is refused with a typed error, never taken as empty: the staging store gets its real meta row in the
 * last commit, after all checks.
 */
import { isSafeU64, readU32, readU64 } from '@kvorum/core/base/bytes.js';
import { FEATURE_LEVEL_MAX } from '@kvorum/core/kv/feature-level.js';
import { decodeMeta, type ShardMeta } from '@kvorum/core/kv/meta.js';
import { addStored, type OnDamagedValue } from '@kvorum/core/kv/record-checksums.js';
import { REVISION_KEY_BYTES, revisionKeyMain, revisionKeySub } from '@kvorum/core/kv/revision.js';
import { ContentHash } from '@kvorum/core/kv/state-hash.js';
import type { Failpoints } from '../../env/failpoints.js';
import { type BackupDetails, decodeBackupDetails } from './backup-details.js';
import { decodeStoredRights, type StoredRights } from './backup-rights.js';
import { RECORD_BYTES_MAX } from '../gathered-batch.js';
import type { RevisionStore, StorePut } from '../revision-store.js';
import {
  BACKUP_FORMAT,
  QUOTAS_FORMAT,
  ROW_HEADER_BYTES,
  SECTION,
  type Section,
  SectionReader,
  SNAPSHOT_FORMAT,
  SNAPSHOT_MAGIC,
  SnapshotError,
  TRAILER_BYTES,
} from './snapshot-format.js';

/** Approximate maximum of one commit into the staging store, in rows and bytes. */
const COMMIT_ROWS = 5_000;
const COMMIT_BYTES = 2 * 1024 * 1024;
/**
 * Approximate minimum. Large commits keep the disk from the logs of this and other nodes on it. With this value, the
 * p99 of puts during a snapshot rises by a factor of 1.6 to 1.8; with commits of 2 MB it was 2.3, and sending at half
 * the rate did not help.
 */
const COMMIT_BYTES_MIN = 128 * 1024;

/** Meta row of a staging store with an incomplete snapshot; no format can read it. */
const UNFINISHED_META = Uint8Array.of(0);

/** The content of a complete and correct stream. */
export interface SnapshotContent {
  readonly meta: ShardMeta;
  readonly rows: number;
  /** Undefined in format 1. */
  readonly details: BackupDetails | undefined;
  /** Only in a backup, if its cluster has users or rights. Rows are only in that of `default`. */
  readonly rights?: StoredRights;
}

/**
 * Writes the stream's rows and meta into `target`, an empty store, with limited memory. When it resolves, everything is
 * durable in the target, which can be activated; if it rejects (SnapshotError, StoreError, or errors of `chunks`), drop
 * the target.
 */
export async function installSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  shard: number,
  target: Pick<RevisionStore, 'commit'>,
  failpoints?: Failpoints,
  onDamagedValue?: OnDamagedValue,
): Promise<SnapshotContent> {
  const decoder = new SnapshotDecoder(shard, onDamagedValue);
  const commit = async (puts: readonly StorePut[], meta: Uint8Array): Promise<void> => {
    failpoints?.hit('snapshotBeforeCommit');
    await target.commit({ puts, deletes: [], meta });
    failpoints?.hit('snapshotAfterCommit');
  };
  // As in the log, rows that arrive during a commit form the next one: small ones on a fast disk, few on a slow one.
  let last = Promise.resolve();
  let isCommitting = false;
  const begin = (): void => {
    isCommitting = true;
    last = commit(decoder.takeRows(), UNFINISHED_META).finally(() => (isCommitting = false));
    // The failure is handled where it is awaited.
    last.catch(() => undefined);
  };
  try {
    for await (const chunk of chunks) {
      decoder.push(chunk);
      // Also if the last commit has ended, because it may have failed.
      if (decoder.isBatchFull || !isCommitting) await last;
      if (!isCommitting && decoder.gatheredBytes >= COMMIT_BYTES_MIN) begin();
    }
  } finally {
    await last;
  }
  const { content, metaBytes } = decoder.finish();
  await commit(decoder.takeRows(), metaBytes);
  return content;
}

/** Gets each stored row, before the whole stream is verified. */
export type OnRecord = (record: Uint8Array, compactRevision: number) => void;

/** Checks a stream without storing it. Rejects like {@link installSnapshot}. */
export async function verifySnapshot(
  chunks: AsyncIterable<Uint8Array>,
  shard: number,
  onRecord?: OnRecord,
): Promise<SnapshotContent> {
  const decoder = new SnapshotDecoder(shard);
  for await (const chunk of chunks) {
    decoder.push(chunk);
    for (const { record } of decoder.takeRows()) onRecord?.(record, decoder.compactRevision);
  }
  return decoder.finish().content;
}

/** Checks pieces of a stream as they arrive, and collects their rows. */
export class SnapshotDecoder {
  readonly #shard: number;
  readonly #onDamagedValue: OnDamagedValue | undefined;
  readonly #sections = new SectionReader();
  readonly #hash = new ContentHash({ low: 0, high: 0 });
  #meta: ShardMeta | undefined;
  #metaBytes = UNFINISHED_META;
  #details: BackupDetails | undefined;
  readonly #rights: Uint8Array[] = [];
  #rightsBytes = 0;
  /** Bytes of an incomplete row. */
  #rest: Uint8Array = new Uint8Array(0);
  #gathered: StorePut[] = [];
  #gatheredBytes = 0;
  #rows = 0;
  #lastMain = -1;
  #lastSub = 0;
  #isEnded = false;

  constructor(shard: number, onDamagedValue?: OnDamagedValue) {
    this.#onDamagedValue = onDamagedValue;
    this.#shard = shard;
  }

  /** Known before the first row. */
  get header(): { readonly meta: ShardMeta | undefined; readonly details: BackupDetails | undefined } {
    return { meta: this.#meta, details: this.#details };
  }

  get compactRevision(): number {
    return this.#meta?.compactRevision ?? 0;
  }

  get gatheredBytes(): number {
    return this.#gatheredBytes;
  }

  get isBatchFull(): boolean {
    return this.#gathered.length >= COMMIT_ROWS || this.#gatheredBytes >= COMMIT_BYTES;
  }

  push(piece: Uint8Array): void {
    this.#sections.push(piece, (section) => this.#take(section));
  }

  takeRows(): readonly StorePut[] {
    const gathered = this.#gathered;
    this.#gathered = [];
    this.#gatheredBytes = 0;
    return gathered;
  }

  finish(): { content: SnapshotContent; metaBytes: Uint8Array } {
    if (!this.#isEnded || this.#meta === undefined || !this.#sections.isBetweenSections) {
      throw new SnapshotError('SNAPSHOT_INCOMPLETE', 'the end is missing');
    }
    const rights = this.#rightsBytes > 0 && { rights: decodeStoredRights(Buffer.concat(this.#rights)) };
    return {
      content: { meta: this.#meta, rows: this.#rows, details: this.#details, ...rights },
      metaBytes: this.#metaBytes,
    };
  }

  #take({ type, payload }: Section): void {
    if (this.#isEnded) throw damaged('there is data after the end');
    if ((this.#meta === undefined) !== (type === SECTION.header)) throw damaged('the header is missing');
    if (type === SECTION.header) return this.#takeHeader(payload);
    const rightsLeft = (this.#details?.rightsBytes ?? 0) - this.#rightsBytes;
    if (type === SECTION.rights && payload.length > 0 && payload.length <= rightsLeft) {
      this.#rights.push(payload);
      this.#rightsBytes += payload.length;
      return;
    }
    if (type === SECTION.rights || rightsLeft > 0) throw damaged('the users and rights have the wrong length');
    if (type === SECTION.rows) return this.#takeRows(payload);
    if (type === SECTION.trailer) return this.#takeTrailer(payload);
    throw damaged(`section of unknown type ${type}`);
  }

  #takeHeader(payload: Uint8Array): void {
    if (payload.length < 8) throw damaged('the header is too short');
    const format = readU32(payload, 0);
    if (format === QUOTAS_FORMAT) throw damaged('a list of keyspaces is in the place of data');
    if (format !== SNAPSHOT_FORMAT && format !== BACKUP_FORMAT) {
      const what = `the data has format ${format}; this version of kvorum reads up to format ${QUOTAS_FORMAT}`;
      throw new SnapshotError('SNAPSHOT_NEWER_FORMAT', what);
    }
    const shard = readU32(payload, 4);
    if (shard !== this.#shard) {
      throw new SnapshotError(
        'SNAPSHOT_OTHER_SHARD',
        `the snapshot has the data of shard ${shard}, but shard ${this.#shard} was expected`,
      );
    }
    this.#metaBytes = payload.slice(format === BACKUP_FORMAT ? this.#takeDetails(payload) : 8);
    try {
      this.#meta = decodeMeta(this.#metaBytes);
    } catch (error) {
      throw new SnapshotError('SNAPSHOT_DAMAGED', 'invalid header', error);
    }
    const wrapped = format === SNAPSHOT_FORMAT ? wrappedHeader(this.#meta) : undefined;
    if (wrapped !== undefined) {
      if (wrapped.length < 4 || readU32(wrapped, 0) === SNAPSHOT_FORMAT) throw damaged('invalid header');
      return this.#takeHeader(wrapped);
    }
    const { featureLevel } = this.#meta;
    if (featureLevel > FEATURE_LEVEL_MAX) {
      const what = `the data was written by a newer version of kvorum (feature level ${featureLevel}; this version reads up to ${FEATURE_LEVEL_MAX})`;
      throw new SnapshotError('SNAPSHOT_NEWER_FORMAT', what);
    }
  }

  /** Returns where the meta row begins. */
  #takeDetails(header: Uint8Array): number {
    if (header.length < 12 || readU32(header, 8) > header.length - 12) throw damaged('the header is too short');
    const end = 12 + readU32(header, 8);
    this.#details = decodeBackupDetails(header.subarray(12, end));
    return end;
  }

  #takeRows(payload: Uint8Array): void {
    const bytes = this.#rest.length === 0 ? payload : concat(this.#rest, payload);
    let at = 0;
    while (bytes.length - at >= ROW_HEADER_BYTES) {
      const length = readU32(bytes, at + REVISION_KEY_BYTES);
      if (length === 0 || length > RECORD_BYTES_MAX) throw damaged('invalid record length');
      if (bytes.length - at < ROW_HEADER_BYTES + length) break;
      this.#takeRow(bytes.subarray(at, at + ROW_HEADER_BYTES + length));
      at += ROW_HEADER_BYTES + length;
    }
    this.#rest = bytes.slice(at);
  }

  #takeRow(row: Uint8Array): void {
    const main = revisionKeyMain(row);
    const sub = revisionKeySub(row);
    const isNext = main > this.#lastMain || (main === this.#lastMain && sub > this.#lastSub);
    if (!isNext || !Number.isSafeInteger(main)) throw damaged('records are not in order');
    this.#lastMain = main;
    this.#lastSub = sub;
    this.#rows += 1;
    const record = row.subarray(ROW_HEADER_BYTES);
    addStored(this.#hash, main, sub, record, this.#onDamagedValue);
    this.#gathered.push({ key: row.subarray(0, REVISION_KEY_BYTES), record });
    this.#gatheredBytes += row.length;
  }

  #takeTrailer(payload: Uint8Array): void {
    if (payload.length !== TRAILER_BYTES || this.#rest.length > 0) throw damaged('invalid end');
    if (!isSafeU64(payload, 0) || readU64(payload, 0) !== this.#rows) throw damaged('wrong number of records');
    const { low, high } = this.#hash.value;
    const isAsSent = readU32(payload, 8) === low && readU32(payload, 12) === high;
    const isAsMeta = this.#meta?.contentHash.low === low && this.#meta.contentHash.high === high;
    if (!isAsSent || !isAsMeta) throw damaged('wrong content hash');
    this.#isEnded = true;
  }
}

function damaged(reason: string): SnapshotError {
  return new SnapshotError('SNAPSHOT_DAMAGED', reason);
}

function concat(first: Uint8Array, second: Uint8Array): Uint8Array {
  const both = new Uint8Array(first.length + second.length);
  both.set(first);
  both.set(second, first.length);
  return both;
}

/**
 * Up to 0.6.0, a backup had format 1 unless format 2 was asked for. The header of format 2 is then in the ConfState of
 * its meta row. Undefined for other rows.
 */
function wrappedHeader({ confState }: ShardMeta): Uint8Array | undefined {
  const isWrapped = SNAPSHOT_MAGIC.every((byte, at) => confState[at] === byte);
  return isWrapped ? confState.subarray(SNAPSHOT_MAGIC.length) : undefined;
}
