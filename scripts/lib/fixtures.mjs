/** Packs data directories into files of test/fixtures. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { gzipSync } from 'node:zlib';
import { root } from './root.mjs';

/** The files below a folder as base64, by path, as a crash would leave them. Locks of running nodes are left out. */
export function readDataFiles(folder) {
  const paths = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !/^(\.?LOCK.*|lock\.mdb)$/.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
  return Object.fromEntries(paths.map((path) => [relative(folder, path), readFileSync(path).toString('base64')]));
}

/** Writes `content` to test/fixtures/NAME.json.gz. */
export function writeFixture(name, content) {
  const path = join(root, 'test', 'fixtures', `${name}.json.gz`);
  const packed = gzipSync(JSON.stringify(content), { level: 9 });
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, packed);
  console.log(`${relative(root, path)}: ${packed.length} bytes`);
}
