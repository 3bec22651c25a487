import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Failpoint } from '../../env/failpoints.js';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { createSeededRandom } from '../../env/testing/seeded-random.js';
import type { DataDirectoryErrorCode } from './data-directory.js';
import { beginBesideOldData, type MemberData, openMemberDirectory, renewCandidate } from './member-directory.js';
import { readOldIdentity } from './old-data.js';
import { encodeChecksummed, decodeChecksummed } from '../checksummed-file.js';

const CLUSTER_ID = 'aaaaaaaaaaaaaaaa';
const admitted = { nodeId: 4, clusterId: CLUSTER_ID, epoch: 1, firstVoters: [1] };
const nodes = new TextEncoder().encode('nodes');
const ROOT = 'deep/data';
const clock = { wallMs: () => Date.UTC(2026, 11, 17) };
const random = createSeededRandom(7);
const depsOf = (disk: MemoryDisk) => ({ disk, random, clock });
const refused = (code: DataDirectoryErrorCode) => ({ name: 'DataDirectoryError', code });

/** Runs on an opened directory and closes it. */
async function using<T>(opening: Promise<MemberData>, run: (directory: MemberData) => T): Promise<Awaited<T>> {
  const directory = await opening;
  try {
    return await run(directory);
  } finally {
    await directory.close();
  }
}

async function retireFirst(directory: MemberData): Promise<string> {
  const [old] = directory.oldData;
  assert.ok(old !== undefined);
  return directory.retireOldData(old);
}

/** A directory of a node that has created a cluster with others, with an unreadable log. */
async function oldData(disk: MemoryDisk) {
  const old = await openMemberDirectory(depsOf(disk), ROOT, { nodeId: 2, clusterId: CLUSTER_ID, voters: [1, 2, 3] });
  await disk.makeDir(`${ROOT}/wal`);
  await disk.placeFile(`${ROOT}/wal/1`, Uint8Array.of(1));
  await old.close();
  assert.ok(old.identity !== undefined);
  return old.identity;
}

test('a candidate keeps its incarnation and promises after a restart, then its identity', async () => {
  const disk = new MemoryDisk();
  const incarnation = await using(openMemberDirectory(depsOf(disk), ROOT), async (directory) => {
    assert.equal(directory.identity, undefined);
    await directory.write('PROMISES', Uint8Array.of(1));
    return directory.incarnation;
  });
  await using(openMemberDirectory(depsOf(disk), ROOT), async (directory) => {
    assert.equal(directory.incarnation, incarnation);
    assert.deepEqual(await directory.read('PROMISES'), Uint8Array.of(1));
    assert.equal(await directory.read('NODES'), undefined);
    await directory.becomeMember(admitted, nodes);
  });
  await using(openMemberDirectory(depsOf(disk), ROOT), async ({ identity, hasOldData }) => {
    assert.deepEqual([identity, hasOldData], [{ ...admitted, incarnation }, false]);
  });
});

test('directories that are in use, newer or foreign are refused, and a node that should create a cluster does not join one', async () => {
  const disk = new MemoryDisk();
  await using(openMemberDirectory(depsOf(disk), ROOT), async () => {
    await assert.rejects(openMemberDirectory(depsOf(disk), ROOT), refused('DATA_DIR_LOCKED'));
  });
  await disk.placeFile(`${ROOT}/FORMAT`, encodeChecksummed({ program: 'kvorum', format: 4 }));
  await assert.rejects(openMemberDirectory(depsOf(disk), ROOT), refused('DATA_DIR_NEWER_FORMAT'));
  const other = new MemoryDisk();
  await oldData(other);
  await assert.rejects(openMemberDirectory(depsOf(other), ROOT), refused('DATA_DIR_OTHER_CLUSTER'));
  const foreign = new MemoryDisk();
  await foreign.makeDir(`${ROOT}/next`);
  await foreign.placeFile(`${ROOT}/next/thesis.txt`, Uint8Array.of(1));
  await assert.rejects(openMemberDirectory(depsOf(foreign), ROOT), refused('DATA_DIR_FOREIGN'));
  assert.deepEqual((await foreign.list(ROOT)).concat(await foreign.list(`${ROOT}/next`)), ['next', 'thesis.txt']);
});

