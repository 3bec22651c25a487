/** The slot that a stored row of a sharded keyspace belongs to. */
import { readU32 } from '@kvorum/core/base/bytes.js';
import { CorruptError } from '@kvorum/core/kv/errors.js';
import { KeyValueReader } from '@kvorum/core/kv/key-value.js';
import { RECORD_HEADER_BYTES } from '@kvorum/core/kv/record.js';
import { LEASE_ROWS_START, SIDE_ROW_HEADER_BYTES, SIDE_ROW_MAIN } from '@kvorum/core/kv/side-row.js';
import { slotOf, slotOfLease } from '@kvorum/protocol';

const fields = new KeyValueReader();

/** Undefined for a session, which belongs to all slots. @throws CorruptError */
export function slotOfRow(main: number, sub: number, row: Uint8Array): number | undefined {
  if (main === SIDE_ROW_MAIN)
    return sub < LEASE_ROWS_START ? undefined : slotOfLease(BigInt(readU32(row, SIDE_ROW_HEADER_BYTES)));
  if (!fields.read(row, RECORD_HEADER_BYTES, row.length)) throw new CorruptError(`record ${main}.${sub} is malformed`);
  return slotOf(row.subarray(fields.keyStart, fields.keyEnd));
}
