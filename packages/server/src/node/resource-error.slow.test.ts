/**
 * Missing permissions, disk space and file descriptors at every disk call: the node stops with the cause, and leaves no
 * trace of the problem.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Env } from '../env/env.js';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import { MemoryDisk } from '../env/testing/memory-disk.js';
import type { KvorumNode } from './kvorum-node.js';
import { type StartOptions, startNode } from './start.js';
import { NodeFailedError } from './errors.js';
import { MemoryStoreDisk } from '../storage/stores/memory-revision-store.js';
import { fastTimings } from '../testing/cluster.js';
import { temporaryDirectory } from '../testing/temporary-directory.js';

const KIB = 1024;
const codes = Object.entries({
  EACCES: /no permission to /,
  EPERM: /no permission to /,
  EROFS: /the file system is read-only: .* Mount the file system for writing/,
  EMFILE: /too many open files in this process: .* ulimit -n/,
  ENFILE: /too many open files on this machine: /,
  ENOSPC: /the disk is full: .* Free some space/,
  EDQUOT: /disk quota exceeded: /,
});

const ways: Readonly<Record<string, StartOptions>> = {
  'fixed peers': {},
  'its own membership': {
    bootstrap: true,
    peerAddress: '127.0.0.1:0',
    gossipAddress: '127.0.0.1:0',
    gossipPreset: 'local',
  },
};

class Host {
  readonly disk = new MemoryDisk();
  readonly #stores = new MemoryStoreDisk();
  readonly #options: StartOptions;

  constructor(way: StartOptions) {
    const limits = {
      diskReserveBytes: 0,
      walSegmentBytes: 16 * KIB,
      logRetainBytes: 16 * KIB,
      logRetainBytesNode: 16 * KIB,
    };
    this.#options = { dataDir: 'data', clientAddress: 'off', ...fastTimings, ...limits, ...way };
  }

  start(): Promise<KvorumNode> {
    const env: Env = { ...createRealEnv({ log: silentLog }), disk: this.disk };
    return startNode(this.#options, { env, storeKind: this.#stores });
  }

  /** From call number `first` on, the disk answers all of them with `code`. */
  trouble(code: string, first: number): void {
    let calls = 0;
    this.disk.faults.trouble = () => {
      calls += 1;
      return calls >= first ? code : undefined;
    };
  }

  recover(): void {
    this.disk.faults.trouble = undefined;
  }

  async identity(): Promise<string> {
    return new TextDecoder().decode(await this.disk.readFile('data/IDENTITY'));
  }

  /** Any mark that says that the data is damaged. */
  marks(): readonly string[] {
    const paths = this.disk.files().map(({ path }) => path);
    return paths.filter((path) => /CORRUPT|OPENING|\/(next|damaged|removed)/.test(path));
  }
}

for (const [name, way] of Object.entries(ways)) {
  test(`with ${name}: a problem at any call of a start ends it with the cause, and the next start works`, async () => {
    const host = new Host(way);
    const first = await host.start();
    await first.put('precious', 'data');
    await first.close();
    const identity = await host.identity();
    let failed = 0;
    for (let isUp = false; !isUp; failed += 1) {
      const [code, cause] = codes[failed % codes.length] ?? assert.fail();
      host.trouble(code, failed + 1);
      isUp = await host.start().then(
        (node) => node.close().then(() => true),
        (error: Error & { code?: string }) => {
          assert.equal(error.code, 'DATA_DIR_UNUSABLE', `${code} at call ${failed + 1}: ${error.stack}`);
          assert.match(error.message, cause);
          assert.doesNotMatch(error.message, /makeDir|readFile|syncDir/, 'it is for people');
          return false;
        },
      );
      host.recover();
      assert.deepEqual([await host.identity(), host.marks()], [identity, []]);
    }
    assert.ok(failed > 30, `${failed} starts`);
    const last = await host.start();
    await last.ready();
    assert.equal((await last.get('precious')).kv?.version, 1);
    await last.close();
  });

  test(`with ${name}: a problem while a node runs stops it with the cause, and it returns with everything acknowledged`, async () => {
    const host = new Host(way);
    let written = 0;
    for (const [at, [code, cause]] of codes.entries()) {
      const node = await host.start();
      await node.ready();
      host.trouble(code, 1 + 5 * at);
      const value = 'x'.repeat(KIB);
      await assert.rejects(async () => {
        for (;;) {
          await node.put(`key-${written}`, value);
          written += 1;
        }
      });
      await assert.rejects(node.closed, (error) => {
        assert.ok(error instanceof NodeFailedError && error.kind === 'disk', String(error));
        assert.match(error.message, cause);
        return true;
      });
      host.recover();
    }
    const node = await host.start();
    await node.ready();
    for (let i = 0; i < written; i += 1) assert.ok((await node.get(`key-${i}`)).kv !== undefined, `key-${i}`);
    await node.close();
    assert.deepEqual(host.marks(), []);
  });
}

const canMount =
  process.platform === 'linux' && spawnSync('unshare', ['-m', 'mount', '-t', 'tmpfs', 'tmpfs', '/mnt']).status === 0;

test('a read-only file system is reported at the start, and the next start works', {
  skip: !canMount && 'mounting needs root',
}, async () => {
  const dataDir = await temporaryDirectory();
  const child = fileURLToPath(new URL('../testing/start-child.js', import.meta.url));
  const options = { dataDir, clientAddress: 'off', diskReserveBytes: 0, walSegmentBytes: 64 * KIB };
  const start = `'${process.execPath}' '${child}' '${JSON.stringify(options)}'`;
  const remount = (way: string) => `mount -o remount,${way} '${dataDir}'`;
  const steps = [`mount -t tmpfs tmpfs '${dataDir}'`, start, remount('ro'), start, remount('rw'), start];
  const { stdout } = spawnSync('unshare', ['-m', 'sh', '-c', steps.join('; ')], { encoding: 'utf8' });
  const expectedText = `the file system is read-only: cannot write ${dataDir} (EROFS). Mount the file system for writing.`;
  const [first, second, third] = stdout.split('\n');
  assert.deepEqual([first, third], ['node 1', 'node 1']);
  assert.ok(second?.startsWith(`other: DataDirectoryError: ${expectedText}`), second);
});
