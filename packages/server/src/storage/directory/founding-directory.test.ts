import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createRealDisk } from '../../env/real-disk.js';
import { DataDirectoryError, type DataDirectoryErrorCode } from './data-directory.js';
import { createRestoredDirectory } from './founding-directory.js';
import { openMemberDirectory } from './member-directory.js';
import { MemoryDirectory } from './memory-directory.js';
import { encodeChecksummed } from '../checksummed-file.js';

const CLUSTER_ID = 'aaaaaaaaaaaaaaaa';
let drawn = 0;
const random = {
  uint32: () => 0,
  float: () => 0,
  bytes: (length: number) => new Uint8Array(length).fill((drawn += 1)),
};
const deps = { disk: createRealDisk(), random, clock: { wallMs: () => 1_700_000_000_000 } };

const open = (path: string, changes: { nodeId?: number; clusterId?: string } = {}) =>
  openMemberDirectory(deps, path, { nodeId: 1, clusterId: CLUSTER_ID, voters: [1, 2], ...changes });

const isRefused =
  (code: DataDirectoryErrorCode, ...parts: string[]) =>
  (error: unknown) => {
    assert.ok(error instanceof DataDirectoryError, String(error));
    assert.equal(error.code, code);
    for (const part of parts) assert.ok(error.message.includes(part), `${error.message}: ${part}`);
    return true;
  };

/** Runs with the path of a directory that does not exist yet. */
async function withPath(run: (path: string) => Promise<void>): Promise<void> {
  const parent = await mkdtemp(join(tmpdir(), 'kvorum-data-'));
  try {
    await run(`${parent}/deep/data`);
  } finally {
    await rm(parent, { recursive: true });
  }
}

test('a new directory has mode 0700; opened again it is the same node', () =>
  withPath(async (path) => {
    const first = await open(path);
    assert.equal((await stat(path)).mode & 0o777, 0o700);
    assert.equal((await stat(`${path}/IDENTITY`)).mode & 0o777, 0o600);
    assert.match(first.incarnation, /^[0-9a-f]{16}$/);
    const { incarnation } = first;
    assert.deepEqual(first.identity, { nodeId: 1, clusterId: CLUSTER_ID, epoch: 1, incarnation, firstVoters: [1, 2] });
    await first.introductions.register(2, 'bbbbbbbbbbbbbbbb');
    await first.close();
    await first.close();
    const again = await open(path);
    assert.deepEqual(again.identity, first.identity);
    assert.equal(again.introductions.lookup(2), 'bbbbbbbbbbbbbbbb');
    await again.close();
  }));

test("a second process is refused with the directory's name, and gets it after a close", () =>
  withPath(async (path) => {
    const first = await open(path);
    await assert.rejects(open(path), isRefused('DATA_DIR_LOCKED', path, 'another process'));
    await first.close();
    await (await open(path)).close();
  }));

test('the directory of another node or cluster is refused with both names', () =>
  withPath(async (path) => {
    await (await open(path)).close();
    await assert.rejects(open(path, { nodeId: 7 }), isRefused('DATA_DIR_OTHER_NODE', path, 'node 1', 'node 7'));
    const other = 'cccccccccccccccc';
    await assert.rejects(
      open(path, { clusterId: other }),
      isRefused('DATA_DIR_OTHER_CLUSTER', path, CLUSTER_ID, other),
    );
    await (await open(path)).close();
  }));

test('a newer format is refused with both formats', () =>
  withPath(async (path) => {
    await (await open(path)).close();
    await writeFile(`${path}/FORMAT`, encodeChecksummed({ program: 'kvorum', format: 4 }));
    await assert.rejects(open(path), isRefused('DATA_DIR_NEWER_FORMAT', path, 'format 4', 'format 3'));
  }));

test('a newer format of INCARNATIONS is not taken for damage', () =>
  withPath(async (path) => {
    await (await open(path)).close();
    await writeFile(`${path}/INCARNATIONS`, encodeChecksummed({ format: 2 }));
    await assert.rejects(open(path), isRefused('DATA_DIR_NEWER_FORMAT', 'INCARNATIONS', 'format 2', 'format 1'));
  }));

