import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMeta, INITIAL_META } from '@kvorum/core/kv/meta.js';
import { decodeStoredRights, encodeStoredRights } from './backup-rights.js';
import { verifySnapshot } from './snapshot-decoder.js';
import { encodeSnapshot } from './snapshot-encoder.js';

test('rights that could write other rows, or that no transaction can hold, are refused', () => {
  const valid = { isEnabled: true, rows: [['users/a', { id: 1 }]], keyspaceIds: [['a', 7]] };
  const decode = (content: object) => decodeStoredRights(Buffer.from(JSON.stringify(content)));
  assert.deepEqual(decode(valid), valid);
  const damages = [
    { isEnabled: undefined },
    { rows: [['head', {}]] },
    { rows: [['users/a', 'text']] },
    { rows: [['users/a', { passwordHash: 'h'.repeat(5_000) }]] },
    { rows: [...valid.rows, ...valid.rows] },
    { keyspaceIds: [['a', -1]] },
  ];
  const error = { code: 'SNAPSHOT_DAMAGED', message: 'invalid users and rights' };
  for (const damage of damages) assert.throws(() => decode({ ...valid, ...damage }), error);
  assert.throws(() => decodeStoredRights(Buffer.from('{')), error);
});

test('a backup names feature level 5 only if a token has more than older versions read', async () => {
  const clock = { nowMs: () => 0, defer: queueMicrotask };
  const details = { wallClockMs: 0, settings: {} };
  for (const [featureLevel, more, named] of [
    [5, {}, 4],
    [5, { expiresMs: undefined }, 4],
    [5, { expiresMs: 9 }, 5],
    [4, { expiresMs: 9 }, 5],
  ] as const) {
    const rows = [['tokens/1/a', { name: 'ci', createdMs: 1, ...more }]] as const;
    const rights = encodeStoredRights({ isEnabled: true, rows, keyspaceIds: [] });
    const store = {
      meta: encodeMeta({ ...INITIAL_META, featureLevel }),
      scan: () => undefined,
      close: () => undefined,
    };
    const content = await verifySnapshot(encodeSnapshot(clock, store, 1, { details, rights }), 1);
    assert.equal(content.meta.featureLevel, named);
    assert.deepEqual(content.rights, decodeStoredRights(rights));
  }
});
