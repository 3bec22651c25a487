/** Further cases of `restore-cuts.long.test.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Failpoint } from '../../env/failpoints.js';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { startServer } from '../../node/start.js';
import { restoreBackup } from '../../recovery/restore.js';
import { MemoryStoreDisk } from '../../storage/testing/memory-store-disk.js';
import { cutNodeOptions } from './cut-world.js';
import { backupOf, reading, type Rest, Scene, whatIsThere } from './restore-scene.js';

test('the first start of a restored node with join can be interrupted at each failpoint, and repeated in any way', async () => {
  const scene = new Scene();
  const chunks = await backupOf(scene);
  const onNetwork = { gossipAddress: '10.0.0.1:7946', trustNetwork: true };
  const joining = { ...cutNodeOptions, ...onNetwork, peerAddress: '10.0.0.1:2380', bootstrap: true };
  const names = new Set<Failpoint>();
  for (let passed = 0; ; passed += 1) {
    const [disk, stores] = [new MemoryDisk(), new MemoryStoreDisk()];
    await scene.drive(
      restoreBackup(
        reading(chunks),
        { ...cutNodeOptions, bumpRevision: 1e9 },
        { env: scene.env(disk), storeKind: stores },
      ),
    );
    let hits = 0;
    let rest: Rest | undefined;
    const env = scene.env(disk, (name) => {
      hits += 1;
      if (hits <= passed || rest !== undefined) return;
      names.add(name);
      rest = { disk: disk.cut(scene.random), stores: stores.cut(scene.random) };
      env.kill();
    });
    const node = await scene.drive(startServer(joining, { env, storeKind: stores }));
    env.kill();
    if (rest === undefined || node !== undefined) break;
    assert.equal(await whatIsThere(scene, rest, passed % 2 === 0 ? joining : onNetwork), 'all');
  }
  assert.ok(
    [...names].some((name) => name.startsWith('identity')) && [...names].some((name) => name.startsWith('format')),
  );
});
