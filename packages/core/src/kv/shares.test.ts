import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { CommandCaller } from './owners.js';
import { reserveOf, Shares } from './shares.js';

const user = (id: number): CommandCaller => ({ id, isRoot: false });
const root = { id: 99, isRoot: true };

function take(shares: Shares, caller: CommandCaller | undefined, wanted = Number.POSITIVE_INFINITY): number {
  let taken = 0;
  for (; taken < wanted && shares.hasRoom(caller); taken += 1) shares.add(caller?.id, 1);
  return taken;
}

test('one user gets the whole limit, and each further one leaves some of the reserve', () => {
  const shares = new Shares(5_000);
  assert.deepEqual(
    [user(1), undefined, user(2), user(3), user(4), root].map((caller) => take(shares, caller)),
    [5_000, 0, 454, 41, 4, 417],
  );
  assert.deepEqual(shares.largest(), { owner: 1, count: 5_000 });
  shares.add(1, -5_000);
  assert.deepEqual([shares.total, shares.largest()], [916, { owner: 2, count: 454 }]);
});

test('whatever users take, each stays within the limit, the last one goes to a new user, and root has room', async () => {
  const steps = fc.array(fc.tuple(fc.integer({ min: 1, max: 6 }), fc.nat(300)), { maxLength: 30 });
  const property = fc.property(fc.integer({ min: 1, max: 300 }), steps, (limit, all) => {
    const shares = new Shares(limit);
    const owned = new Map<number, number>();
    for (const [id, wanted] of all) {
      const taken = take(shares, user(id), wanted);
      owned.set(id, (owned.get(id) ?? 0) + taken);
      if (taken > 0 && !shares.hasRoom(user(7))) assert.equal(owned.get(id), 1);
    }
    assert.ok(shares.largest().count <= limit && shares.total <= limit + reserveOf(limit));
    assert.ok(take(shares, root) > 0 && shares.total <= limit + 2 * reserveOf(limit));
  });
  await fc.assert(property, { seed: 1 });
});
