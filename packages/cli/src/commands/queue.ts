/** `kvorum queue`: shows and manages job queues. */
import { type AddOneOptions, type Kv } from '@kvorum/client';
import { showQuantity } from '@kvorum/client/internal/base/quantity.js';
import { type ClearState, clearStates } from '@kvorum/client/internal/recipes/queue/managing/clear.js';
import { JsonText } from '@kvorum/client/internal/recipes/queue/formats/job-json.js';
import { PRIORITY_MAX } from '@kvorum/client/internal/recipes/queue/formats/job-keys.js';
import { readEnding } from '@kvorum/client/internal/recipes/queue/reading/ending.js';
import { jobStates } from '@kvorum/client/internal/recipes/queue/reading/job-lists.js';
import { requestBytesMax } from '@kvorum/protocol';
import { integer } from '@kvorum/server/options/option-kinds.js';
import { Command, Option } from 'commander';
import { showJson } from '../bytes-text.js';
import { withClient } from '../client/connection.js';
import { CommandError, usageError } from '../command-error.js';
import { confirmName } from '../confirm-name.js';
import { readInput } from '../input.js';
import { printLine } from '../output.js';
import type { Terminal } from '../terminal.js';
import {
  addDataFlags,
  type ClientFlags,
  inKeyspace,
  limitOption,
  numberOption,
  readDelay,
  readDelayText,
  readTtl,
  readTtlText,
} from './client-flags.js';
import { resultOf } from './queue-result.js';
import {
  findQueues,
  hintAtDenial,
  JOBS_SHOWN,
  printJobs,
  printQueue,
  type ShowFlags,
  summaryOf,
  withCall,
} from './queue-show.js';
import {
  compactJson,
  jobJson,
  jobLines,
  print,
  printEnding,
  type QueueSummary,
  queueTable,
  showResult,
  showText,
  withResult,
} from './queue-text.js';
import { workCommand } from './queue-work.js';

interface QueueFlags extends ClientFlags {
  readonly prefix?: string;
}

type ClearFlags = QueueFlags & { readonly state: ClearState; readonly group?: string; readonly yes?: true };

const EXAMPLES = `
Examples:
  kvorum queue list
  kvorum queue add emails '{"to":"ann@example.org"}' --delay 10m
  kvorum queue work emails -- python3 send_email.py
  kvorum queue show emails --state dead
  kvorum queue retry emails --all`;

const QUEUES_AT_ONCE = 16;
const TOO_OLD_HINT =
  'Check that the queue is not paused, that enough workers run, and that no group waits behind a job that hangs or is in a backoff.';

export function queueCommand(terminal: Terminal): Command {
  const parent = new Command('queue')
    .summary('show job queues; add, run, retry, delete and pause their jobs')
    .description('Manages the queues that programs use with kv.queue(NAME).')
    .addHelpText('after', EXAMPLES);
  const commands = [
    listCommand,
    showCommand,
    addCommand,
    resultCommand,
    runNowCommand,
    removeCommand,
    retryCommand,
    clearCommand,
    deleteDeadCommand,
  ].map((create) => create(terminal));
  for (const command of [...commands, ...pauseCommands(terminal), workCommand(terminal)]) {
    command.option('--prefix <text>', 'for queues that programs use below kv.prefix(TEXT)');
    parent.addCommand(addDataFlags(terminal, command, 'time limit for each answer (default: 10s)'));
  }
  return parent;
}