test('a damaged or missing file is refused', async () => {
  const disk = new MemoryDisk();
  await using(openMemberDirectory(depsOf(disk), ROOT), (directory) => directory.becomeMember(admitted, nodes));
  for (const name of ['FORMAT', 'CANDIDATE', 'IDENTITY']) {
    const good = await disk.readFile(`${ROOT}/${name}`);
    for (let at = 0; at < good.length; at += 5) {
      await disk.placeFile(`${ROOT}/${name}`, good.with(at, (good[at] ?? 0) ^ 4));
      await assert.rejects(openMemberDirectory(depsOf(disk), ROOT), refused('DATA_DIR_DAMAGED'));
    }
    await disk.placeFile(`${ROOT}/${name}`, good);
  }
  await using(openMemberDirectory(depsOf(disk), ROOT), ({ identity }) => assert.equal(identity?.nodeId, 4));
});

test('a new start is beside the old data, which moves away when its node is replaced', async () => {
  const disk = new MemoryDisk();
  const { nodeId, incarnation } = await oldData(disk);
  const replaces = { nodeId, incarnation };
  assert.deepEqual(await readOldIdentity({ disk }, ROOT), replaces);
  await using(beginBesideOldData(depsOf(disk), ROOT, replaces), (next) => {
    assert.deepEqual([next.replaces, next.paths?.wal, next.hasOldData], [replaces, `${ROOT}/next/wal`, true]);
  });
  await using(openMemberDirectory(depsOf(disk), ROOT), async (next) => {
    await next.becomeMember(admitted, nodes);
    assert.equal(await retireFirst(next), `${ROOT}/removed-2026-12-17`);
    assert.deepEqual(await disk.readFile(`${ROOT}/removed-2026-12-17/wal/1`), Uint8Array.of(1));
    assert.deepEqual(await next.read('NODES'), nodes, 'what is in use stays where it is');
  });
  await using(openMemberDirectory(depsOf(disk), ROOT), ({ hasOldData, identity }) => {
    assert.deepEqual([hasOldData, identity?.nodeId], [false, 4]);
  });
  await using(beginBesideOldData(depsOf(disk), ROOT, undefined), async (next) => {
    assert.equal(await retireFirst(next), `${ROOT}/removed-2026-12-17-2`);
  });
});

test('a directory closed during a move of old data is released after the move', async () => {
  const disk = new MemoryDisk();
  const { nodeId, incarnation } = await oldData(disk);
  const next = await beginBesideOldData(depsOf(disk), ROOT, { nodeId, incarnation });
  await next.becomeMember(admitted, nodes);
  const events: string[] = [];
  const moved = retireFirst(next).then(() => events.push('moved'));
  await Promise.all([moved, next.close().then(() => events.push('closed'))]);
  assert.deepEqual(events, ['moved', 'closed']);
  await using(openMemberDirectory(depsOf(disk), ROOT), ({ hasOldData }) => assert.equal(hasOldData, false));
});

/**
 * A complete life: damage, a new start beside it, admission, removal of the old data, and the move up. Stops at the
 * power failure.
 */
async function live(
  disk: MemoryDisk,
  hit: (name: Failpoint) => void,
  replaces: { nodeId: number; incarnation: string },
) {
  const deps = { ...depsOf(disk), failpoints: { hit } };
  const isOld = (await readOldIdentity(deps, ROOT))?.incarnation === replaces.incarnation;
  const isBegun = !isOld || (await disk.exists(`${ROOT}/next/FORMAT`));
  const next = await (isBegun ? openMemberDirectory(deps, ROOT) : beginBesideOldData(deps, ROOT, replaces));
  if (next.identity === undefined) await next.becomeMember(admitted, nodes);
  if (next.hasOldData) await retireFirst(next);
  await next.close();
  const lifted = await openMemberDirectory(deps, ROOT);
  assert.deepEqual([lifted.hasOldData, lifted.identity?.nodeId, lifted.incarnation], [false, 4, next.incarnation]);
  await lifted.close();
}

test('interrupted at each step, a new start continues, and no old data is lost', async () => {
  const names = new Set<Failpoint>();
  for (let seed = 1; seed <= 6; seed += 1) {
    for (let passed = 0, isCut = true; isCut; passed += 1) {
      isCut = false;
      const disk = new MemoryDisk();
      const { nodeId, incarnation } = await oldData(disk);
      let rest = disk;
      let hits = 0;
      const cut = new Promise<void>((resolve) => {
        const hit = (name: Failpoint): void => {
          hits += 1;
          if (hits !== passed + 1) return;
          names.add(name);
          rest = disk.cut(createSeededRandom(seed * 1000 + passed));
          disk.faults.halt();
          isCut = true;
          resolve();
        };
        void live(disk, hit, { nodeId, incarnation }).then(resolve, resolve);
      });
      await cut;
      await live(rest.afterProcess(), () => undefined, { nodeId, incarnation });
      const kept = (await rest.list(ROOT)).filter((name) => name.startsWith('removed-'));
      assert.equal(kept.length, 1, `seed ${seed}, after ${passed}: ${kept.join()}`);
      assert.deepEqual(await rest.readFile(`${ROOT}/${kept[0]}/wal/1`), Uint8Array.of(1));
    }
  }
  for (const name of ['moveBeforeRename', 'moveBeforeSync', 'moveAfterSync', 'identityBeforeRename'] as const) {
    assert.ok(names.has(name), name);
  }
});

