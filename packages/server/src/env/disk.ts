/**
 * The disk as a node sees it. Durability is explicit: a file's bytes are durable after its `sync`, a name (create,
 * rename, remove) only after `syncDir` of its directory. After a failed write, sync or rename, the caller stops the
 * node and never retries, because the system may report success for lost data.
 *
 * Types and the error only.
 */

/** A failed disk call. `code` is the system's (`ENOSPC`, `EIO`, `ENOENT`, `EEXIST`, …). */
export class DiskError extends Error {
  override readonly name = 'DiskError';
  readonly code: string;
  readonly operation: string;
  readonly path: string;
  /** A human-readable explanation, if more is known than the code says. */
  readonly detail: string | undefined;

  constructor(operation: string, path: string, code: string, cause?: unknown, detail?: string) {
    super(`${operation} ${path}: ${code}`, { cause });
    this.operation = operation;
    this.path = path;
    this.code = code;
    this.detail = detail;
  }
}

/** Whether a call failed because the disk is full, or a quota exceeded. */
export function isDiskFull(error: unknown): error is DiskError {
  return error instanceof DiskError && (error.code === 'ENOSPC' || error.code === 'EDQUOT');
}

export interface DiskSpace {
  /** Bytes that this user's processes can still write. */
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/**
 * Paths are absolute or relative to the process, with `/` between parts. Every method can fail with a {@link
 * DiskError}.
 */
export interface Disk {
  /**
   * Creates the directory and its parents with mode 0700, and syncs each changed parent. Existing directories are fine.
   */
  makeDir(path: string): Promise<void>;
  /** Names in a directory, sorted; `ENOENT` if it does not exist. */
  list(path: string): Promise<readonly string[]>;
  exists(path: string): Promise<boolean>;
  /**
   * Fails with `EACCES`, `EPERM` or `EROFS` unless this process can read and change the path. Returns the names in a
   * folder; empty for anything else.
   */
  access(path: string): Promise<readonly string[]>;
  /** Reads a small file (limit: 64 MiB). */
  readFile(path: string): Promise<Uint8Array>;
  /** Opens for reads and writes at given positions. `create` creates an empty file (mode 0600) if there is none. */
  open(path: string, mode: 'read' | 'write' | 'create'): Promise<DiskFile>;
  rename(from: string, to: string): Promise<void>;
  /** Removes a file, or a directory with its content. A missing one is fine. */
  remove(path: string): Promise<void>;
  syncDir(path: string): Promise<void>;
  space(path: string): Promise<DiskSpace>;
  /** Equal for paths on one file system. Missing if this disk cannot tell. */
  deviceOf?(path: string): Promise<bigint>;
  /**
   * Takes an exclusive lock that the system releases when the process ends, in whatever way. Undefined if it is held,
   * by another process or by this one. Names in its directory that start with `path` belong to the lock.
   */
  lock(path: string): Promise<DiskLock | undefined>;
  /** A writer of log files on a separate thread, so that a busy thread pool or event loop never delays a sync. */
  openLogWriter(): Promise<LogWriter>;
}

export interface DiskLock {
  release(): Promise<void>;
}

/** One open file. Calls can run in parallel, except writes to overlapping ranges. */
export interface DiskFile {
  readonly path: string;
  size(): Promise<number>;
  /** Fills `into` from `position`; returns the number of bytes, which is lower only at the end of the file. */
  read(position: number, into: Uint8Array): Promise<number>;
  /** Writes all of `bytes` (continues short writes). Do not change `bytes` until the promise settles. */
  write(position: number, bytes: Uint8Array): Promise<void>;
  truncate(size: number): Promise<void>;
  /** fdatasync. */
  sync(): Promise<void>;
  close(): Promise<void>;
}

/** One durable append. */
export interface LogAppend {
  /** A path that was passed to {@link LogWriter.openFile} before. */
  readonly path: string;
  readonly position: number;
  /** Do not change it until `done` is called. Bytes in memory from {@link LogWriter.allocate} are not copied. */
  readonly bytes: Uint8Array;
}

/**
 * Durable appends. Only one `append` can run at a time; its owner (the WAL) waits for `done` before the next.
 * `done(undefined)`: all bytes are written and fdatasync has returned. `done(error)`: the state of the file is unknown.
 * `done` is never called within `append`.
 */
export interface LogWriter {
  /**
   * Memory that the writer's thread can read without a copy. It lives as long as the writer: allocate little and reuse
   * it.
   */
  allocate(byteLength: number): Uint8Array;
  /** Opens an existing file for appends; call it before the first `append` to it. */
  openFile(path: string): Promise<void>;
  /** Closes a file that is no longer written. */
  closeFile(path: string): Promise<void>;
  append(request: LogAppend, done: (error: DiskError | undefined) => void): void;
  /** Waits for a running append. Idempotent. */
  close(): Promise<void>;
}
