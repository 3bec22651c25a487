// Creates `lib`, the code of the package `kvorum`, from the built workspace. npm runs this as `prepare`, for `npm pack`
// and for an install from a git URL. A few large files load faster than many: a node starts in half the time. Each type
// declaration keeps its own file. docs/adr/commonjs.md explains `lib/cjs`.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, extname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, transform } from 'esbuild';
import { commandFiles } from './lib/command-files.mjs';
import { entriesOf, isExported } from './lib/entries.mjs';
import { root } from './lib/root.mjs';

const lib = join(root, 'lib');
const types = join(lib, 'types');
const cjs = join(lib, 'cjs');
const COMMONJS = '{ "type": "commonjs" }\n';
const { dependencies, exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const ENTRIES = entriesOf(root);

/** Part of the bundle: the client must load without any other package, and Jest cannot load ES modules. */
const BUNDLED = ['croner', '@exodus/bytes'];

/** The entries that package.json exports, and those of them that have a CommonJS copy. */
const exported = Object.keys(ENTRIES).filter(isExported);
const required = exported.filter((name) => Object.values(exports).some((to) => to.require === `./lib/cjs/${name}.js`));

async function bundle(names, outdir) {
  const { outputFiles, metafile } = await build({
    entryPoints: names.map((out) => ({ out, in: join(root, 'packages', ENTRIES[out]) })),
    ...{ bundle: true, splitting: true, format: 'esm', platform: 'node', target: 'node26' },
    ...{ absWorkingDir: root, outdir, chunkNames: 'part-[hash]', write: false, metafile: true },
    external: Object.keys(dependencies),
  });
  const finish = async ({ path, text }) => ({ path, text: await forV8(text) });
  return { outputFiles: await Promise.all(outputFiles.map(finish)), metafile };
}

/**
 * Two changes to a bundle:
 *
 * - esbuild declares everything at the top level with `var`. V8 then loads and checks each constant, buffer and class at
 *   every use, instead of compiling it in. So whatever is never assigned again becomes `const`.
 * - V8 keeps the source in memory, with two bytes per character if one of them is not Latin-1, as in some comments.
 *   esbuild removes comments only together with all white space, which a second pass puts back.
 */
async function forV8(text) {
  const allConstant = text.replace(/^var (?=[\w$]+ = )/gm, 'const ');
  const dense = await transform(allConstant, { minifyWhitespace: true, logLimit: 0 });
  const assignments = dense.warnings.filter(({ id }) => id === 'assign-to-constant');
  const assigned = new Set(assignments.map((warning) => /"(.+?)"/.exec(warning.text)[1]));
  const { code } = await transform(dense.code);
  return code.replace(/^const ([\w$]+) = /gm, (all, name) => (assigned.has(name) ? `var ${name} = ` : all));
}

/** Path → content of all ES modules. */
async function code() {
  const { outputFiles, metafile } = await bundle(Object.keys(ENTRIES), lib);
  const isBundled = (path) =>
    path.startsWith('packages/') || BUNDLED.some((name) => path.includes(`node_modules/${name}/`));
  const foreign = Object.keys(metafile.inputs).filter((path) => !isBundled(path));
  if (foreign.length > 0)
    throw new Error(`missing in the dependencies of the root's package.json: ${foreign.join(', ')}`);
  const imported = Object.values(metafile.inputs).flatMap((input) => input.imports.map(({ path }) => path));
  const unused = Object.keys(dependencies).filter(
    (name) => !imported.some((path) => `${path}/`.startsWith(`${name}/`)),
  );
  if (unused.length > 0)
    throw new Error(`nothing imports these dependencies of the root's package.json: ${unused.join(', ')}`);
  // key-commands.cjs has a copy of commander.
  const thread = await credentialsThread();
  const licenses = `${licensesOf([...BUNDLED, 'commander'])}\n${thread.licenses}`;
  return [thread.file, ...outputFiles.map(({ path, text }) => [path, text]), [join(lib, 'licenses.txt'), licenses]];
}

/** One file with Amazon's libraries, which only that thread loads: see docs/adr/aws-credentials.md. */
async function credentialsThread() {
  const name = 's3-credentials-worker.js';
  const { outputFiles, metafile } = await build({
    entryPoints: [`packages/server/dist/env/${name}`],
    ...{ bundle: true, format: 'esm', platform: 'node', target: 'node26', absWorkingDir: root, write: false },
    ...{ mainFields: ['module', 'main'], conditions: ['module'], metafile: true },
    ...{ minifyWhitespace: true, lineLimit: 200 },
  });
  // A package that has its own version of another one gives a name such as `a/node_modules/b`.
  const names = Object.keys(metafile.inputs).flatMap(
    (path) => /node_modules\/((?:.*node_modules\/)?(?:@[^/]+\/)?[^/]+)/.exec(path)?.[1] ?? [],
  );
  const packages = [...new Set(names)].sort();
  // Some have no file with the text of Apache's licence, so one copy stands for all.
  const apache = packages.filter((each) => manifestOf(each).license === 'Apache-2.0');
  const texts = licensesOf(['@aws-sdk/credential-provider-env', ...packages.filter((each) => !apache.includes(each))]);
  const licenses = `${apache.map(withVersion).join('\n')}\nhave the licence of ${texts}`;
  return { file: [join(lib, name), outputFiles[0].text], licenses };
}

function manifestOf(name) {
  return JSON.parse(readFileSync(join(root, 'node_modules', name, 'package.json'), 'utf8'));
}

/** `npm sbom` does not see bundled packages, so users look here for their versions. */
function withVersion(folder) {
  const { name, version } = manifestOf(folder);
  return `${name}@${version}`;
}

function licensesOf(names) {
  return names
    .map((name) => `${withVersion(name)}\n\n${readFileSync(join(root, 'node_modules', name, 'LICENSE'), 'utf8')}`)
    .join('\n');
}

/**
 * Path → content of the CommonJS copy. esbuild can share parts only between ES modules, so these are converted file by
 * file. A node finds its thread and its dashboard in `lib`.
 */
async function commonJs() {
  const { outputFiles } = await bundle(required, cjs);
  const banner = `"use strict";\nconst libUrl = require("node:url").pathToFileURL(__dirname).href;`;
  const convert = async ({ path, text }) => {
    const url = text.includes('import.meta.url') ? { banner, define: { 'import.meta.url': 'libUrl' } } : {};
    const options = { format: 'cjs', platform: 'node', target: 'node26', banner: '"use strict";', ...url };
    // Jest has no `import()` either.
    return [path, (await transform(text, { ...options, supported: { 'dynamic-import': false } })).code];
  };
  return [[join(cjs, 'package.json'), COMMONJS], ...(await Promise.all(outputFiles.map(convert)))];
}

/**
 * Path → content of the dashboard. Except for the page itself, file names change with their content, so that browsers
 * can cache them.
 */
async function dashboard() {
  const source = join(root, 'packages/dashboard/src');
  const { outputFiles } = await build({
    entryPoints: ['main.tsx', 'main.css', 'icon.svg'].map((name) => join(source, name)),
    ...{ bundle: true, minify: true, format: 'esm', target: 'es2023', jsx: 'automatic', jsxImportSource: 'preact' },
    ...{ outdir: join(lib, 'ui'), entryNames: '[name]-[hash]', loader: { '.svg': 'copy' }, write: false },
    legalComments: 'none',
  });
  let page = readFileSync(join(source, 'index.html'), 'utf8');
  for (const { path } of outputFiles) {
    const [name] = basename(path).split('-');
    page = page.replace(new RegExp(`"${name}\\${extname(path)}"`), `"${basename(path)}"`);
  }
  return [
    ...outputFiles.map(({ path, text }) => [path, text]),
    [join(lib, 'ui', 'index.html'), page],
    [join(lib, 'ui', 'licenses.txt'), licensesOf(['preact', 'uplot'])],
  ];
}

/**
 * Path → content of the type declarations that the entries need. They count as CommonJS, which both kinds of modules
 * can import. Users have no package "@kvorum/client", so its imports become relative paths.
 */
function declarations() {
  const found = new Map([[join(types, 'package.json'), COMMONJS]]);
  const sources = new Set(exported.map((name) => join(root, 'packages', ENTRIES[name])));
  for (const source of sources) {
    const target = typesOf(source);
    const text = readFileSync(declarationOf(source), 'utf8')
      .replace(/(?<=(?:from |import ?\(?)['"])(?:@kvorum\/|\.\.?\/)[^'"]+(?=['"])/g, (name) => {
        const imported = name.startsWith('.') ? join(dirname(source), name) : fileURLToPath(import.meta.resolve(name));
        sources.add(imported);
        return specifier(dirname(target), typesOf(imported));
      })
      .replace(/^\/\/# sourceMappingURL=.*\n?/m, '');
    found.set(declarationOf(target), text);
  }
  return [
    ...found,
    ...exported.map((name) => entryDeclaration(lib, name)),
    ...required.map((name) => entryDeclaration(cjs, name)),
  ];
}

/** The declaration beside an entry, where TypeScript looks for it. */
function entryDeclaration(folder, name) {
  const path = join(folder, `${name}.d.ts`);
  const source = join(root, 'packages', ENTRIES[name]);
  const from = specifier(dirname(path), typesOf(source));
  const lines = [`export * from '${from}';`];
  // In an ES module, `export { default } from` would mean the whole CommonJS module.
  if (/^export default /m.test(readFileSync(source, 'utf8')))
    lines.push(`import all = require('${from}');`, 'export default all.default;');
  return [path, `${lines.join('\n')}\n`];
}

/** The place in `lib/types` of a compiled file. */
function typesOf(source) {
  const [, part, , ...rest] = relative(root, source).split(sep);
  return join(types, part, ...rest);
}

function declarationOf(path) {
  return path.replace(/\.js$/, '.d.ts');
}

function specifier(folder, path) {
  const within = relative(folder, path).split(sep).join('/');
  return within.startsWith('.') ? within : `./${within}`;
}

// Write only files that differ: a test may use `lib` while another command builds.
const built = await Promise.all([code(), commandFiles(lib), commonJs(), dashboard()]);
const files = new Map([...built.flat(), ...declarations()]);
for (const [path, text] of files) {
  if (existsSync(path) && readFileSync(path, 'utf8') === text) continue;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
}
for (const entry of readdirSync(lib, { recursive: true, withFileTypes: true })) {
  const path = join(entry.parentPath, entry.name);
  if (entry.isFile() && !files.has(path)) rmSync(path);
}
