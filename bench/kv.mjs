/**
 * Speed and memory of core/kv, without a disk. `node bench/kv.mjs [section…]`; sections: index, codec, apply, kinds,
 * leases, rebuild, chain (default: all).
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { BytePool } from '../packages/core/dist/base/byte-pool.js';
import { buildBatch } from '../packages/core/dist/kv/entry-codec.js';
import {
  encodeGrantLease,
  encodePut,
  encodeRevokeLease,
  encodeSetFeatureLevel,
} from '../packages/core/dist/kv/command.js';
import { KeyIndex } from '../packages/core/dist/kv/key-index.js';
import { decodeMeta, INITIAL_META } from '../packages/core/dist/kv/meta.js';
import { EMPTY_STORE } from '../packages/core/dist/kv/ports.js';
import { Rebuild } from '../packages/core/dist/kv/rebuild.js';
import { revisionKeyMain } from '../packages/core/dist/kv/revision.js';
import { createStateMachine } from '../packages/core/dist/kv/state-machine.js';
import { encodeTransaction } from '../packages/core/dist/kv/transaction-codec.js';
import { bestOf } from './lib/cpu.mjs';
import { fillingEntries, KEY_BYTES, keyAt, makeEntries, makeKeys, scattered, VALUE } from './lib/puts.mjs';
import { figure } from './lib/report.mjs';

const MILLION = 1_000_000;

function fillIndex(keys, count) {
  const index = new KeyIndex();
  for (let n = 0; n < count; n += 1) {
    if (index.locate(keys, n * KEY_BYTES, (n + 1) * KEY_BYTES)) throw new Error('duplicate key');
    index.state.main = n + 2;
    index.insert(keys, n * KEY_BYTES, (n + 1) * KEY_BYTES);
  }
  return index;
}

function benchIndex() {
  for (const millions of [1, 5]) {
    const count = millions * MILLION;
    const size = `${millions} M keys`;
    const keys = makeKeys(count);
    const before = process.memoryUsage().rss;
    let index;
    const insert = bestOf(1, count, () => {
      index = fillIndex(keys, count);
    });
    figure(`index insert, ${size}`, insert, 'µs CPU');
    const reserved = index.bytesReserved / count - KEY_BYTES;
    figure(`index memory beyond key bytes, ${size}`, reserved, 'bytes/key', { most: 150 });
    const resident = (process.memoryUsage().rss - before) / count - KEY_BYTES;
    figure(`resident memory beyond key bytes, ${size}`, resident, 'bytes/key', { most: 150 });
    const lookup = bestOf(5, MILLION, (round) => {
      for (let n = 0; n < MILLION; n += 1) {
        const key = scattered(n + round, count);
        if (!index.locate(keys, key * KEY_BYTES, (key + 1) * KEY_BYTES)) throw new Error('lost key');
      }
    });
    figure(`index lookup, ${size}`, lookup, 'µs CPU', millions === 1 ? { most: 1 } : undefined);
  }
}

/**
 * Applies entries. Every 2,000 records, takes a flush batch and marks it as done at once. `sink` receives the batches.
 */
function applyEntries(machine, entries, sink) {
  for (const entry of entries) {
    machine.apply(entry, machine.appliedIndex + 1, 1);
    if (machine.unflushedRecords < 2_000) continue;
    const batch = machine.takeFlushBatch();
    sink?.(batch);
    machine.flushDone(batch);
  }
}

function filledMachine(keys, sink) {
  const machine = createStateMachine({ store: EMPTY_STORE });
  applyEntries(machine, fillingEntries(keys), sink);
  return machine;
}

function benchApply() {
  const keys = makeKeys(MILLION);
  const machine = filledMachine(keys);
  const puts = 200_000;
  const rounds = Array.from({ length: 5 }, (_, round) => {
    const entries = makeEntries(keys, puts, (n) => scattered(n + round * puts, MILLION));
    return bestOf(1, puts, () => applyEntries(machine, entries));
  });
  const name = 'apply, put of 256 bytes over 1 M keys (decode, index, ring, hashes)';
  figure(name, Math.min(...rounds), 'µs CPU', { most: 2.5 });
  figure('apply, worst of 5 rounds', Math.max(...rounds), 'µs CPU');
}

/** The cost of other commands, compared with plain puts to the same keys in the same run. */
function benchKinds() {
  const keys = makeKeys(MILLION);
  const puts = 100_000;
  const kinds = {
    plain: (key) => encodePut(key, VALUE),
    ttl: (key) => encodePut(key, VALUE, { ttlMs: 3_600_000 }),
    transaction: (key) =>
      encodeTransaction({
        compares: [{ target: 'createRevision', result: 'greater', key, rangeEnd: undefined, operand: 0 }],
        success: [{ kind: 'put', key, value: VALUE, lease: 0n, ttlMs: undefined }],
        failure: [],
      }),
  };
  const machines = Object.keys(kinds).map(() => filledMachine(keys));
  const rounds = Array.from({ length: 10 }, (_, round) => {
    const costs = {};
    for (const [at, [kind, encode]] of Object.entries(kinds).entries()) {
      const entries = makeEntries(keys, puts, (n) => scattered(n + round * puts, MILLION), encode);
      // Garbage from encoding is not part of the cost of applying.
      collectGarbage();
      costs[kind] = bestOf(1, puts, () => applyEntries(machines[at], entries));
    }
    return costs;
  });
  const best = (kind) => Math.min(...rounds.map((costs) => costs[kind]));
  const ratio = (kind) => best(kind) / best('plain');
  figure('apply, put with a ttl, compared with a plain put', ratio('ttl'), '×', { most: 1.3 });
  figure('apply, comparison and put, compared with a plain put', ratio('transaction'), '×', { most: 1.5 });
}

