/**
 * For commands.test.mjs, as process 1 of separate namespaces that have no way to another network: runs one scene, and
 * prints the name of each line that it takes from the docs.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../scripts/lib/root.mjs';
import { Network } from '../cluster/lib/network.mjs';
import { commandLines } from './command-lines.mjs';
import { Machine } from './machine.mjs';
import { scenes } from './scenes.mjs';

assert.equal(process.pid, 1, 'only commands.test.mjs can start this');
const [scene, folder] = process.argv.slice(2);
const lines = commandLines();

/** The one line whose name has this beginning. */
function find(beginning) {
  const exact = lines.filter(({ name }) => name === beginning);
  const found = exact.length > 0 ? exact : lines.filter(({ name }) => name.startsWith(beginning));
  assert.equal(found.length, 1, `the docs have ${found.length} lines that begin with "${beginning}"`);
  return found[0];
}

/** Gives these namespaces a new /etc and /var/log. Returns a function that runs a line as root, in the clone. */
function administrator() {
  for (const path of ['/etc', '/var/log']) execFileSync('mount', ['-n', '-t', 'tmpfs', '-o', 'mode=755', 'own', path]);
  mkdirSync('/etc/systemd/system', { recursive: true });
  writeFileSync('/etc/passwd', 'root:x:0:0::/root:/bin/sh\n');
  writeFileSync('/etc/group', 'root:x:0:\n');
  const options = { cwd: root, env: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' }, encoding: 'utf8' };
  return (line) => execFileSync('/bin/sh', ['-c', line], options).trimEnd();
}

process.umask(0o022);
execFileSync('mount', ['-t', 'tmpfs', 'machines', folder]);
const network = await Network.open();
await scenes[scene]({
  machine: async (host = '10.0.0.1') => Machine.start(await network.addPlace({ host }), join(folder, host)),
  administrator,
  shown: (beginning) => find(beginning).shown,
  line(beginning) {
    const { name, command } = find(beginning);
    console.log(name);
    return command;
  },
});
process.exit();
