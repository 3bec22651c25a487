/** `kvorum lock` and `kvorum elect`: run a command while holding a cluster-wide lock. */
import { type Client, ClientError, type Leadership, type Lock, type LockOptions } from '@kvorum/client';
import { checkedMs } from '@kvorum/client/internal/kv/call-options.js';
import { Command, Option } from 'commander';
import { showOnOneLine } from '../bytes-text.js';
import { explainFailure } from '../client/client-failure.js';
import { openClient } from '../client/connection.js';
import { usageError } from '../command-error.js';
import { exitCodes } from '../exit-codes.js';
import { runLockedCommand } from '../lock/locked-command.js';
import { printJson, printLine } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addDataFlags, type ClientFlags, limitOption, readDelay, readTtl, sameKeyspace } from './client-flags.js';
import type { CommandDeps } from './command-deps.js';
import { wordsAfterDashes } from './run-on-change.js';

interface LockFlags extends ClientFlags {
  readonly ttl: number;
  readonly wait?: number;
  readonly limit?: number;
  readonly waitForAll?: boolean;
}

const LOCK_EXAMPLES = `
Examples:
  kvorum lock nightly-report -- ./report.sh
  kvorum lock nightly-report --wait 0s -- ./report.sh     give up at once if another machine has the lock
  kvorum lock builds --limit 3 -- make                    a semaphore: at most three at a time
  kvorum lock maintenance                                 hold the lock until Ctrl-C

The command gets the lock's fencing token in KVORUM_TOKEN. The lock is held until
all its processes have ended, also those in the background. kvorum passes signals
on to them, and exits with the exit code of the command.

On Linux, a command that ends by itself can leave a service running:
  nohup ./server >server.log 2>&1 &
It needs both nohup and an output of its own, or /dev/null. If kvorum still
waits for it, use setsid -f in place of nohup.

What happens to its processes:
  - If the lock cannot be renewed, they get SIGTERM at 90% of the ttl, and
    SIGKILL at 98%.
  - If the lock was revoked, deleted or has expired, or the cluster was restored,
    they get SIGKILL when kvorum learns of it. The next holder may have started.
  - If the first one is killed, or ends after a signal, the others get SIGTERM,
    and SIGKILL 10 s later. If kvorum itself is killed, they get SIGKILL.
  - After Ctrl-Z they continue, because the lock would expire. Without a
    terminal, SIGHUP is ignored.

A process can run on without the lock:
  - if it starts a session of its own (setsid), or kvorum may not signal it
    (sudo), or kvorum alone is suspended (kill -STOP);
  - if it began a process group in the last second before kvorum was killed;
  - in a terminal, if it has lost its parent, the variable KVORUM_LOCK_MARKS and
    file descriptor 19, or if it started in the last second before kvorum was
    killed;
  - without /proc, if it has lost its parent; on Windows, also if kvorum is
    killed.

In a terminal, kvorum takes every SIGINT for Ctrl-C, which the command gets from
the terminal. To stop it from another program, send SIGTERM.`;

const ELECT_EXAMPLES = `
Examples:
  kvorum elect scheduler "$(hostname)" -- ./scheduler     run the script on one machine, and on another one if that machine dies
  kvorum elect scheduler "$(hostname)"                    lead until Ctrl-C
  kvorum elect scheduler                                  show who leads, and each change

The command runs as with kvorum lock.`;

