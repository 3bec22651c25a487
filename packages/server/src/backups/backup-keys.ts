/** Reads the versions of some keys from a backup, without a store. */
import { KeyValueReader } from '@kvorum/core/kv/key-value.js';
import { keyTimeOf } from '@kvorum/core/kv/meta.js';
import { isTombstone, RECORD_HEADER_BYTES, recordDeadline } from '@kvorum/core/kv/record.js';
import { isSideRow } from '@kvorum/core/kv/side-row.js';
import { slotOf } from '@kvorum/protocol';
import type { BackupPart } from '../storage/snapshots/backup-format.js';
import { SnapshotDecoder } from '../storage/snapshots/snapshot-decoder.js';
import { SnapshotError } from '../storage/snapshots/snapshot-format.js';

export interface KeyVersion {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly state: 'stored' | 'leased' | 'deleted';
  /** In ms since 1970. */
  readonly expiresAtMs: number | undefined;
}

/**
 * The versions of the keys with a prefix, oldest first, in batches. Only at its end is the part verified. `onSaved` then gets
 * the time of its last log entry. Format 1 has none, so its ttls go on from `nowMs`, as after a restore.
 */
export async function* versionsIn(
  { chunks, shard, slots: [first, end], isSharded }: BackupPart,
  prefix: Buffer,
  nowMs: number,
  onSaved: (wallMs: number | undefined) => void,
): AsyncGenerator<readonly KeyVersion[]> {
  const decoder = new SnapshotDecoder(shard);
  const fields = new KeyValueReader();
  for await (const chunk of chunks) {
    decoder.push(chunk);
    const { meta, details } = decoder.header;
    if (meta === undefined) continue;
    const versions: KeyVersion[] = [];
    for (const { record } of decoder.takeRows()) {
      if (isSideRow(record)) continue;
      if (!fields.read(record, RECORD_HEADER_BYTES, record.length))
        throw new SnapshotError('SNAPSHOT_DAMAGED', 'a record is malformed');
      const { keyStart, keyEnd, valueStart, valueEnd, leaseLow, leaseHigh } = fields;
      if (prefix.compare(record, keyStart, Math.min(keyEnd, keyStart + prefix.length)) !== 0) continue;
      const key = Buffer.from(record.subarray(keyStart, keyEnd));
      // During a split, a part can be the data of the parent.
      if (isSharded === true && (slotOf(key) < first || slotOf(key) >= end)) continue;
      const deadline = recordDeadline(record);
      versions.push({
        key,
        value: Buffer.from(record.subarray(valueStart, valueEnd)),
        state: isTombstone(record) ? 'deleted' : (leaseLow | leaseHigh) === 0 ? 'stored' : 'leased',
        expiresAtMs: deadline === 0 ? undefined : (details?.wallClockMs ?? nowMs) + deadline - keyTimeOf(meta),
      });
    }
    if (versions.length > 0) yield versions;
  }
  onSaved(decoder.finish().content.details?.wallClockMs);
}
