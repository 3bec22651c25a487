/** The schedule on a disk in memory, with a stored backup as its source. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { KvorumError } from '@kvorum/protocol';
import { silentLog } from '../env/silent-log.js';
import { MemoryDisk } from '../env/testing/memory-disk.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import type { NodeOptions } from '../options/node-options.js';
import { optionWarnings } from '../options/option-warnings.js';
import { resolveOptions } from '../options/resolve-options.js';
import { encodeChecksummed } from '../storage/checksummed-file.js';
import { MISSING_MAX, OwnBackups } from './own-backups.js';
import { filesOn } from './testing/files-on.js';
import { MINUTE, Rig, whole } from './testing/schedule-rig.js';

const MIB = 2 ** 20;
const OVERDUE = 'the scheduled backup is overdue (the last one is from 2023-11-14T22:13:20Z): ';

test('the schedule follows the files, across restarts and when they are deleted', async () => {
  const rig = new Rig();
  await (await rig.start()).close();
  assert.deepEqual(await rig.disk.list('saved'), ['.gitignore', 'kvorum-20231114T221320Z-node1-aa-1.backup']);
  await rig.after(4);
  const schedule = await rig.start();
  assert.deepEqual(schedule.metrics(), { newestWallMs: 1_700_000_000_000, isOverdue: false });
  assert.deepEqual([await rig.after(5), await rig.after(1), await rig.after(90)], ['1', '1 2', '10 11']);
  await schedule.close();
  await rig.after(100);
  await rig.start();
  assert.equal(await rig.after(1), '11 12');
  await rig.disk.remove('saved');
  assert.equal(await rig.after(1), '1');
});

test('files of others stay, also those of a cluster with the same name and node id, and renamed ones', async () => {
  const rig = new Rig();
  await (await rig.start({}, 'bb')).close();
  const [, other = ''] = await rig.disk.list('saved');
  const own = other.replace('bb', 'aa');
  const strangers = ['.gitignore', other, `${other}.part`, `${own}.gz`, `keep-${own}`, 'kvorum.backup'];
  for (const name of strangers) await rig.disk.placeFile(`saved/${name}`, whole);
  await rig.start({ backupKeep: 1 });
  await rig.after(20);
  assert.deepEqual(await rig.disk.list('saved'), [...strangers, 'kvorum-20231114T223320Z-node1-aa-3.backup'].sort());
});

test('a copy of a node and the original neither count nor delete what the other has written since', async () => {
  const rig = new Rig();
  const run = async (dataDisk: MemoryDisk, minutes: number): Promise<string> => {
    rig.dataDisk = dataDisk;
    const schedule = await rig.start();
    const saved = await rig.after(minutes);
    await schedule.close();
    return saved;
  };
  const original = rig.dataDisk;
  assert.equal(await run(original, 0), '1');
  const copy = original.cut(createSeededRandom(1));
  assert.equal(await run(original, 30), '3 4');
  await rig.disk.placeFile('saved/kvorum-20231114T224420Z-node1-aa-0.backup.part', whole);
  assert.equal(await run(copy, 30), '0.part 3 4 7 8');
  assert.equal(await run(original, 0), '0.part 4 7 8 9');
});

test('a node without a list adopts the files at once, so that a later copy adopts no newer ones', async () => {
  const rig = new Rig();
  await (await rig.start()).close();
  rig.dataDisk = new MemoryDisk();
  const schedule = await rig.start();
  const copy = rig.dataDisk.cut(createSeededRandom(1));
  assert.equal(await rig.after(20), '2 3');
  await schedule.close();
  rig.dataDisk = copy;
  await rig.start({ backupKeep: 1 });
  assert.equal(await rig.after(10), '2 3 5');
});

test('the stored list says which files are deleted; a damaged or newer one keeps all earlier files', async () => {
  const list = readFileSync(new URL('../../../../test/fixtures/BACKUPS', import.meta.url));
  const warning = "cannot read the list of this node's backups, so it keeps the earlier ones; delete them yourself";
  for (const [content, saved, warned] of [
    [list, '2 5', []],
    [list.subarray(1), '1 2 3 5', [warning]],
    [encodeChecksummed({ format: 2, names: [] }), '1 2 3 5', [warning]],
    [encodeChecksummed({ format: 1, names: [1] }), '1 2 3 5', [warning]],
  ] as const) {
    const rig = new Rig();
    await rig.dataDisk.placeFile('BACKUPS', content);
    await rig.disk.makeDir('saved');
    for (const day of [1, 2, 3])
      await rig.disk.placeFile(`saved/kvorum-2023110${day}T000000Z-node1-aa-${day}.backup`, whole);
    await rig.start({ backupKeep: 1 });
    assert.deepEqual([await rig.after(10), rig.warned], [saved, warned]);
  }
});

test('backups go on while the disk of the data has no room for their list', async () => {
  const rig = new Rig();
  rig.dataDisk.capacityBytes = 0;
  const schedule = await rig.start();
  assert.deepEqual([await rig.after(20), schedule.warnings()], ['2 3', []]);
  assert.match(rig.warned.join(), /^cannot save the list of this node's backups/);
});

test('files that were away for a while, as on a disk that was not mounted, are still deleted', async () => {
  const rig = new Rig();
  await rig.start();
  await rig.after(10);
  await rig.disk.rename('saved', 'away');
  await rig.after(30);
  await rig.disk.remove('saved');
  await rig.disk.rename('away', 'saved');
  assert.equal(await rig.after(11), '3 4');
});

test('the list has a limited number of missing files', async () => {
  const directory = filesOn(new MemoryDisk());
  const names = Array.from({ length: MISSING_MAX + 2 }, (_, number) => String(number));
  await directory.write('BACKUPS', encodeChecksummed({ format: 1, names }));
  const files = names.map((name) => ({ name, path: name, number: 0, wallMs: 0 }));
  const own = new OwnBackups({ log: silentLog, directory });
  await own.among(files.slice(0, 1));
  assert.deepEqual(await own.among(files), files.toSpliced(1, 1));
});

test('a clock that jumps costs at most one early backup, and the newest files stay', async () => {
  for (const [days, isRestarted, expected] of [
    [400, false, ['1 2', '2 3']],
    [400, true, ['1 2', '2 3']],
    [-400, false, ['1', '1 2']],
    [-400, true, ['1 2', '2 3']],
  ] as const) {
    const rig = new Rig();
    const schedule = await rig.start();
    rig.jumpMs = days * 24 * 60 * MINUTE;
    if (isRestarted) await schedule.close().then(() => rig.start());
    assert.deepEqual([await rig.after(5), await rig.after(10)], expected, `${days} ${isRestarted}`);
  }
});

test('a failed backup deletes nothing, leaves nothing, is reported, and is tried again', async () => {
  const down = 'cannot back up the keyspace a: no leader';
  const faults: Record<string, (rig: Rig) => void> = {
    'the end is missing': (rig) => (rig.rest = () => whole.subarray(100, -1)),
    [down]: (rig) => (rig.rest = () => assert.fail(`${down}. To save the others without it, add --skip-unavailable`)),
    "it would leave the data less than 513 MiB of free disk space; free some space, or move backupDir: the disk of dataDir or backupDir needs 512 MiB and twice a backup's size":
      ({ disk }) => (disk.capacityBytes = 512 * MIB + 3 * whole.length - 1),
  };
  for (const operation of ['open', 'write', 'sync', 'read', 'rename'] as const) {
    const advice = "check that backupDir is a folder with free space that the node's user may change";
    faults[`${operation} failed with EIO; ${advice}`] = ({ disk }) => disk.faults.fail({ operation }, 'EIO');
  }
  for (const [problem, cause] of Object.entries(faults)) {
    const rig = new Rig();
    const { rest } = rig;
    await rig.disk.makeDir('saved');
    const schedule = await rig.start({ backupKeep: 1 });
    cause(rig);
    assert.deepEqual([await rig.after(10), schedule.warnings()[0]?.message], ['1', OVERDUE + problem]);
    assert.equal(schedule.metrics().isOverdue, true);
    rig.rest = rest;
    rig.disk.capacityBytes += 1;
    assert.deepEqual([await rig.after(1), schedule.warnings()[0]?.message], ['2', undefined]);
  }
});

test('backups go to another disk when the data has no room, and need no reserve there', async () => {
  for (const small of ['data', 'saved']) {
    const rig = new Rig();
    rig.disk.space = async (path) => ({ freeBytes: path === small ? MIB : 900 * MIB, totalBytes: 1000 * MIB });
    await rig.start({ dataDir: 'data' });
    assert.equal(await rig.after(0), '1');
  }
});

test('a backup leaves the room that a running copy needs', async () => {
  for (const [promisedMiB, saved] of [
    [387, '1'],
    [388, ''],
  ] as const) {
    const rig = new Rig();
    rig.disk.space = async () => ({ freeBytes: 900 * MIB, totalBytes: 1000 * MIB });
    rig.promisedBytes = promisedMiB * MIB;
    await rig.start();
    assert.equal(await rig.after(0), saved);
  }
});

test('a backup that waits is overdue only after a while', async () => {
  for (const cause of [
    (rig: Rig) => (rig.isReady = false),
    (rig: Rig) => rig.disk.faults.stall({ operation: 'write' }),
    (rig: Rig) => (rig.rest = () => assert.fail(new KvorumError('TOO_MANY_REQUESTS', 'busy'))),
  ]) {
    const rig = new Rig();
    const schedule = await rig.start();
    cause(rig);
    await rig.after(19);
    assert.equal(schedule.warnings()[0]?.message, undefined);
    await rig.after(1);
    assert.ok(schedule.warnings()[0]?.message?.startsWith(OVERDUE));
  }
});

test('old files that cannot be deleted are reported, and backups go on', async () => {
  const rig = new Rig();
  const schedule = await rig.start({ backupKeep: 1 });
  rig.disk.faults.fail({ operation: 'remove', path: '-1.backup' }, 'EPERM');
  assert.equal(await rig.after(10), '1 2');
  assert.match(schedule.warnings()[0]?.message ?? '', /^old backups cannot be deleted: remove failed with EPERM/);
  assert.deepEqual([await rig.after(10), schedule.warnings()[0]?.message], ['3', undefined]);
});

test('a stop deletes the unfinished backup', async () => {
  const rig = new Rig();
  await rig.disk.makeDir('saved');
  const release = rig.disk.faults.stall({ operation: 'write' });
  const closed = (await rig.start()).close();
  assert.equal(await rig.after(0), '1.part');
  release();
  await closed;
  assert.deepEqual([await rig.after(0), rig.timerCount], ['', 0]);
});

test('a power failure at any step leaves a complete backup, and the next start cleans up', async () => {
  const rig = new Rig();
  const random = createSeededRandom(1);
  await rig.start({ backupKeep: 1 });
  await rig.after(9);
  const disks: (readonly [MemoryDisk, MemoryDisk])[] = [];
  const cut = () => [rig.disk.cut(random), rig.dataDisk.cut(random)] as const;
  for (const { faults } of [rig.disk, rig.dataDisk])
    faults.delay = async () => void disks.push(...Array.from({ length: 5 }, cut));
  assert.equal(await rig.after(2), '2');
  for (const [disk, dataDisk] of disks) {
    const complete = disk.files().filter(({ path }) => path.endsWith('.backup'));
    assert.ok(complete.length > 0 && complete.every(({ inode }) => whole.equals(inode.live.view())));
    const next = Object.assign(new Rig(), { disk, dataDisk, jumpMs: 60 * MINUTE });
    await next.start({ backupKeep: 1 });
    assert.match(await next.after(0), /^[23]$/);
  }
});

test('options that make no backups, or none that outlast the data, get a warning', () => {
  const warned = (options: NodeOptions) => optionWarnings(resolveOptions({ dataDir: 'data', ...options })).join();
  assert.match(warned({ backupEvery: '1h' }), /set the option backupDir$/);
  assert.match(warned({ backupDir: './data/backups' }), /^backupDir is inside dataDir/);
  assert.equal(warned({ backupDir: 'data-backups', backupEvery: '1d' }), '');
});

test('a lower backupKeep makes room for the next backup', async () => {
  const rig = new Rig();
  await rig.disk.makeDir('saved');
  rig.disk.capacityBytes = 512 * MIB + 4 * whole.length;
  const schedule = await rig.start({ backupKeep: 7 });
  assert.equal(await rig.after(40), '1 2 3');
  await schedule.close();
  await rig.start({ backupKeep: 2 });
  assert.equal(await rig.after(1), '3 4');
});

test('a folder on the disk of the data, or one that looks like a URL, gives a suggestion and no warning', async () => {
  const cases = [
    ['saved', 'disk', 1n, /^the backups are on the same disk as the data/],
    ['saved', 'disk', 2n, /^$/],
    ['saved', 'memory', 1n, /^$/],
    ['gs://bucket', 'disk', 2n, /^backupDir looks like a URL/],
    ['C://saved', 'disk', 2n, /^$/],
  ] as const;
  for (const [folder, storage, device, expected] of cases) {
    const rig = new Rig();
    Object.assign(rig.disk, { deviceOf: async (path: string) => (path === folder ? device : 1n) });
    const schedule = await rig.start({ backupDir: folder, storage });
    assert.match(schedule.suggestions().join(), expected, folder);
    assert.deepEqual(schedule.warnings(), []);
    await schedule.close();
  }
});

/** Has a backup of each of the first seven days of a month, and makes nine more, a minute apart. */
async function afterAWeek(backupKeep?: number) {
  const rig = new Rig();
  await rig.disk.makeDir('saved');
  for (let day = 1; day <= 7; day += 1)
    await rig.disk.placeFile(`saved/kvorum-2023110${day}T000000Z-node1-aa-1${day}.backup`, whole);
  const schedule = await rig.start({ backupKeep, backupEvery: '1m' });
  return { rig, schedule, saved: await rig.after(8) };
}

