/**
 * The hash of a shard's history as etcd computes it, to compare a copy in etcd: CRC-32C over the text `key`, then over
 * the revision and the KeyValue of each record. Replicas compare another hash, which is always up to date.
 */
import { Buffer } from 'node:buffer';
import { cloneBytes, EMPTY_BYTES } from '@kvorum/core/base/bytes.js';
import { varintBytes, writeVarint } from '@kvorum/core/base/varint.js';
import { CompactedError, FutureRevisionError } from '@kvorum/core/kv/errors.js';
import type { HistoryRecord } from '@kvorum/core/kv/history.js';
import type { Pin } from '@kvorum/core/kv/read-types.js';
import type { Revision } from '@kvorum/core/kv/revision.js';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import { keyAfter } from '@kvorum/protocol';
import { defineOperation } from '../operation.js';
import type { Sliced } from '../read-scheduler.js';
import { checkRevision } from '../request-checks.js';

export interface RecordsHash {
  readonly hash: number;
  /** The last revision in the hash. */
  readonly hashRevision: number;
  readonly compactRevision: number;
  readonly revision: number;
}

/** Of this node's copy, up to `revision`; default: the newest. */
export const hashRecords = defineOperation<{ readonly revision?: number | undefined }, RecordsHash>({
  name: 'hashRecords',
  access: 'read',
  needs: 'backup',
  acceptsOldData: () => true,
  ranges: () => [{ access: 'read', start: EMPTY_BYTES, end: undefined }],
  check: ({ revision }) => (revision === undefined ? undefined : checkRevision(revision, 'revision')),
  async run({ reader }, request) {
    reader.requireServing();
    const machine = reader.machine();
    const { currentRevision: revision, compactRevision } = machine;
    const hashRevision = request.revision ?? revision;
    const pins: Pin[] = [machine.keepHistory()];
    try {
      reader.now(() => {
        if (hashRevision > revision) throw new FutureRevisionError(hashRevision, revision);
        if (hashRevision < compactRevision) throw new CompactedError(hashRevision, compactRevision);
        pins.push(machine.pin(hashRevision));
      });
      const hash = await reader.inSlices(machine, hashOf(machine, compactRevision, hashRevision));
      return { hash, hashRevision, compactRevision, revision };
    } finally {
      for (const pin of pins) pin.release();
    }
  },
});

const SLICE = { recordsMax: 500, bytesMax: 256 * 1024, withCompacted: true };

/** Compacted records are removed at any time, so they count by what they are, not by whether they are still there. */
function* hashOf(machine: StateMachine, compactRevision: number, revision: number): Sliced<number> {
  const crc = new RecordCrc();
  const liveAt = (yield* hasKeys(machine, revision)) ? revision : compactRevision;
  const end = { main: revision + 1, sub: 0 };
  const compactedEnd = { main: compactRevision + 1, sub: 0 };
  for (let from: Revision = { main: 1, sub: 0 }; from.main < compactedEnd.main; yield 0) {
    const puts: (Revision & { readonly key: Uint8Array })[] = [];
    from = machine.history({ ...SLICE, from, until: compactedEnd }, ({ main, sub, key, isTombstone }) => {
      if (!isTombstone) puts.push({ main, sub, key: cloneBytes(key) });
      return true;
    });
    for (const put of puts) {
      const [live] = machine.range(
        { start: put.key, end: keyAfter(put.key) },
        { revision: liveAt, keysOnly: true },
      ).rows;
      const row = live?.modRevision === put.main ? machine.get(put.key, liveAt) : undefined;
      if (row !== undefined) crc.addRecord(put, false, row.keyValue);
    }
  }
  const add = (record: HistoryRecord): boolean => {
    crc.addRecord(record, record.isTombstone, record.isTombstone ? onlyKey(record.key) : record.row.keyValue);
    return true;
  };
  for (let from: Revision = compactedEnd; from.main < end.main; yield 0)
    from = machine.history({ ...SLICE, from, until: end }, add);
  return crc.value;
}

function* hasKeys(machine: StateMachine, revision: number): Sliced<boolean> {
  for (let start: Uint8Array | undefined = EMPTY_BYTES; start !== undefined; yield 0) {
    const { rows, nextKey } = machine.range({ start, end: undefined }, { revision, keysOnly: true, rowsMax: 1 });
    if (rows.length > 0) return true;
    start = nextKey;
  }
  return false;
}

/** etcd stores a tombstone as a KeyValue that has only the key. */
function onlyKey(key: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(1 + varintBytes(key.length) + key.length);
  bytes[0] = 0x0a;
  bytes.set(key, writeVarint(bytes, 1, key.length));
  return bytes;
}

const crcTable = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f6_3b78 : 0);
  return crc;
});

class RecordCrc {
  #crc = ~0;
  /** main u64, `_`, sub u64, both big-endian, and `t` for a tombstone. */
  readonly #revision = Buffer.from(`${'\0'.repeat(8)}_${'\0'.repeat(8)}t`);

  constructor() {
    this.#add(Buffer.from('key'), 3);
  }

  get value(): number {
    return ~this.#crc >>> 0;
  }

  addRecord({ main, sub }: Revision, isTombstone: boolean, keyValue: Uint8Array): void {
    this.#revision.writeBigUInt64BE(BigInt(main), 0);
    this.#revision.writeUInt32BE(sub, 13);
    this.#add(this.#revision, isTombstone ? 18 : 17);
    this.#add(keyValue, keyValue.length);
  }

  #add(bytes: Uint8Array, length: number): void {
    let crc = this.#crc;
    for (let at = 0; at < length; at += 1) crc = (crc >>> 8) ^ (crcTable[(crc ^ (bytes[at] ?? 0)) & 0xff] ?? 0);
    this.#crc = crc;
  }
}
