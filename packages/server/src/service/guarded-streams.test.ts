import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../env/testing/manual-clock.js';
import type { AuthorizerDeps } from './authorizer.js';
import { GuardedStreams, REVIEWS_PER_TURN } from './guarded-streams.js';

test('revoked watches end in slices, and one that is still open gets no item', async () => {
  const clock = new ManualClock({ isStepped: true });
  const granted = { isEnabled: true, isKnown: true };
  let now = granted;
  let changed = (): void => undefined;
  const rights = { local: () => now, isFresh: () => true, onChange: (listener: () => void) => (changed = listener) };
  const gate = new GuardedStreams({ clock, rights } as unknown as AuthorizerDeps).gate(() =>
    assert.ok(now === granted, 'revoked'),
  );
  const closed = new Set<number>();
  let deliverToLast = (): void => undefined;
  async function* items(): AsyncGenerator<string> {
    await new Promise<void>((resolve) => (deliverToLast = resolve));
    yield 'secret';
  }
  const reads = Array.from({ length: 3 * REVIEWS_PER_TURN }, (_, at) =>
    gate(items(), { close: () => void closed.add(at) })
      [Symbol.asyncIterator]()
      .next(),
  );
  now = { ...granted };
  changed();
  changed();
  assert.equal(closed.size, REVIEWS_PER_TURN);
  clock.runDeferred();
  assert.equal(closed.size, 2 * REVIEWS_PER_TURN);
  deliverToLast();
  await assert.rejects(Promise.race(reads), /revoked/);
  clock.runDeferred();
  assert.equal(closed.size, reads.length);
});

test('after a revocation, the end of a list is checked, and that of a watch is not', async () => {
  const granted = { isEnabled: true, isKnown: true };
  let now = granted;
  const rights = { local: () => now, onChange: () => undefined };
  const gate = new GuardedStreams({ rights } as unknown as AuthorizerDeps).gate(() =>
    assert.ok(now === granted, 'revoked'),
  );
  async function* nothing(): AsyncGenerator<string> {
    yield* await Promise.resolve([]);
  }
  const ends = [undefined, { close: () => undefined }].map((watch) =>
    gate(nothing(), watch)[Symbol.asyncIterator]().next(),
  );
  now = { ...granted };
  const states = (await Promise.allSettled(ends)).map(({ status }) => status);
  assert.deepEqual(states, ['rejected', 'fulfilled']);
});
