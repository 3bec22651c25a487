/** The `kvorum` command of an earlier commit, built once into a folder that later runs use again. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildOnce } from '../../../scripts/lib/build-once.mjs';
import { root } from '../../../scripts/lib/root.mjs';
import { npmCommand, run, tool } from '../../../scripts/lib/run.mjs';

/**
 * The last commit before nodes found each other by gossip. Its clusters must continue with this version, node by node.
 */
export const OLD_COMMIT = 'dfbd0af';

/** A commit whose clusters manage their own membership and use gossip. */
export const MANAGED_COMMIT = 'd51e668';

/** A commit with transactions, leases and recipes, whose histories have no id. */
export const RECIPES_COMMIT = '90546b2b';

/** A commit with keyspaces, shards and rights. */
export const KEYSPACES_COMMIT = '1d553504';

/** The first release with quotas and caches. */
export const QUOTAS_COMMIT = '4c2c45f5';

/** The first release with encrypted backups, reads at a time, and workers with a rate. */
export const ENCRYPTION_COMMIT = '2e417b46';

/** The first release whose jobs have results and progress. */
export const RESULTS_COMMIT = '95f8627c';

/** The first release that counts who causes the load, and keeps the id of a job that is replaced while it runs. */
export const CHAINS_COMMIT = 'f7bb0b1b';

/** Oldest first. The scenarios, and the tests of test/fixtures, cover each release that is listed here. */
export const RELEASES = [
  MANAGED_COMMIT,
  RECIPES_COMMIT,
  KEYSPACES_COMMIT,
  QUOTAS_COMMIT,
  ENCRYPTION_COMMIT,
  RESULTS_COMMIT,
  CHAINS_COMMIT,
];

export const LAST_RELEASE = RELEASES.at(-1);

/** The commits that scenarios can name in their `needs`. */
export const OLD_COMMITS = [OLD_COMMIT, ...RELEASES];

/** This release and all later ones. */
export function releasesFrom(commit) {
  return RELEASES.slice(RELEASES.indexOf(commit));
}

/** A scenario for each release with shards. That of the last release is called `name`, the others `name-COMMIT`. */
export function forReleasesWithShards(name, scenarioOf) {
  return releasesFrom(KEYSPACES_COMMIT).map((commit) => ({
    name: commit === LAST_RELEASE ? name : `${name}-${commit}`,
    needs: [commit],
    ...scenarioOf(commit),
  }));
}

/**
 * Resolves with the built `folder` of `commit`, the `script` of its command and the module of its `client`, or with the
 * `problem` that prevents the build.
 */
export async function prepareOldVersion(commit) {
  const { folder, problem } = await buildOnce(commit, (unfinished) => build(unfinished, commit));
  if (problem !== undefined) return { problem };
  const built = (name, file) => join(folder, 'packages', name, 'dist', file);
  return { folder, script: built('cli', 'main.js'), client: built('client', 'index.js') };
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
