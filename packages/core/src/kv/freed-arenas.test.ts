/** The memory that a ring gives back counts as free, so an earlier read must not keep it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { encodeCompact, encodeDelete, encodePut } from './command.js';
import type { StateMachine } from './state-machine.js';
import { Bench, bytes } from './testing/session-bench.js';

const KEY = bytes('key');
const GONE = bytes('gone');
const ALL = { start: bytes(''), end: undefined };

const reads: Record<string, (machine: StateMachine, shard: Bench) => unknown> = {
  get: (machine) => machine.get(KEY),
  peek: (machine) => machine.peek(KEY),
  range: (machine) => machine.range(ALL, {}),
  scan: (machine) => machine.scan(ALL, {}, () => true),
  watch: (machine) =>
    machine.history({ from: { main: machine.currentRevision, sub: 0 } }, ({ row }) => row.version > 0),
  compaction(machine, shard) {
    shard.apply(encodePut(GONE, KEY), encodeDelete(GONE));
    shard.apply(encodePut(KEY, KEY));
    shard.apply(encodeCompact(machine.currentRevision));
    shard.flush();
    return machine.compactSlice();
  },
};

/** Reads a key, gives the ring's memory back, and writes again. Returns the arena that was given back. */
function readAndFree(shard: Bench, read: (typeof reads)[string]): WeakRef<object> {
  shard.apply(encodePut(KEY, KEY));
  shard.flush();
  const arena = new WeakRef(shard.machine.peek(KEY)?.keyValue.buffer ?? assert.fail('the key is missing'));
  assert.ok(read(shard.machine, shard));
  shard.machine.limitRing(Number.POSITIVE_INFINITY, 0);
  shard.apply(encodePut(bytes('other'), KEY));
  shard.flush();
  return arena;
}

for (const [name, read] of Object.entries(reads)) {
  test(`after a ${name} in each of many shards, only the last one keeps an arena that it has given back`, async () => {
    setFlagsFromString('--expose-gc');
    const shards = Array.from({ length: 5 }, () => new Bench());
    const arenas = shards.map((shard) => readAndFree(shard, read));
    await nextTurn();
    runInNewContext('gc()');
    const kept = arenas.slice(0, -1).filter((arena) => arena.deref() !== undefined);
    assert.deepEqual([kept.length, shards.map(({ value }) => value)], [0, Array(5).fill('key')]);
  });
}
