/** The commands for keys as the package has them. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { copyFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { getCommand } from './commands/get.js';
import { lsCommand } from './commands/ls.js';
import { writeCommands } from './commands/writes.js';
import { keyCommands } from './launch.js';
import { startMemoryNode } from './testing/memory-node.js';
import { createTestTerminal } from './testing/test-terminal.js';
import { makeCertificateFolder, startTlsNode } from './testing/tls-node.js';

/** Copies only two files of the package, so that a command fails if it loads another. */
async function install() {
  const home = await temporaryDirectory();
  for (const name of ['bin.js', 'key-commands.cjs'])
    copyFileSync(new URL(`../../../lib/${name}`, import.meta.url), join(home, name));
  writeFileSync(join(home, 'package.json'), '{ "type": "module" }');
  const run = (args: readonly string[], nodeFlags: readonly string[] = []): Promise<string> =>
    new Promise((resolve) => {
      const options = { cwd: home, env: { HOME: home } };
      execFile(process.execPath, [...nodeFlags, 'bin.js', ...args], options, (error, out, errorOutput) =>
        resolve(`${error?.code ?? 0}: ${out}${errorOutput}`),
      );
    });
  return { home, run };
}

test('the list has all names and aliases of the commands for keys', () => {
  const { terminal } = createTestTerminal();
  const commands = [getCommand(terminal), ...writeCommands(terminal), lsCommand(terminal)];
  assert.deepEqual(
    commands.flatMap((command) => [command.name(), ...command.aliases()]),
    keyCommands,
  );
});

test('each of them works from the single file, with TLS and with errors', async (context) => {
  const { run } = await install();
  const files = await makeCertificateFolder('127.0.0.1');
  const flags = [
    '-e',
    await startTlsNode(context, files),
    '--ca',
    files.ca,
    '--cert',
    files.client.cert,
    '--key',
    files.client.key,
  ];
  for (const [line, expected] of [
    ['put a 1', /^0: ok, revision 2\n$/],
    ['incr a', /^0: 2\n$/],
    ['GET a', /^0: 2$/],
    ['get a --prefix', /^0: a\s+2\n$/],
    ['expire a 1h', /^0: ok/],
    ['ls --count', /^0: 1\n$/],
    ['rm a --prefix', /^0: /],
    ['get a', /^1: .*key not found/],
    ['get a --keys-only', /^2: .*kvorum ls PREFIX --keys-only/s],
  ] as const)
    assert.match(await run([...flags, ...line.split(' ')]), expected, line);
});

test('get loads nothing heavy, and uses the code that the first call has compiled', async (context) => {
  const { home, run } = await install();
  const endpoint = await startMemoryNode(context);
  const folder = join(home, '.cache', 'kvorum');
  const cacheFiles = () => readdirSync(folder).map((name) => statSync(join(folder, name)).ino);
  assert.match(await run(['get', '--help']), /^0: Usage: kvorum get/);
  assert.deepEqual(cacheFiles(), []);
  await run(['put', 'a', '1', '-e', endpoint]);
  const [written] = cacheFiles();
  writeFileSync(join(home, 'list.cjs'), "process.on('exit', () => console.log(process.moduleLoadList.join('\\n')));");
  const loaded = await run(['get', 'a', '-e', endpoint], ['--require', './list.cjs']);
  assert.match(loaded, /^0: 1.*NativeModule net\n/s);
  assert.deepEqual(loaded.match(/NativeModule (tls|crypto|http[s2]?|readline|child_process)$/gm), null);
  assert.deepEqual(cacheFiles(), [written]);
  const { size } = statSync(join(home, 'key-commands.cjs'));
  assert.ok(size < 550_000, `the file has grown to ${size} bytes: look for a new import`);
});
