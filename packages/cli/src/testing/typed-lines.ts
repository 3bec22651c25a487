/** Runs command lines in a shell, as a person would who copies them from the output of kvorum. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { script } from './demo-process.js';

export interface TypedLine {
  /** `output` is stdout, then stderr. */
  readonly ended: Promise<{ readonly code: unknown; readonly output: string }>;
  /** Resolves when it has ended. */
  readonly stop: (signal: NodeJS.Signals) => Promise<unknown>;
}

/** Defines the command for a shell. */
const KVORUM = `kvorum() { exec '${process.execPath}' '${script}' "$@"; };`;
const env = {
  ...process.env,
  npm_command: undefined,
  KVORUM_DISK_RESERVE_BYTES: '0',
  KVORUM_WAL_SEGMENT_BYTES: '1MiB',
};

/** The test kills the command at its end. */
export function typeLine(t: TestContext, line: string): TypedLine {
  const child = spawn('sh', ['-c', `${KVORUM} ${line}`], { env, stdio: ['ignore', 'pipe', 'pipe'] });
  const texts = Promise.all([text(child.stdout), text(child.stderr)]);
  const ended = once(child, 'exit').then(async ([code]: unknown[]) => ({ code, output: (await texts).join('') }));
  const stop = (signal: NodeJS.Signals): Promise<unknown> => {
    child.kill(signal);
    return ended;
  };
  t.after(() => stop('SIGKILL'));
  return { ended, stop };
}