test('frequent backups leave one for each of seven days, unless backupKeep is set', async () => {
  assert.equal((await afterAWeek(7)).saved, '20 21 22 23 24 25 26');
  const { rig, saved } = await afterAWeek();
  assert.equal(saved, '12 13 14 15 16 17 18 20 21 22 23 24 25 26');
  rig.jumpMs = 400 * 24 * 60 * MINUTE;
  assert.equal(await rig.after(1), '13 14 15 16 17 18 21 22 23 24 25 26 27');
  for (let day = 0; day < 7; day += 1) {
    rig.jumpMs += 24 * 60 * MINUTE;
    await rig.after(1);
  }
  assert.equal(await rig.after(0), '28 29 30 31 32 33 34');
});

test('daily backups go, the oldest first, until their disk has room for twenty more', async () => {
  for (const isDataDisk of [false, true])
    for (const [missingBytes, daily] of [
      [0, '12 13 14 15 16 17 18 '],
      [1, '13 14 15 16 17 18 '],
      [3 * whole.length, '15 16 17 18 '],
      [19 * whole.length, ''],
    ] as const) {
      const { rig, schedule } = await afterAWeek();
      const { disk } = rig;
      const room = () => (isDataDisk ? 512 * MIB : 0) + (34 - disk.files().length) * whole.length - missingBytes;
      disk.space = async (path) => ({
        freeBytes: path === 'saved' || isDataDisk ? room() : 2 ** 30,
        totalBytes: 2 ** 31,
      });
      Object.assign(disk, { deviceOf: async (path: string) => (path === 'saved' && !isDataDisk ? 2n : 1n) });
      assert.deepEqual([await rig.after(1), schedule.warnings()], [`${daily}21 22 23 24 25 26 27`, []]);
    }
});

test('room that cannot be measured costs no backup, and is reported', async () => {
  const { rig, schedule } = await afterAWeek();
  rig.disk.space = async (path) =>
    path === 'saved' ? assert.fail('no answer') : { freeBytes: 2 ** 30, totalBytes: 2 ** 31 };
  assert.equal(await rig.after(1), '12 13 14 15 16 17 18 21 22 23 24 25 26 27');
  assert.equal(schedule.warnings()[0]?.code, 'BACKUP_NOT_DELETED');
});

test('a keyspace that is restored or dropped ends the pause after a failure, and other changes do not', async () => {
  for (const state of ['active', 'dropping', 'restoring'] as const) {
    const rig = new Rig();
    const { rest } = rig;
    rig.setKeyspace('restoring');
    rig.rest = () => assert.fail('it waits for its data');
    const schedule = await rig.start({ backupEvery: '1d' });
    await rig.after(25);
    rig.rest = rest;
    rig.setKeyspace(state);
    assert.deepEqual([schedule.warnings().length, await rig.after(1)], state === 'restoring' ? [1, ''] : [0, '1']);
    await schedule.close();
    assert.deepEqual([rig.timerCount, rig.listeners.size], [0, 0]);
  }
});
