import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCompact, encodeExpire, encodeIncrement, encodePut, encodeSetFeatureLevel } from './command.js';
import { buildBatch } from './entry-codec.js';
import { CorruptError, DamagedValueError } from './errors.js';
import { keyValueBytes, KeyValueReader, KeyValueSource, writeKeyValue } from './key-value.js';
import { addChecksums, hasChecksums, verifyContent, verifyOutline, writeChecksums } from './record-checksums.js';
import { isRecordHeader, RECORD_FORMAT, RECORD_HEADER_BYTES, SIDE_ROW_FORMAT } from './record.js';
import { Mixer } from './state-hash.js';
import type { StateMachine } from './state-machine.js';
import { MemoryStore } from './testing/memory-store.js';
import { encodeTransaction } from './transaction-codec.js';

const key = Buffer.from('counter');
const other = Buffer.from('other');
const value = Buffer.from('1000');

function apply(machine: StateMachine, ...commands: Uint8Array[]): void {
  machine.apply(buildBatch({ shardTimeMs: 1, wallClockMs: 0 }, commands), machine.appliedIndex + 1, 1);
}

/** `record` is that of `key`, at revision 2. The machine reads it from the store. */
function stored(level = 5) {
  const store = new MemoryStore();
  const writer = store.open();
  apply(writer, encodeSetFeatureLevel(level), encodePut(key, value, { ttlMs: 10 }), encodePut(other, value));
  store.commit(writer.takeFlushBatch());
  const [record = assert.fail()] = store.records.values();
  return { store, record, machine: store.open() };
}

function damaged() {
  const shard = stored();
  shard.record.fill(0x39, -1);
  return shard;
}

test('records have checksums from level 5 on, and the same content hash', () => {
  const [before, after] = [stored(4), stored(5)];
  assert.deepEqual([hasChecksums(before.record), hasChecksums(after.record)], [false, true]);
  assert.deepEqual(after.machine.contentHash, before.machine.contentHash);
});

test('checksums that are added later equal those of a new record, and hide no damage', () => {
  const { record } = stored(4);
  for (const row of [damaged().record, record.slice(0, -1), record.with(0, SIDE_ROW_FORMAT)]) {
    const copy = row.slice();
    addChecksums(2, 0, copy);
    assert.deepEqual(copy, row);
  }
  addChecksums(2, 0, record);
  assert.deepEqual(record, stored(5).record);
});

test('the outline leaves out the bytes that a reader takes for the value, with a lease of any length', () => {
  for (const valueBytes of [0, 1, 127, 128]) {
    for (let leaseBits = 0n; leaseBits <= 64n; leaseBits += 1n) {
      const lease = (1n << leaseBits) - 1n;
      const source = Object.assign(new KeyValueSource(), { modRevision: 2 });
      source.setKey(key, 0, key.length);
      source.setValue(Buffer.alloc(200, 7), 3, 3 + valueBytes);
      source.setLease(Number(lease & 0xffff_ffffn), Number(lease >> 32n));
      const bytes = Buffer.alloc(RECORD_HEADER_BYTES + keyValueBytes(source)).fill(RECORD_FORMAT, 0, 1);
      const end = writeKeyValue(bytes, RECORD_HEADER_BYTES, source);
      writeChecksums(0, { low: 1, high: 2 }, { bytes, start: 0, end }, source);
      const [fields, mixer] = [new KeyValueReader(), new Mixer()];
      assert.ok(fields.read(bytes, RECORD_HEADER_BYTES, end));
      mixer.bytes(bytes, 4, fields.valueStart);
      mixer.bytes(bytes, fields.valueEnd, end);
      mixer.finish();
      assert.equal(bytes.readUInt16LE(2), mixer.low >>> 16, `${valueBytes} bytes, lease ${lease}`);
      verifyOutline(2, 0, bytes);
    }
  }
});

test('each changed bit is found, and only those of the value leave the outline intact', () => {
  const { record } = stored();
  for (let bit = 0; bit < record.length * 8; bit += 1) {
    const at = bit >> 3;
    const changed = record.with(at, (record[at] ?? 0) ^ (1 << (bit & 7)));
    const isValue = at >= record.length - value.length;
    if (isValue) verifyOutline(2, 0, changed);
    else if (isRecordHeader(changed)) assert.throws(() => verifyOutline(2, 0, changed), CorruptError, `bit ${bit}`);
    if (at <= 1 || at >= 32) assert.throws(() => verifyContent(2, 0, changed), DamagedValueError, `bit ${bit}`);
  }
  assert.throws(() => verifyContent(3, 0, record), DamagedValueError, 'a record in the wrong place');
});

test('no read and no command uses a damaged value, and other keys stay readable', () => {
  const compare = { key, rangeEnd: undefined, target: 'value', result: 'equal', operand: value } as const;
  const uses: readonly ((machine: StateMachine) => unknown)[] = [
    (machine) => machine.get(key),
    (machine) => machine.range({ start: key, end: undefined }),
    (machine) => machine.history({ from: { main: 2, sub: 0 } }, ({ row }) => row.version > 0),
    (machine) => machine.previousRow({ main: 2, sub: 0 }),
    (machine) => apply(machine, encodeIncrement(key, { by: 1 })),
    (machine) => apply(machine, encodeExpire(key, 5_000)),
    (machine) => apply(machine, encodeTransaction({ compares: [compare], success: [], failure: [] })),
  ];
  for (const use of uses) {
    const { machine } = damaged();
    assert.throws(() => use(machine), DamagedValueError, String(use));
    assert.deepEqual([machine.appliedIndex, machine.currentRevision, machine.get(other)?.version], [1, 3, 1]);
  }
});

test('a store with a damaged value opens only on request; a put and a compaction make it sound', () => {
  const { store } = damaged();
  assert.throws(() => store.open(), CorruptError);
  const found: number[] = [];
  const machine = store.open({ onDamagedValue: ({ main }) => void found.push(main) });
  assert.deepEqual(found, [2]);
  assert.equal(machine.due({ shardMs: 99, keyMs: 99 }, 9).keys.length, 1);
  apply(machine, encodePut(key, value));
  assert.throws(() => machine.get(key, 3), DamagedValueError);
  apply(machine, encodeCompact(4));
  machine.compactSlice();
  store.commit(machine.takeFlushBatch());
  assert.equal(store.open().get(key)?.modRevision, 4);
});
