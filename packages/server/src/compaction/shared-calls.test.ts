import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBody } from '../membership/calls/peer-calls.js';
import { type CompactionAnswer, QUESTIONS_MAX } from '../membership/history-holds.js';
import { PeerCallError } from '../transport/calls/peer-call-error.js';
import { answerCompaction, shareCalls } from './shared-calls.js';

const [, answer] = answerCompaction(({ shard = 1 }) =>
  shard === 3 ? undefined : Promise.resolve({ neededFrom: shard }),
);

/** Asks about the shards from 1 on, at revision 1,000. Returns the answers, and the most calls that ran at a time. */
async function askAll(shards: number, respond: (body: Uint8Array) => Promise<Uint8Array>) {
  const calls = { total: 0, running: 0, atOnce: 0 };
  const ask = shareCalls({
    clock: { defer: (run) => void setImmediate(run) },
    fail: assert.ifError,
    call: async (_nodeId, call, request) => {
      calls.total += 1;
      calls.atOnce = Math.max(calls.atOnce, (calls.running += 1));
      return call.answer.decode(await respond(call.request.encode(request)).finally(() => (calls.running -= 1)));
    },
  });
  const answers = await Promise.all(
    Array.from({ length: shards }, (_, at) => ask(2, { revision: 1_000, shard: at + 1 })),
  );
  return { needed: answers.map((one) => one?.neededFrom), calls: calls.total, atOnce: calls.atOnce };
}

test('the questions of all shards share one call, and a node has one call to another at a time', async () => {
  assert.deepEqual(await askAll(4, answer), { needed: [1, 2, 1_000, 4], calls: 1, atOnce: 1 });
  assert.equal((await askAll(QUESTIONS_MAX, answer)).calls, 1);
  const { needed, ...many } = await askAll(QUESTIONS_MAX + 1, answer);
  assert.deepEqual([needed.at(-1), many], [QUESTIONS_MAX + 1, { calls: 2, atOnce: 1 }]);
});

test('a failed call leaves all its questions without an answer; a node without the call has no readers', async () => {
  const failing = (code: string) => () => Promise.reject(new PeerCallError(code, 'failed', true));
  assert.deepEqual(await askAll(2, failing('TIMEOUT')), { needed: [undefined, undefined], calls: 1, atOnce: 1 });
  assert.deepEqual((await askAll(2, failing('UNKNOWN_CALL'))).needed, [1_000, 1_000]);
});

test('requests of other nodes are read, or refused', async () => {
  assert.deepEqual(await answer(encodeBody({ revision: 7 })), encodeBody({ neededFrom: 1 }));
  assert.deepEqual(await answer(encodeBody({ revision: 7, shard: 2 })), encodeBody({ neededFrom: 2 }));
  assert.deepEqual(await answer(encodeBody({ revision: 7, shard: 3 })), encodeBody({ neededFrom: 7 }));
  const tooMany = { revision: 7, more: Array.from({ length: QUESTIONS_MAX }, () => ({ revision: 7 })) };
  for (const body of [{}, { revision: 0 }, { revision: '7' }, { revision: 1.5 }, tooMany]) {
    await assert.rejects(answer(encodeBody(body)), { code: 'INVALID' });
  }
});

test('a node waits for its watches in eight calls at most, so that health finds a free one', async () => {
  const waits: boolean[] = [];
  const ends: ((answer: CompactionAnswer) => void)[] = [];
  const [, slow] = answerCompaction((_, mayWait) => {
    waits.push(mayWait);
    return mayWait ? new Promise((resolve) => ends.push(resolve)) : Promise.resolve({ neededFrom: 1 });
  });
  const all = Array.from({ length: 9 }, () => slow(encodeBody({ revision: 7 })));
  await all[8];
  for (const end of ends) end({ neededFrom: 7 });
  await Promise.all(all);
  void slow(encodeBody({ revision: 7 }));
  assert.deepEqual(waits, [...Array.from({ length: 8 }, () => true), false, true]);
});
