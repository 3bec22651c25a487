/** An application in a folder outside the repository, with the packed kvorum and other libraries. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { pack } from '../../scripts/lib/pack.mjs';
import { preparePackage } from '../../scripts/lib/prepare.mjs';
import { npmCommand, run } from '../../scripts/lib/run.mjs';

/** The folder is deleted after the tests. `skip` is undefined, or says why npm could not install the packages. */
export async function installApplication(...packages) {
  const application = mkdtempSync(join(tmpdir(), 'kvorum-example-'));
  after(() => rmSync(application, { recursive: true, force: true }));
  writeFileSync(join(application, 'package.json'), '{ "private": true, "type": "module" }');
  await preparePackage();
  const { command, prefix } = npmCommand();
  const quick = ['--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund', '--fetch-retries=0'];
  const args = [...prefix, 'install', ...quick, await pack(application), ...packages];
  const { code, output } = await run(command, args, { cwd: application });
  const skip = code === 0 ? undefined : `npm can't install ${packages.join(', ')}: ${output.trim().split('\n')[0]}`;
  return { application, skip };
}
