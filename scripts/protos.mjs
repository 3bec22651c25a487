// `npm run protos`: generates the TypeScript codecs and descriptors of protocol and grpc from their .proto files. The
// results are committed, and protos.test.mjs fails if they are outdated. `--check` writes nothing and lists the files
// that differ.
import { mkdirSync, readFileSync, rmSync, writeFileSync, existsSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { generated } from './lib/protos/generate.mjs';
import { root } from './lib/root.mjs';

const isCheck = process.argv.includes('--check');
const folder = join(root, 'packages');
let differing = 0;

for (const [path, text] of generated(folder)) {
  const before = existsSync(path) ? readFileSync(path, 'utf8') : undefined;
  if (before === text) continue;
  differing += 1;
  console.log(`${isCheck ? 'differs' : 'written'} ${relative(root, path)}`);
  if (isCheck) continue;
  rmSync(path, { force: true });
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}
if (differing === 0) console.log('all generated files are up to date');
process.exitCode = isCheck && differing > 0 ? 1 : 0;
