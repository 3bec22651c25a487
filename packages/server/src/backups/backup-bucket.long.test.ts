/** The schedule with a bucket on loopback, and with encryption. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import type { BucketPlace } from '../env/bucket.js';
import { decrypt, encrypt } from '../env/real-age.js';
import { RealBucket } from '../env/real-bucket.js';
import { PATIENCE } from '../env/s3-requests.js';
import { silentLog } from '../env/silent-log.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { MemoryDisk } from '../env/testing/memory-disk.js';
import { MockS3, s3Error } from '../env/testing/mock-s3.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import { PlacedCluster } from '../node/replicas/testing/placed-cluster.js';
import type { NodeOptions } from '../options/node-options.js';
import { optionWarnings } from '../options/option-warnings.js';
import { resolveOptions } from '../options/resolve-options.js';
import { EMPTY_REGISTRY } from '../registry/registry.js';
import { FreeSpace } from '../storage/free-space.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';
import { BackupSchedule } from './backup-schedule.js';
import { filesOn } from './testing/files-on.js';

const whole = readFileSync(new URL('../../../../test/fixtures/backups/keyspaces.backup', import.meta.url));
const identity = await generateX25519Identity();
const recipient = await identityToRecipient(identity);
const HOUR = 3_600_000;
const opened = (file: Uint8Array | undefined) => buffer(decrypt([identity], Readable.from([file])));

class Rig extends ManualClock {
  readonly disk = new MemoryDisk();
  /** Has the list of backups. */
  dataDisk = new MemoryDisk();
  readonly s3: MockS3;
  isReady = true;
  content = whole;
  /** Whether the store's reader would still be open. */
  isReading = false;
  /** Runs when the content has been read, before the stream ends. */
  onEnd = (): void => undefined;
  schedule!: BackupSchedule;
  #onIdle = (): void => undefined;

  constructor(s3: MockS3) {
    super();
    this.s3 = s3;
  }

  static async create(t: TestContext): Promise<Rig> {
    const rig = new Rig(await MockS3.start(t, await temporaryDirectory()));
    t.after(() => rig.schedule.close());
    return rig;
  }

  override setTimer(delayMs: number, run: () => void) {
    this.#onIdle();
    return super.setTimer(delayMs, run);
  }

  /** Resolves when the first step has ended. */
  async start(given: NodeOptions = {}): Promise<void> {
    await this.schedule?.close();
    const { endpoint: backupEndpoint, credentialsFile: backupCredentialsFile } = this.s3;
    const bucket = { backupDir: 's3://saved/prod', backupEndpoint, backupCredentialsFile };
    const options = resolveOptions({ ...bucket, backupEvery: '2h', backupKeep: 2, dataDir: 'data', ...given });
    const openBucket = async (place: BucketPlace) => new RealBucket(place, { ...PATIENCE, pausesMs: [] });
    const env = { clock: this, disk: this.disk, log: silentLog, random: createSeededRandom(1), encrypt, openBucket };
    const open = async () => ({ revision: 0, bytesEstimate: 0, chunks: this.#chunks(), close: () => undefined });
    const space = new FreeSpace(this.disk, options, options.dataDir);
    for (const folder of ['data', 'folder']) await this.disk.makeDir(folder);
    const registry = { local: () => EMPTY_REGISTRY, onChange: () => () => undefined };
    const deps = { ...env, registry, options, space, open, nodeId: 1, incarnation: 'aa', isReady: () => this.isReady };
    this.schedule = new BackupSchedule({ ...deps, directory: filesOn(this.dataDisk) }, options.backupDir ?? '');
    await this.#step(() => this.schedule.start());
  }

  /** Each time must end one pause of the schedule. */
  async pass(...times: number[]): Promise<void> {
    for (const ms of times) await this.#step(() => this.advance(ms));
  }

  get saved(): string {
    const paths = [...this.s3.files.keys(), ...this.disk.files().map(({ path }) => path)];
    return paths
      .filter((path) => !path.endsWith('.gitignore'))
      .map((path) => path.replaceAll(/.*-|\.backup/g, ''))
      .join(' ');
  }

  get warned(): string {
    return this.schedule
      .warnings()
      .map(({ code, message }) => `${code}: ${message}`)
      .join('\n');
  }

  #step(begin: () => void): Promise<void> {
    return new Promise((resolve) => {
      this.#onIdle = resolve;
      begin();
    });
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    this.isReading = true;
    yield this.content.subarray(0, 100);
    yield this.content.subarray(100);
    this.onEnd();
    this.isReading = false;
  }
}

