import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../env/testing/manual-clock.js';
import {
  type CompactionAnswer,
  type CompactionQuestion,
  type Hold,
  blockerText,
  type Lacking,
  type Needs,
} from '../membership/history-holds.js';
import { CompactionCalls } from './compaction-calls.js';
import { ETCD_HISTORY_MS, HELD_MS_MAX, MOVING_MS } from './limits.js';

const free: Needs = { neededFrom: 100, holds: [] };

/** Node 1 of three, with the answers of the others by id. */
class Rig {
  readonly clock = new ManualClock();
  readonly answers = new Map<number, CompactionAnswer | undefined>([
    [2, free],
    [3, free],
  ]);
  own = free;
  away: readonly number[] = [];
  unconnectedMs = 0;
  refusal: Lacking | undefined;
  compactRevision = 10;
  readonly questions: CompactionQuestion[] = [];
  readonly gaveWay: string[] = [];
  readonly calls = new CompactionCalls({
    clock: this.clock,
    nodeId: 1,
    members: () => Promise.resolve([1, 2, 3].map((nodeId) => ({ nodeId, isConnected: !this.away.includes(nodeId) }))),
    ask: (nodeId) => Promise.resolve(this.answers.get(nodeId)),
    unconnectedMs: () => this.unconnectedMs,
    needs: (question) => {
      this.questions.push(question);
      return Promise.resolve(this.own);
    },
    lack: () => undefined,
    refusal: () => this.refusal,
    onGaveWay: (holder, { nodeId, lack }) => this.gaveWay.push(`${blockerText(holder)} to the ${lack} of ${nodeId}`),
    compactRevision: () => this.compactRevision,
  });

  async allowed(waitsForSilent = true): Promise<number> {
    return (await this.calls.compactable(100, waitsForSilent)).revision;
  }
}

test('a compaction goes as far as every node allows', async () => {
  const rig = new Rig();
  assert.equal(await rig.allowed(), 100);
  rig.answers.set(3, { neededFrom: 40 });
  assert.equal(await rig.allowed(false), 40);
  rig.own = { neededFrom: 30 };
  assert.equal(await rig.allowed(false), 30);
});

test('a node that does not answer delays automatic compaction for five minutes, and manual compaction never', async () => {
  for (const how of ['no answer', 'no connection']) {
    const rig = new Rig();
    if (how === 'no connection') rig.away = [2];
    else rig.answers.set(2, undefined);
    assert.equal(await rig.allowed(), 0);
    assert.equal(await rig.allowed(false), 100);
    rig.clock.advance(HELD_MS_MAX - 1);
    assert.equal(await rig.allowed(), 0);
    rig.clock.advance(1);
    assert.equal(await rig.allowed(), 100);
    rig.away = [];
    rig.answers.set(2, { neededFrom: 50 });
    assert.equal(await rig.allowed(), 50);
    rig.answers.set(2, undefined);
    assert.equal(await rig.allowed(), 0, 'it was there meanwhile');
  }
});

test('idle readers give way only if a node lacks room, and never those that advance', async () => {
  const idle = (kind: Hold['kind'], from: number): Hold => ({ kind, from, isIdle: true });
  const active = (kind: Hold['kind'], from: number): Hold => ({ kind, from, isIdle: false });
  const cases: readonly [Needs, withRoom: number, without: number, gaveWay: readonly string[]][] = [
    [{ neededFrom: 20, holds: [idle('watch', 20)] }, 20, 100, ['a watch on node 2']],
    [{ neededFrom: 20, holds: [active('list', 20)] }, 20, 20, []],
    [{ neededFrom: 20, holds: [idle('watch', 20), active('list', 60)] }, 20, 60, ['a watch on node 2']],
    // The first page is idle, and later pages are read.
    [{ neededFrom: 20, holds: [idle('list', 20), active('list', 20)] }, 20, 20, []],
    // Later pages hold nothing longer than their first one does.
    [{ neededFrom: 100, holds: [active('list', 20)] }, 100, 100, []],
    // Nothing is left to delete before the reader that advances.
    [{ neededFrom: 5, holds: [idle('watch', 5), active('list', 10)] }, 5, 10, []],
  ];
  for (const [needs, withRoom, without, holders] of cases) {
    for (const how of ['a follower lacks room', 'writes are refused']) {
      const rig = new Rig();
      rig.answers.set(2, needs);
      assert.deepEqual(await rig.calls.compactable(100, true), { revision: withRoom, isUrgent: false });
      if (how === 'writes are refused') rig.refusal = { nodeId: 3, lack: 'memory' };
      else rig.answers.set(3, { ...free, lack: 'memory' });
      if (withRoom > rig.compactRevision) assert.equal(await rig.allowed(), withRoom, 'what nobody needs goes first');
      assert.deepEqual(await rig.calls.compactable(100, true), { revision: without, isUrgent: true });
      assert.deepEqual(
        rig.gaveWay,
        holders.map((holder) => `${holder} to the memory of 3`),
      );
    }
  }
});

test('a silent node gives way when its readers have had time to move, and is not waited for again', async () => {
  for (const how of ['since the first question', 'since before it']) {
    const rig = new Rig();
    rig.away = [2];
    rig.answers.set(3, { ...free, lack: 'disk space' });
    if (how === 'since before it') rig.unconnectedMs = MOVING_MS;
    else {
      assert.equal(await rig.allowed(), 0);
      rig.clock.advance(MOVING_MS - 1);
      assert.equal(await rig.allowed(), 0);
      rig.clock.advance(1);
    }
    assert.equal(await rig.allowed(), 100);
    rig.answers.set(3, free);
    assert.equal(await rig.allowed(), 100);
    assert.deepEqual(rig.gaveWay, ['node 2 to the disk space of 3']);
  }
});

test('a question names whom the last one had to wait for', async () => {
  const rig = new Rig();
  rig.answers.set(3, { neededFrom: 20, holds: [{ kind: 'list', from: 20, isIdle: false }] });
  await rig.allowed();
  rig.answers.set(3, free);
  await rig.allowed();
  await rig.allowed();
  assert.deepEqual(
    rig.questions.map(({ waitsFor }) => waitsFor),
    [undefined, { nodeId: 3, kind: 'list' }, undefined],
  );
});

test("calls of etcd's API count for ten minutes, on any node; a node tells others only of its own", async () => {
  const rig = new Rig();
  const state = async () => [rig.calls.hasEtcdClients, (await rig.calls.answer({ revision: 1 })).hasEtcdClients];
  rig.calls.noteEtcdCall();
  rig.clock.advance(ETCD_HISTORY_MS - 1);
  assert.deepEqual(await state(), [true, true]);
  rig.clock.advance(1);
  await rig.allowed();
  assert.deepEqual(await state(), [false, undefined]);
  rig.answers.set(2, { ...free, hasEtcdClients: true });
  await rig.allowed();
  assert.deepEqual(await state(), [true, undefined]);
});