function listCommand(terminal: Terminal): Command {
  return new Command('list')
    .alias('ls')
    .summary('count the jobs of queues, and show how long the oldest has waited')
    .argument('[names...]', 'only these queues (default: all that are not empty)')
    .option(
      '--max-age <duration>',
      'exit code 1 if a job has waited longer than this, such as 5m; reads all groups',
      readTtl,
    )
    .addHelpText('after', '\nExamples:\n  kvorum queue list\n  kvorum queue list emails --max-age 5m')
    .action((given: readonly string[], flags: QueueFlags & { readonly maxAge?: number }) =>
      withKv(terminal, flags, async (kv) => {
        const names = given.length > 0 ? [...given] : await findQueues(kv).catch(hintAtDenial);
        const queues: QueueSummary[] = [];
        const read = (name: string) => summaryOf(kv, name, undefined, flags.maxAge !== undefined);
        while (names.length > 0) queues.push(...(await Promise.all(names.splice(0, QUEUES_AT_ONCE).map(read))));
        const none = `no queues${inKeyspace(flags)}; those below kv.prefix() need --prefix`;
        print(terminal, flags, { queues }, queues.length === 0 ? [none] : queueTable(queues));
        const { maxAge = Number.POSITIVE_INFINITY } = flags;
        const late = queues.filter(({ oldestWaitingMs }) => oldestWaitingMs > maxAge).map(({ name }) => showText(name));
        if (late.length === 0) return;
        const message = `jobs have waited longer than ${showQuantity(maxAge, 'ms')} in: ${late.join(', ')}`;
        throw new CommandError('failed', message, { code: 'JOBS_TOO_OLD', hint: TOO_OLD_HINT });
      }),
    );
}

function showCommand(terminal: Terminal): Command {
  return namedCommand('show', 'show a queue with its first jobs and its repeating jobs, or one job')
    .argument('[id]', 'show only this job, with its whole value and error, its worker, or its result')
    .option('--group <name>', 'count and list only the jobs of this group')
    .addOption(
      new Option('--state <state>', 'list only the jobs in this state; with --json, one per line').choices(jobStates),
    )
    .addOption(limitOption('--limit <n>', `jobs of each state (default: ${JOBS_SHOWN}; with --state: all)`))
    .addHelpText('after', '\nExamples:\n  kvorum queue show emails\n  kvorum queue show emails --state dead --json')
    .action((name: string, id: string | undefined, flags: QueueFlags & ShowFlags) => {
      const { state, group, limit } = flags;
      if (id !== undefined && (state ?? group ?? limit) !== undefined)
        throw usageError('the id of a job cannot be combined with --state, --group or --limit');
      return withKv(terminal, flags, async (kv) => {
        const queue = kv.queue(name);
        if (state !== undefined) return printJobs(terminal, flags, queue, state);
        if (id === undefined) return printQueue(terminal, flags, kv, name);
        const job = await queue.get(id);
        if (job !== undefined) return print(terminal, flags, jobJson(job), jobLines(job));
        const ending = await withCall(kv, name, (call) => readEnding(call, id));
        if (ending === undefined) throw notFound('job', name, id, flags);
        printEnding(terminal, flags, id, ending);
      });
    });
}

function addCommand(terminal: Terminal): Command {
  return namedCommand('add', 'add a job and print its id')
    .argument('<value>', 'the job as JSON, or "-" to read it from stdin')
    .option('--id <id>', 'add nothing while an unfinished job has this id')
    .option('--group <name>', 'such as a tenant; jobs of one group run one at a time, in order')
    .option('--replace', 'replace the job with this --id; if that is running, add one with a new id')
    .option('--delay <duration>', 'time until workers get the job, such as 10m', readDelayText)
    .addOption(
      numberOption('--priority <n>', `0 (default) to ${PRIORITY_MAX} (first)`, integer(0, PRIORITY_MAX, 'count')),
    )
    .addOption(limitOption('--attempts <n>', 'attempts of this job (default: as the worker says)'))
    .option('--backoff <duration>', 'delay after a failed attempt (default: as the worker says)', readDelayText)
    .addHelpText('after', `\nExample:\n  kvorum queue add emails '{"to":"ann@example.org"}' --id welcome-ann`)
    .action(async (name: string, text: string, flags: QueueFlags & AddOneOptions) => {
      const value = readJob(text === '-' ? await readInput(terminal, requestBytesMax) : Buffer.from(text));
      const { delay, priority, attempts, backoff, replace, group } = flags;
      let added = true;
      const onDuplicate = (): boolean => (added = false);
      const options = { id: flags.id, group, replace, delay, priority, attempts, backoff, onDuplicate };
      const id = await withKv(terminal, flags, (kv) => kv.queue(name).add(value, options));
      print(terminal, flags, { id, added }, [showText(id)]);
      if (!added && flags.json !== true) printLine(terminal.stderr, '(not added: an unfinished job has this id)');
      if (replace === true && id !== flags.id && flags.json !== true)
        printLine(terminal.stderr, '(added as another job: a worker holds the one with this id)');
    });
}

