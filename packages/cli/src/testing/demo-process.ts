/** `kvorum demo` as a separate process, for tests. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { waitFor } from '@kvorum/grpc/internal/node/testing/wait-for.js';

/** The bundled command, because a node starts in half the time from few files. */
export const script = fileURLToPath(new URL('../../../../lib/main.js', import.meta.url));
/** For `waitFor`, when another process must act. */
export const PROCESS_WAIT = { timeoutMs: 30_000, pollMs: 20 };

export interface DemoProcess {
  readonly pid: number;
  readonly out: () => string;
  readonly err: () => string;
  /** Resolves once stdout matches, after the text that earlier calls matched. */
  readonly printed: (pattern: RegExp) => Promise<RegExpExecArray>;
  /** Resolves with the exit code or the signal. */
  readonly ended: Promise<number | string>;
}

/** Starts it in its own process group, as a terminal would. The test kills the rest of the group at its end. */
export function startDemo(context: TestContext, args: readonly string[]): DemoProcess {
  const child = spawn(process.execPath, [script, 'demo', ...args], {
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, npm_command: undefined, KVORUM_HEARTBEAT_MS: 'not for the nodes of a demo' },
  });
  const { pid } = child;
  if (pid === undefined) throw new Error('the demo was not started');
  context.after(() => signalGroup(pid, 'SIGKILL'));
  const err = collect(child, 'stderr');
  const out = collect(child, 'stdout');
  let seen = 0;
  return {
    pid,
    out: () => out.text,
    err: () => err.text,
    printed: async (pattern) => {
      const what = (): string => `${pattern} in ${JSON.stringify(out.text.slice(seen))} ${err.text}`;
      const match = await waitFor(() => pattern.exec(out.text.slice(seen)), what, PROCESS_WAIT);
      seen += match.index + match[0].length;
      return match;
    },
    ended: once(child, 'close').then(([code, signal]: unknown[]) => (typeof code === 'number' ? code : String(signal))),
  };
}

/** Signals all processes of the group, like Ctrl-C in a terminal. */
export function signalGroup(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(-pid, signal);
  } catch {
    // No process is left.
  }
}

/** Whether the process exists. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

function collect(child: ChildProcess, name: 'stdout' | 'stderr'): { text: string } {
  const collected = { text: '' };
  child[name]?.setEncoding('utf8').on('data', (chunk: string) => {
    collected.text += chunk;
  });
  return collected;
}
