/**
 * Runs the command of `kvorum lock`, `kvorum elect` or a job of `kvorum queue work`, and stops all of it before another
 * holder can start.
 */
import type { ChildProcess } from 'node:child_process';
import { constants } from 'node:os';
import { ClientError, type Lock } from '@kvorum/client';
import { isDenial } from '@kvorum/client/internal/base/errors.js';
import { showOnOneLine } from '../bytes-text.js';
import { CommandError, wordsOf } from '../command-error.js';
import { exitCodes } from '../exit-codes.js';
import type { Terminal } from '../terminal.js';
import { type BackgroundStreams, CommandProcesses } from './command-processes.js';
import { isNohup } from './services.js';

export interface LockedCommandOptions {
  readonly words: readonly string[];
  /** Added to the environment. */
  readonly variables: Readonly<Record<string, string>>;
  readonly held: Pick<Lock, 'name' | 'signal'>;
  readonly ttlMs: number;
  /** Also waits for the services that the command has started. */
  readonly waitsForAll: boolean;
  /** As for {@link CommandProcesses}. */
  readonly background?: BackgroundStreams;
}

/**
 * The time from SIGTERM to SIGKILL, as a fraction of the ttl. A lock reports its loss a tenth of its ttl before others
 * can acquire it; the rest of that tenth is for the killing.
 */
const LOST_GRACE_PART = 0.08;
/** The time from SIGTERM to SIGKILL for processes that a stopped command has left behind. */
const LEFT_BEHIND_GRACE_MS = 10_000;
/** The time between two looks at the processes doubles between these bounds, and starts over after each event. */
const POLL_MS_MIN = 10;
const POLL_MS_MAX = 1_000;
/** Lets a program that handles Ctrl-Z finish stopping itself before it is continued. */
const RESUME_MS = 250;

/** After these errors of the lease, the next holder may already be running. */
const losses: Readonly<Partial<Record<string, string>>> = {
  // It was revoked, its key was deleted, or it expired while this process was suspended.
  LEASE_NOT_FOUND: 'was lost',
  HISTORY_CHANGED: 'was lost, because the cluster was restored, recovered or emptied',
};

const stopSignals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'];
/** These would suspend kvorum, so that the lock would expire. */
export const suspendSignals: readonly NodeJS.Signals[] = ['SIGTSTP', 'SIGTTIN', 'SIGTTOU'];
/**
 * With those above, all that would end or suspend kvorum. Node.js ignores SIGPIPE and SIGXFSZ, and cannot handle
 * real-time signals or faults such as SIGSEGV: after those, the guard of {@link CommandProcesses} kills the command.
 */
const otherSignals: readonly NodeJS.Signals[] = [
  ...(['SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGVTALRM', 'SIGPROF', 'SIGXCPU'] as const),
  ...(['SIGABRT', 'SIGTRAP', 'SIGSYS', 'SIGIO', 'SIGPWR', 'SIGSTKFLT'] as const),
];

/** Resolves when each process has ended or was let go, with the exit code of the first one as a shell gives it. */
export async function runLockedCommand(terminal: Terminal, options: LockedCommandOptions): Promise<number> {
  options.held.signal.throwIfAborted();
  let command: LockedCommand | undefined;
  const more = ['SIGQUIT' as const, ...suspendSignals, ...otherSignals].filter((name) => name in constants.signals);
  // Listens first, so that there is no moment in which a signal ends kvorum alone.
  const stopListening = terminal.control.onSignal((name) => command?.onSignal(name), more);
  try {
    command = new LockedCommand(terminal, options);
    return await command.ended();
  } finally {
    stopListening();
  }
}

/** The constructor and `ended` throw a CommandError if the program cannot start. */
export class LockedCommand {
  readonly #options: LockedCommandOptions;
  readonly #report: (text: string) => void;
  readonly #program: string;
  readonly #name: string;
  readonly #processes: CommandProcesses;
  readonly #end = Promise.withResolvers<number | Error>();
  readonly #reported = new Set<string>();
  /** The exit code of the first process, once it has ended. */
  #code: number | undefined;
  /** Whether the last check has found that process ended, and no other. */
  #isEmpty = false;
  #isStopping = false;
  #hasSentTerm = false;
  /** From then on, every process that is found gets SIGKILL. */
  #killAtMs = Number.POSITIVE_INFINITY;
  #lookTimer: NodeJS.Timeout | undefined;
  #resumeTimer: NodeJS.Timeout | undefined;