function resultCommand(terminal: Terminal): Command {
  return namedCommand('result', 'wait for the end of a job, and print its result as JSON')
    .description(
      'Waits for a job, and prints the result that a worker with --keep has stored, as JSON. Exit code 1 if the job is a dead letter, was cancelled, has no stored result, or has not ended in time. The error RESULT_DROPPED means that the job is done, but its result could not be stored.',
    )
    .argument('<id>', 'id of the job')
    .option('--wait <duration>', 'give up after this time, such as 5m or 0 (default: no limit)', readDelay)
    .addHelpText('after', '\nExample:\n  kvorum queue result emails welcome-ann --wait 5m')
    .action(async (name: string, id: string, flags: QueueFlags & { readonly wait?: number }) => {
      const text = await withKv(terminal, flags, (kv) => resultOf(kv.queue(name), id, flags.wait));
      const json = showResult(text);
      print(terminal, flags, withResult({ id }, json), json === undefined ? [] : [json]);
    });
}

function runNowCommand(terminal: Terminal): Command {
  return namedCommand('run-now', 'end the delay or backoff of a job')
    .argument('<id>', 'id of the delayed job')
    .addHelpText('after', '\nExample:\n  kvorum queue run-now emails welcome-ann')
    .action(async (name: string, id: string, flags: QueueFlags) => {
      if (!(await withKv(terminal, flags, (kv) => kv.queue(name).runNow(id))))
        throw notFound('delayed job', name, id, flags);
      print(terminal, flags, { id }, [`job ${showText(id)} is due now`]);
    });
}

function removeCommand(terminal: Terminal): Command {
  return namedCommand('remove', 'cancel one job, or delete one dead letter')
    .alias('cancel')
    .description(
      'Deletes one job or dead letter, for good. Exit code 1 if there is none, or if it is running and --force is missing.',
    )
    .argument('<id>', 'id of the job')
    .option('--force', 'also cancel a running job: its worker is told to stop it, and it does not run again')
    .addHelpText(
      'after',
      '\nExamples:\n  kvorum queue remove emails welcome-ann\n  kvorum queue cancel videos intro --force',
    )
    .action((name: string, id: string, flags: QueueFlags & { readonly force?: true }) =>
      withKv(terminal, flags, async (kv) => {
        const queue = kv.queue(name);
        const removal = await queue.tryRemove(id, { force: flags.force });
        const stopped = flags.force ? '; if it was running, its worker is told to stop it' : '';
        if (removal === 'removed') return print(terminal, flags, { id }, [`job ${showText(id)} removed${stopped}`]);
        if (removal === 'missing') throw notFound('job', name, id, flags);
        const mayHaveHappened = removal === 'partly';
        const message = `a worker holds the job ${showJson(id)}${mayHaveHappened ? ', but the other job for this id was deleted' : ''}`;
        const hint = 'To cancel the running job, add --force. Otherwise try again when its attempt has ended.';
        throw new CommandError('failed', message, { code: 'JOB_ACTIVE', hint, fields: { mayHaveHappened } });
      }),
    );
}

function clearCommand(terminal: Terminal): Command {
  return namedCommand('clear', 'delete all jobs in one state')
    .description(
      'Deletes all jobs in one state, for good. Asks you to type the name of the queue first. Running jobs, jobs that are added meanwhile, and schedules stay.',
    )
    .addOption(new Option('--state <state>', 'which jobs').choices(clearStates).makeOptionMandatory())
    .option('--group <name>', 'only the jobs of this group')
    .option('-y, --yes', 'do not ask; for scripts')
    .addHelpText('after', '\nExample:\n  kvorum queue clear emails --state waiting')
    .action((name: string, flags: ClearFlags) =>
      withKv(terminal, flags, async (kv) => {
        const { state, group, yes, json } = flags;
        const queue = kv.queue(name);
        if (yes !== true) {
          const [shown, hint] = [showText(name), 'In a script, add --yes.'];
          const ofGroup = group === undefined ? '' : `of the group ${showJson(group)} `;
          const warning = `This deletes all ${state} jobs (now ${(await queue.counts({ group }))[state]}) ${ofGroup}of the queue ${shown}${inKeyspace(flags)} for good.`;
          await confirmName(terminal, { name: shown, isJson: json === true, warning, undone: 'deleted', hint });
        }
        const deleted = await queue.clear(state, { group });
        print(terminal, flags, { deleted }, [`${state} jobs deleted: ${deleted}`]);
      }),
    );
}

