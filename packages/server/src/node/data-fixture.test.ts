import assert from 'node:assert/strict';
import { cp, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { FEATURE_LEVEL_MAX } from '@kvorum/core/kv/feature-level.js';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { startServer } from './start.js';
import { defaultShardOf } from '../testing/cluster.js';

const fixtures = new URL('../../../../test/fixtures/', import.meta.url);
const text = (bytes: Uint8Array | undefined) => (bytes === undefined ? undefined : new TextDecoder().decode(bytes));

for (const name of (await readdir(fixtures)).filter((file) => file.startsWith('data-'))) {
  test(`${name}: an old data directory opens, with flushed data and data only in the log`, async () => {
    const root = await mkdtemp(join(tmpdir(), 'kvorum-fixture-'));
    try {
      const dataDir = join(root, 'data');
      await cp(new URL(name, fixtures), dataDir, { recursive: true });
      const options = { dataDir, clusterName: 'fixture', clientAddress: 'off', diskReserveBytes: 0 } as const;
      // Like the version of that time, which supports only level 1.
      const old = await startServer(options, { protocolMax: 2 });
      await old.ready();
      assert.equal(defaultShardOf(old).featureLevel, 1);
      await old.close();
      const node = await startServer(options);
      try {
        const valueOf = async (key: string, revision?: number) => text((await node.get(key, { revision })).kv?.value);
        await node.ready();
        assert.deepEqual(await node.kv.count(), { count: 30, revision: 213 });
        assert.equal(await valueOf('key-19'), 'value-199');
        assert.equal(await valueOf('key-19', 190), 'value-179');
        assert.equal(await valueOf('key-7'), undefined);
        assert.equal(await valueOf('key-7', 201), 'value-187');
        assert.equal(await valueOf('empty'), '');
        assert.equal(await valueOf('late-9'), '9');
        await assert.rejects(node.get('key-1', { revision: 149 }), { code: 'COMPACTED' });
        assert.equal((await node.put('new', 'x')).revision, 214);
        await waitFor(
          () => defaultShardOf(node).featureLevel === FEATURE_LEVEL_MAX || undefined,
          'the feature level to rise',
        );
        // It keeps all history, as before, until somebody decides.
        while ((await node.cluster.health()).suggestions.length === 0) await node.ready();
        assert.equal((await node.cluster.settings()).history, 'everything');
        assert.equal((await node.cluster.changeSettings({ history: '1h' })).history, '1h');
        assert.deepEqual((await node.cluster.health()).suggestions, []);
      } finally {
        await node.close();
      }
    } finally {
      await rm(root, { recursive: true, force: true });
    }
  });
}