test('a bucket has the names, the schedule and the retention of a folder, and is listed once an hour', async (t) => {
  const rig = await Rig.create(t);
  const name = 'prod/kvorum-20231114T221320Z-node1-aa-1.backup';
  await rig.start();
  assert.deepEqual([...rig.s3.files], [[name, whole]]);
  const others = [name.replace('aa', 'bb'), name.replace('node1', 'node11'), `${name}.gz`, `other/${name}`];
  for (const key of others) rig.s3.files.set(key, whole);
  await rig.start();
  rig.s3.steps.length = 0;
  rig.advance(HOUR - 1);
  await rig.pass(1);
  assert.deepEqual(rig.s3.steps, ['list']);
  await rig.pass(HOUR, HOUR, HOUR);
  assert.ok(others.every((key) => rig.s3.files.delete(key)));
  assert.deepEqual([rig.saved, rig.warned, rig.schedule.suggestions()], ['2 3', '', []]);
});

test('a node that is not ready does not list the bucket each second', async (t) => {
  const rig = await Rig.create(t);
  rig.isReady = false;
  await rig.start();
  await rig.pass(1000, 1000, 1000);
  assert.deepEqual(rig.s3.steps, ['list']);
  rig.isReady = true;
  await rig.pass(1000);
  assert.equal(rig.saved, '1');
});

test('storage that fails is reported before and after a backup is due, without its address, and loses nothing', async (t) => {
  const rig = await Rig.create(t);
  await rig.start({ backupKeep: 1 });
  rig.s3.faults.list = () => s3Error(403, 'InvalidAccessKeyId', '<Message>saved</Message>');
  await rig.pass(HOUR);
  assert.match(rig.warned, /^BACKUP_BUCKET_FAILS: .*does not know the access key.*aws_access_key_id[^\n]*$/);
  await rig.pass(HOUR);
  assert.match(rig.warned, /^BACKUP_OVERDUE: .*from 2023.*does not know the access key[^\n]*$/);
  assert.doesNotMatch(rig.warned, /saved|127\.0/);
  await rig.start({ backupKeep: 1 });
  assert.match(rig.warned, /this node knows of none/);
  rig.s3.faults = { complete: () => s3Error(200, 'InternalError') };
  await rig.pass(1000);
  assert.deepEqual([rig.saved, rig.s3.uploads.size], ['1', 0]);
  rig.s3.faults = {};
  await rig.pass(2000);
  assert.deepEqual([rig.saved, rig.warned], ['2', '']);
});

test('storage that hangs holds no reader of the store, becomes overdue, and does not hold up a stop', async (t) => {
  const rig = await Rig.create(t);
  await rig.start();
  await rig.pass(HOUR);
  await new Promise<void>((resolve) => {
    rig.s3.faults.part = () => {
      resolve();
      return undefined;
    };
    rig.advance(HOUR);
  });
  rig.advance(HOUR);
  assert.match(rig.warned, /^BACKUP_OVERDUE: .*check the speed of the storage/);
  assert.equal(rig.isReading, false);
  await rig.schedule.close();
  assert.deepEqual([rig.saved, rig.s3.uploads.size, rig.timerCount], ['1', 0, 0]);
});

test('the temporary copy gives way to the data, and a full disk does not stop backups to a bucket', async (t) => {
  const rig = await Rig.create(t);
  const free = [2 ** 30];
  rig.disk.space = async () => ({ freeBytes: free.pop() ?? 0, totalBytes: 2 ** 31 });
  await rig.start();
  assert.match(rig.warned, /the data needs the disk space/);
  await rig.pass(1000);
  assert.deepEqual([rig.saved, rig.warned], ['1', '']);
});

