import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '../env/testing/manual-clock.js';
import { EMPTY_REGISTRY } from '../registry/registry.js';
import type { Execute } from '../service/execute.js';
import { openBackup } from './open-backup.js';

test('before a restored node has written its registry, a backup does not forget the keyspaces', async () => {
  const ofDefault = { revision: 1, bytesEstimate: 0, chunks: [], close: () => undefined };
  const deps = {
    env: { clock: new ManualClock() },
    execute: (() => Promise.resolve(ofDefault)) as Execute,
    registry: { read: () => Promise.resolve(EMPTY_REGISTRY) },
    restoredKeyspaces: [{ name: 'orders', replicas: 3 }],
  };
  for (const options of [{}, { consistency: 'serializable' }, { keyspace: 'orders' }] as const)
    await assert.rejects(openBackup(deps, options, 'local'), /keyspace orders: it waits for its data/);
  await assert.rejects(openBackup(deps, { keyspace: 'other' }, 'local'), { code: 'KEYSPACE_NOT_FOUND' });
  assert.equal(await openBackup({ ...deps, restoredKeyspaces: [] }, {}, 'local'), ofDefault);
});
