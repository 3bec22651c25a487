/** Runs `kvorum queue work` as a real process, with shell scripts as its programs. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { startNode } from '@kvorum/server/internal/embedded/index.js';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { hasProc, rowFromProc } from '../lock/process-table.js';
import { PROCESS_WAIT, script } from './demo-process.js';

export const skip = hasProc() && spawnSync('script', ['--version']).status === 0 ? false : 'needs Linux and script';

/** `wait NAME [TRAP]` writes its pid to the file NAME, and runs until the file `end` exists, or for a minute. */
const WAIT = `#!/bin/sh
eval "$2"; echo $$ >"$1.tmp"; mv "$1.tmp" "$1"; left=600
while [ ! -e end ] && [ $((left -= 1)) -gt 0 ]; do sleep .1; done`;
export const FAMILY = `(./wait orphan &)
bash -c 'set -m; ./wait other-group &'
./wait stubborn 'trap "" TERM' &
exec ./wait first 'trap "exit 0" TERM'`;
export const family = ['orphan', 'other-group', 'stubborn', 'first'];

export const isRunning = (pid: number): boolean => rowFromProc(pid) !== undefined;

/** A node, and a folder in which `command` is the script `./job`. */
export async function setUp(t: TestContext, command: string) {
  const node = await startNode({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const queue = node.queue('q');
  const cwd = await temporaryDirectory();
  const write = (name: string, text = ''): void => writeFileSync(join(cwd, name), text, { mode: 0o755 });
  const read = (name: string): string => readFileSync(join(cwd, name), 'utf8');
  write('wait', WAIT);
  write('job', `#!/bin/sh\n${command}`);
  write('kvorum', `#!/bin/sh\nexec '${process.execPath}' '${script}' "$@"`);
  const seen = new Set<number>();
  t.after(async () => {
    write('end');
    await node.close();
    await waitFor(() => ![...seen].some(isRunning), 'the end of the programs', PROCESS_WAIT);
  });
  const pidOf = async (name: string): Promise<number> => {
    const pid = await waitFor(() => existsSync(join(cwd, name)) && Number(read(name)), name, PROCESS_WAIT);
    seen.add(pid);
    return pid;
  };
  const start = (program: string, ...args: string[]) => {
    const env = { PATH: `${cwd}:${process.env['PATH']}`, KVORUM_ENDPOINTS: node.clientAddress, SHELL: '/bin/sh' };
    const child = spawn(program, args, { cwd, env, detached: true });
    t.after(() => child.kill('SIGKILL'));
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
    const printed = (text: string) =>
      waitFor(
        () => output.includes(text),
        () => `${text} in: ${output}`,
        PROCESS_WAIT,
      );
    const code = once(child, 'exit').then(([first]: unknown[]) => first);
    /** Signals that follow each other closely count as one. */
    const signalUntil = (isDone: () => boolean) =>
      waitFor(() => isDone() || (child.kill('SIGTERM') && false), 'the effect of a signal', PROCESS_WAIT);
    return { child, printed, code, signalUntil, output: () => output };
  };
  const counted = (wanted: object) => {
    const all = JSON.stringify({ waiting: 0, delayed: 0, active: 0, dead: 0, ...wanted });
    return waitFor(async () => JSON.stringify(await queue.counts()) === all, all, PROCESS_WAIT);
  };
  const work = (line: string) => start('kvorum', 'queue', 'work', 'q', ...line.split(' '));
  return { node, queue, write, read, pidOf, start, work, counted };
}
