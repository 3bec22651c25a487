// `npm run reference`: writes docs/reference from the compiled declarations, and fails if a public name has no comment.
// `--check` needs a finished build, writes nothing, and also fails if a page differs. See docs/adr/dependencies.md.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ensureInstalled, prepare } from './lib/prepare.mjs';
import { root } from './lib/root.mjs';

const isCheck = process.argv.includes('--check');
if (!isCheck) await prepare();
await ensureInstalled(join(root, 'scripts', 'reference'));
const { readDeclarations } = await import('./reference/declarations.mjs');
const { pagesOf, withoutComment } = await import('./reference/pages.mjs');

const entries = await readDeclarations();
const problems = withoutComment(entries).map((name) => `${name} is public, and needs a /** comment */`);
for (const [name, text] of pagesOf(entries)) {
  const path = join(root, 'docs', 'reference', name);
  if (existsSync(path) && readFileSync(path, 'utf8') === text) continue;
  if (isCheck) problems.push(`docs/reference/${name} is out of date: run "npm run reference"`);
  else writeFileSync(path, text);
}
console.log(problems.join('\n') || 'docs/reference is up to date');
process.exitCode = problems.length === 0 ? 0 : 1;
