/**
 * Starts a command, and finds and signals all its processes, except those that detach into a session of their own.
 *
 * Without a terminal, the command gets a new session, and its processes are those of that session. A new session would
 * have no terminal to prompt on, so in a terminal the command shares kvorum's session and process group with the rest
 * of the user's pipeline or script. There its processes are known by their parent, their group or an inherited mark.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { closeSync, openSync } from 'node:fs';
import { isatty } from 'node:tty';
import { startProgram } from '../start-program.js';
import type { Terminal } from '../terminal.js';
import {
  codeOf,
  hasProc,
  ignoresHangup,
  listProcesses,
  type Mark,
  MARK_FD,
  type ProcessRow,
  rowFromProc,
} from './process-table.js';
import { isNohup, isService, type NohupCall, nohupCalls } from './services.js';

/** One mark for each `kvorum lock` above a process. */
const MARKS_VARIABLE = 'KVORUM_LOCK_MARKS';

/** Kills the processes in the last line of its input when the input ends, which it also does if kvorum is killed. */
const GUARD_SCRIPT = 'while read -r line; do last=$line; done; [ -z "$last" ] || kill -s KILL -- $last';
const TASKKILL_MS_MAX = 2_000;

export interface BackgroundStreams {
  readonly stdin: number | 'pipe';
  readonly stdout: 'inherit' | 'pipe';
}

interface StartOptions {
  /** Makes it one of several at once: it has a session of its own also in a terminal, and a pipe as stderr. */
  readonly background?: BackgroundStreams | undefined;
  readonly list?: typeof listProcesses;
}

/** The latest list of any command. Without it, the cost of their looks would grow with the square of their number. */
let latest: { readonly all: ReturnType<typeof listProcesses> } = { all: undefined };

export class CommandProcesses {
  readonly first: ChildProcess;
  readonly #list: typeof listProcesses;
  readonly #mark: Mark = { text: randomUUID(), file: `/proc/${process.pid}/comm` };
  readonly #nohupCalls: readonly NohupCall[];
  readonly #hasOwnSession: boolean;
  /** kvorum's own row. */
  readonly #own: ProcessRow | undefined;
  /** Nothing else is in kvorum's process group, so all that appears there is part of the command. */
  readonly #isGroupPrivate: boolean;
  readonly #guard: ChildProcess | undefined;
  /** What {@link latest} was at the last look, or at the start. */
  #seen = latest;
  /** The command's processes at the last look. */
  #rows: readonly ProcessRow[] = [];
  /** Their process groups, except kvorum's. */
  #groups: ReadonlySet<number> = new Set();
  /** The ids of those among them that were let go. */
  #services = new Set<number>();
  /** Whether kvorum was in the terminal's foreground at the last look. */
  #isForeground = true;
  /** The other programs of kvorum's pipeline at the last look. */
  #pipeline: readonly ProcessRow[] = [];

