/**
 * Follows docs/python.md from top to bottom, with the executable and without Node.js. Only two things differ from a
 * reader's machine: the node has a free port, and a temporary folder stands for /usr/local/bin.
 */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitFor } from '../../packages/grpc/dist/node/testing/wait-for.js';
import { root } from '../../scripts/lib/root.mjs';
import { mustRun, run } from '../../scripts/lib/run.mjs';
import { makeScratch } from '../cluster/lib/scratch.mjs';
import { executable } from '../lib/executable.mjs';
import { loopbackPlaces } from '../lib/places.mjs';
import { PYTHON, pythonProblem } from '../lib/python.mjs';
import { commandLines, FOR_PYTHON } from './command-lines.mjs';

const PAGE = readFileSync(join(root, 'docs', 'python.md'), 'utf8');
/** These run in terminals of their own, until Ctrl-C. */
const LASTING = ['kvorum dev', 'python3 worker.py'];
const SLOWLY = { timeoutMs: 60_000, pollMs: 100 };

const skip = process.platform === 'linux' ? pythonProblem : 'needs Linux';

test('python.md works as written, without Node.js', { skip }, async (t) => {
  const cwd = makeScratch();
  const terminals = [];
  t.after(() => {
    for (const terminal of terminals) terminal.kill('SIGKILL');
    rmSync(cwd, { recursive: true });
  });
  const bin = join(cwd, 'bin');
  mkdirSync(bin);
  symlinkSync(PYTHON, join(bin, 'python3'));
  symlinkSync('/usr/bin/install', join(bin, 'install'));
  copyFileSync(await executable(), join(cwd, 'kvorum'));
  copyFileSync(join(root, 'examples', 'python', 'kvorum.py'), join(cwd, 'kvorum.py'));
  const programs = [...PAGE.matchAll(/Save this as `(.+?)`:\n\n```python\n(.*?)```/gs)];
  assert.equal(programs.length, PAGE.split('```python').length - 1, 'each program has a name');
  for (const [, name, code] of programs) writeFileSync(join(cwd, name), code);
  const [{ host, ports }] = await loopbackPlaces(1);
  const address = `${host}:${ports.client}`;
  const options = { cwd, env: { PATH: bin, HOME: cwd, KVORUM_CLIENT_ADDRESS: address, KVORUM_ENDPOINTS: address } };
  assert.notEqual(spawnSync('/bin/sh', ['-c', 'command -v node'], options).status, 0);

  for (const { command, shown } of commandLines().filter(({ name }) => FOR_PYTHON.test(name))) {
    const type = () => mustRun('/bin/sh', ['-c', command.replace('/usr/local/bin', bin)], options);
    if (LASTING.includes(command)) {
      terminals.push(
        spawn('/bin/sh', ['-c', `exec ${command}`], { ...options, stdio: ['ignore', 'ignore', 'inherit'] }),
      );
      await waitFor(async () => (await run('kvorum', ['queue', 'list'], options)).code === 0, 'the node', SLOWLY);
    } else if (command.startsWith('kvorum queue show')) {
      await waitFor(async () => /\{"page":\d\}/.test(await type()), 'the progress', SLOWLY);
    } else {
      const output = (await type()).trim().replace(/in 5\d s$/, 'in 60 s');
      if (shown !== '') assert.equal(output, shown, command);
    }
  }
  assert.equal(terminals.length, LASTING.length);
  for (const terminal of terminals.toReversed()) {
    terminal.kill('SIGINT');
    assert.deepEqual(await once(terminal, 'close'), [0, null]);
  }
});
