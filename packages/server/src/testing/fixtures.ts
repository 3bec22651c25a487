/** Reads the packed files of test/fixtures, which the scripts `scripts/make-*` wrote. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';

export const fixturesUrl = new URL('../../../../test/fixtures/', import.meta.url);

/** The JSON in a fixture, such as `clusters/alone.json.gz`. */
export async function readFixture(path: string): Promise<string> {
  return gunzipSync(await readFile(new URL(path, fixturesUrl))).toString();
}

/** @param files the content of each file as base64, by its path below `root` */
export async function unpackFiles(root: string, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [path, content] of Object.entries(files)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), Buffer.from(content, 'base64'));
  }
}
