import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../env/testing/manual-clock.js';
import { PeerCallError } from '../transport/calls/peer-call-error.js';
import { encodeBody } from '../membership/calls/peer-calls.js';
import { ETCD_HISTORY_MS, HELD_MS_MAX } from './limits.js';
import { answerCompaction, CompactionCalls } from './compaction-calls.js';

/** Node 1 of three, with the answers of the others by id. */
class Rig {
  readonly clock = new ManualClock();
  readonly answers = new Map<number, number | PeerCallError>([
    [2, 100],
    [3, 100],
  ]);
  own = 100;
  hasEtcdClients: true | undefined;
  away: readonly number[] = [];
  readonly asked: number[] = [];
  readonly calls = new CompactionCalls({
    clock: this.clock,
    nodeId: 1,
    members: () => Promise.resolve([1, 2, 3].map((nodeId) => ({ nodeId, isConnected: !this.away.includes(nodeId) }))),
    call: async (nodeId, call) => {
      this.asked.push(nodeId);
      const answer = this.answers.get(nodeId);
      if (answer instanceof PeerCallError) throw answer;
      return call.answer.decode(encodeBody({ neededFrom: answer, hasEtcdClients: this.hasEtcdClients }));
    },
    neededFrom: (revision) => Promise.resolve(Math.min(revision, this.own)),
  });
}

test('a compaction goes as far as every node allows', async () => {
  const rig = new Rig();
  assert.equal(await rig.calls.compactable(100, true), 100);
  rig.answers.set(3, 40);
  assert.equal(await rig.calls.compactable(100, false), 40);
  rig.own = 30;
  assert.equal(await rig.calls.compactable(100, false), 30);
  rig.own = 100;
  rig.answers.set(3, new PeerCallError('UNKNOWN_CALL', 'an older version', true));
  assert.equal(await rig.calls.compactable(100, true), 100);
});

test('a node that does not answer delays automatic compaction for five minutes, and manual compaction never', async () => {
  for (const how of ['no answer', 'no connection']) {
    const rig = new Rig();
    if (how === 'no connection') rig.away = [2];
    rig.answers.set(2, new PeerCallError('TIMEOUT', 'no answer', true));
    assert.equal(await rig.calls.compactable(100, true), 0);
    assert.equal(await rig.calls.compactable(100, false), 100);
    rig.clock.advance(HELD_MS_MAX - 1);
    assert.equal(await rig.calls.compactable(100, true), 0);
    rig.clock.advance(1);
    assert.equal(await rig.calls.compactable(100, true), 100);
    rig.away = [];
    rig.answers.set(2, 50);
    assert.equal(await rig.calls.compactable(100, true), 50);
    rig.answers.set(2, new PeerCallError('TIMEOUT', 'no answer', true));
    assert.equal(await rig.calls.compactable(100, true), 0, 'it was there meanwhile');
  }
});

test("calls of etcd's API count for ten minutes, on any node; a node tells others only of its own", async () => {
  const rig = new Rig();
  const state = async () => [rig.calls.hasEtcdClients, (await rig.calls.answer(1)).hasEtcdClients];
  rig.calls.noteEtcdCall();
  rig.clock.advance(ETCD_HISTORY_MS - 1);
  assert.deepEqual(await state(), [true, true]);
  rig.clock.advance(1);
  await rig.calls.compactable(100, true);
  assert.deepEqual(await state(), [false, undefined]);
  rig.hasEtcdClients = true;
  await rig.calls.compactable(100, true);
  assert.deepEqual(await state(), [true, undefined]);
});

test('requests of other nodes are read, or refused', async () => {
  const [, answer] = answerCompaction((shard = 1) =>
    shard > 2 ? undefined : { answer: () => Promise.resolve({ neededFrom: shard }) },
  );
  assert.deepEqual(await answer(encodeBody({ revision: 7 })), encodeBody({ neededFrom: 1 }));
  assert.deepEqual(await answer(encodeBody({ revision: 7, shard: 2 })), encodeBody({ neededFrom: 2 }));
  assert.deepEqual(await answer(encodeBody({ revision: 7, shard: 3 })), encodeBody({ neededFrom: 7 }));
  for (const body of [{}, { revision: 0 }, { revision: '7' }, { revision: 1.5 }]) {
    await assert.rejects(answer(encodeBody(body)), { code: 'INVALID' });
  }
});
