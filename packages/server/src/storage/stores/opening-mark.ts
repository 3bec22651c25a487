/**
 * The file OPENING in a shard's directory: a process is opening and reading its store for the first time. Most damage
 * is reported as an error, but some makes LMDB end the process, at every start again. So if a start finds the mark of
 * an earlier one, a child process reads the store first. If LMDB ends that process, the store is damaged.
 *
 * The mark is only about processes, so it is not synced. After a power failure it may exist or not, which costs one
 * such test at most.
 */
import type { Disk } from '../../env/disk.js';
import type { Log } from '../../env/env.js';
import type { RunSubprocess } from '../../env/subprocess.js';
import { StoreError, type StoreKind } from '../revision-store.js';

export interface OpeningDeps {
  readonly disk: Disk;
  readonly kind: StoreKind;
  readonly log: Log;
  /** Undefined if no store can end the process: then nothing is marked. */
  readonly runSubprocess?: RunSubprocess | undefined;
}

/** Signals of a process that crashed by itself: abort, and invalid memory access. Other signals come from outside. */
const crashes: ReadonlySet<string> = new Set(['SIGABRT', 'SIGSEGV', 'SIGBUS', 'SIGILL', 'SIGFPE', 'SIGTRAP']);

/**
 * Call it before the store in `storePath` is opened. Fails with a {@link StoreError} if the store ended an earlier
 * start, or with a DiskError.
 */
export async function markOpening(deps: OpeningDeps, mark: string, storePath: string): Promise<void> {
  const { disk, kind, runSubprocess } = deps;
  if (kind.readProgram === undefined || runSubprocess === undefined) return;
  if (await disk.exists(mark)) {
    deps.log.warn(
      'the previous start was interrupted while reading this store; checking the store for damage before opening it',
      {
        path: storePath,
      },
    );
    await tryReading(deps, storePath);
    return;
  }
  const file = await disk.open(mark, 'create');
  await file.close();
}

/** Call it when everything in the store was read. Fails with a DiskError. */
export function clearOpening({ disk }: Pick<OpeningDeps, 'disk'>, mark: string): Promise<void> {
  return disk.remove(mark);
}

/** Refuses a store that crashes the process which reads it. Fails with a {@link StoreError}. */
export async function tryReading(
  { kind, runSubprocess, log }: Omit<OpeningDeps, 'disk'>,
  storePath: string,
): Promise<void> {
  if (kind.readProgram === undefined || runSubprocess === undefined) return;
  const { hasBegun, exitCode, signal, lastWords } = await runSubprocess(kind.readProgram, storePath);
  if (exitCode === 0) return;
  if (hasBegun && signal !== undefined && crashes.has(signal)) {
    const words = lastWords === '' ? '' : `: ${lastWords}`;
    throw new StoreError(
      'STORE_DAMAGED',
      `the store ${storePath} is damaged: the check that reads the whole store crashed with ${signal}${words}`,
    );
  }
  log.warn(
    'could not finish checking a database file for damage; opening it anyway. If the node now crashes, the file is probably damaged: start the node with a new data directory, so that it copies the data from the other nodes, or restore a backup if it is the only node',
    {
      path: storePath,
      exitCode,
      signal,
      message: lastWords,
    },
  );
}
