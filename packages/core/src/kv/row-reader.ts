/** Converts records to rows. */
import { EMPTY_BYTES } from '../base/bytes.js';
import { CorruptError } from './errors.js';
import { KeyValueReader } from './key-value.js';
import type { Row, ScannedRow } from './read-types.js';
import { RECORD_HEADER_BYTES, recordDeadline } from './record.js';

/** It keeps the memory around its last record, so all shards share one. */
export const lastKeyValue = new KeyValueReader();

/** Creates rows whose bytes are views of their records. */
export class RowReader {
  /**
   * The row of a record. With `knownKey` it has that key and an empty `keyValue`, which saves two views.
   * @throws CorruptError
   */
  read(record: Uint8Array, knownKey?: Uint8Array): Row {
    const fields = readFields(lastKeyValue, record);
    return {
      keyValue: knownKey === undefined ? record.subarray(RECORD_HEADER_BYTES) : EMPTY_BYTES,
      key: knownKey ?? record.subarray(fields.keyStart, fields.keyEnd),
      value: record.subarray(fields.valueStart, fields.valueEnd),
      createRevision: fields.createRevision,
      modRevision: fields.modRevision,
      version: fields.version,
      lease: leaseOf(fields.leaseLow, fields.leaseHigh),
      deadlineMs: recordDeadline(record),
    };
  }
}

/** One row after the other. Most readers of many rows need only one of their three views, which are costly. */
export class ReusedRow implements ScannedRow {
  keyValue = EMPTY_BYTES;
  size = 0;
  createRevision = 0;
  modRevision = 0;
  version = 0;
  lease = 0n;
  deadlineMs = 0;
  readonly #fields = new KeyValueReader();

  get key(): Uint8Array {
    const { keyBytes, keyStart, keyEnd } = this.#fields;
    return keyBytes.subarray(keyStart, keyEnd);
  }

  get value(): Uint8Array {
    const { keyBytes, valueStart, valueEnd } = this.#fields;
    return keyBytes.subarray(valueStart, valueEnd);
  }

  /** Becomes the row of this record. @throws CorruptError */
  read(record: Uint8Array): this {
    const fields = readFields(this.#fields, record);
    this.keyValue = record.subarray(RECORD_HEADER_BYTES);
    this.size = fields.keyEnd - fields.keyStart + fields.valueEnd - fields.valueStart;
    this.createRevision = fields.createRevision;
    this.modRevision = fields.modRevision;
    this.version = fields.version;
    this.lease = leaseOf(fields.leaseLow, fields.leaseHigh);
    this.deadlineMs = recordDeadline(record);
    return this;
  }
}

function readFields(fields: KeyValueReader, record: Uint8Array): KeyValueReader {
  if (fields.read(record, RECORD_HEADER_BYTES, record.length)) return fields;
  throw new CorruptError('a record has no valid KeyValue');
}

/** A lease id from its halves; 0n for none. */
export function leaseOf(low: number, high: number): bigint {
  return (low | high) === 0 ? 0n : (BigInt(high) << 32n) | BigInt(low);
}
