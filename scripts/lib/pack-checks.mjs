// Steps of `npm run pack-test` that look at the package without running it. `folder` is where it is installed.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, sep } from 'node:path';
import { deadLinks } from './links.mjs';
import { root } from './root.mjs';
import { mustRun, npm } from './run.mjs';

/** Exact versions, so that a new rule does not fail an old commit. */
const LINTERS = ['publint@0.3.25', '@arethetypeswrong/cli@0.18.6'];

/** Checks that the package has code, docs without dead links and the license, but no tests. Returns its files. */
export function checkContent(folder) {
  const path = join(folder, 'node_modules', 'kvorum');
  const files = filesIn(path);
  const needless = /\.test\.|(^|\/)(testing|scenario|node_modules)\/|(^|\/)src\/.*\.tsx?$|tsbuildinfo/;
  const wrong = files.filter((file) => needless.test(file));
  if (wrong.length > 0) throw new Error(`the package has files that users do not need:\n${wrong.join('\n')}`);
  const filesWith = (text) =>
    files.filter((file) => statSync(join(path, file)).isFile() && readFileSync(join(path, file)).includes(text));
  assert.deepEqual(filesWith('KVORUM_TEST_SWITCH'), [], 'only the crash test may know the variable that plants a bug');
  assert.deepEqual(filesWith('WalTestSwitches'), [], 'the types must not offer the switches that lose data');
  const docs = filesIn(join(root, 'docs')).map((name) => `docs/${name}`);
  for (const file of ['README.md', 'LICENSE', 'NOTICE', 'CHANGELOG.md', 'CONTRIBUTING.md', ...docs])
    if (!files.includes(file)) throw new Error(`the package lacks ${file}`);
  const pages = files.filter((file) => file.endsWith('.md'));
  assert.deepEqual(deadLinks(path, pages), []);
  return files;
}

/** An application finds each `.proto` file and its imports under `kvorum/proto/`. */
export async function loadProtos(folder) {
  const { default: protobuf } = await import('protobufjs');
  const require = createRequire(join(folder, 'package.json'));
  const schema = new protobuf.Root();
  schema.resolvePath = (_from, name) => require.resolve(`kvorum/proto/${name}`);
  await schema.load(filesIn(join(root, 'packages/protocol/proto')).filter((name) => name.endsWith('.proto')));
  assert.ok('Get' in schema.resolveAll().lookupService('kvorum.v1.KV').methods);
}

/** Installs the linters in the empty folder `cwd`, and runs them on the packed file. */
export async function lintPackage(cwd, file) {
  await npm(['install', '--prefer-offline', '--ignore-scripts', ...LINTERS], cwd);
  await mustRun(process.execPath, ['node_modules/publint/src/cli.js', '--strict', file], { cwd });
  await mustRun(process.execPath, ['node_modules/@arethetypeswrong/cli/dist/index.js', file], { cwd });
}

function filesIn(folder) {
  return readdirSync(folder, { recursive: true })
    .map((name) => name.replaceAll(sep, '/'))
    .sort();
}
