/** Runs `kvorum lock` as a real process, with shell scripts as its commands. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { connect } from '@kvorum/client';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';
import { startServer } from '@kvorum/server';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';
import { PROCESS_WAIT, script } from './demo-process.js';
import { hasProc, rowFromProc } from '../lock/process-table.js';

export const works = (...words: string[]): boolean => spawnSync(words[0] ?? '', words.slice(1)).status === 0;
export const skip =
  hasProc() && works('script', '--version') && works('bash', '--version') ? false : 'needs Linux and script';

/** `worker NAME [TRAP]` writes its pid to the file NAME, and runs until the file `end` exists, or for a minute. */
const WORKER = `#!/bin/sh
eval "$2"; echo $$ >"$1.tmp"; mv "$1.tmp" "$1"; left=600
while [ ! -e end ] && [ $((left -= 1)) -gt 0 ]; do sleep .1; done`;
/** A process for each way of losing sight of one. */
export const FAMILY = `
./worker child &
(./worker orphan &)
(env -i PATH="$PATH" ./worker no-environment &)
bash -c './worker no-descriptor 19<&- &'
bash -c 'set -m; ./worker other-group &'
./worker stubborn 'trap "" TERM' &
setsid ./worker detached &`;
export const family = ['child', 'orphan', 'no-environment', 'no-descriptor', 'other-group', 'stubborn'];

export const LOCK = 'kvorum lock a';
export const isRunning = (pid: number): boolean => rowFromProc(pid) !== undefined;

/** A node, and a folder in which `command` is the script `./job`. */
export async function setUp(t: TestContext, command: string) {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0', peerAddress: '127.0.0.1:0' });
  const address = node.clientAddress ?? assert.fail();
  const kv = await connect(address);
  const cwd = await temporaryDirectory();
  const write = (name: string, text = ''): void => writeFileSync(join(cwd, name), text, { mode: 0o755 });
  write('worker', WORKER);
  write('job', `#!/bin/sh\n${command}`);
  write('kvorum', `#!/bin/sh\necho $$ >kvorum.pid; exec '${process.execPath}' '${script}' "$@"`);
  const seen = new Set<number>();
  t.after(async () => {
    write('end');
    await kv.close();
    await node.close();
    await waitFor(() => ![...seen].some(isRunning), 'the end of the workers', PROCESS_WAIT);
  });
  const pidOf = async (name: string): Promise<number> => {
    const path = join(cwd, name);
    const pid = await waitFor(() => existsSync(path) && Number(readFileSync(path, 'utf8')), name, PROCESS_WAIT);
    seen.add(pid);
    return pid;
  };
  const start = (program: string, ...args: string[]) => {
    const env = { PATH: `${cwd}:${process.env['PATH']}`, KVORUM_ENDPOINTS: address, SHELL: '/bin/sh' };
    const child = spawn(program, args, { cwd, env, detached: true });
    t.after(() => child.kill('SIGKILL'));
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
    const printed = (text: string) => waitFor(() => output.includes(text), text, PROCESS_WAIT);
    return { child, printed, code: once(child, 'exit').then(([code]: unknown[]) => code) };
  };
  return {
    ...{ node, kv, cwd, write, pidOf, start },
    plain: (line: string) => start('sh', '-c', `exec ${line}`),
    inTerminal: (line: string) => start('script', '-qec', line, '/dev/null'),
    /** The names of those workers that run at the moment when the next holder gets the lock. */
    runningBesideNext: async (names: readonly string[], stop: () => unknown) => {
      const pids = await Promise.all(names.map(pidOf));
      const next = kv.lock('a');
      await stop();
      await next;
      return names.filter((_, at) => isRunning(pids[at] ?? 0));
    },
    isHeld: async () => (await kv.list({ prefix: 'locks/a/' }).toArray()).length === 1,
  };
}
