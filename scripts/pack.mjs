// `npm run pack`: creates the package `kvorum` as a file, and prints the command that installs it.
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { preparePackage } from './lib/prepare.mjs';
import { root } from './lib/root.mjs';
import { npmCommand, run } from './lib/run.mjs';

await preparePackage();
const folder = mkdtempSync(join(tmpdir(), 'kvorum-pack-'));
try {
  // Leave out what only the repository needs: npm would warn users about its scripts.
  const {
    scripts: _scripts,
    devDependencies: _tools,
    workspaces: _parts,
    ...manifest
  } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
  for (const name of ['README.md', 'LICENSE', ...manifest.files])
    cpSync(join(root, name), join(folder, name), { recursive: true });
  const { command, prefix, options } = npmCommand();
  const { code, output } = await run(command, [...prefix, 'pack', folder, '--silent'], options);
  if (code !== 0) throw new Error(`npm pack failed with exit code ${code}\n${output.trim()}`);
  const file = join(root, output.trim().split('\n').at(-1));
  const argument = /\s/.test(file) ? `"${file}"` : file;
  console.log(`kvorum is packed. In the folder of your application:\n\n  npm install ${argument}\n`);
} finally {
  rmSync(folder, { recursive: true });
}