export function lockCommands(deps: CommandDeps): readonly Command[] {
  const { terminal } = deps;
  const lock = new Command('lock')
    .summary('run a command while holding a cluster-wide lock')
    .description('Waits for a lock, and holds it while the command runs. Without a command, holds it until Ctrl-C.')
    .argument('<name>', 'name of the lock')
    .argument('[command...]', 'after --: the command to run')
    .addOption(limitOption('--limit <n>', 'how many may hold the lock at once, as a semaphore (default: 1)'))
    .addHelpText('after', LOCK_EXAMPLES)
    .action(async (_name: string, _words: readonly string[], flags: LockFlags, self: Command) => {
      const { words, given } = argumentsOf(self, 1);
      const [name = ''] = given;
      await hold(deps, flags, words, (client, options) => client.lock(name, { ...options, limit: flags.limit }));
    });
  const elect = new Command('elect')
    .summary('run a leader election for your own application')
    .description(
      'Elects a leader among your own programs; the leader of the cluster is not affected. Waits to win the election, and leads while the command runs. Without a command, leads until Ctrl-C.',
    )
    .argument('<name>', 'name of the election')
    .argument(
      '[value]',
      'text that the other machines see while this machine leads, such as its host name; without VALUE, kvorum elect only shows who leads',
    )
    .argument('[command...]', 'after --: the command to run as leader')
    .addHelpText('after', ELECT_EXAMPLES)
    .action(
      async (_name: string, _value: string | undefined, _words: readonly string[], flags: LockFlags, self: Command) => {
        const { words, given } = argumentsOf(self, 2);
        const [name = '', value] = given;
        if (value !== undefined) {
          await hold(deps, flags, words, (client, options) => client.elect(name, value, options));
        } else if (words.length === 0) await showLeaders(terminal, flags, name);
        else
          throw usageError(
            `VALUE is missing. To run a command as leader: ${sameKeyspace('elect', flags)} NAME VALUE -- COMMAND`,
          );
      },
    );
  for (const command of [lock, elect]) {
    command
      .addOption(
        new Option('--ttl <time>', 'if this machine dies, its lock or leadership is released after this time')
          .argParser(readTtl)
          .default(10_000, '10s'),
      )
      .addOption(
        new Option('--wait <time>', 'give up after this time, with exit code 1 (default: no limit)').argParser(
          readWait,
        ),
      )
      .option('--wait-for-all', 'also wait for services that the command has started with nohup');
    addDataFlags(deps.terminal, command, 'time limit for each request to a node; see also --wait (default: 10s)');
  }
  return [lock, elect];
}

/** Holds the lock or leadership while the command runs, or until a signal. */
async function hold(
  { terminal, exitWith }: CommandDeps,
  flags: LockFlags,
  words: readonly string[],
  claim: (client: Client, options: LockOptions) => Promise<Lock | Leadership>,
): Promise<void> {
  const client = await openClient(terminal, flags, {});
  const stopped = new AbortController();
  let release = (): Promise<void> => Promise.resolve();
  const stopListening = terminal.control.onSignal(() => stopped.abort());
  try {
    const held = await claim(client, {
      ttl: checkedMs(flags.ttl),
      wait: checkedMs(flags.wait),
      signal: stopped.signal,
    });
    release = () => held[Symbol.asyncDispose]();
    if (words.length === 0) {
      const { name, token } = held;
      if (flags.json === true) printJson(terminal.stdout, { name, token });
      else printLine(terminal.stdout, `${showOnOneLine(Buffer.from(name))}\ttoken ${token}`);
      await new Promise((resolve) => {
        for (const signal of [stopped.signal, held.signal]) signal.addEventListener('abort', resolve);
      });
      if (!stopped.signal.aborted) throw held.signal.reason;
    } else if (stopped.signal.aborted) exitWith(exitCodes.interrupted.code);
    else {
      const options = { words, held, ttlMs: flags.ttl, waitsForAll: flags.waitForAll === true };
      exitWith(await runLockedCommand(terminal, { ...options, variables: { KVORUM_TOKEN: String(held.token) } }));
    }
  } catch (error) {
    if (stopped.signal.aborted && error instanceof ClientError) exitWith(exitCodes.interrupted.code);
    else throw explainFailure(error);
  } finally {
    stopListening();
    // If the release fails, the lock expires with its lease.
    await release().catch(() => undefined);
    await client.close();
  }
}

async function showLeaders(terminal: Terminal, flags: LockFlags, name: string): Promise<void> {
  const client = await openClient(terminal, flags, {});
  const stopped = new AbortController();
  const stopListening = terminal.control.onSignal(() => stopped.abort());
  try {
    for await (const leader of client.leaders(name, { signal: stopped.signal })) {
      if (flags.json === true) printJson(terminal.stdout, leader ?? null);
      else printLine(terminal.stdout, leader === undefined ? 'no leader' : showOnOneLine(Buffer.from(leader.value)));
    }
  } catch (error) {
    if (!stopped.signal.aborted) throw explainFailure(error);
  } finally {
    stopListening();
    await client.close();
  }
}

/** The arguments before and after `--`. Throws if there are more than `most` before it. */
function argumentsOf(
  command: Command,
  most: number,
): { readonly given: readonly string[]; readonly words: readonly string[] } {
  const words = wordsAfterDashes(command);
  const given = command.args.slice(0, command.args.length - words.length);
  if (given.length <= most) return { given, words };
  throw usageError(
    `put "--" before the command: ${sameKeyspace(command.name(), command.opts())} ${given.slice(0, most).join(' ')} -- ${given.slice(most).join(' ')}`,
  );
}

/** Like a delay, but 0 may have any unit. Other numbers need one, because -1 often means for ever. */
function readWait(text: string): number {
  if (/^0[a-z]*$/i.test(text)) return 0;
  return /\d$/.test(text) ? readTtl(text) : readDelay(text);
}