test('a slow backup that fails without room for a temporary copy names that room', async (t) => {
  const cluster = await PlacedCluster.of(t, { nodes: 1 });
  await cluster.fill(1, 9, 500_000);
  const { chunks } = await cluster.drive(cluster.node(1).kv.backup());
  const rig = await Rig.create(t);
  rig.content = await cluster.drive(buffer(Readable.from(chunks)));
  for (const [freeBytes, tookMs, expected] of [
    [0, HOUR, /no room for a temporary copy.*keep three times its size free.*: closed$/],
    [0, 0, /\): closed$/],
    [2 ** 30, HOUR, /\): closed$/],
  ] as const) {
    rig.disk.space = async () => ({ freeBytes, totalBytes: 2 ** 31 });
    rig.onEnd = () => {
      rig.advance(tookMs);
      throw new Error('closed');
    };
    await rig.start();
    assert.match(rig.warned, expected);
  }
});

test('credentials that may not delete give a warning, unless all backups are kept', async (t) => {
  const rig = await Rig.create(t);
  rig.s3.faults.remove = () => s3Error(403, 'AccessDenied');
  await rig.start({ backupKeep: 1 });
  await rig.pass(HOUR, HOUR);
  assert.match(rig.warned, /^BACKUP_NOT_DELETED: .*refuses to delete/);
  await rig.start({ backupKeep: 'all' });
  await rig.pass(HOUR, HOUR);
  assert.deepEqual([rig.saved, rig.warned], ['1 2 3', '']);
});

test('files that the bucket protects cost few requests, and do not keep older ones from being deleted', async (t) => {
  const rig = await Rig.create(t);
  for (let number = 1; number <= 50; number += 1)
    rig.s3.files.set(`prod/kvorum-20200101T000000Z-node1-aa-${number}.backup`, whole);
  rig.s3.faults.remove = (work, _response, { url }) =>
    /-[1-3]\.backup/.test(url ?? '') ? work() : s3Error(403, 'AccessDenied');
  await rig.start();
  assert.match(rig.saved, /^4 5 .* 51$/);
  assert.match(rig.warned, /^BACKUP_NOT_DELETED/);
  assert.ok(rig.s3.steps.filter((step) => step === 'remove').length <= 26);
});

for (const backupDir of ['s3://saved', 'folder']) {
  test(`${backupDir}: encrypted backups are verified first, and count together with plain ones`, async (t) => {
    const rig = await Rig.create(t);
    const options = { backupDir, backupEvery: '1m' };
    await rig.start(options);
    await rig.start({ ...options, backupRecipients: recipient });
    rig.content = whole.subarray(0, -1);
    await rig.pass(60_000);
    assert.deepEqual([rig.saved, /the end is missing/.test(rig.warned)], ['1', true]);
    rig.content = whole;
    await rig.pass(1000, 60_000);
    assert.equal(rig.saved, '2.age 3.age');
    assert.deepEqual(await opened([...rig.s3.files.values()][1] ?? rig.disk.files()[1]?.inode.live.view()), whole);
    await rig.start({ ...options, backupRecipients: recipient, backupKeep: 1 });
    rig.content = Buffer.from(whole).fill(7, 300, 310);
    await rig.pass(60_000);
    assert.equal(rig.saved, '3.age');
  });

  test(`${backupDir}: without recipients, a node deletes no file that the operator has made of its backups`, async (t) => {
    const rig = await Rig.create(t);
    await rig.start({ backupDir, backupEvery: '1m' });
    const [path] = [...rig.s3.files.keys(), ...rig.disk.files().map((file) => file.path)];
    for (const ending of ['.age', '.age.part', '.gpg']) {
      if (backupDir === 'folder') await (await rig.disk.open(path + ending, 'create')).close();
      else rig.s3.files.set(path + ending, whole);
    }
    await rig.pass(60_000);
    assert.equal(rig.saved, '1 1.age 1.age.part 1.gpg 2');
    await rig.pass(60_000, 60_000);
    assert.equal(rig.saved, '1.age 1.age.part 1.gpg 3 4');
    await rig.start({ backupDir, backupEvery: '1m', backupKeep: 1 });
    await rig.pass(60_000);
    assert.deepEqual([rig.saved, rig.warned], ['1.age 1.age.part 1.gpg 5', '']);
  });

  for (const [endings, backupRecipients] of [
    [['.age'], []],
    [['.age'], [recipient]],
    [['', '.age'], []],
  ] as const) {
    const names = endings.map((ending) => `NAME${ending}`).join(' and ');
    test(`${backupDir}: with ${backupRecipients.length} recipients, a backup that became ${names} counts for the schedule`, async (t) => {
      const rig = await Rig.create(t);
      const pollMs = backupDir === 'folder' ? 60_000 : HOUR;
      const options = { backupDir, backupEvery: 3 * pollMs };
      await rig.start(options);
      const { newestWallMs } = rig.schedule.metrics();
      const [path = ''] = [...rig.s3.files.keys(), ...rig.disk.files().map((file) => file.path)];
      if (!rig.s3.files.delete(path)) await rig.disk.remove(path);
      for (const ending of endings) {
        if (backupDir === 'folder') await (await rig.disk.open(path + ending, 'create')).close();
        else rig.s3.files.set(path + ending, whole);
      }
      const { saved } = rig;
      await rig.pass(pollMs);
      assert.equal(rig.saved, saved, 'while the node runs');
      await rig.start({ ...options, backupRecipients });
      await rig.pass(pollMs);
      assert.deepEqual([rig.saved, rig.warned], [saved, ''], 'after a restart');
      assert.deepEqual(rig.schedule.metrics(), { newestWallMs, isOverdue: false });
      await rig.pass(pollMs);
      assert.equal(rig.saved, `${saved} 2${backupRecipients.length === 0 ? '' : '.age'}`);
    });
  }

  test(`${backupDir}: numbers keep rising while recipients are off, so the oldest files go first afterwards`, async (t) => {
    const rig = await Rig.create(t);
    const options = { backupDir, backupEvery: '1m' };
    await rig.start({ ...options, backupRecipients: recipient });
    await rig.start(options);
    assert.equal(rig.saved, '1.age');
    await rig.pass(60_000);
    assert.equal(rig.saved, '1.age 2');
    await rig.start({ ...options, backupRecipients: recipient });
    await rig.pass(60_000);
    assert.equal(rig.saved, '2 3.age');
  });
}

