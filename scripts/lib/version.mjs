// The version of kvorum is that of the root's package.json. Files that cannot read it there have a copy, which
// `npm run set-version` writes and `npm run check` compares.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.mjs';

export const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

/** The image that the manifests and the chart name. */
export const imageName = `kvorum:${version}`;

/** The files with copies, and the text before each copy. The changelog and upgrading.md also name old versions. */
const COPIES = [
  {
    paths: /^(packages\/[^/]+\/)?package(-lock)?\.json$/,
    before: /"(kvorum|@kvorum\/\w+)"(,\s+"version")?: "/,
  },
  { paths: /^packages\/server\/src\/node\/version\.ts$/, before: /version = '/ },
  { paths: /^deploy\/helm\/kvorum\/Chart\.yaml$/, before: /^version: |^appVersion: "/ },
  { paths: /^(Dockerfile|compose\.yaml|README\.md|deploy\/.*\.yaml|docs\/(?!upgrading).*\.md)$/, before: /kvorum[:-]/ },
  { paths: /^Dockerfile$/, before: /image\.version="/ },
  { paths: /^docs\/http-api\.md$/, before: /"version": "/ },
];

/** The text of a file in which each copy is `wanted`. */
export function withVersion({ path, text }, wanted) {
  const places = COPIES.filter(({ paths }) => paths.test(path)).map(({ before }) => before.source);
  if (places.length === 0) return text;
  return text.replace(new RegExp(`(?<=${places.join('|')})\\d+\\.\\d+\\.\\d+`, 'gm'), wanted);
}
