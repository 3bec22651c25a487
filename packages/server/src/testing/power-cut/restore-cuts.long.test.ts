/**
 * A restore that is interrupted at each of its failpoints leaves a complete data directory or none, and can be
 * repeated.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Failpoint } from '../../env/failpoints.js';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { restoreBackup } from '../../recovery/restore.js';
import { MemoryStoreDisk } from '../../storage/testing/memory-store-disk.js';
import { cutNodeOptions } from './cut-world.js';
import { backupOf, reading, type Rest, Scene, whatIsThere } from './restore-scene.js';

/** Restores on a new machine whose power fails after this many points. Undefined if the restore was completed. */
async function restoreAndCut(
  scene: Scene,
  chunks: readonly Uint8Array[],
  passed: number,
): Promise<[Rest, Failpoint] | undefined> {
  const disk = new MemoryDisk();
  const stores = new MemoryStoreDisk();
  let hits = 0;
  let cut: [Rest, Failpoint] | undefined;
  const env = scene.env(disk, (name) => {
    hits += 1;
    if (hits <= passed) return;
    cut = [{ disk: disk.cut(scene.random), stores: stores.cut(scene.random) }, name];
    env.kill();
  });
  const done = await scene.drive(
    restoreBackup(reading(chunks), { ...cutNodeOptions, bumpRevision: 1e9 }, { env, storeKind: stores }),
  );
  assert.equal(done === undefined, cut !== undefined);
  return cut;
}

test('a restore interrupted at each of its failpoints leaves all or none', async (t) => {
  const scene = new Scene();
  const chunks = await backupOf(scene);
  const outcomes = new Map<string, number>();
  const names = new Set<Failpoint>();
  for (let passed = 0; ; passed += 1) {
    const cut = await restoreAndCut(scene, chunks, passed);
    if (cut === undefined) break;
    const [rest, name] = cut;
    names.add(name);
    const outcome = await whatIsThere(scene, rest);
    outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
    if (name === 'restoreAfterCreate') assert.equal(outcome, 'all');
  }
  for (const name of ['restoreBeforeFill', 'restoreAfterFill', 'restoreAfterCreate'] as const)
    assert.ok(names.has(name));
  t.diagnostic(
    `${names.size} failpoints; ${[...outcomes].map(([outcome, count]) => `${outcome} ${count}`).join(', ')}`,
  );
});