test('a directory with other content is refused and left unchanged', () =>
  withPath(async (path) => {
    await mkdir(path, { recursive: true });
    await writeFile(`${path}/thesis.txt`, 'mine');
    await assert.rejects(open(path), isRefused('DATA_DIR_FOREIGN', path, 'thesis.txt'));
    assert.deepEqual(await deps.disk.list(path), ['thesis.txt']);
    await rm(`${path}/thesis.txt`);
    await (await open(path)).close();
  }));

test('a damaged or missing file is refused', () =>
  withPath(async (path) => {
    await (await open(path)).close();
    for (const name of ['FORMAT', 'IDENTITY', 'INCARNATIONS']) {
      const good = await readFile(`${path}/${name}`);
      for (let at = 0; at < good.length; at += 7) {
        const bad = Buffer.from(good);
        bad[at] = (bad[at] ?? 0) ^ 4;
        await writeFile(`${path}/${name}`, bad);
        await assert.rejects(open(path), isRefused('DATA_DIR_DAMAGED', path, name));
      }
      if (name !== 'FORMAT') {
        await rm(`${path}/${name}`);
        await assert.rejects(open(path), isRefused('DATA_DIR_DAMAGED', path, name));
      }
      await writeFile(`${path}/${name}`, good);
    }
    await (await open(path)).close();
  }));

test('an interrupted creation is repeated', () =>
  withPath(async (path) => {
    const first = await open(path);
    await first.close();
    await rm(`${path}/FORMAT`);
    const again = await open(path);
    assert.notEqual(again.incarnation, first.incarnation);
    await again.close();
    await rm(`${path}/FORMAT`);
    const joining = await openMemberDirectory(deps, path);
    assert.equal(joining.identity, undefined, 'also when the options say something else by then');
    await joining.close();
  }));

test('a node in memory has a new incarnation each time', () => {
  const start = (voters: readonly number[]) =>
    new MemoryDirectory(random, { nodeId: 1, clusterId: CLUSTER_ID, voters });
  const alone = start([1]);
  assert.notEqual(alone.incarnation, start([1]).incarnation);
  assert.deepEqual([alone.introductions.isComplete(), start([1, 2]).introductions.isComplete()], [true, false]);
});

test('restored data keeps its cluster id after the conversion, and other options are still refused', () =>
  withPath(async (path) => {
    const founder = { nodeId: 1, clusterId: CLUSTER_ID, voters: [1] };
    const fill = (stores: string) => deps.disk.makeDir(stores);
    const restored = await createRestoredDirectory(deps, path, founder, { origin: 'dddddddddddddddd', fill });
    assert.notEqual(restored, CLUSTER_ID);
    for (const format of [1, 2]) {
      const directory = await openMemberDirectory(deps, path, founder);
      assert.equal(directory.identity?.clusterId, restored, `format ${format}`);
      // As a node that runs. Until then, the options of each start count.
      await deps.disk.makeDir(`${path}/wal`);
      await directory.forgetIntroductions();
      await directory.close();
    }
    const other = { ...founder, clusterId: 'cccccccccccccccc' };
    await assert.rejects(openMemberDirectory(deps, path, other), isRefused('DATA_DIR_OTHER_CLUSTER', path, restored));
    await (await openMemberDirectory(deps, path)).close();
  }));

test('a single node gets a unique cluster id before others can reach it, in either format, and keeps it', () =>
  withPath(async (path) => {
    const founder = { nodeId: 1, clusterId: CLUSTER_ID, voters: [1] };
    const ids = new Set<string | undefined>([CLUSTER_ID]);
    for (const format of [1, 2]) {
      const at = `${path}/${format}`;
      const directory = await openMemberDirectory(deps, at, founder);
      assert.equal(directory.identity?.clusterId, CLUSTER_ID, 'clients know it by that id');
      if (format === 2) await directory.forgetIntroductions();
      await directory.openToOthers();
      ids.add(directory.identity?.clusterId);
      const { identity } = directory;
      await directory.openToOthers();
      await directory.forgetIntroductions();
      await directory.close();
      for (const options of [founder, undefined]) {
        const again = await openMemberDirectory(deps, at, options);
        await again.openToOthers();
        assert.deepEqual(again.identity, identity);
        await again.close();
      }
    }
    assert.equal(ids.size, 3);
  }));
