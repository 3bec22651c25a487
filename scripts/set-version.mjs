// `npm run set-version X.Y.Z`: sets the version in package.json and in all its copies. Commits nothing.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ensureInstalled } from './lib/prepare.mjs';
import { root } from './lib/root.mjs';
import { version, withVersion } from './lib/version.mjs';

const wanted = process.argv.slice(2).join(' ');
if (!/^(0|[1-9]\d*)(\.(0|[1-9]\d*)){2}$/.test(wanted)) {
  console.error(`kvorum: give the version as three numbers, as in: npm run set-version ${version}`);
  process.exit(2);
}

await ensureInstalled();
const { listFiles, readFiles } = await import('./lib/source.mjs');
const outdated = readFiles(root, listFiles(root)).filter((file) => withVersion(file, wanted) !== file.text);
for (const file of outdated) writeFileSync(join(root, file.path), withVersion(file, wanted));
console.log(`kvorum: the version is ${wanted}; files changed: ${outdated.length}`);
