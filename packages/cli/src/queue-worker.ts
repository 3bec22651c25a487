/**
 * The worker of `kvorum queue work`. Each job's program is in a session of its own, so Ctrl-C reaches only the worker.
 * The worker never blocks on its output: it could neither keep its jobs nor stop their programs then.
 *
 * After SIGKILL of the worker, a guard kills the programs. A process group that they made in the last two seconds can
 * survive that, and on Windows all can. An id with control characters is a JSON string in KVORUM_JOB_ID.
 */
import { closeSync, write } from 'node:fs';
import { tmpdir } from 'node:os';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ClientError, type Job, type WorkOptions } from '@kvorum/client';
import { showQuantity } from '@kvorum/client/internal/base/quantity.js';
import { isDropped } from '@kvorum/client/internal/recipes/queue/formats/job-json.js';
import { explainFailure } from './client/client-failure.js';
import { openClient } from './client/connection.js';
import { CommandError, wordsOf } from './command-error.js';
import type { ClientFlags } from './commands/client-flags.js';
import { showText } from './commands/queue-text.js';
import { failureReason } from './failure-reason.js';
import { KeptOutput, openUnlinked } from './job-streams.js';
import { LockedCommand, suspendSignals } from './lock/locked-command.js';
import { codeOf } from './lock/process-table.js';
import type { Terminal } from './terminal.js';

export interface WorkFlags extends ClientFlags {
  readonly prefix?: string;
  readonly concurrency?: number;
  readonly attempts?: number;
  readonly backoff?: string;
  readonly timeLimit?: number;
  readonly keep?: string;
  readonly rate?: WorkOptions['rate'];
  readonly ttl: number;
}

/** How much of the end of a program's stderr is searched for the reason of a failure, and how much is kept for its job. */
const TAIL_BYTES = 32_000;
const KEPT_BYTES = 2_000;
/** How long stderr and stdout may stay open after the program. A process that has detached keeps them for ever. */
const LAST_OUTPUT_MS = 500;
const STILL_OPEN =
  'a detached process still has stdout open, so the result may be incomplete; wait for that process, or redirect its stdout';
const FULL_PIPE_MS = 20;
/** A program such as npx passes on the Ctrl-C that the worker has got from the terminal, too. */
const SAME_SIGNAL_MS = 200;
/** After a second signal, the time for giving jobs back. */
const GIVE_BACK_MS = 3_000;
/** The exit codes after SIGINT and SIGTERM, and after Ctrl-C on Windows. */
const stoppedCodes: ReadonlySet<number> = new Set([130, 143, 0xc000013a]);

/** Resolves after a signal, when the running jobs have ended. */
export async function runWorker(
  terminal: Terminal,
  name: string,
  words: readonly string[],
  flags: WorkFlags,
): Promise<void> {
  const { prefix = '', concurrency, rate, keep, attempts, backoff, ttl } = flags;
  const client = await openClient(terminal, flags, {});
  const worker = new Worker(terminal, name, words, flags);
  const stopListening = terminal.control.onSignal((signal) => worker.onSignal(signal), suspendSignals);
  try {
    const queue = client.prefix(prefix).queue(name, { attempts, backoff, timeout: `${ttl}ms` });
    const working = queue.work((job) => worker.run(job), {
      concurrency,
      rate,
      keep,
      signal: worker.signal,
      onError: (error, job) => worker.report(error, job),
    });
    await Promise.race([working, worker.interrupted]);
  } catch (error) {
    throw explainFailure(error);
  } finally {
    stopListening();
    // A write is only open after a second signal, which asks to stop now.
    await client.close({ timeoutMs: 0 });
    await worker.printed;
  }
  if (worker.failure !== undefined) throw worker.failure;
}