test('a new start that is damaged itself stays complete beside the next one, until nobody needs it', async () => {
  const disk = new MemoryDisk();
  const { nodeId, incarnation } = await oldData(disk);
  const first = { nodeId, incarnation };
  await using(beginBesideOldData(depsOf(disk), ROOT, first), (next) => next.becomeMember(admitted, nodes));
  const identity = await disk.readFile(`${ROOT}/next/IDENTITY`);
  const second = await readOldIdentity({ disk }, `${ROOT}/next`);
  await disk.remove(`${ROOT}/next/FORMAT`);
  await assert.rejects(beginBesideOldData(depsOf(disk), ROOT, first), refused('DATA_DIR_DAMAGED'));
  await using(beginBesideOldData(depsOf(disk), ROOT, second, 'damaged'), async (next) => {
    assert.deepEqual([next.replaces, next.identity], [second, undefined]);
    const damaged = `${ROOT}/damaged-2026-12-17`;
    assert.deepEqual(next.oldData, [
      { path: ROOT, node: first },
      { path: damaged, node: second },
    ]);
    assert.deepEqual(await disk.readFile(`${damaged}/IDENTITY`), identity);
    assert.equal(await retireFirst(next), `${ROOT}/removed-2026-12-17`);
    assert.deepEqual(await disk.readFile(`${damaged}/IDENTITY`), identity, 'each goes by itself');
    assert.equal(await retireFirst(next), `${ROOT}/removed-2026-12-17-2`);
    assert.deepEqual(next.oldData, []);
  });
});

test('interrupted at each step, a damaged new start is set aside complete, and another one is created', async () => {
  for (let passed = 0, isCut = true; isCut; passed += 1) {
    isCut = false;
    const disk = new MemoryDisk();
    const { nodeId, incarnation } = await oldData(disk);
    const old = { nodeId, incarnation };
    await using(beginBesideOldData(depsOf(disk), ROOT, old), (next) => next.becomeMember(admitted, nodes));
    const damaged = await readOldIdentity({ disk }, `${ROOT}/next`);
    let rest = disk;
    let hits = 0;
    await new Promise<void>((resolve) => {
      const hit = (): void => {
        hits += 1;
        if (hits !== passed + 1) return;
        rest = disk.cut(createSeededRandom(passed));
        disk.faults.halt();
        isCut = true;
        resolve();
      };
      const deps = { ...depsOf(disk), failpoints: { hit } };
      void using(beginBesideOldData(deps, ROOT, damaged, 'damaged'), () => undefined).then(resolve, resolve);
    });
    // The next start finds the damage again, here or in the older data, or the new start.
    const now = rest.afterProcess();
    const isStill = (await readOldIdentity({ disk: now }, `${ROOT}/next`)) !== undefined;
    await using(beginBesideOldData(depsOf(now), ROOT, damaged, isStill ? 'damaged' : undefined), (next) => {
      assert.deepEqual([next.identity, next.oldData.map(({ node }) => node)], [undefined, [old, damaged]], `${passed}`);
    });
  }
});

