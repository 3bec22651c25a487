/** Types the line that `del --prefix` prints into a real shell. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { script } from './demo-process.js';
import { run } from './run.js';

export const inTerminal = { isErrorTty: true };

export async function setUp(t: TestContext, options: Parameters<typeof startNode>[0] = {}) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0', ...options });
  t.after(() => node.close());
  const endpoint = ['-e', node.clientAddress ?? ''];
  const kvorum = (line: string, stdin = '') => run([...line.split(' '), ...endpoint], { stdin });
  return { node, endpoint, kvorum };
}

export function lineIn(err: string): string {
  return /^To undo it:\n(kvorum export [^]*--skip-existing [^\n]*)\n/.exec(err)?.[1] ?? assert.fail(err);
}

/** In another folder, and without variables. */
export async function type(line: string, shell = 'sh'): Promise<string> {
  const cwd = await temporaryDirectory();
  await writeFile(join(cwd, 'kvorum'), `#!/bin/sh\nexec '${process.execPath}' '${script}' "$@"\n`, { mode: 0o755 });
  const env = { PATH: `${cwd}:${process.env['PATH']}`, HOME: cwd };
  return (await promisify(execFile)(shell, ['-c', line], { cwd, env })).stdout;
}

export function testUndoIn(shell: string): void {
  const skip = spawnSync(shell, ['-c', ':']).status === 0 ? false : `${shell} is not installed`;
  test(`${shell}: the undo line brings back the keys of any prefix, and no others`, { skip }, async (t) => {
    const { node, endpoint } = await setUp(t);
    // A byte that is not UTF-8 reaches the command as U+FFFD.
    for (const prefix of ['--a \'b\' "c" $(false) `d` \\ * !x;|&\t\x1b[2J\x85é\ufffd\n', '=ls']) {
      const keys = [prefix, Buffer.concat([Buffer.from(prefix), Buffer.of(0xff, 0)])];
      const other = `${prefix.slice(0, -1)}\0`;
      for (const key of [...keys, other]) await node.set(key, 'old');
      const { err } = await run(['del', '--prefix', ...endpoint, '--', prefix], inTerminal);
      await node.delete(other);
      assert.doesNotMatch(err, /[^\P{Cc}\n]/u);
      assert.match(await type(lineIn(err), shell), /^imported 2 keys/);
      assert.equal((await node.getMany([...keys, other])).map((row) => row?.text()).join(), 'old,old,');
    }
  });
}