class Worker {
  /** What the command ends with. */
  failure: CommandError | undefined;
  /** Resolves when all output so far is written. */
  printed = Promise.resolve();
  readonly #terminal: Terminal;
  readonly #name: string;
  readonly #words: readonly string[];
  readonly #flags: WorkFlags;
  readonly #stop = new AbortController();
  readonly #interrupted = Promise.withResolvers<void>();
  /** Each with the end of its processes. */
  readonly #running = new Map<LockedCommand, Promise<number>>();
  #hasWarnedOfSocket = false;
  #signals = 0;
  #signalAtMs = Number.NEGATIVE_INFINITY;

  constructor(terminal: Terminal, name: string, words: readonly string[], flags: WorkFlags) {
    const printNotice = (line: string): void => void this.#print(Buffer.from(`${line}\n`));
    this.#terminal = { ...terminal, control: { ...terminal.control, printNotice } };
    this.#name = name;
    this.#words = words;
    this.#flags = flags;
  }

  /** Aborts when no more jobs are to be taken. A job that rejects with its reason keeps its attempt. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  /** Resolves some time after a second signal has ended all programs, also if no node answers. */
  get interrupted(): Promise<void> {
    return this.#interrupted.promise;
  }

  onSignal(signal: NodeJS.Signals): void {
    if (signal === 'SIGTSTP') this.#say('a worker cannot be suspended, because it would lose its jobs; use Ctrl-C');
    if (suspendSignals.includes(signal) || performance.now() - this.#signalAtMs < SAME_SIGNAL_MS) return;
    this.#signalAtMs = performance.now();
    this.#signals += 1;
    this.#stop.abort();
    const { size } = this.#running;
    if (this.#signals === 1) {
      const jobs = size === 1 ? '1 running job' : `${size} running jobs`;
      if (size > 0) this.#say(`waiting for ${jobs}; to stop now, press Ctrl-C or send SIGTERM again`);
      return;
    }
    this.failure ??= new CommandError('interrupted', 'stopped by a second signal; unfinished jobs will run again');
    for (const command of this.#running.keys()) command.terminate(this.#signals === 2 ? undefined : 0);
    void Promise.allSettled(this.#running.values())
      .then(() => sleep(GIVE_BACK_MS, undefined, { ref: false }))
      .then(() => this.#interrupted.resolve());
  }

  /** Resolves with the job's result. */
  async run(job: Job): Promise<unknown> {
    this.signal.throwIfAborted();
    job.signal.throwIfAborted();
    const { code, how, stderr, output, isOverdue } = await this.#runProgram(job).catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error;
      this.failure ??= error;
      this.#stop.abort();
      throw this.signal.reason;
    });
    // A program that was told to stop may exit with 0 before its work is done.
    if (job.signal.aborted) throw programError('the worker has lost the job', Buffer.alloc(0), code);
    const { timeLimit = 0 } = this.#flags;
    if (isOverdue) throw programError(`stopped at the time limit of ${showQuantity(timeLimit, 'ms')}`, stderr, code);
    // systemd signals all processes of a service at once.
    if (how === undefined || (this.signal.aborted && stoppedCodes.has(code))) throw this.signal.reason;
    if (code !== 0) throw programError(how, stderr, code);
    if (output?.isOpen === true) this.#say(`job ${showText(job.id)}: ${STILL_OPEN}`);
    return output?.result;
  }

  report(error: unknown, job: Job | undefined): void {
    if (job !== undefined && isDropped(error)) return this.#say(`job ${showText(job.id)}: ${showText(error.message)}`);
    // The client's own errors can be about an earlier attempt.
    const when = error instanceof ClientError ? '' : ` in attempt ${job?.attempt}`;
    const what = job === undefined ? 'cannot take a job, trying again' : `job ${showText(job.id)} failed${when}`;
    this.#say(`${what}: ${showText(wordsOf(error))}`);
  }

  /** `how` is undefined if a second signal has stopped the program. */
  async #runProgram(job: Job) {
    const { timeLimit } = this.#flags;
    const command = this.#start(job);
    const { first } = command;
    // The program need not read its input.
    first.stdin?.on('error', () => undefined).end(job.json);
    const kept = first.stdout ? new KeptOutput(first.stdout) : undefined;
    const tail = { bytes: Buffer.alloc(0) };
    const copied = this.#copy(first.stderr, tail);
    let isOverdue = false;
    const onOverdue = (): void => {
      isOverdue = true;
      command.terminate();
    };
    const timer = timeLimit === undefined ? undefined : setTimeout(onOverdue, timeLimit);
    const ended = command.ended();
    this.#running.set(command, ended);
    const code = await ended.finally(() => {
      clearTimeout(timer);
      this.#running.delete(command);
    });
    const how = first.signalCode === null ? `exit code ${code}` : `killed by ${first.signalCode}`;
    const isStopped = this.#signals > 1;
    await Promise.race([Promise.all([copied, kept?.closed]), sleep(LAST_OUTPUT_MS, undefined, { ref: false })]);
    await this.printed;
    const output = kept?.stop();
    return { code, how: isStopped ? undefined : how, stderr: tail.bytes, output, isOverdue };
  }

  #start(job: Job): LockedCommand {
    const { ttl, keep } = this.#flags;
    // An id can have a null character, which no variable can.
    const id = showText(job.id);
    const stdin = this.#stdinOf(job);
    try {
      return new LockedCommand(this.#terminal, {
        words: this.#words,
        variables: {
          KVORUM_QUEUE: this.#name,
          KVORUM_JOB_ID: id,
          KVORUM_JOB_GROUP: showText(job.group ?? ''),
          KVORUM_JOB_ATTEMPT: String(job.attempt),
        },
        held: { name: `job ${id}`, signal: job.signal },
        ttlMs: ttl,
        waitsForAll: true,
        background: { stdin, stdout: keep === undefined ? 'inherit' : 'pipe' },
      });
    } finally {
      if (stdin !== 'pipe') closeSync(stdin);
    }
  }

  #stdinOf(job: Job): number | 'pipe' {
    try {
      return openUnlinked(job.json);
    } catch (error) {
      const warning = `cannot write a file in ${tmpdir()}: ${wordsOf(error)}. Programs get their job through a socket, which they cannot open as /dev/stdin; set TMPDIR to a writable folder`;
      if (!this.#hasWarnedOfSocket) this.#say(warning);
      this.#hasWarnedOfSocket = true;
      return 'pipe';
    }
  }

  async #copy(stderr: Readable | null, tail: { bytes: Buffer }): Promise<void> {
    try {
      for await (const chunk of stderr ?? []) {
        tail.bytes = Buffer.concat([tail.bytes, chunk]).subarray(-TAIL_BYTES);
        await this.#print(chunk);
      }
    } catch (error) {
      this.#say(`cannot read the stderr of ${this.#words[0]}: ${wordsOf(error)}`);
    }
  }

  #say(text: string): void {
    this.#terminal.control.printNotice(`kvorum: ${text}`);
  }

  #print(bytes: Buffer): Promise<void> {
    this.printed = this.printed.then(() => writeToStderr(bytes));
    return this.printed;
  }
}

/** In place of the worker's own stack, the job gets the end of stderr. */
function programError(how: string, stderr: Buffer, code: number): Error {
  const reason = failureReason(stderr.toString(), code);
  return Object.assign(new Error(reason === '' ? how : `${how}: ${reason}`), {
    stack: stderr.subarray(-KEPT_BYTES).toString().trim() || undefined,
  });
}

/** Another thread writes it. The worker can continue without stderr. */
async function writeToStderr(bytes: Buffer): Promise<void> {
  for (let at = 0; at < bytes.length;) {
    try {
      at += (await promisify(write)(process.stderr.fd, bytes, at)).bytesWritten;
    } catch (error) {
      if (codeOf(error) !== 'EAGAIN') return;
      await sleep(FULL_PIPE_MS);
    }
  }
}
