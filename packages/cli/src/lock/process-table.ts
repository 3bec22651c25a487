/** The running processes of this machine, from `/proc` or else from `ps`. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

export interface ProcessRow {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** `ps` reveals it only for the leader of a session. */
  readonly session: number | undefined;
  readonly isStopped: boolean;
  /** Whether its group gets the keys of the terminal, such as Ctrl-C. */
  readonly isForeground: boolean;
  /** Whether it has inherited the mark. Reads files, so call it only if needed. */
  readonly has: (mark: Mark) => boolean;
}

/** What processes inherit from their parent, and keep when it ends. Few programs drop both. */
export interface Mark {
  /** Part of the environment. */
  readonly text: string;
  /** The path of the file that is open as {@link MARK_FD}. */
  readonly file: string;
}

/** Above the descriptors that shell scripts use. */
export const MARK_FD = 19;

/** Bounds the work on a machine that starts processes faster than they can be read. */
const LISTINGS_MAX = 10;
const PS_MS_MAX = 2_000;
const PS_BYTES_MAX = 256 * 1024 * 1024;

/** False also if `/proc` belongs to another PID namespace. */
export function hasProc(): boolean {
  return readOr('', () => readlinkSync('/proc/self')) === String(process.pid);
}

/**
 * All processes except zombies, which stay for ever in a container without an init process. Undefined if this system
 * cannot list them. Throws if it cannot right now.
 */
export function listProcesses(): readonly ProcessRow[] | undefined {
  if (process.platform === 'win32') return undefined;
  return hasProc() ? listFromProc() : listFromPs();
}

/** Whether the process was started by `nohup`, or by a script that was. */
export function ignoresHangup(pid: number): boolean {
  return /^SigIgn:\s*\w*[13579bdf]$/m.test(procText(pid, 'status'));
}

/** Empty if it cannot be read. */
export function procText(pid: number, name: string): string {
  return readOr('', () => readFileSync(`/proc/${pid}/${name}`, 'utf8'));
}

/** Empty if it cannot be read. */
export function procLink(pid: number, name: string): string {
  return readOr('', () => readlinkSync(`/proc/${pid}/${name}`));
}

function listFromProc(): readonly ProcessRow[] {
  const rows = new Map<string, ProcessRow | undefined>();
  // A process can start another and end before it is read, so list again until no name is new.
  for (let listings = 0; listings < LISTINGS_MAX; listings += 1) {
    const names = readdirSync('/proc').filter((name) => /^\d+$/.test(name) && !rows.has(name));
    if (names.length === 0) break;
    for (const name of names) rows.set(name, rowFromProc(Number(name)));
  }
  return [...rows.values()].flatMap((row) => row ?? []);
}

/** Undefined if the process has ended, or there is no `/proc`. */
export function rowFromProc(pid: number): ProcessRow | undefined {
  const stat = procText(pid, 'stat');
  if (stat === '') return undefined;
  // The program's name before these fields can contain any character.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [state, parent, group, session, , foreground] = fields;
  // A process whose first thread has ended looks like a zombie while its other threads run.
  if ((state === 'Z' || state === 'X') && Number(fields[17]) <= 1) return undefined;
  return {
    pid,
    parent: Number(parent),
    group: Number(group),
    session: Number(session),
    isStopped: state === 'T',
    isForeground: foreground === group,
    has: ({ text, file }) => procLink(pid, `fd/${MARK_FD}`) === file || procText(pid, 'environ').includes(text),
  };
}

/** Undefined without a `ps` that takes the options of BSD. */
export function listFromPs(): readonly ProcessRow[] | undefined {
  const columns = ['pid', 'ppid', 'pgid', 'stat', 'tty', 'command'].flatMap((name) => ['-o', `${name}=`]);
  // `e` adds the environment to the command.
  const ps = spawnSync('ps', ['axeww', ...columns], {
    encoding: 'latin1',
    timeout: PS_MS_MAX,
    maxBuffer: PS_BYTES_MAX,
  });
  if (codeOf(ps.error) === 'ENOENT' || (ps.status ?? 0) !== 0) return undefined;
  if (ps.status === null) throw ps.error ?? new Error(`ps was ended by ${ps.signal}`);
  const lines = [...ps.stdout.matchAll(/^ *(\d+) +(\d+) +(\d+) +(\S+) +(\S+)(.*)$/gm)];
  const ownTerminal = lines.find(([, pid]) => Number(pid) === process.pid)?.[5] ?? '?';
  return lines.flatMap(([, pid, parent, group, state = '', terminal, command = '']) => {
    if (Number(pid) === ps.pid || state.startsWith('Z')) return [];
    return {
      pid: Number(pid),
      parent: Number(parent),
      group: Number(group),
      session: state.includes('s') ? Number(pid) : undefined,
      isStopped: state.startsWith('T'),
      isForeground: state.includes('+'),
      // A daemon has the mark too. Its session is unknown here, but it has left the terminal.
      has: ({ text }: Mark) => /\d/.test(ownTerminal) && terminal === ownTerminal && command.includes(text),
    };
  });
}

/** The process has ended or belongs to another user, or there is no such file on this system. */
const unreadable: ReadonlySet<unknown> = new Set(['ENOENT', 'ESRCH', 'EACCES', 'EPERM', 'EINVAL']);

function readOr(fallback: string, read: () => string): string {
  try {
    return read();
  } catch (error) {
    if (unreadable.has(codeOf(error))) return fallback;
    throw error;
  }
}

export function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined;
}
