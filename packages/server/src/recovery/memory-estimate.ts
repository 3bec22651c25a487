/** Estimates the memory for the keys of a backup, by the table in docs/memory.md, without holding the keys. Pure. */
import { keyMemory } from '@kvorum/core/kv/key-memory.js';
import { KeyValueReader } from '@kvorum/core/kv/key-value.js';
import { RECORD_HEADER_BYTES, recordDeadline, RecordLinks } from '@kvorum/core/kv/record.js';
import { isSideRow } from '@kvorum/core/kv/side-row.js';
import { planMemory } from '../shard/memory-plan.js';
import { memoryLevels } from '../shard/node-budget.js';

/** A session counts more, and a lease less. */
const SIDE_ROW_BYTES = 256;
const STEP_BYTES = 64 * 2 ** 20;

export class MemoryEstimate {
  keyBytes = 0;
  readonly #fields = new KeyValueReader();
  readonly #links = new RecordLinks();

  /** Counts each key at its oldest stored record. So a deleted key counts as if it still had its lease or ttl. */
  readonly add = (record: Uint8Array, compactRevision: number): void => {
    const fields = this.#fields;
    if (isSideRow(record)) this.keyBytes += SIDE_ROW_BYTES;
    else if (fields.read(record, RECORD_HEADER_BYTES, record.length)) {
      this.#links.read(record, 0);
      const isNew = fields.version === 1 && this.#links.previousMain <= compactRevision;
      if (!isNew && fields.modRevision > compactRevision) return;
      const hasLease = (fields.leaseLow | fields.leaseHigh) !== 0;
      this.keyBytes += keyMemory(fields.keyEnd - fields.keyStart, recordDeadline(record) !== 0, hasLease);
    }
  };

  /** The `memoryBytes` with which one node holds all these keys without a warning. */
  get nodeBytes(): number {
    let memoryBytes = 4 * STEP_BYTES;
    while (memoryLevels.near * planMemory({}, { memoryBytes, storage: 'disk' }).data < this.keyBytes)
      memoryBytes += STEP_BYTES;
    return memoryBytes;
  }
}
