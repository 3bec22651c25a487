/** `kvorum queue work`: runs a program for each job. */
import { integer } from '@kvorum/server/options/option-kinds.js';
import { Command, InvalidArgumentError, Option } from 'commander';
import { usageError } from '../command-error.js';
import type { WorkFlags } from '../queue-worker.js';
import type { Terminal } from '../terminal.js';
import { limitOption, numberOption, readDelayText, readTtl, readTtlText, sameKeyspace } from './client-flags.js';
import { wordsAfterDashes } from './run-on-change.js';

/** Each running job has two processes and up to four file descriptors. */
const CONCURRENCY_MAX = 1_000;
const TIME_MS_MIN = 100;
/** Timers of Node.js end at once above 24 days. */
const TIME_MS_MAX = 24 * 86_400_000;

const EXAMPLES = `
Examples:
  kvorum queue work emails -- python3 send_email.py
  kvorum queue work videos --concurrency 4 --time-limit 1h -- ./convert

The command gets the job's JSON on stdin, as it was added, and the variables
KVORUM_QUEUE, KVORUM_JOB_ID, KVORUM_JOB_GROUP and KVORUM_JOB_ATTEMPT. No shell
runs it. With exit code 0 the job is done. Otherwise the attempt fails. The
reason is the exception or the last line in stderr, and kvorum queue show prints
the last 2,000 bytes as the job's stack. If the command cannot start, the job
keeps its attempt, and kvorum exits with code 2.

A job has its own attempts and backoff if its producer gave them to add() or to
kv.queue(). They override --attempts and --backoff.

With --keep, stdout is not printed, but stored for kvorum queue result: JSON as
it is, other text as a JSON string, both without the last line break. Output
above 1 MiB or not in UTF-8 is dropped with a warning; the job is still done.
stderr and a kept stdout are sockets, which Linux cannot open as /dev/stderr
and /dev/stdout.

The job is held until all processes of the command have ended, except those
started with setsid. If it is lost, they are stopped as in kvorum lock. After
kvorum queue cancel --force they get SIGTERM, and SIGKILL 8% of --ttl later. At
the time limit they get SIGTERM, and SIGKILL 10 s later. A command that kvorum
has stopped never counts as done.

After Ctrl-C or SIGTERM, running jobs finish. A second signal sends them
SIGTERM, and SIGKILL 10 s later or at a third; those jobs keep their attempts,
and kvorum exits with code 130.`;

export function workCommand(terminal: Terminal): Command {
  return new Command('work')
    .summary('run a program for each job')
    .argument('<name>', 'name of the queue')
    .argument('[command...]', 'after --: the command to run')
    .addOption(
      numberOption(
        '--concurrency <n>',
        `jobs at the same time, up to ${CONCURRENCY_MAX} (default: 1)`,
        integer(1, CONCURRENCY_MAX, 'count'),
      ),
    )
    .option(
      '--rate <n/duration>',
      'attempts of all workers with this flag, such as 100/1m (default: no limit)',
      readRate,
    )
    .addOption(limitOption('--attempts <n>', 'attempts of jobs that were added without their own (default: 5)'))
    .option(
      '--backoff <duration>',
      'delay after a failed attempt, for jobs that were added without their own (default: 1s, doubling up to 5m)',
      readDelayText,
    )
    .option('--keep <duration>', "store stdout as the job's result for this time (default: print it)", readTtlText)
    .option('--time-limit <duration>', 'stop an attempt after this time, and fail it (default: no limit)', readTime)
    .addOption(
      new Option('--ttl <duration>', 'if this machine dies, other workers get its jobs after this time')
        .argParser(readTime)
        .default(30_000, '30s'),
    )
    .addHelpText('after', EXAMPLES)
    .action(async (name: string, given: readonly string[], flags: WorkFlags, self: Command) => {
      const words = wordsAfterDashes(self);
      if (words.length === 0 || words.length !== given.length) {
        const form = `${sameKeyspace('queue work', flags)} NAME -- COMMAND`;
        throw usageError(`give the name of the queue, then "--" and the command: ${form}`);
      }
      const { runWorker } = await import('../queue-worker.js');
      await runWorker(terminal, name, words, flags);
    });
}

function readRate(text: string): WorkFlags['rate'] {
  const [, limit, per] = /^([1-9]\d{0,8})\/([\d.P].*)$/.exec(text) ?? [];
  if (per !== undefined) return { limit: Number(limit), per: readTtlText(per) };
  throw new InvalidArgumentError('Allowed: a number, a slash and a time, such as 10/1s or 100/1m.');
}

function readTime(text: string): number {
  const ms = readTtl(text);
  if (ms >= TIME_MS_MIN && ms <= TIME_MS_MAX) return ms;
  throw new InvalidArgumentError('Allowed: a time from 100ms to 24d.');
}
