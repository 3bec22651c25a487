/** Many reads of many rows at once, on a real node in memory. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { executeOf } from '../../node/server.js';
import { startServer } from '../../node/start.js';
import type { Call } from '../execute.js';
import { operations } from './operations.js';

const KEYS = 3_000;
const prefix = Buffer.from('k/');

async function start(t: TestContext) {
  const node = await startServer({ storage: 'memory', clientAddress: 'off' });
  t.after(() => node.close());
  await node.ready();
  await Promise.all(Array.from({ length: KEYS }, (_, n) => node.put(`k/${n}`, 'v')));
  const execute = executeOf(node);
  const caller = { slicesLeft: Number.POSITIVE_INFINITY };
  const receiver = {
    transfers: undefined,
    room: undefined,
    get isGone(): boolean {
      caller.slicesLeft -= 1;
      return caller.slicesLeft < 0;
    },
  };
  const call: Call = { keyspace: '', caller: 'local', timeoutMs: 60_000, receiver };
  const seen = { pages: 0 };
  const sorted = { key: prefix, rangeEnd: Buffer.from('k0'), sortBy: 'modRevision', limit: 1 } as const;
  const reads = {
    list: async (): Promise<number> => {
      let rows = 0;
      for await (const page of (await execute(operations.list, { prefix }, call)).pages) {
        rows += page.count;
        seen.pages += 1;
      }
      return rows;
    },
    count: async () => (await execute(operations.count, { prefix }, call)).count,
    'sorted range': async () => (await execute(operations.range, sorted, call)).count,
  };
  return { reads, caller, seen };
}

test('lists share the time of a turn, and all of them end', async (t) => {
  const { reads, seen } = await start(t);
  const lists = Promise.all(Array.from({ length: 100 }, reads.list));
  let most = 0;
  for (let before = 0; seen.pages < 300; before = seen.pages) {
    await nextTurn();
    most = Math.max(most, seen.pages - before);
  }
  assert.deepEqual([...new Set(await lists)], [KEYS]);
  // A page of 1,000 rows takes well over a tenth of a millisecond.
  assert.ok(most < 100, `${most} pages in one turn`);
});

for (const name of ['list', 'count', 'sorted range'] as const) {
  test(`a ${name} stops when its caller has left`, async (t) => {
    const { reads, caller } = await start(t);
    assert.equal(await reads[name](), KEYS);
    // The index counts the present keys in one slice.
    caller.slicesLeft = name === 'count' ? 0 : 1;
    await assert.rejects(reads[name](), { code: 'TIMEOUT', message: /its caller has left/ });
  });
}
