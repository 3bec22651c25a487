import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { ManualClock } from '../env/testing/manual-clock.js';
import { actingAs } from '../rights/testing/closed-node.js';
import { AnswerRoom } from '../service/answer-room.js';
import type { KeyValue } from '../service/kv-service.js';
import { operations } from '../service/operations/operations.js';
import { TransferPool } from '../shard/transfer-pool.js';
import { pacedList } from './paced-streams.js';
import { MIB, prefix, smallNodes, write } from './testing/small-nodes.js';

test('a list keeps no value while it waits, and its revision outlasts a compaction', async (t) => {
  const node = await smallNodes(t);
  for (const keyspace of ['', 'plain', 'sharded']) {
    const execute = actingAs(node, 'local', keyspace);
    await write(node, keyspace);
    const pool = new TransferPool(MIB);
    const payer = { account: 1, disconnect: () => assert.fail() };
    const openItemRoom = () => new AnswerRoom(pool, new TransferPool(1), payer, new ManualClock());
    const { pages } = await pacedList({ openItemRoom }, { prefix }, (rest) => execute(operations.list, rest));
    const reader = pages[Symbol.asyncIterator]();
    const rows: KeyValue[] = [];
    const lengths: number[] = [];
    for (;;) {
      const unread = [pool.take(1, MIB), pool.take(1, MIB)];
      const state = { hasPage: false };
      const next = reader.next().finally(() => (state.hasPage = true));
      while (!pool.hasWaiters && !state.hasPage) await pause(5, undefined, { signal: t.signal });
      assert.ok(rows.every(({ value }) => value.length < MIB));
      const { revision } = await execute(operations.put, { key: Buffer.from('k4'), value: prefix, options: {} });
      if (keyspace === '') await node.kv.compact(revision);
      for (const release of unread) release();
      const page = await next;
      if (page.done === true) break;
      rows.push(...page.value);
      lengths.push(...page.value.map(({ value }) => value.length));
    }
    assert.deepEqual(lengths, [MIB, 10, MIB, 10, MIB, 10], keyspace);
  }
});
