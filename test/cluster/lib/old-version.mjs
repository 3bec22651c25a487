/** The last release, built once from its commit into a folder that later runs use again. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildOnce } from '../../../scripts/lib/build-once.mjs';
import { root } from '../../../scripts/lib/root.mjs';
import { npmCommand, run, tool } from '../../../scripts/lib/run.mjs';

/** The commit of 0.7.0. Scenarios that use it name it in their `needs`. */
export const LAST_RELEASE = '8e3d389a';

const NOT_IN_CLONE = 'this clone does not have the commit';

/**
 * Resolves with the built `folder` of `commit`, its `command` and that one's `script`, and the module of its `client`,
 * or with the `problem` that prevents the build.
 */
export async function prepareOldVersion(commit) {
  const { code } = await run('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root });
  if (code !== 0) return { problem: `${NOT_IN_CLONE} ${commit}` };
  const { folder, problem } = await buildOnce(commit, (unfinished) => build(unfinished, commit));
  if (problem !== undefined) return { problem };
  const built = (name, file) => join(folder, 'packages', name, 'dist', file);
  const script = built('cli', 'main.js');
  return { folder, script, command: [process.execPath, script], client: built('client', 'index.js') };
}

/** A shallow clone or a rewritten history has this `problem`. It is a reason to skip a test, unlike a failed build. */
export function isMissingCommit(problem) {
  return problem.startsWith(NOT_IN_CLONE);
}

async function build(folder, commit) {
  const archive = join(folder, 'source.tar');
  const npm = npmCommand();
  const install = [...npm.prefix, 'ci', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
  const steps = [
    { command: 'git', args: ['archive', '--output', archive, commit], options: { cwd: root } },
    { command: 'tar', args: ['-xf', archive] },
    { command: npm.command, args: install },
    { command: process.execPath, args: [tool('typescript', 'bin', 'tsc'), '-b'] },
  ];
  for (const { command, args, options } of steps) {
    const { code, output } = await run(command, args, { cwd: folder, ...options });
    if (code !== 0) return `${commit} cannot be built: ${output.trim().split('\n').at(-1)}`;
  }
  rmSync(archive);
  return undefined;
}
