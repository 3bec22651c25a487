import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { readU32, writeU32 } from '@kvorum/core/base/bytes.js';
import { decodeMeta, encodeMeta, INITIAL_META } from '@kvorum/core/kv/meta.js';
import { ContentHash } from '@kvorum/core/kv/state-hash.js';
import { optionTable } from '../../options/option-table.js';
import { MemoryRevisionStore } from '../stores/memory-revision-store.js';
import type { RevisionStore, StorePut } from '../revision-store.js';
import { installSnapshot, verifySnapshot } from './snapshot-decoder.js';
import { snapshotSendMsMax } from './send-limit.js';
import { encodeSnapshot } from './snapshot-encoder.js';
import {
  sealSection,
  SECTION_HEADER_BYTES,
  SectionReader,
  SNAPSHOT_CHUNK_BYTES_MAX,
  SNAPSHOT_MAGIC,
  SnapshotError,
  type SnapshotErrorCode,
} from './snapshot-format.js';
import { putOf, revisionsOf } from '../testing/revision-store-suite.js';

const clock = { nowMs: () => 0, defer: (run: () => void) => setImmediate(run) };

/** A store with these rows and a meta row with their content hash. */
async function storeOf(puts: readonly StorePut[], changes: { low?: number } = {}): Promise<RevisionStore> {
  const store = new MemoryRevisionStore('source');
  await store.commit({ puts, deletes: [], meta: Uint8Array.of(1) });
  const hash = new ContentHash({ low: 0, high: 0 });
  store.scan(0, 0, (main, sub, record) => {
    hash.add(main, sub, record, 0, record.length);
    return true;
  });
  const meta = {
    ...INITIAL_META,
    appliedIndex: 9,
    appliedTerm: 2,
    currentRevision: 77,
    contentHash: { ...hash.value, ...changes },
  };
  await store.commit({ puts: [], deletes: [], meta: encodeMeta(meta) });
  return store;
}

async function encode(store: RevisionStore, chunkBytes = 256 * 1024): Promise<Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of encodeSnapshot(clock, store.openSnapshot(), 1, { chunkBytes })) chunks.push(chunk);
  return chunks;
}

async function* stream(...chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}

const isRefused =
  (...codes: SnapshotErrorCode[]) =>
  (error: unknown) =>
    error instanceof SnapshotError && codes.includes(error.code);

const joined = (chunks: readonly Uint8Array[]) => new Uint8Array(Buffer.concat(chunks));

const smallPuts = [putOf(2), putOf(2, 1), putOf(7, 0, 33), putOf(2 ** 33, 3, 40)];

test('an installed snapshot has the rows and the meta of its source, in whatever pieces it arrives', async () => {
  const source = await storeOf(smallPuts);
  const whole = joined(await encode(source, 50));
  for (const size of [1, 7, 50, 1_000]) {
    const pieces = Array.from({ length: Math.ceil(whole.length / size) }, (_, at) =>
      whole.slice(at * size, (at + 1) * size),
    );
    const target = new MemoryRevisionStore('target');
    const content = await installSnapshot(stream(...pieces), 1, target);
    assert.deepEqual([content.rows, content.meta.currentRevision], [4, 77]);
    assert.deepEqual(revisionsOf(target), revisionsOf(source));
    assert.deepEqual(target.readMeta(), source.readMeta());
  }
});

test('large records and many rows: no chunk above 256 KiB, limited commits, and loop turns between chunks', async () => {
  const puts = [
    ...Array.from({ length: 12_000 }, (_, at) => putOf(at + 1)),
    putOf(20_000, 0, 1_572_864),
    putOf(20_001),
  ];
  const source = await storeOf(puts);
  const chunks = await encode(source);
  assert.ok(chunks.every((chunk) => chunk.length <= 256 * 1024 + 2 * SECTION_HEADER_BYTES));
  const target = new MemoryRevisionStore('target');
  const commits: number[] = [];
  const counting: RevisionStore = Object.create(target, {
    commit: {
      value: (batch: { puts: StorePut[] } & Parameters<RevisionStore['commit']>[0]) => {
        commits.push(batch.puts.length);
        return target.commit(batch);
      },
    },
  });
  await installSnapshot(stream(...chunks), 1, counting);
  assert.ok(Math.max(...commits) < 5_000 + (256 * 1024) / 36, String(commits));
  assert.deepEqual(target.get(20_000, 0)?.slice(), putOf(20_000, 0, 1_572_864).record);
  assert.equal(revisionsOf(target).length, puts.length);
});

