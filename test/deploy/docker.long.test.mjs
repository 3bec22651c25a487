/**
 * Types the `docker build` of docs/kubernetes.md with a real Docker engine, and runs the image. Nothing is downloaded,
 * so the base is not the real `node:26-slim`: it is a stand-in with this machine's Node.js, npm and npm cache.
 */
import assert from 'node:assert/strict';
import { mkdirSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { mustRun, run } from '../../scripts/lib/run.mjs';
import { imageName } from '../../scripts/lib/version.mjs';
import { makeScratch } from '../cluster/lib/scratch.mjs';
import { commandLines, FOR_DOCKER } from '../docs/command-lines.mjs';
import { writeBase } from '../kubernetes/lib/image.mjs';
import { containerProblem, NAMESPACES } from './lib/run-check.mjs';

const hasEngine = (await run('dockerd', ['--version'])).code === 0;
const skip = (await containerProblem()) ?? (!hasEngine && 'needs dockerd (Debian: docker.io)');

test('Docker builds the image on a stand-in for its base, and the image serves', { skip }, async (t) => {
  const folder = makeScratch();
  t.after(() => rmSync(folder, { recursive: true }));
  await writeStandIn(join(folder, 'base'));
  const [{ command }, ...others] = commandLines().filter(({ name }) => FOR_DOCKER.test(name));
  assert.deepEqual(others, []);
  const script = ['sh', 'test/deploy/lib/docker.sh', folder, command, imageName];
  const { code, output } = await run('unshare', [...NAMESPACES, ...script]);
  if (output.includes('ENOTCACHED')) return t.skip("needs all packages in npm's cache: run npm ci");
  assert.equal(code, 0, output);
});

async function writeStandIn(top) {
  const answer = async (line) => (await mustRun('sh', ['-c', line])).trim();
  await writeBase(top, ['sh', 'env', 'rm', 'ln', 'install']);
  writeFileSync(join(top, 'etc/group'), 'root:x:0:\nnode:x:1000:\n');
  await mustRun('cp', ['-a', join(realpathSync(await answer('command -v npm')), '../..'), join(top, 'usr/local/npm')]);
  symlinkSync('../npm/bin/npm-cli.js', join(top, 'usr/local/bin/npm'));
  mkdirSync(join(top, 'root/.npm'), { recursive: true });
  await mustRun('cp', ['-a', join(await answer('npm config get cache'), '_cacache'), join(top, 'root/.npm')]);
  // The registry's address is part of the keys in the cache.
  writeFileSync(join(top, 'root/.npmrc'), `offline=true\nregistry=${await answer('npm config get registry')}\n`);
}
