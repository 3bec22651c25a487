import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { encodeDelete, encodePut } from '@kvorum/core/kv/command.js';
import { buildBatch } from '@kvorum/core/kv/entry-codec.js';
import { EMPTY_STORE } from '@kvorum/core/kv/ports.js';
import { createStateMachine } from '@kvorum/core/kv/state-machine.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { bytes } from '../rights/testing/closed-node.js';
import { PASS_ON_MS, UnclaimedWaits } from './unclaimed-waits.js';
import { WatchMemory, WatchTotals } from './watch/watch-memory.js';

class Rig {
  readonly clock = new ManualClock({ isStepped: true });
  readonly totals = new WatchTotals(new WatchMemory(16));
  readonly watches = this.totals.memory.shares;
  machine = createStateMachine({ store: EMPTY_STORE });
  isInTouch = true;
  term = 0;
  readonly #shard = { machine: () => this.machine, isInTouch: () => this.isInTouch };
  readonly waits = new UnclaimedWaits({ shard: this.#shard, clock: this.clock, watches: this.totals });
  readonly #answered: string[] = [];

  /** One wait for each letter. */
  open(names: string) {
    return names.split('').map((name) => {
      const wait = this.waits.open(this.machine, { prefix: bytes('j/'), marks: bytes('m/') }, undefined);
      void wait.answers[Symbol.asyncIterator]()
        .next()
        .then(({ value }) => this.#answered.push(value ? name : `(${name})`));
      return wait;
    });
  }

  /** Deletes the keys that begin with a minus. */
  write(...keys: string[]): void {
    const commands = keys.map((key) =>
      key[0] === '-' ? encodeDelete(bytes(key.slice(1))) : encodePut(bytes(key), bytes('')),
    );
    this.machine.apply(
      buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, commands),
      this.machine.appliedIndex + 1,
      this.term,
    );
  }

  /** Who was answered meanwhile; in parentheses if without a key. */
  async after(ms = 0): Promise<string> {
    this.clock.advance(ms);
    this.clock.runDeferred();
    await setImmediate();
    return this.#answered.splice(0).join('');
  }
}

test('each new or freed key wakes the oldest waiter, and no other write does', async () => {
  const rig = new Rig();
  rig.open('abcdef');
  assert.equal(await rig.after(), '');
  for (const [keys, woken] of [
    ['j/1', 'a'],
    ['j/2 j/3', 'bc'],
    ['m/1 m/2 m/3', ''],
    ['j/4 m/4 j/nested/1 other', ''],
    ['-j/1 -m/1', ''],
    ['-m/4', 'd'],
    ['m/4', ''],
  ] as const) {
    rig.write(...keys.split(' '));
    assert.equal(await rig.after(), woken, keys);
  }
  assert.equal(await rig.after(PASS_ON_MS), '');
});

test('while a key stays free, a new waiter returns at once, and more and more others are woken', async () => {
  const rig = new Rig();
  rig.open('abcdefgh');
  await rig.after();
  rig.write('j/1');
  assert.equal(await rig.after(), 'a');
  rig.open('x');
  const woken: string[] = [];
  for (const ms of [0, PASS_ON_MS - 1, 1, PASS_ON_MS, PASS_ON_MS]) woken.push(await rig.after(ms));
  assert.deepEqual(woken, ['x', '', 'b', 'cd', 'efgh']);
  assert.deepEqual([rig.watches.total, rig.clock.timerCount], [0, 0]);
});

test('a key behind many claimed ones is found in slices', async () => {
  const rig = new Rig();
  for (let name = 0; name < 1_500; name += 1) rig.write(`j/${name}`, `m/${name}`);
  rig.write('j/last');
  rig.open('a');
  assert.deepEqual([await rig.after(), await rig.after(1)], ['', 'a']);
});

test('waits count as watches, and leave nothing behind however they end', async () => {
  const endings: ((rig: Rig, waits: ReturnType<Rig['open']>) => unknown)[] = [
    (rig) => rig.clock.advance(1_000),
    (rig) => rig.waits.close(),
    (rig) => [...rig.totals.memory.holdings()].map((holding) => holding.end()),
    (rig) => Object.assign(rig, { isInTouch: false }),
    (rig) => Object.assign(rig, { term: 2 }).write('other'),
    (rig) => Object.assign(rig, { machine: new Rig().machine }),
    (_, waits) => [...waits, ...waits].map(({ close }) => close()),
  ];
  for (const end of endings) {
    const rig = new Rig();
    const waits = rig.open('abcdefgh');
    assert.throws(() => rig.open('i'), { code: 'TOO_MANY_REQUESTS' });
    assert.equal(await rig.after(29_000), '');
    end(rig, waits);
    assert.equal(await rig.after(250), '(a)(b)(c)(d)(e)(f)(g)(h)');
    assert.deepEqual([rig.watches.total, rig.clock.timerCount], [0, 0]);
  }
});
