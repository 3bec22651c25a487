import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskError } from '../../env/disk.js';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { createSeededRandom } from '../../env/testing/seeded-random.js';
import { createRestoredDirectory } from './founding-directory.js';
import { beginBesideOldData, openMemberDirectory } from './member-directory.js';

const ROOT = 'mount';
const founder = { nodeId: 1, clusterId: 'aaaaaaaaaaaaaaaa', voters: [1] };

/** Typical content of disk roots, each a folder that only root can open. */
const leftovers = ['lost+found', '.Trash-0', '.snapshot', 'aquota.user'];

/** A newly mounted disk. */
async function mounted() {
  const disk = new MemoryDisk();
  for (const name of leftovers) await disk.makeDir(`${ROOT}/${name}`);
  disk.faults.delay = (operation, path) => {
    const isOurs = leftovers.every((name) => !path.includes(`/${name}`));
    return isOurs ? Promise.resolve() : Promise.reject(new DiskError(operation, path, 'EACCES'));
  };
  return { disk, random: createSeededRandom(1), clock: { wallMs: () => 0 } };
}

const uses: Readonly<Record<string, (deps: Awaited<ReturnType<typeof mounted>>) => Promise<void>>> = {
  'a node that makes a cluster': async (deps) => {
    await (await openMemberDirectory(deps, ROOT, founder)).close();
  },
  'a node that joins': async (deps) => {
    await (await openMemberDirectory(deps, ROOT)).close();
  },
  'a restore': async (deps) => {
    const fill = (path: string) => deps.disk.makeDir(path);
    await createRestoredDirectory(deps, ROOT, founder, { origin: 'bbbbbbbbbbbbbbbb', fill });
  },
  'a new beginning, for which the old data moves away': async (deps) => {
    await (await openMemberDirectory(deps, ROOT, founder)).close();
    const data = await beginBesideOldData(deps, ROOT, undefined);
    const [old] = data.oldData;
    assert.ok(old !== undefined);
    await data.retireOldData(old);
    await data.close();
    await (await openMemberDirectory(deps, ROOT)).close();
  },
};

for (const [what, use] of Object.entries(uses)) {
  test(`the root of a disk can be used for ${what}; existing files stay unchanged`, async () => {
    const deps = await mounted();
    await use(deps);
    const names = await deps.disk.list(ROOT);
    for (const name of leftovers) assert.ok(names.includes(name), name);
  });
}
