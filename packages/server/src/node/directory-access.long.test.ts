/** Data directories with files and folders that this user cannot use, as after a command that was once run as root. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { chmod, mkdir, readdir, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { checkFiles } from './check-files.js';
import { type StartOptions, startServer } from './start.js';
import { resolveOptions } from '../options/resolve-options.js';
import { applyRecovery, planRecovery } from '../recovery/recover.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';

const NOBODY = 65_534;
const own = fileURLToPath(import.meta.url);
const isRoot = process.getuid?.() === 0;

/** Other users cannot run a program in a folder of root. */
function canBeRead(): boolean {
  for (let path = own; path !== '/'; path = dirname(path)) {
    const { uid, mode } = statSync(path);
    if (uid === 0 && (mode & 0o005) === 0) return false;
  }
  return true;
}

/** Root can use everything, so as root all of this runs in one process of another user, who owns the tests' files. */
const check = (title: string, run: () => Promise<void>): void => {
  if (!isRoot) test(title, run);
};
if (isRoot) {
  const skip = !canBeRead() && 'the built files can be read by root alone';
  test('as another user than root', { skip }, () => {
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const other = { uid: NOBODY, gid: NOBODY, cwd: '/', env, encoding: 'utf8' } as const;
    const { status, stdout } = spawnSync(process.execPath, [own], other);
    assert.equal(status, 0, stdout);
  });
}

const optionsOf = (dataDir: string): StartOptions => ({
  dataDir,
  clientAddress: 'off',
  diskReserveBytes: 0,
  walSegmentBytes: 64 * 1024,
});

/** The directory of a stopped node with one key. */
async function stopped(): Promise<string> {
  const dataDir = join(await temporaryDirectory(), 'data');
  const node = await startServer(optionsOf(dataDir));
  await node.ready();
  await node.put('precious', 'data');
  await node.close();
  return dataDir;
}

async function requireData(dataDir: string): Promise<void> {
  const node = await startServer(optionsOf(dataDir));
  await node.ready();
  assert.equal(new TextDecoder().decode((await node.get('precious')).kv?.value), 'data');
  await node.close();
}

/** Without `.gitignore`, which no node reads or moves. */
const all = async (dataDir: string): Promise<string[]> =>
  (await readdir(dataDir, { recursive: true })).filter((name) => name !== '.gitignore').sort();

const tells = (path: string, permission: string) => (error: unknown) => {
  assert.ok(error instanceof Error && 'code' in error);
  assert.equal(error.code, 'DATA_DIR_UNUSABLE');
  assert.ok(error.message.startsWith(`no permission to ${permission} ${path} (EACCES). `), error.message);
  return true;
};

/** Missing permissions of a file or folder, by mode. */
const lacks = {
  file: [
    [0o400, 'write'],
    [0, 'read and write'],
  ],
  folder: [
    [0o600, 'enter'],
    [0o500, 'write'],
  ],
} as const;

check(
  'a start names the file or folder and the missing permission, changes nothing, and works after a fix',
  async () => {
    const dataDir = await stopped();
    const before = await all(dataDir);
    assert.ok(before.includes('shards/shard-1/store-1/lock.mdb'));
    for (const name of before) {
      const path = join(dataDir, name);
      const found = await stat(path);
      for (const [mode, missing] of lacks[found.isDirectory() ? 'folder' : 'file']) {
        await chmod(path, mode);
        await assert.rejects(startServer(optionsOf(dataDir)), tells(path, missing));
        await assert.rejects(planRecovery([dataDir]), tells(path, missing));
        const { warnings, problems } = await checkFiles(resolveOptions(optionsOf(dataDir)));
        assert.match([...warnings].join(), new RegExp(`no permission to ${missing} ${path} `));
        assert.deepEqual(problems, []);
        await chmod(path, found.mode);
        assert.deepEqual(await all(dataDir), before);
      }
    }
    await requireData(dataDir);
  },
);

check('foreign directories are ignored: only files of the node are checked', async () => {
  const dataDir = await stopped();
  await mkdir(join(dataDir, 'lost+found'), { mode: 0 });
  await requireData(dataDir);
});

check('reading a stopped node leaves no file that its user could not open', async () => {
  const dataDir = await stopped();
  for (const shard of [0, 1]) await rm(join(dataDir, `shards/shard-${shard}/store-1/lock.mdb`));
  const before = await all(dataDir);
  const plan = await planRecovery([dataDir]);
  assert.deepEqual([plan.unreadable, plan.hasQuorum], [[], true]);
  assert.deepEqual(await all(dataDir), before);
  const { oldData } = await applyRecovery({ dataDirs: [dataDir] });
  assert.deepEqual(await all(oldData ?? ''), before);
});