function retryCommand(terminal: Terminal): Command {
  return namedCommand('retry', 'return dead letters to their queue')
    .argument('[id]', 'id of the dead letter')
    .option('--all', 'all dead letters of the queue')
    .addHelpText('after', '\nExamples:\n  kvorum queue retry emails welcome-ann\n  kvorum queue retry emails --all')
    .action(async (name: string, id: string | undefined, flags: QueueFlags & { readonly all?: boolean }) => {
      if ((id === undefined) === (flags.all === undefined))
        throw usageError('give either the id of a dead letter or --all');
      const retried = await withKv(terminal, flags, async (kv) => {
        if (id === undefined) return kv.queue(name).retryAll();
        if (await kv.queue(name).retry(id)) return 1;
        throw notFound('dead letter', name, id, flags);
      });
      print(terminal, flags, { retried }, [`dead letters retried: ${retried}`]);
    });
}

function deleteDeadCommand(terminal: Terminal): Command {
  return namedCommand('delete-dead', 'delete dead letters')
    .option('--older-than <duration>', 'those that failed at least this long ago, such as 7d', readTtlText)
    .option('--all', 'all dead letters of the queue')
    .addHelpText('after', '\nExample:\n  kvorum queue delete-dead emails --older-than 7d')
    .action(async (name: string, flags: QueueFlags & { readonly all?: boolean; readonly olderThan?: string }) => {
      const { all, olderThan } = flags;
      if ((olderThan === undefined) === (all === undefined)) throw usageError('give either --older-than or --all');
      const deleted = await withKv(terminal, flags, (kv) => kv.queue(name).deleteDeadLetters({ olderThan }));
      print(terminal, flags, { deleted }, [`dead letters deleted: ${deleted}`]);
    });
}

/** They print the queue's counts, in which a mistyped name shows. */
function pauseCommands(terminal: Terminal): Command[] {
  const summaries = [
    ['pause', 'stop workers from taking jobs; running jobs go on'],
    ['resume', 'let workers take jobs again'],
  ] as const;
  return summaries.map(([verb, summary]) =>
    namedCommand(verb, summary)
      .addHelpText('after', `\nExample:\n  kvorum queue ${verb} emails`)
      .action((name: string, flags: QueueFlags) =>
        withKv(terminal, flags, async (kv) => {
          // Read first: an error after the write would say that nothing was changed.
          const queue = { ...(await summaryOf(kv, name)), paused: verb === 'pause' };
          await kv.queue(name)[verb]();
          print(terminal, flags, queue, queueTable([queue]));
        }),
      ),
  );
}

function namedCommand(name: string, summary: string): Command {
  return new Command(name).summary(summary).argument('<name>', 'name of the queue');
}

function withKv<T>(terminal: Terminal, flags: QueueFlags, run: (kv: Kv) => Promise<T>): Promise<T> {
  return withClient(terminal, flags, (client) => run(client.prefix(flags.prefix ?? '')));
}

function notFound(what: string, name: string, id: string, flags: QueueFlags): CommandError {
  const message = `the queue ${showJson(name)}${inKeyspace(flags)} has no ${what} with the id ${showJson(id)}`;
  return new CommandError('failed', message, { code: 'NOT_FOUND' });
}

function readJob(bytes: Uint8Array): JsonText {
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
    JSON.parse(text);
    return new JsonText(compactJson(text));
  } catch {
    throw usageError('the job is not valid JSON', `Write an object like '{"to":"ann"}', or text like '"hello"'.`);
  }
}