/**
 * 100,000 leases with a key each: memory compared with the same keys without leases, and the longest turn while all of
 * them expire.
 */
function benchLeases() {
  const count = 100_000;
  const keys = makeKeys(count);
  const header = { shardTimeMs: 0, wallClockMs: 0 };
  const memoryOf = (commandsOf) => {
    collectGarbage();
    const before = process.memoryUsage();
    const machine = createStateMachine({ store: EMPTY_STORE });
    const entries = [[encodeSetFeatureLevel(3)]];
    for (let n = 0; n < count; n += 1) {
      if (n % 400 === 0) entries.push([]);
      entries.at(-1).push(...commandsOf(n));
    }
    applyEntries(
      machine,
      entries.map((commands) => buildBatch(header, commands)),
    );
    machine.flushDone(machine.takeFlushBatch());
    entries.length = 0;
    collectGarbage();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return { machine, bytes: heapUsed + arrayBuffers - before.heapUsed - before.arrayBuffers };
  };
  const value = VALUE.subarray(0, 8);
  const idOf = (n) => (BigInt(n + 1) * 0x9e37_79b9_7f4a_7c15n) & 0x7fff_ffff_ffff_ffffn;
  const plain = memoryOf((n) => [encodePut(keyAt(keys, n), value)]);
  const leased = memoryOf((n) => [
    encodeGrantLease(idOf(n), 1_000),
    encodePut(keyAt(keys, n), value, { lease: idOf(n) }),
  ]);
  figure('memory of a lease with a key, beyond the key', (leased.bytes - plain.bytes) / count, 'bytes', { most: 200 });
  const { machine } = leased;
  // Like a leader, finds a thousand expired leases at a time, and does other work between entries of a hundred.
  const turns = [];
  const turn = (run) => turns.push(bestOf(1, 1_000, run));
  while (machine.leaseCount > 0) {
    let commands = [];
    turn(() => {
      commands = machine.due({ shardMs: 1_000, keyMs: 1_000 }, 1_000).leases.map((id) => encodeRevokeLease(id, 1));
    });
    for (let at = 0; at < commands.length; at += 100) {
      const entry = buildBatch({ ...header, shardTimeMs: 1_000 }, commands.slice(at, at + 100));
      turn(() => applyEntries(machine, [entry]));
    }
  }
  figure('100,000 leases expire: the longest turn', Math.max(...turns), 'ms CPU', { most: 20 });
}

function collectGarbage() {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  // The first collection only finds the buffers that the second one frees.
  collect();
  collect();
}

function benchCodec() {
  const keys = makeKeys(1_000);
  const count = 200_000;
  const encodeAll = (pool) =>
    bestOf(3, count, () => {
      for (let n = 0; n < count; n += 1) encodePut(keyAt(keys, n % 1_000), VALUE, {}, pool);
    });
  figure('encode a put of 256 bytes', encodeAll(), 'µs CPU');
  figure('encode a put of 256 bytes into a pool', encodeAll(new BytePool()), 'µs CPU');
}

function benchRebuild() {
  const keys = makeKeys(MILLION);
  // Records as a scan of the store returns them: one after the other in large blocks, not a million arrays.
  const block = new Uint8Array(400 * MILLION);
  const ends = new Float64Array(MILLION);
  let used = 0;
  let count = 0;
  let meta = INITIAL_META;
  filledMachine(keys, (batch) => {
    for (const { record } of batch.records()) {
      block.set(record, used);
      used += record.length;
      ends[count] = used;
      count += 1;
    }
    meta = decodeMeta(batch.meta);
  });
  const rebuilt = bestOf(3, count, () => {
    const rebuild = new Rebuild({ store: EMPTY_STORE }, meta);
    for (let n = 0; n < count; n += 1) rebuild.add(n + 2, 0, block.subarray(n === 0 ? 0 : ends[n - 1], ends[n]));
    rebuild.finish();
  });
  figure('rebuild of 1 M keys from records (index, content hash)', rebuilt, 'µs CPU per record', { most: 2 });
}

/** A key with a million versions. All are flushed, and most have left the ring. */
function benchChain() {
  const stored = new Map();
  let reads = 0;
  const store = {
    get: (main) => {
      reads += 1;
      return stored.get(main);
    },
    scan: () => undefined,
  };
  // Flushed records may use a quarter of the ring.
  const machine = createStateMachine({ store }, { ringBytesMax: 32 << 20 });
  const key = new Uint8Array(KEY_BYTES).fill(97);
  const commands = Array.from({ length: 1_000 }, () => encodePut(key, VALUE.subarray(0, 8)));
  const entry = buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, commands);
  for (let n = 0; n < 1_000; n += 1) {
    machine.apply(entry, n + 1, 1);
    const batch = machine.takeFlushBatch();
    for (const row of batch.records()) stored.set(revisionKeyMain(row.key), row.record.slice());
    machine.flushDone(batch);
  }
  let most = 0;
  for (let n = 0; n < 2_000; n += 1) {
    const revision = 2 + ((n * 499_979) % MILLION);
    reads = 0;
    if (machine.get(key, revision).modRevision !== revision) throw new Error('wrong version');
    most = Math.max(most, reads);
  }
  figure('store reads of one get at an old revision, key with 1 M versions', most, 'reads', { most: 100 });
}

const SECTIONS = {
  index: benchIndex,
  codec: benchCodec,
  apply: benchApply,
  kinds: benchKinds,
  leases: benchLeases,
  rebuild: benchRebuild,
  chain: benchChain,
};
const asked = process.argv.slice(2);
for (const [name, run] of Object.entries(SECTIONS)) if (asked.length === 0 || asked.includes(name)) run();