test('a commit that fails ends the installation, even if the next one would succeed', async () => {
  const source = await storeOf(Array.from({ length: 10 }, (_, at) => putOf(at + 1, 0, 100_000)));
  const refusal = new Error('no room');
  let commits = 0;
  const commit = () => (++commits === 1 ? Promise.reject(refusal) : Promise.resolve());
  await assert.rejects(installSnapshot(stream(...(await encode(source, 10_000))), 1, { commit }), refusal);
  assert.equal(commits, 1);
});

test('an empty store with a meta row is a snapshot; an empty stream is not', async () => {
  const target = new MemoryRevisionStore('target');
  assert.equal((await installSnapshot(stream(...(await encode(await storeOf([])))), 1, target)).rows, 0);
  await assert.rejects(verifySnapshot(stream(), 1), isRefused('SNAPSHOT_INCOMPLETE'));
  await assert.rejects(verifySnapshot(stream(new Uint8Array(0)), 1), isRefused('SNAPSHOT_INCOMPLETE'));
});

test('every flipped byte and every truncation is refused, and the target gets no valid meta row', async () => {
  const whole = joined(await encode(await storeOf(smallPuts), 60));
  assert.equal((await verifySnapshot(stream(whole), 1)).rows, 4);
  for (let at = 0; at < whole.length; at += 1) {
    await assert.rejects(verifySnapshot(stream(whole.slice(0, at)), 1), isRefused('SNAPSHOT_INCOMPLETE'));
    for (const flip of [1, 0x40, 0xff]) {
      const bad = whole.slice();
      bad[at] = (bad[at] ?? 0) ^ flip;
      const target = new MemoryRevisionStore('target');
      const refused = installSnapshot(stream(bad), 1, target);
      await assert.rejects(refused, isRefused('SNAPSHOT_DAMAGED', 'SNAPSHOT_INCOMPLETE'));
      assert.ok((target.readMeta()?.length ?? 0) <= 1);
    }
  }
  await assert.rejects(
    verifySnapshot(stream(whole, Uint8Array.of(0)), 1),
    isRefused('SNAPSHOT_DAMAGED', 'SNAPSHOT_INCOMPLETE'),
  );
});

test('a missing, repeated, exchanged or foreign chunk is refused', async () => {
  const chunks = await encode(await storeOf(smallPuts), 40);
  const others = await encode(await storeOf([putOf(3), ...smallPuts.slice(1)]), 40);
  for (let at = 0; at < chunks.length - 1; at += 1) {
    const [head, one, two, tail] = [
      chunks.slice(0, at),
      chunks.slice(at, at + 1),
      chunks.slice(at + 1, at + 2),
      chunks.slice(at + 2),
    ];
    const other = others.slice(at, at + 1);
    for (const order of [[two], [one, one, two], [two, one], [other, two]]) {
      const bad = [...head, ...order.flat(), ...tail];
      if (joined(bad).every((byte, place) => byte === joined(chunks)[place])) continue;
      await assert.rejects(verifySnapshot(stream(...bad), 1), isRefused('SNAPSHOT_DAMAGED', 'SNAPSHOT_INCOMPLETE'));
    }
  }
});

test('a newer format and another shard are refused by name', async () => {
  const [first, ...rest] = await encode(await storeOf(smallPuts));
  await assert.rejects(
    verifySnapshot(stream(first ?? new Uint8Array(), ...rest), 2),
    isRefused('SNAPSHOT_OTHER_SHARD'),
  );
  const newer = first?.slice() ?? new Uint8Array();
  newer[8 + SECTION_HEADER_BYTES] = 4;
  sealSection(newer.subarray(8), 1, 0, 0);
  await assert.rejects(verifySnapshot(stream(newer, ...rest), 1), isRefused('SNAPSHOT_NEWER_FORMAT'));
});

