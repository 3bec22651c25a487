import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createRealEnv } from '../env/real-env.js';
import { silentLog } from '../env/silent-log.js';
import type { StartDeps } from '../node/start-deps.js';
import { startCluster } from './cluster.js';
import { equalDisks, fillDeleteWrite, smallDiskOptions, soonRewritten, unequalDisks, usedBytes } from './full-disk.js';
import { temporaryDirectory } from './temporary-directory.js';

const mayMount = spawnSync('unshare', ['-m', 'mount', '-t', 'tmpfs', 'tmpfs', tmpdir()]).status === 0;
const clusters = [
  { name: 'three nodes', disks: equalDisks },
  { name: 'three nodes, of which the first leader has the largest disk', disks: unequalDisks },
];

// With several nodes, real disks are used if possible.
for (const { name, disks } of [{ name: 'one node', disks: equalDisks.slice(0, 1) }, ...(mayMount ? [] : clusters)]) {
  test(`fill, delete, write again, without a restart: ${name}, on simulated small disks`, async (t) => {
    const dataDirs: string[] = [];
    const env = createRealEnv({ log: silentLog });
    const depsOf = (id: number): StartDeps => {
      const space = () => {
        const path = dataDirs[id - 1] ?? '';
        const totalBytes = disks[id - 1] ?? 0;
        const freeBytes = existsSync(path) ? Math.max(0, totalBytes - usedBytes(path)) : totalBytes;
        return Promise.resolve({ freeBytes, totalBytes });
      };
      return { env: { ...env, disk: { ...env.disk, space } }, rewrite: soonRewritten };
    };
    const cluster = await startCluster(disks.length, smallDiskOptions, depsOf);
    for (let id = 1; id <= disks.length; id += 1) dataDirs.push(cluster.dataDir(id));
    try {
      t.diagnostic(JSON.stringify(await fillDeleteWrite(cluster, dataDirs, disks.length === 1 ? 2 : 1)));
    } finally {
      await cluster.close();
    }
  });
}

const skip = mayMount ? false : 'this needs root and unshare: nothing can be mounted';

for (const { name, disks } of clusters) {
  test(`fill, delete, write again, without a restart: ${name}, each on a separate real disk`, { skip }, async (t) => {
    const root = await temporaryDirectory();
    const child = fileURLToPath(new URL('./full-disk-child.js', import.meta.url));
    const { stdout } = await promisify(execFile)('unshare', [
      '-m',
      process.execPath,
      child,
      root,
      ...disks.map(String),
    ]);
    const [report] = JSON.parse(stdout);
    assert.ok(report.puts > 10);
    t.diagnostic(stdout.trim());
  });
}
