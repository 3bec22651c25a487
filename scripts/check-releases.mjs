// A step of `npm run check`, after the build: fails if a public name or member of any release is gone, takes less, or
// returns more kinds of value. See docs/adr/release-check.md.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { LAST_RELEASE, RELEASES } from '../test/cluster/lib/old-version.mjs';
import { ensureInstalled } from './lib/prepare.mjs';
import { root } from './lib/root.mjs';

/** Differences that stay, each with its reason. */
const ALLOWED = [
  // Only in other keyspaces than `default`, which came with it. Later releases have promised this value.
  'ServerInfo.role can now be "none"',
  // Since 0.2.0, which has promised it. `resolveOptions` returns it only to a program that passes it.
  'ResolvedNodeOptions.voters can now be "auto"',
  // Only 0.4.0 had them. The keys of this type are the names of options; the result of `resolveOptions` still has both.
  'ResolvedNodeOptions.isBackupKeepSet is gone',
  'ResolvedNodeOptions.isBackupRegionSet is gone',
  // Only for a keyspace that was given this policy.
  'Quota.whenFull can now be "evict-oldest"',
  // `node.kv.txn` has one result for each operation, so only a program that sends these gets them.
  ...['TxnResult.results', 'TxnResult.results.results'].flatMap((place) => [
    `${place} can now be { readonly kind: "claim"; readonly keys: readonly ClaimedKey[]; readonly areNeighbours: boolean; }`,
    `${place} can now be { readonly kind: "increment"; readonly value: number; }`,
  ]),
  // The language's type for iterators allowed these arguments. They were ignored, and still are.
  'Client.list().next(__0) is gone',
  ...['bidi', 'serverStream'].flatMap((method) => [
    `GrpcClient.${method}().next(__0) no longer takes any`,
    `GrpcClient.${method}().return(value) no longer takes any`,
  ]),
];

const fixtureOf = (folder, commit) => join(root, 'test', 'fixtures', folder, `${commit}.json.gz`);
const missing = ['versions', 'applications', 'types']
  .map((folder) => fixtureOf(folder, LAST_RELEASE))
  .filter((path) => !existsSync(path));
if (missing.length > 0) throw new Error(`write ${missing.join(', ')}: see test/fixtures/README.md`);

await ensureInstalled(join(root, 'scripts', 'reference'));
const { compile, readPublicTypes } = await import('./reference/public-types.mjs');
const { findBreaks } = await import('./reference/breaks.mjs');

const typesOf = (commit) => JSON.parse(gunzipSync(readFileSync(fixtureOf('types', commit))));
const compiled = compile([readPublicTypes(root), ...RELEASES.map(typesOf)]);
const [now, ...released] = compiled.modules;
const found = new Map();
for (const [at, commit] of RELEASES.entries())
  for (const text of findBreaks(compiled, released[at], now)) found.set(text, [...(found.get(text) ?? []), commit]);
const problems = [
  ...[...found]
    .filter(([text]) => !ALLOWED.includes(text))
    .map(([text, commits]) => `${text}, unlike in ${commits.join(', ')}`),
  ...ALLOWED.filter((text) => !found.has(text)).map((text) => `"${text}" is no longer found: remove it from ALLOWED`),
];
console.log(problems.join('\n') || `the public types serve the programs of ${RELEASES.join(', ')}`);
process.exitCode = problems.length === 0 ? 0 : 1;
