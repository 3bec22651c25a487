// `npm run pack`: creates the package `kvorum` as a file, and prints the command that installs it.
import { pack } from './lib/pack.mjs';
import { preparePackage } from './lib/prepare.mjs';
import { root } from './lib/root.mjs';

await preparePackage();
const file = await pack(root);
const argument = /\s/.test(file) ? `"${file}"` : file;
console.log(`kvorum is packed. In the folder of your application:\n\n  npm install ${argument}\n`);
