/**
 * For play.mjs, as process 1 of separate namespaces that have no way to another network: runs one scene, and
 * reports its steps and the name of each line that it takes from the docs.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { Network } from '../cluster/lib/network.mjs';
import { closedScenes } from './closed-scene.mjs';
import { commandLines } from './command-lines.mjs';
import { Machine } from './machine.mjs';
import { executableScenes, largeScenes, productionScenes } from './production-scene.mjs';
import { keyspaceScenes, readmeScenes, scenes } from './scenes.mjs';
import { tell } from './steps.mjs';

assert.equal(process.pid, 1, 'only play.mjs can start this');
const [scene, folder] = process.argv.slice(2);
const lines = commandLines();

/** The one line whose name has this beginning. */
function find(beginning) {
  const exact = lines.filter(({ name }) => name === beginning);
  const found = exact.length > 0 ? exact : lines.filter(({ name }) => name.startsWith(beginning));
  assert.equal(found.length, 1, `the docs have ${found.length} lines that begin with "${beginning}"`);
  return found[0];
}

process.umask(0o022);
execFileSync('mount', ['-t', 'tmpfs', 'machines', folder]);
const network = await Network.open();
const ofProduction = { ...productionScenes, ...largeScenes, ...executableScenes };
await { ...scenes, ...closedScenes, ...keyspaceScenes, ...readmeScenes, ...ofProduction }[scene]({
  machine: async (host = '10.0.0.1') => Machine.start(await network.addPlace({ host }), join(folder, host)),
  shown: (beginning) => find(beginning).shown,
  line(beginning) {
    const { name, command } = find(beginning);
    tell({ line: name });
    return command;
  },
});
process.exit();
