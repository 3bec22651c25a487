// Creates `lib`, the code of the package `kvorum`, from the built workspace. npm runs this as `prepare`, for `npm pack`
// and for an install from a git URL. A few large files load faster than many: a node starts in half the time. Each type
// declaration keeps its own file.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, extname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { root } from './lib/root.mjs';

const lib = join(root, 'lib');
const types = join(lib, 'types');
const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

/**
 * The files that programs import or that run as a process or thread, by their name in `lib`. All except the codecs must
 * be in one folder, since they look for each other there.
 */
const ENTRIES = {
  kvorum: 'server/dist/embedded/index.js',
  server: 'server/dist/index.js',
  client: 'client/dist/index.js',
  keyv: 'client/dist/adapters/keyv.js',
  'express-session': 'client/dist/adapters/express-session.js',
  unstorage: 'client/dist/adapters/unstorage.js',
  grpc: 'grpc/dist/index.js',
  protocol: 'protocol/dist/index.js',
  bin: 'cli/dist/bin.js',
  main: 'cli/dist/main.js',
  'log-writer-worker': 'server/dist/env/log-writer-worker.js',
  'read-store-process': 'server/dist/storage/read-store-process.js',
  ...Object.fromEntries(
    ['kvorum/v1', 'api'].flatMap((folder) =>
      readdirSync(join(root, 'packages/protocol/dist', folder))
        .filter((name) => name.endsWith('.js'))
        .map((name) => [`protocol/${folder}/${basename(name, '.js')}`, `protocol/dist/${folder}/${name}`]),
    ),
  ),
};

/** Path → content of all code. */
async function code() {
  const { outputFiles, metafile } = await build({
    entryPoints: Object.entries(ENTRIES).map(([out, path]) => ({ out, in: join(root, 'packages', path) })),
    ...{ bundle: true, splitting: true, format: 'esm', platform: 'node', target: 'node20.19' },
    ...{ absWorkingDir: root, outdir: lib, chunkNames: 'part-[hash]', write: false, metafile: true },
    external: Object.keys(dependencies),
  });
  const foreign = Object.keys(metafile.inputs).filter((path) => !path.startsWith('packages/'));
  if (foreign.length > 0)
    throw new Error(`missing in the dependencies of the root's package.json: ${foreign.join(', ')}`);
  const imported = Object.values(metafile.inputs).flatMap((input) => input.imports.map(({ path }) => path));
  const unused = Object.keys(dependencies).filter(
    (name) => !imported.some((path) => `${path}/`.startsWith(`${name}/`)),
  );
  if (unused.length > 0)
    throw new Error(`nothing imports these dependencies of the root's package.json: ${unused.join(', ')}`);
  return outputFiles.map(({ path, text }) => [path, text]);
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
  const licenses = ['preact', 'uplot'].map(
    (name) => `${name}\n\n${readFileSync(join(root, 'node_modules', name, 'LICENSE'), 'utf8')}`,
  );
  return [
    ...outputFiles.map(({ path, text }) => [path, text]),
    [join(lib, 'ui', 'index.html'), page],
    [join(lib, 'ui', 'licenses.txt'), licenses.join('\n')],
  ];
}

/**
 * Path → content of all type declarations. Users have no package "@kvorum/client", so its imports become relative
 * paths.
 */
function declarations() {
  return ['protocol', 'grpc', 'core', 'client', 'server'].flatMap((part) => {
    const dist = join(root, 'packages', part, 'dist');
    return readdirSync(dist, { recursive: true })
      .filter((path) => path.endsWith('.d.ts') && !/\.test\.|(^|[/\\])(testing|scenario)[/\\]/.test(path))
      .map((path) => {
        const target = join(types, part, path);
        const text = readFileSync(join(dist, path), 'utf8')
          .replace(/(?<=['"])@kvorum\/[^'"]+(?=['"])/g, (name) => typesFrom(dirname(target), name))
          .replace(/^\/\/# sourceMappingURL=.*\n?/m, '');
        return [target, text];
      });
  });
}

function typesFrom(folder, name) {
  const [, part, , ...rest] = relative(root, fileURLToPath(import.meta.resolve(name))).split(sep);
  const path = relative(folder, join(types, part, ...rest));
  return path.startsWith('.') ? path.split(sep).join('/') : `./${path.split(sep).join('/')}`;
}

// Write only files that differ: a test may use `lib` while another command builds.
const files = new Map([...(await code()), ...(await dashboard()), ...declarations()]);
for (const [path, text] of files) {
  if (existsSync(path) && readFileSync(path, 'utf8') === text) continue;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
}
for (const entry of readdirSync(lib, { recursive: true, withFileTypes: true })) {
  const path = join(entry.parentPath, entry.name);
  if (entry.isFile() && !files.has(path)) rmSync(path);
}
