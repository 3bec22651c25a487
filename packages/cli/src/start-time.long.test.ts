/**
 * Loading modules takes most of the time of a short command, so each loads only what it needs, and never the server.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { commandGroups } from './commands/all-commands.js';
import { startMemoryNode } from './testing/memory-node.js';
import { createTestTerminal } from './testing/test-terminal.js';

const script = fileURLToPath(new URL('./bin.js', import.meta.url));
const HOOKS = `import { writeSync } from 'node:fs'; import { registerHooks } from 'node:module';
registerHooks({ load(url, context, next) { writeSync(2, url + '\\n'); return next(url, context); } });`;
const NOTE_LOADS = `data:text/javascript,${encodeURIComponent(HOOKS)}`;

/** What the command loads: folders in `packages`, or names of other packages. */
async function loadedBy(args: readonly string[]): Promise<{ out: string; places: readonly string[]; urls: string[] }> {
  const child = spawn(process.execPath, ['--import', NOTE_LOADS, script, ...args]);
  const [out, errorOutput] = await Promise.all([text(child.stdout), text(child.stderr)]);
  const urls = errorOutput.split('\n').filter((line) => line.startsWith('file:'));
  const place = (url: string): string =>
    /\/node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(url)?.[1] ??
    url.replace(/^.*\/packages\/(server\/dist\/(?:node\/)?[^/]+|[^/]+).*$/, '$1');
  return { out, places: [...new Set(urls.map(place))].sort(), urls };
}

test('--version loads nothing else', async () => {
  for (const asked of ['--version', '-v', 'version']) {
    const { out, urls } = await loadedBy([asked]);
    assert.match(out, /^\d+\.\d+\.\d+\n$/);
    assert.deepEqual(
      urls.map((url) => url.replace(/^.*\/packages\//, '')),
      ['cli/dist/bin.js', 'client/dist/node/require-node.js', 'server/dist/node/version.js'],
    );
  }
});

test('get loads the client and no other command', async (context) => {
  const endpoint = await startMemoryNode(context);
  const { places, urls } = await loadedBy(['get', 'absent', '-e', endpoint]);
  assert.deepEqual(places, [
    '@exodus/bytes',
    'cli',
    'client',
    'commander',
    'croner',
    'grpc',
    'protocol',
    'server/dist/env',
    'server/dist/node/version.js',
    'server/dist/options',
  ]);
  const commands = urls.flatMap((url) => /\/commands\/(.*)\.js$/.exec(url)?.[1] ?? []);
  assert.deepEqual(commands.sort(), ['all-commands', 'client-flags', 'get']);
  assert.deepEqual(
    urls.filter((url) => /\/grpc\/dist\/server\//.test(url)),
    [],
  );
});

test('put, whose name is in no list, loads only the commands that write', async (context) => {
  const { out, urls } = await loadedBy(['put', 'a', '1', '-e', await startMemoryNode(context)]);
  assert.equal(out, 'ok, revision 2\n');
  const commands = urls.flatMap((url) => /\/commands\/(.*)\.js$/.exec(url)?.[1] ?? []);
  assert.deepEqual(commands.sort(), ['all-commands', 'client-flags', 'writes']);
});

test('the list of names has all names and aliases of the commands', async () => {
  const { terminal } = createTestTerminal();
  const deps = { terminal, loadStartServer: () => assert.fail(), nodeScript: '', exitWith: () => undefined };
  for (const { names, load } of commandGroups) {
    if (names === undefined) continue;
    const commands = await load(deps);
    assert.deepEqual(
      commands.flatMap((command) => [command.name(), ...command.aliases()]),
      names,
    );
  }
});
