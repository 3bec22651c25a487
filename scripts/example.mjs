// `npm run example NAME [-- ARGUMENT…]`: installs and builds what is missing, then runs examples/NAME/main.mjs.
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { preparePackage } from './lib/prepare.mjs';
import { root } from './lib/root.mjs';

const folder = join(root, 'examples');
const names = readdirSync(folder).filter((entry) => existsSync(join(folder, entry, 'main.mjs')));
const [name, ...args] = process.argv.slice(2);
if (names.includes(name)) {
  await preparePackage();
  const path = join(folder, name, 'main.mjs');
  process.argv.splice(1, process.argv.length, path, ...args);
  await import(pathToFileURL(path));
} else {
  console.error(`usage: npm run example NAME\n\n  ${names.join('\n  ')}`);
  process.exitCode = 2;
}