test('a file that the disk changes gets no name, also if it is encrypted', async (t) => {
  const rig = await Rig.create(t);
  rig.disk.faults.delay = async () => void rig.disk.files()[0]?.inode.live.view().fill(0, 20, 21);
  for (const backupRecipients of [[], [recipient]]) {
    await rig.start({ backupDir: 'folder', backupRecipients });
    assert.deepEqual([rig.saved, /differs from what was written/.test(rig.warned)], ['', true]);
  }
});

test('s3:// names a bucket, also without any other option for one', () => {
  assert.throws(() => resolveOptions({ backupDir: 's3://a:b' }), /the address of the bucket is invalid/);
  assert.doesNotMatch(optionWarnings(resolveOptions({ backupDir: 's3://saved' })).join(), /folder/);
});

test('a bucket keeps the daily backups, however full the disk is', async (t) => {
  const rig = await Rig.create(t);
  rig.disk.space = async () => ({ freeBytes: 0, totalBytes: 2 ** 31 });
  for (let day = 1; day <= 7; day += 1)
    rig.s3.files.set(`prod/kvorum-2023110${day}T000000Z-node1-aa-${day}.backup`, whole);
  await rig.start({ backupKeep: undefined, backupEvery: '1s' });
  await rig.pass(...Array<number>(8).fill(1000));
  assert.equal(rig.saved, '2 3 4 5 6 7 8 10 11 12 13 14 15 16');
});

test('a copy of a node deletes nothing in the bucket that the original has written since', async (t) => {
  const rig = await Rig.create(t);
  await rig.start();
  const copy = rig.dataDisk.cut(createSeededRandom(1));
  await rig.pass(HOUR, HOUR, HOUR, HOUR);
  assert.equal(rig.saved, '2 3');
  rig.dataDisk = copy;
  await rig.start();
  await rig.pass(HOUR, HOUR, HOUR, HOUR);
  assert.equal(rig.saved, '2 3 5 6');
});

test('a backup that the operator has encrypted stays when the node gets recipients', async (t) => {
  const rig = await Rig.create(t);
  await rig.start({ backupDir: 'folder' });
  const [name] = await rig.disk.list('folder');
  await rig.disk.rename(`folder/${name}`, `folder/${name}.age`);
  await rig.start({ backupDir: 'folder', backupKeep: 1, backupRecipients: [recipient] });
  assert.equal(rig.saved, '1.age');
  await rig.pass(2 * HOUR, 2 * HOUR);
  assert.equal(rig.saved, '1.age 3.age');
});
