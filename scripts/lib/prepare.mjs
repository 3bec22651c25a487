// Prepares a fresh clone: checks the version of Node, installs the locked packages, compiles TypeScript. Prints one
// line per step, and nothing if there is nothing to do. If a step fails, it prints the reason and ends the process.
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.mjs';
import { npmCommand, run, tool } from './run.mjs';

const NODE_MIN = 26;

/** Prints `output` and the message, and ends the process. */
export function fail(message, output) {
  if (output) process.stderr.write(output.endsWith('\n') ? output : `${output}\n`);
  process.stderr.write(`kvorum: ${message}\n`);
  process.exit(1);
}

/** Ends the process if Node is too old. */
export function requireNode() {
  if (Number.parseInt(process.versions.node, 10) >= NODE_MIN) return;
  fail(
    `Node.js ${NODE_MIN} or newer is needed, but this is ${process.version} (${process.execPath}). Install Node.js ${NODE_MIN}`,
  );
}

function readJson(path) {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    return undefined;
  }
}

/**
 * Why node_modules differs from package-lock.json, or undefined. Compares the lockfile with npm's own record of the
 * last complete install. Optional packages of other platforms are only in the lockfile.
 */
export function installProblem(folder) {
  const lock = readJson(join(folder, 'package-lock.json'));
  if (lock === undefined) return undefined;
  const installed = readJson(join(folder, 'node_modules', '.package-lock.json'));
  if (installed === undefined) return 'no packages are installed';
  for (const [key, wanted] of Object.entries(lock.packages)) {
    if (!key.startsWith('node_modules/')) continue;
    const found = installed.packages[key];
    if (found === undefined && wanted.optional === true) continue;
    if (found?.version !== wanted.version || found?.resolved !== wanted.resolved) {
      return `${key.slice('node_modules/'.length)} differs from package-lock.json`;
    }
  }
  return undefined;
}

/** Installs the locked packages if node_modules is missing or outdated. */
export async function ensureInstalled(folder = root) {
  const problem = installProblem(folder);
  if (problem === undefined) return;
  console.log(`kvorum: ${problem}, running "npm ci --ignore-scripts"`);
  const { command, prefix } = npmCommand();
  const args = [...prefix, 'ci', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
  const { code, output, seconds } = await run(command, args, { cwd: folder });
  if (code !== 0) fail(`npm ci failed (exit code ${code}): is the package registry reachable?`, output);
  console.log(`kvorum: installed in ${seconds.toFixed(1)} s`);
}

/** Removes compiled files without a source, so that deleted tests don't run any more. Returns their number. */
export function removeStaleOutput(packages) {
  let removed = 0;
  const clean = (dist, src) => {
    for (const entry of existsSync(dist) ? readdirSync(dist, { withFileTypes: true }) : []) {
      const path = join(dist, entry.name);
      if (entry.isDirectory()) {
        clean(path, join(src, entry.name));
        continue;
      }
      const stem = /^(.*?)(?:\.d\.ts|\.js)(?:\.map)?$/.exec(entry.name)?.[1];
      if (stem === undefined || ['ts', 'tsx'].some((kind) => existsSync(join(src, `${stem}.${kind}`)))) continue;
      rmSync(path);
      removed += 1;
    }
  };
  for (const folder of packages) clean(join(folder, 'dist'), join(folder, 'src'));
  return removed;
}

/** Folders of all packages in the workspace. */
export function packageFolders() {
  return readdirSync(join(root, 'packages')).map((name) => join(root, 'packages', name));
}

/** Compiles what has changed (`tsc -b`). If that fails, prints the compiler's output and ends the process. */
async function ensureBuilt() {
  removeStaleOutput(packageFolders());
  const isFirst = packageFolders().some((folder) => !existsSync(join(folder, 'dist')));
  if (isFirst) console.log('kvorum: compiling TypeScript');
  const { code, output, seconds } = await run(process.execPath, [tool('typescript', 'bin', 'tsc'), '-b']);
  if (code !== 0) fail('the build failed', output);
  if (isFirst) console.log(`kvorum: compiled in ${seconds.toFixed(1)} s`);
}

/** All steps, for scripts that run built code. */
export async function prepare() {
  requireNode();
  await ensureInstalled();
  await ensureBuilt();
}

/** The same for scripts that use the package `kvorum` as it is published. */
export async function preparePackage() {
  await prepare();
  const { code, output } = await run(process.execPath, [join(root, 'scripts', 'package.mjs')]);
  if (code !== 0) fail('building the package "kvorum" failed', output);
}