test('a backup has format 2 and its details; a snapshot keeps format 1, which 0.7.0 reads', async () => {
  const source = await storeOf(smallPuts);
  const details = {
    wallClockMs: 1_700_000_000_000,
    settings: { historyMs: 0, historyBytes: 2 ** 40, defaultMaxBytes: 2 ** 50 },
  };
  for (const [options, format] of [
    [{ details }, 2],
    [{}, 1],
  ] as const) {
    const chunks: Uint8Array[] = [];
    for await (const chunk of encodeSnapshot(clock, source.openSnapshot(), 1, options)) chunks.push(chunk);
    assert.equal(joined(chunks)[SNAPSHOT_MAGIC.length + SECTION_HEADER_BYTES], format);
    const target = new MemoryRevisionStore('target');
    const content = await installSnapshot(stream(...chunks), 1, target);
    assert.deepEqual(content.details, format === 2 ? details : undefined);
    assert.deepEqual(target.readMeta(), source.readMeta());
  }
});

test('a backup of format 1 with the header of format 2 in its meta row loses nothing', async () => {
  const source = await storeOf(smallPuts);
  const plain = decodeMeta(source.readMeta() ?? assert.fail());
  const meta = { ...plain, featureLevel: 4, historyId: 7, keyTimeAheadMs: 9, gaps: [{ start: 7, end: 70 }] };
  await source.commit({ puts: [], deletes: [], meta: encodeMeta(meta) });
  const details = { wallClockMs: 5, settings: { historyMs: 0 } };
  const chunks: Uint8Array[] = [];
  const backup = encodeSnapshot(clock, source.openSnapshot(), 1, { details, chunkBytes: 50 });
  for await (const chunk of backup) chunks.push(chunk);
  // As releases up to 0.6.0 wrote it: format 1, the shard, and a meta row of level 2.
  const headerAt = SNAPSHOT_MAGIC.length + SECTION_HEADER_BYTES;
  const first = chunks[0] ?? assert.fail();
  const row = encodeMeta({ ...meta, featureLevel: 2, confState: joined([SNAPSHOT_MAGIC, first.subarray(headerAt)]) });
  chunks[0] = joined([first.subarray(0, headerAt + 8), row]);
  writeU32(chunks[0], headerAt, 1);
  let crc = 0;
  for (const [sequence, chunk] of chunks.entries()) {
    const section = chunk.subarray(sequence === 0 ? SNAPSHOT_MAGIC.length : 0);
    crc = sealSection(section, readU32(section, 0), sequence, crc);
  }
  const target = new MemoryRevisionStore('target');
  const content = await installSnapshot(stream(...chunks), 1, target);
  assert.deepEqual([content.details, content.rows, target.readMeta()], [details, 4, source.readMeta()]);
});

test('details of a backup that are cut or invalid are damage, and unknown fields are skipped', async () => {
  const meta = encodeMeta(INITIAL_META);
  const verify = (details: string, length = details.length) => {
    const header = joined([new Uint8Array(SECTION_HEADER_BYTES + 12), Buffer.from(details), meta]);
    for (const [at, value] of [2, 1, length].entries()) writeU32(header, SECTION_HEADER_BYTES + 4 * at, value);
    const trailer = new Uint8Array(SECTION_HEADER_BYTES + 16);
    sealSection(trailer, 3, 1, sealSection(header, 1, 0, 0));
    return verifySnapshot(stream(SNAPSHOT_MAGIC, header, trailer), 1);
  };
  const valid = '{"wallClockMs":5,"settings":{"historyMs":1000,"later":1},"later":true}';
  assert.deepEqual((await verify(valid)).details, { wallClockMs: 5, settings: { historyMs: 1000 } });
  for (const length of [0, valid.length - 1, valid.length + 1, 2 ** 32 - 1]) {
    await assert.rejects(verify(valid, length), isRefused('SNAPSHOT_DAMAGED'), String(length));
  }
  for (const details of [
    'null',
    '{"settings":{}}',
    '{"wallClockMs":5}',
    '{"wallClockMs":-5,"settings":{}}',
    '{"wallClockMs":5,"settings":{"historyMs":"1h"}}',
    '{"wallClockMs":5,"settings":{"defaultMaxBytes":0}}',
    `{"wallClockMs":5,"settings":{"defaultMaxBytes":${2 ** 50 + 1}}}`,
  ]) {
    await assert.rejects(verify(details), isRefused('SNAPSHOT_DAMAGED'), details);
  }
});

