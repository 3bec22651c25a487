import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startServer } from '@kvorum/server';
import { tappedClient } from '../testing/tapped-client.js';

test('a hand-over takes one round trip, also if the last holder queues again', async (t) => {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const tap = tappedClient(node.clientAddress ?? '');
  t.after(() => tap.client.close().then(() => node.close()));
  let [open, trips] = [0, 0];
  tap.onRequest = () => {
    if (open++ === 0) trips += 1;
  };
  tap.onAnswer = () => open--;
  const tokens: number[] = [];
  const takeTurns = async (): Promise<void> => {
    for (let turn = 0; turn < 20; turn += 1) await tap.client.withLock('a', ({ token }) => tokens.push(token));
  };
  await Promise.all(Array.from({ length: 5 }, takeTurns));
  assert.deepEqual(
    tokens,
    [...new Set(tokens)].sort((a, b) => a - b),
  );
  assert.ok(trips <= 115, `${trips} round trips for 100 hand-overs`);
});
