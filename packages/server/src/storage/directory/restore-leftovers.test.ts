import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Failpoint } from '../../env/failpoints.js';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { createSeededRandom } from '../../env/testing/seeded-random.js';
import { createRestoredDirectory } from './founding-directory.js';
import { openMemberDirectory } from './member-directory.js';

const founder = { nodeId: 1, clusterId: 'aaaaaaaaaaaaaaaa', voters: [1] };
const random = createSeededRandom(1);
const depsOf = (disk: MemoryDisk, hit?: (name: Failpoint) => void) => ({
  disk,
  random,
  clock: { wallMs: () => 1 },
  failpoints: hit && { hit },
});

/** Its store is one folder with this name. */
function restore(disk: MemoryDisk, name: string, hit?: (name: Failpoint) => void): Promise<string> {
  const fill = (stores: string) => disk.makeDir(`${stores}/${name}`);
  return createRestoredDirectory(depsOf(disk, hit), 'data', founder, { origin: 'dddddddddddddddd', fill });
}

/** What a power failure at each step of a restore leaves. */
async function interrupted(disk: MemoryDisk): Promise<ReadonlyMap<Failpoint, MemoryDisk>> {
  const left = new Map<Failpoint, MemoryDisk>();
  await restore(disk, 'first', (name) => left.set(name, disk.cut(random)));
  return left;
}

test('a restore can be repeated after a power failure at any step, also of the repetition', async () => {
  const mounted = new MemoryDisk();
  await mounted.makeDir('data/lost+found');
  const once = await interrupted(mounted);
  assert.ok(once.has('restoreAfterCreate') && once.size > 6);
  for (const [first, left] of once) {
    for (const [second, disk] of await interrupted(left)) {
      await restore(disk, 'last');
      const names = (await disk.list('data')).filter((name) => !name.includes('LOCK'));
      assert.deepEqual(names, ['FORMAT', 'IDENTITY', 'INCARNATIONS', 'lost+found', 'shards'], `${first} ${second}`);
      assert.deepEqual(await disk.list('data/shards'), ['RESTORED', 'last']);
    }
  }
});

test('a restore deletes nothing beside other files, where a node has run, or after a complete restore', async () => {
  const complete = new MemoryDisk();
  const left = await interrupted(complete);
  const cases = [
    [left.get('restoreAfterFill'), 'data/notes'],
    [left.get('restoreAfterCreate'), 'data/wal'],
    [complete, 'data'],
  ] as const;
  for (const [disk = assert.fail(), added] of cases) {
    await disk.makeDir(added);
    await assert.rejects(restore(disk, 'second'), { code: 'DATA_DIR_NOT_EMPTY' });
    assert.deepEqual(await disk.list('data/shards'), ['RESTORED', 'first']);
  }
});

test('a node does not start on an interrupted restore, and says what to do', async () => {
  const left = await interrupted(new MemoryDisk());
  for (const step of ['restoreBeforeFill', 'restoreAfterFill'] as const)
    await assert.rejects(openMemberDirectory(depsOf(left.get(step) ?? assert.fail()), 'data', founder), {
      code: 'DATA_DIR_FOREIGN',
      message: 'a restore into "data" has not finished; run kvorum restore again',
    });
});
