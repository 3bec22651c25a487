// `npm run release`: packs the package and the chart, and prints the commands that publish them and the image. Only with
// `--publish` does it run these. docs/contributing/releasing.md has the steps of a release.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { pack } from './lib/pack.mjs';
import { fail, preparePackage } from './lib/prepare.mjs';
import { publishCommands, releaseProblems, valuesWithImage } from './lib/release.mjs';
import { root } from './lib/root.mjs';
import { mustRun, run } from './lib/run.mjs';
import { version } from './lib/version.mjs';

const { env } = process;
const { publish } = parseArgs({ options: { publish: { type: 'boolean' } } }).values;

const problems = releaseProblems({ version, env, changelog: readFileSync(join(root, 'CHANGELOG.md'), 'utf8') });
if ((await run('helm', ['version'])).code !== 0) problems.push('helm does not run: install it');
if (publish && (await mustRun('git', ['status', '--porcelain'])) !== '')
  problems.push('some files are not committed: commit or remove them');
if (problems.length > 0) fail(`cannot release ${version}`, problems.join('\n'));

await preparePackage();
const folder = mkdtempSync(join(tmpdir(), 'kvorum-release-'));
// npm accepts provenance only from the repository that the package names.
const packageFile = await pack(folder, { repository: { type: 'git', url: `git+${env.SOURCE_URL}.git` } });
const chartFile = await packChart(join(folder, 'chart'));
for (const [program, ...args] of publishCommands({ version, env, packageFile, chartFile })) {
  console.log([program, ...args].join(' '));
  if (!publish) continue;
  const { status, error } = spawnSync(program, args, { cwd: root, stdio: 'inherit' });
  if (status !== 0) fail(`${program} failed, so the release is incomplete: fix that, and repeat it`, error?.message);
}
console.log(publish ? `kvorum ${version} is published` : 'nothing is published; --publish runs these commands');

async function packChart(copy) {
  cpSync(join(root, 'deploy/helm/kvorum'), copy, { recursive: true });
  const values = join(copy, 'values.yaml');
  writeFileSync(values, valuesWithImage(readFileSync(values, 'utf8'), env.IMAGE_REPOSITORY));
  await mustRun('helm', ['package', '.'], { cwd: copy });
  return join(copy, `kvorum-${version}.tgz`);
}
