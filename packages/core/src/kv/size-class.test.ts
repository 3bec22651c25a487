import assert from 'node:assert/strict';
import test from 'node:test';
import { encodeCompact, encodeDelete, encodePut } from './command.js';
import { buildBatch } from './entry-codec.js';
import { sizeClassOf, sizeOfClass } from './size-class.js';
import { createStateMachine, type StateMachine } from './state-machine.js';
import { MemoryStore } from './testing/memory-store.js';

test('size classes are less than 2 % below the size, fit their bits, and grow with the size', () => {
  let before = 0;
  for (let bytes = 0; bytes < 2 ** 31; bytes += 1 + (bytes >>> 9)) {
    const sizeClass = sizeClassOf(bytes);
    const size = sizeOfClass(sizeClass);
    assert.ok(sizeClass < 2 ** 11 && sizeClass >= before);
    assert.ok(size <= bytes && size > bytes * 0.98 - 1, `${bytes} became ${size}`);
    before = sizeClass;
  }
});

const key = (name: string): Uint8Array => Buffer.from(name);

/** Applies entries one after the other, with a flush after each. */
function applied(store: MemoryStore, ...commands: readonly Uint8Array[]): StateMachine {
  const machine = createStateMachine({ store });
  for (const [at, command] of commands.entries()) {
    machine.apply(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, [command]), at + 1, 1);
    while (machine.compactSlice());
    const cut = machine.takeFlushBatch();
    store.commit(cut);
    machine.flushDone(cut);
  }
  return machine;
}

test('the sizes of live data and history are right after keys grow, shrink, are deleted and compacted', () => {
  const put = (name: string, bytes: number): Uint8Array => encodePut(key(name), new Uint8Array(bytes));
  const near = (actual: number, expected: number, live: number): void =>
    assert.ok(Math.abs(actual - expected) < 2_000 + live * 0.02, `${actual}, not ${expected}`);
  const history = [put('a', 1_000), put('a', 1_000_000), put('b', 300_000), put('a', 10), put('b', 200_000)];
  const cases: readonly (readonly [commands: readonly Uint8Array[], live: number, history: number])[] = [
    [history, 200_010, 1_301_000],
    [[...history, encodeDelete(key('b'))], 10, 1_501_000],
    [[...history, encodeCompact(4)], 200_010, 1_300_000],
    [[...history, encodeCompact(6)], 200_010, 0],
    [[...history, encodeDelete(key('b')), encodeCompact(7)], 10, 0],
    [Array.from({ length: 50 }, (_, at) => put(`key-${at}`, 100_000)), 5_000_000, 0],
  ];
  for (const [commands, liveBytes, historyBytes] of cases) {
    const store = new MemoryStore();
    const machine = applied(store, ...commands);
    near(machine.sizes.liveBytes, liveBytes, liveBytes);
    near(machine.sizes.historyBytes, historyBytes, liveBytes);
    assert.deepEqual(store.open().sizes, machine.sizes, 'a restart changes nothing');
  }
});