test('interrupted at each step, a directory of format 1 is converted, and its node keeps its identity', async () => {
  const founder = { nodeId: 2, clusterId: CLUSTER_ID, voters: [1, 2] };
  const points = new Set<Failpoint>();
  const format = async (disk: MemoryDisk) =>
    decodeChecksummed('FORMAT', await disk.readFile(`${ROOT}/FORMAT`))['format'];
  for (let seed = 1; seed <= 4; seed += 1) {
    for (let passed = 0, isCut = true; isCut; passed += 1) {
      isCut = false;
      const disk = new MemoryDisk();
      const old = await openMemberDirectory(depsOf(disk), ROOT, founder);
      await old.introductions.register(1, 'bbbbbbbbbbbbbbbb');
      await old.introductions.confirm(1);
      await old.write('NODES', nodes);
      await old.close();
      let rest = disk;
      let hits = 0;
      await new Promise<void>((resolve) => {
        const hit = (name: Failpoint): void => {
          hits += 1;
          if (hits !== passed + 1) return;
          points.add(name);
          rest = disk.cut(createSeededRandom(seed * 1000 + passed));
          disk.faults.halt();
          isCut = true;
          resolve();
        };
        const deps = { ...depsOf(disk), failpoints: { hit } };
        const change = (directory: MemberData) => directory.forgetIntroductions();
        void using(openMemberDirectory(deps, ROOT, founder), change).then(resolve, resolve);
      });
      const now = rest.afterProcess();
      await using(openMemberDirectory(depsOf(now), ROOT, founder), async (again) => {
        assert.deepEqual(again.identity, old.identity, `seed ${seed}, after ${passed}`);
        assert.deepEqual([again.introductions.isComplete(), again.expectsOthers], [true, false]);
        assert.deepEqual(await again.read('NODES'), nodes);
        await again.forgetIntroductions();
      });
      assert.deepEqual([await format(now), (await now.list(ROOT)).includes('INCARNATIONS')], [2, false]);
      const other = { ...founder, nodeId: 1 };
      await assert.rejects(openMemberDirectory(depsOf(now), ROOT, other), refused('DATA_DIR_OTHER_NODE'));
    }
  }
  assert.ok(points.has('identityBeforeRename') && points.has('formatBeforeRename'));
});

test('with placed replicas a directory has format 3 for good, whether it is converted before, meanwhile or after', async () => {
  const founder = { nodeId: 1, clusterId: CLUSTER_ID, voters: [1] };
  const allow = (directory: MemberData) => directory.allowPlaced();
  const convert = (directory: MemberData) => directory.forgetIntroductions();
  const both = (directory: MemberData) => Promise.all([convert(directory), allow(directory)]).then(() => undefined);
  for (const changes of [[allow], [allow, convert], [convert, allow], [both]]) {
    const disk = new MemoryDisk();
    const identity = await using(openMemberDirectory(depsOf(disk), ROOT, founder), (made) => made.identity);
    for (const change of changes) await using(openMemberDirectory(depsOf(disk), ROOT, founder), change);
    await using(openMemberDirectory(depsOf(disk), ROOT, founder), (again) =>
      assert.deepEqual(again.identity, identity),
    );
    assert.equal(decodeChecksummed('FORMAT', await disk.readFile(`${ROOT}/FORMAT`))['format'], 3);
  }
});

test('a full disk delays the conversion at any step, and the node can start meanwhile', async () => {
  const founder = { nodeId: 1, clusterId: CLUSTER_ID, voters: [1] };
  const formatOf = async (disk: MemoryDisk) =>
    decodeChecksummed('FORMAT', await disk.readFile(`${ROOT}/FORMAT`))['format'];
  for (const file of ['CANDIDATE', 'IDENTITY', 'FORMAT']) {
    const disk = new MemoryDisk();
    let isFull = true;
    await using(openMemberDirectory(depsOf(disk), ROOT, founder), async (directory) => {
      await directory.write('NODES', nodes);
      await directory.expectOthers();
      disk.faults.trouble = (operation, path) =>
        isFull && operation === 'write' && path.includes(file) ? 'ENOSPC' : undefined;
      await assert.rejects(directory.forgetIntroductions(), { code: 'ENOSPC' });
    });
    await using(openMemberDirectory(depsOf(disk), ROOT, founder), async (directory) => {
      assert.deepEqual([directory.identity?.nodeId, directory.expectsOthers], [1, true], file);
      assert.equal(await formatOf(disk), 1);
      isFull = false;
      await directory.forgetIntroductions();
    });
    await using(openMemberDirectory(depsOf(disk), ROOT), async (directory) => {
      assert.deepEqual([directory.identity?.nodeId, directory.expectsOthers], [1, true], file);
    });
    assert.equal(await formatOf(disk), 2);
  }
});

test('a power failure never leaves the old promises beside a new incarnation', async () => {
  const disk = new MemoryDisk();
  const old = await using(openMemberDirectory(depsOf(disk), ROOT), async (directory) => {
    await directory.write('PROMISES', Uint8Array.of(1));
    return directory.incarnation;
  });
  const rests: MemoryDisk[] = [];
  const hit = (): void => {
    for (let seed = 1; seed <= 20; seed += 1) rests.push(disk.cut(createSeededRandom(seed)));
  };
  await using(renewCandidate({ ...depsOf(disk), failpoints: { hit } }, ROOT), () => undefined);
  const found = new Set<string>();
  for (const rest of rests) {
    await using(openMemberDirectory(depsOf(rest), ROOT), async (directory) => {
      if (directory.incarnation !== old) found.add(`promises: ${String(await directory.read('PROMISES'))}`);
    });
  }
  assert.deepEqual([...found], ['promises: undefined']);
});
