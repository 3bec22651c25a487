import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StateMachine } from '@kvorum/core/kv/state-machine.js';
import type { Entry } from '@kvorum/core/raft/entry.js';
import { type Message, newMessage } from '@kvorum/core/raft/message.js';
import { ApplyQueue } from './apply-queue.js';
import { MemoryShardStores } from '../../storage/stores/memory-shard-stores.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { rebuildMachine } from '../open/rebuild-machine.js';

async function setup() {
  const { store } = await new MemoryShardStores().open(1);
  const machine: StateMachine = await rebuildMachine(store, new ManualClock(), {}, new Uint8Array(0));
  const delivered: Message[] = [];
  const changed: number[] = [];
  const replica = {
    isServing: true,
    machine,
    changeConf: (entry: Entry) => Uint8Array.of(changed.push(entry.index)),
    applied: () => undefined,
    deliver: (message: Message) => delivered.push(message),
  };
  const queue = new ApplyQueue(replica, { nowMs: () => 0 });
  const work = newMessage('MsgStorageApply', -2, 1);
  const data = new Uint8Array(0);
  work.entries = [1, 2].map((index) => ({ index, term: 1, type: 'confChangeV2', data }));
  work.responses = [newMessage('MsgStorageApplyResp', 1, -2)];
  queue.add(work);
  return { queue, machine, changed, delivered };
}

test('configuration entries are applied in order, and the core is informed after all of them', async () => {
  const { queue, machine, changed, delivered } = await setup();
  assert.equal(queue.run(1), 'done');
  assert.deepEqual([changed, machine.appliedIndex, delivered.length], [[1, 2], 2, 1]);
  assert.deepEqual([...machine.meta.confState], [2]);
});

test('once a snapshot is accepted, no older configuration entry changes its membership', async () => {
  const { queue, machine, changed, delivered } = await setup();
  queue.abandon();
  assert.deepEqual([queue.run(1), changed, machine.appliedIndex], ['done', [], 0]);
  assert.equal(delivered.length, 1, 'the core must not wait for work that is void');
});
