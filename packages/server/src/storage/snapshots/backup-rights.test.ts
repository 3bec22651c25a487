import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMeta, INITIAL_META } from '@kvorum/core/kv/meta.js';
import { LEASES_MAX } from '@kvorum/core/kv/leases.js';
import { LEASE_ROWS_START, startSideRow } from '@kvorum/core/kv/side-row.js';
import { ContentHash } from '@kvorum/core/kv/state-hash.js';
import type { StoreSnapshot } from '../revision-store.js';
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

test('a backup names a level that 0.7.0 reads, and leaves the quota to the manifest', async () => {
  const clock = { nowMs: () => 0, defer: queueMicrotask };
  const details = { wallClockMs: 0, settings: {} };
  const quota = { maxBytes: 1_000, whenFull: 'refuse' } as const;
  const rows = [['tokens/1/a', { name: 'ci', createdMs: 1, expiresMs: 9 }]] as const;
  const rights = encodeStoredRights({ isEnabled: true, rows, keyspaceIds: [] });
  for (const [featureLevel, named] of [
    [5, 5],
    [7, 7],
    [8, 7],
  ] as const) {
    // A lease in the reserve.
    const [sub, row] = [LEASE_ROWS_START + LEASES_MAX, startSideRow(24)];
    const hash = new ContentHash({ low: 0, high: 0 });
    hash.add(0, sub, row, 0, row.length);
    const store: StoreSnapshot = {
      meta: encodeMeta({ ...INITIAL_META, featureLevel, quota, contentHash: hash.value }),
      scan: (_main, from, visit) => void (from <= sub && visit(0, sub, row)),
      close: () => undefined,
    };
    const content = await verifySnapshot(encodeSnapshot(clock, store, 1, { details, rights }), 1);
    assert.deepEqual([content.meta.featureLevel, content.meta.quota], [named, undefined]);
    assert.deepEqual(content.rights, decodeStoredRights(rights));
  }
});

test('a trusted network is a field beside those of 0.3.0, and is absent in its backups', () => {
  const released = '{"isEnabled":true,"rows":[],"keyspaceIds":[]}';
  const trusted = '{"isEnabled":true,"rows":[],"keyspaceIds":[],"isNetworkTrusted":true}';
  for (const text of [released, trusted]) {
    const rights = decodeStoredRights(Buffer.from(text));
    assert.equal(rights.isNetworkTrusted === true, text === trusted);
    assert.equal(Buffer.from(encodeStoredRights(rights)).toString(), text);
  }
});