  constructor([program = '', ...args]: readonly string[], env: Terminal['env'], options: StartOptions) {
    const { background, list = listProcesses } = options;
    this.#list = list;
    this.#nohupCalls = nohupCalls([program, ...args]);
    const outerMarks = env[MARKS_VARIABLE];
    // An outer `kvorum lock` would not follow this command into a new session.
    this.#hasOwnSession =
      process.platform !== 'win32' && (background !== undefined || (outerMarks === undefined && !usesTerminal(env)));
    const before = this.#hasOwnSession ? [] : (list() ?? []);
    this.#own = before.find(({ pid }) => pid === process.pid);
    this.#isGroupPrivate = before.filter(({ group }) => group === process.pid).length === 1;
    const markFd = !this.#hasOwnSession && hasProc() ? openSync(this.#mark.file, 'r') : undefined;
    const marked = markFd === undefined ? [] : [...Array<'ignore'>(MARK_FD - 3).fill('ignore'), markFd];
    // First, because the command would be unguarded for as long as it takes to start the guard.
    this.#guard = startGuard();
    try {
      this.first = startProgram(program, args, {
        stdio: background
          ? [background.stdin, background.stdout, 'pipe']
          : ['inherit', 'inherit', 'inherit', ...marked],
        detached: this.#hasOwnSession,
        // A `nohup` before kvorum does not make services of the command's processes.
        env: {
          ...env,
          ...(isNohup(env['_']) && { _: program }),
          [MARKS_VARIABLE]: `${outerMarks ?? ''} ${this.#mark.text}`.trim(),
        },
      });
    } catch (error) {
      this.close();
      throw error;
    } finally {
      if (markFd !== undefined) closeSync(markFd);
    }
    if (this.first.pid === undefined) return;
    if (this.#hasOwnSession) this.#groups = new Set([this.first.pid]);
    this.#updateGuard();
  }

  /**
   * Finds the processes, and returns their ids. It uses a list that another command has taken since the last look, or
   * else takes one. Throws if they cannot be listed right now.
   * @param onService if given, lets go of each service: it and its children are no longer returned or signalled
   */
  look(onService?: (pid: number) => void): readonly number[] {
    if (this.#seen === latest) latest = { all: this.#list() };
    this.#seen = latest;
    const { all } = latest;
    if (all === undefined) this.#groups = new Set([...this.#groups].filter((group) => send(-group, 0)));
    else this.#select(all);
    this.#findServices(onService);
    this.#updateGuard();
    return all === undefined ? [...this.#groups] : this.#held.map(({ pid }) => pid);
  }

  /** Signals each process of the last look once. */
  signal(signal: NodeJS.Signals): void {
    for (const target of this.#targets()) send(target, signal);
  }

  /**
   * Like {@link CommandProcesses.signal}, but skips the processes to which the terminal sends Ctrl-C itself. The sender
   * of a signal is unknown; if stderr is not the terminal, it may be the program that reads it.
   */
  interrupt(): void {
    const isTyped = isatty(2) && this.#isForeground;
    for (const target of this.#targets()) if (!isTyped || target < 0) send(target, 'SIGINT');
  }

  /** Continues what the terminal has stopped, also the rest of the pipeline, without which the command would block. */
  resume(): void {
    for (const { pid, isStopped } of [...this.#rows, ...this.#pipeline]) if (isStopped) send(pid, 'SIGCONT');
  }

  /** Call it when all processes have ended. */
  close(): void {
    this.#guard?.stdin?.end('\n');
  }

  get #firstIds(): readonly number[] {
    const { pid, exitCode, signalCode } = this.first;
    return pid === undefined || exitCode !== null || signalCode !== null ? [] : [pid];
  }

  get #held(): readonly ProcessRow[] {
    return this.#rows.filter(({ pid }) => !this.#services.has(pid));
  }

  #findServices(onService: ((pid: number) => void) | undefined): void {
    const fresh =
      onService === undefined ? [] : this.#held.filter(({ pid }) => isService(pid, this.#rows, this.#nohupCalls));
    const known = this.#rows.filter(({ pid }) => this.#services.has(pid));
    const services = new Set([...known, ...fresh].map(({ pid }) => pid));
    // The loop also visits the ids that it adds.
    for (const service of services) for (const { pid, parent } of this.#rows) if (parent === service) services.add(pid);
    this.#services = services;
    for (const { pid, parent } of fresh) if (!services.has(parent)) onService?.(pid);
  }

  #select(all: readonly ProcessRow[]): void {
    const own = this.#own;
    const session = this.#hasOwnSession ? this.first.pid : own?.session;
    const candidates = all.filter((row) => row.pid !== process.pid && (row.session ?? session) === session);
    const pids = new Set([...this.#firstIds, ...this.#rows.map(({ pid }) => pid)]);
    const groups = new Set(this.#groups);
    const found = new Set<ProcessRow>();
    const belongs = (row: ProcessRow): boolean =>
      (this.#hasOwnSession && row.session === session) ||
      (this.#isGroupPrivate && row.group === process.pid) ||
      pids.has(row.pid) ||
      pids.has(row.parent) ||
      groups.has(row.group) ||
      row.has(this.#mark);
    // Each process that is found can reveal more: its children and its group.
    for (let count = -1; count !== found.size;) {
      count = found.size;
      for (const row of candidates) {
        if (found.has(row) || !belongs(row)) continue;
        found.add(row);
        pids.add(row.pid);
        if (row.group !== own?.group) groups.add(row.group);
      }
    }
    this.#rows = [...found];
    this.#groups = new Set(this.#rows.map(({ group }) => group).filter((group) => group !== own?.group));
    this.#isForeground = all.some(({ pid, isForeground }) => pid === process.pid && isForeground);
    this.#pipeline = candidates.filter(({ group, parent }) => group === own?.group && parent === own.parent);
  }

  /** Whole groups where possible, as negative numbers, because that includes processes which started since the look. */
  #targets(): readonly number[] {
    const groups = new Set(this.#groups);
    for (const { pid, group } of this.#rows) if (this.#services.has(pid)) groups.delete(group);
    const grouped = new Set(this.#rows.filter(({ group }) => groups.has(group)).map(({ pid }) => pid));
    const pids = new Set([...(this.#hasOwnSession ? [] : this.#firstIds), ...this.#held.map(({ pid }) => pid)]);
    return [...[...groups].map((group) => -group), ...[...pids].filter((pid) => !grouped.has(pid))];
  }

  #updateGuard(): void {
    const targets = [...this.#targets(), ...(this.#isGroupPrivate && this.#services.size === 0 ? [-process.pid] : [])];
    this.#guard?.stdin?.write(`${targets.join(' ')}\n`);
  }
}

function startGuard(): ChildProcess | undefined {
  if (process.platform === 'win32') return undefined;
  const guard = spawn('/bin/sh', ['-c', GUARD_SCRIPT], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  // An image without a shell has no guard. Everything else works without it.
  guard.on('error', () => undefined).stdin?.on('error', () => undefined);
  return guard;
}

/** Whether the command may want to prompt. Under `nohup` it must not be in the session of a terminal that closes. */
function usesTerminal(env: Terminal['env']): boolean {
  if ([0, 1, 2].some((fd) => isatty(fd))) return true;
  // Node.js forgets at its start that it should ignore SIGHUP. Shells put the program that they run into `_`.
  const isUnderNohup = isNohup(env['_']) || ignoresHangup(process.ppid);
  return !isUnderNohup && rowFromProc(process.pid)?.isForeground === true;
}

/** False if there is no such process. One of another user cannot be signalled, so it is only waited for. */
function send(target: number, signal: NodeJS.Signals | 0): boolean {
  if (process.platform === 'win32' && ['SIGINT', 'SIGTERM', 'SIGKILL'].includes(String(signal))) killTree(target);
  try {
    return process.kill(target, signal);
  } catch (error) {
    return codeOf(error) !== 'ESRCH';
  }
}

/** On Windows, a signal kills only one process. For a batch file, that is `cmd.exe`, while its children do the work. */
function killTree(pid: number): void {
  const taskkill = `${process.env['SystemRoot']}\\System32\\taskkill.exe`;
  spawnSync(taskkill, ['/f', '/t', '/pid', String(pid)], { stdio: 'ignore', timeout: TASKKILL_MS_MAX });
}
