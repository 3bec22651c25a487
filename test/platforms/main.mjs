/**
 * `npm run platform-test [-- NAME…]`: installs the package for arm64, musl and Windows, and runs it with their Node.js. A
 * platform whose programs are missing is skipped, unless it is named.
 */
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pack } from '../../scripts/lib/pack.mjs';
import { preparePackage } from '../../scripts/lib/prepare.mjs';
import { mustRun, npm } from '../../scripts/lib/run.mjs';
import { step } from '../../scripts/lib/step.mjs';
import { makeScratch } from '../cluster/lib/scratch.mjs';
import { platforms, prepareRuntime } from './runtimes.mjs';

const WINDOWS_MS_MAX = 600_000;

const all = Object.keys(platforms);
const named = [...new Set(process.argv.slice(2))];
if (!named.every((name) => all.includes(name))) {
  console.error(`usage: npm run platform-test -- [${all.join('] [')}]`);
  process.exit(2);
}

await preparePackage();
const { runCluster } = await import('./cluster.mjs');
const scratch = makeScratch();
const file = await pack(scratch);

async function runPlatform(name, node) {
  const folder = join(scratch, name);
  mkdirSync(folder);
  writeFileSync(join(folder, 'package.json'), '{ "private": true }');
  await npm(['install', '--prefer-offline', '--ignore-scripts', ...platforms[name].npmFlags, file], folder);
  if (name !== 'windows') return runCluster(name, node, folder);
  copyFileSync(new URL('on-windows.mjs', import.meta.url), join(folder, 'main.mjs'));
  return mustRun(node, ['--test-reporter=spec', 'main.mjs'], { cwd: folder, timeout: WINDOWS_MS_MAX });
}

const counts = { passed: 0, failed: 0, skipped: 0 };
for (const name of named.length > 0 ? named : all) {
  const { node, missing } = await prepareRuntime(name);
  if (missing === undefined) {
    const hasPassed = await step(name, async () => console.log((await runPlatform(name, node)).trim()));
    counts[hasPassed ? 'passed' : 'failed'] += 1;
  } else {
    const outcome = named.length > 0 ? 'failed' : 'skipped';
    console.log(`${outcome} ${name}: needs ${missing.join('; ')}`);
    counts[outcome] += 1;
  }
}
if (counts.failed === 0) rmSync(scratch, { recursive: true });
else console.log(`the logs are in ${scratch}`);
console.log(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`);
process.exitCode = counts.failed === 0 ? 0 : 1;