test("rows that do not match the meta row's content hash are never sent as a snapshot", async () => {
  await assert.rejects(encode(await storeOf(smallPuts, { low: 1 })), isRefused('SNAPSHOT_DAMAGED'));
});

test('at the default speed limit, there is time for a snapshot of any size, also for three at once', () => {
  const bytesPerSecond = optionTable.snapshotBytesPerSecond.default / 3;
  for (const gibibytes of [1, 18, 100, 1_000]) {
    const bytes = gibibytes * 2 ** 30;
    assert.ok((bytes / bytesPerSecond) * 1_000 < snapshotSendMsMax(bytes), `${gibibytes} GiB`);
  }
});

test('a snapshot is closed at its end, and when it is abandoned', async () => {
  const source = await storeOf(smallPuts);
  for await (const _ of encodeSnapshot(clock, source.openSnapshot(), 1)) break;
  await encode(source);
  // Would wait for ever with an open reader.
  await source.close();
});

test('random bytes, and sections with a valid checksum and any content, are refused with a typed error', async () => {
  const whole = joined(await encode(await storeOf(smallPuts), 60));
  const magic = whole.slice(0, SNAPSHOT_MAGIC.length);
  const any = isRefused('SNAPSHOT_DAMAGED', 'SNAPSHOT_INCOMPLETE', 'SNAPSHOT_NEWER_FORMAT', 'SNAPSHOT_OTHER_SHARD');
  const section = fc.tuple(fc.integer({ min: 0, max: 4 }), fc.uint8Array({ maxLength: 120 }));
  await fc.assert(
    fc.property(fc.array(section, { maxLength: 4 }), fc.uint8Array({ maxLength: 60 }), async (sections, noise) => {
      await assert.rejects(verifySnapshot(stream(noise), 1), any);
      await assert.rejects(verifySnapshot(stream(magic, noise), 1), any);
      let crc = 0;
      const sealed = sections.map(([type, payload], sequence) => {
        const bytes = new Uint8Array(SECTION_HEADER_BYTES + payload.length);
        bytes.set(payload, SECTION_HEADER_BYTES);
        crc = sealSection(bytes, type, sequence, crc);
        return bytes;
      });
      await assert.rejects(verifySnapshot(stream(magic, ...sealed), 1), any);
    }),
    { numRuns: 500 },
  );
});

test('memory grows with the received sections, not with the announced length', () => {
  const header = new Uint8Array(SECTION_HEADER_BYTES);
  writeU32(header, 8, SNAPSHOT_CHUNK_BYTES_MAX);
  const before = process.memoryUsage().arrayBuffers;
  for (let count = 0; count < 1_000; count += 1) {
    const reader = new SectionReader();
    reader.push(SNAPSHOT_MAGIC, () => assert.fail('no section is whole'));
    reader.push(header, () => assert.fail('no section is whole'));
  }
  const allocated = process.memoryUsage().arrayBuffers - before;
  assert.ok(allocated < 4 << 20, `${allocated} bytes for 1,000 claims of ${SNAPSHOT_CHUNK_BYTES_MAX}`);
  writeU32(header, 8, SNAPSHOT_CHUNK_BYTES_MAX + 1);
  const reader = new SectionReader();
  reader.push(SNAPSHOT_MAGIC, () => undefined);
  assert.throws(() => reader.push(Uint8Array.of(...header, 0), () => undefined), isRefused('SNAPSHOT_DAMAGED'));
});
