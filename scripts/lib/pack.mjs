// Packs the built package `kvorum` into one file.
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from './root.mjs';
import { npm } from './run.mjs';

// Leave out what only the repository needs: npm would warn users about its scripts.
const {
  scripts: _scripts,
  devDependencies: _tools,
  workspaces: _parts,
  ...manifest
} = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

/** The files and folders of the package. npm adds the first two to every package. */
export const packedPaths = ['README.md', 'LICENSE', ...manifest.files.filter((name) => !name.startsWith('!'))];

/** Resolves with the path of the new file in `destination`. `fields` are added to its package.json. */
export async function pack(destination, fields = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'kvorum-pack-'));
  try {
    writeFileSync(join(folder, 'package.json'), `${JSON.stringify({ ...manifest, ...fields }, undefined, 2)}\n`);
    for (const name of packedPaths) cpSync(join(root, name), join(folder, name), { recursive: true });
    await npm(['pack', folder], destination);
    return join(destination, `kvorum-${manifest.version}.tgz`);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