  constructor({ env, control }: Terminal, options: LockedCommandOptions) {
    const { words, variables, held, background } = options;
    this.#options = options;
    this.#report = (text) => control.printNotice(`kvorum: ${text}`);
    this.#program = words[0] ?? '';
    this.#name = showOnOneLine(Buffer.from(held.name));
    try {
      this.#processes = new CommandProcesses(words, { ...env, ...variables }, { background });
    } catch (cause) {
      throw this.#cannotRun(cause);
    }
    this.#processes.first.once('error', (cause) => this.#end.resolve(this.#cannotRun(cause)));
    this.#processes.first.once('exit', (code, signal) => this.#onFirstExit(code, signal));
    held.signal.addEventListener('abort', this.#onLost);
    // In a session of its own, a process stays recognizable without its parent.
    this.#lookAfter(background === undefined ? POLL_MS_MIN : POLL_MS_MAX);
  }

  get first(): ChildProcess {
    return this.#processes.first;
  }

  async ended(): Promise<number> {
    const end = await this.#end.promise;
    this.#options.held.signal.removeEventListener('abort', this.#onLost);
    clearTimeout(this.#lookTimer);
    clearTimeout(this.#resumeTimer);
    this.#processes.close();
    if (end instanceof Error) throw end;
    return end;
  }

  onSignal(signal: NodeJS.Signals): void {
    if (suspendSignals.includes(signal)) {
      this.#refuseSuspension(signal);
      return;
    }
    this.#isStopping ||= stopSignals.includes(signal);
    this.#look();
    if (signal === 'SIGINT') this.#processes.interrupt();
    else this.#processes.signal(signal);
    this.#hasSentTerm ||= signal === 'SIGTERM';
    if (!this.#isStopping) return;
    // A stopped process handles no signal.
    this.#processes.resume();
    if (this.#code !== undefined) this.terminate();
  }

  readonly #onLost = (): void => {
    const { held, ttlMs } = this.#options;
    const reason: unknown = held.signal.reason;
    const loss = reason instanceof ClientError ? losses[reason.code] : undefined;
    let threat = isDenial(reason) ? `cannot be renewed (${reason.message})` : 'is about to expire';
    if (reason instanceof ClientError && reason.code === 'JOB_CANCELLED') threat = 'was cancelled';
    this.#report(`${this.#name} ${loss ?? threat}: stopping ${this.#program}`);
    // The first process has succeeded, but the work that it left running is cut short.
    if (this.#code === exitCodes.ok.code) this.#code = exitCodes.failed.code;
    this.#hasSentTerm = false;
    this.terminate(loss === undefined ? ttlMs * LOST_GRACE_PART : 0);
  };

  #onFirstExit(code: number | null, signal: NodeJS.Signals | null): void {
    this.#code = code ?? 128 + (signal === null ? 0 : constants.signals[signal]);
    if (this.#isStopping || signal !== null) this.terminate();
    this.#lookAfter(0);
  }

  /** A suspended command would go on beside the next holder after `fg`, which continues all processes at once. */
  #refuseSuspension(signal: NodeJS.Signals): void {
    if (signal === 'SIGTSTP') this.#report(`${this.#program} cannot be suspended while it holds ${this.#name}`);
    // A command that wants the terminal from the background stops again each time, until it is in the foreground.
    this.#resumeTimer ??= setTimeout(() => {
      this.#resumeTimer = undefined;
      this.#look();
      this.#processes.resume();
    }, RESUME_MS);
  }

  /** Sends SIGTERM, and SIGKILL to what is left after `graceMs`. */
  terminate(graceMs = LEFT_BEHIND_GRACE_MS): void {
    this.#killAtMs = Math.min(this.#killAtMs, performance.now() + graceMs);
    if (!this.#hasSentTerm) {
      this.#hasSentTerm = true;
      this.#look();
      this.#processes.signal('SIGTERM');
      this.#processes.resume();
    }
    this.#lookAfter(0);
  }

  #lookAfter(delayMs: number): void {
    clearTimeout(this.#lookTimer);
    const untilKillMs = this.#killAtMs - performance.now();
    const waitMs = untilKillMs > 0 ? Math.min(delayMs, untilKillMs) : delayMs;
    this.#lookTimer = setTimeout(() => this.#check(waitMs < delayMs ? 0 : delayMs), waitMs);
  }

  /** Also runs while the first process does, because a process is easier to recognize while its parent lives. */
  #check(lastDelayMs: number): void {
    const pids = this.#look();
    if (performance.now() >= this.#killAtMs) this.#processes.signal('SIGKILL');
    const wasEmpty = this.#isEmpty;
    this.#isEmpty = this.#code !== undefined && pids?.length === 0;
    if (this.#code !== undefined && this.#isEmpty) {
      // A list of processes is not taken at one instant, so an empty one is confirmed. Other commands can share the next.
      if (wasEmpty) this.#end.resolve(this.#code);
      else this.#lookAfter(0);
      return;
    }
    if (this.#code !== undefined && pids?.[0] !== undefined && lastDelayMs === POLL_MS_MAX) {
      const which = pids.length === 1 ? `process ${pids[0]}` : `${pids.length} processes, such as ${pids[0]},`;
      this.#reportOnce(
        'left',
        `${this.#program} has ended, but left ${which} running: ${this.#name} is still held. To start a service, see kvorum lock --help`,
      );
    }
    this.#lookAfter(Math.min(POLL_MS_MAX, Math.max(POLL_MS_MIN, 2 * lastDelayMs)));
  }

  /** Undefined if it is unknown which processes run. */
  #look(): readonly number[] | undefined {
    // Under `nohup`, every process of the command looks like a service.
    const waitsForAll = this.#options.waitsForAll || isNohup(this.#program);
    const hasEndedByItself = this.#code !== undefined && !this.#isStopping && !this.#hasSentTerm;
    const onService = (pid: number): void =>
      this.#report(
        `process ${pid} was started with nohup, and runs on without the lock ${this.#name}; to wait for it: --wait-for-all`,
      );
    try {
      return this.#processes.look(hasEndedByItself && !waitsForAll ? onService : undefined);
    } catch (error) {
      this.#reportOnce('list', `cannot list the processes of ${this.#program}, trying again: ${wordsOf(error)}`);
      return undefined;
    }
  }

  #reportOnce(kind: string, text: string): void {
    if (!this.#reported.has(kind)) this.#report(text);
    this.#reported.add(kind);
  }

  #cannotRun(cause: unknown): CommandError {
    const message = `cannot run ${this.#program}: ${wordsOf(cause)}`;
    return new CommandError('usage', message, { code: 'INVALID_USAGE', cause });
  }
}
