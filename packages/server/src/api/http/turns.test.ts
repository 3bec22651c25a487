import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { Deadline } from '@kvorum/client/internal/recipes/queue/helpers/deadline.js';
import type { Exchange } from './exchange.js';
import { TURNS_WAITING_BYTES_MAX } from './limits.js';
import { Turns } from './turns.js';

const clock = { nowMs: () => 0, setTimer: () => ({ cancel: () => undefined }) };

function turnOf(more: { bodyBytes?: number } = {}) {
  const exchange = { clock, response: new EventEmitter() } as object as Exchange;
  return { exchange, deadline: new Deadline({ clock }, { timeoutMs: 1 }), ...more };
}

test('only a missed turn gives the late result, and waiting takes leave the room to other requests', async () => {
  const [turns, first] = [new Turns(), Promise.withResolvers<string>()];
  const run = (turn: ReturnType<typeof turnOf>, work = async () => 'ran') => turns.run('a', turn, work, () => 'late');
  const running = run(turnOf(), () => first.promise);
  const takes = Array.from({ length: 10_000 }, () => run(turnOf()));
  const [large, leaving] = [turnOf({ bodyBytes: TURNS_WAITING_BYTES_MAX / 2 }), turnOf()];
  const [waiting, left] = [run(large), run(leaving)];
  await assert.rejects(run(large), { code: 'TOO_MANY_REQUESTS' });
  leaving.exchange.response.emit('close');
  assert.equal(await left, 'late');
  first.reject(new Error('its own'));
  await assert.rejects(running, /its own/);
  assert.deepEqual(new Set(await Promise.all([...takes, waiting])), new Set(['ran']));
  assert.equal(large.exchange.response.listenerCount('close'), 0);
});
