/**
 * Errors that the state machine throws to readers and to its host. The results of commands are data instead
 * (`outcome.ts`).
 */

/** Stable codes, part of the public error table. */
export type KvErrorCode =
  'COMPACTED' | 'FUTURE_REVISION' | 'CORRUPT' | 'BAD_ENTRY' | 'BAD_COMMAND' | 'BAD_META' | 'FEATURE_LEVEL';

/** Base of all errors of core/kv. */
export class KvError extends Error {
  readonly code: KvErrorCode;
  /** Whether the same call may succeed later on this replica. */
  readonly retryable: boolean = false;

  constructor(code: KvErrorCode, message: string) {
    super(message);
    this.name = new.target.name;
    this.code = code;
  }
}

/** A read at a revision below `compactRevision`, or in a gap that ends there. */
export class CompactedError extends KvError {
  readonly compactRevision: number;

  constructor(revision: number, compactRevision: number, isInGap = false) {
    super(
      'COMPACTED',
      isInGap
        ? `revision ${revision} was skipped when a backup was restored; the next revision that can be read is ${compactRevision}`
        : `revision ${revision} was deleted by compaction; the oldest revision that can be read is ${compactRevision}`,
    );
    this.compactRevision = compactRevision;
  }
}

/** A read at a revision that this replica has not reached yet. */
export class FutureRevisionError extends KvError {
  readonly currentRevision: number;

  constructor(revision: number, currentRevision: number) {
    super('FUTURE_REVISION', `revision ${revision} does not exist yet; the newest revision is ${currentRevision}`);
    this.currentRevision = currentRevision;
  }
}

/** Stored data is inconsistent. The replica must stop serving, since its answers could be wrong. */
export class CorruptError extends KvError {
  constructor(message: string) {
    super('CORRUPT', message);
  }
}

/** One record does not match its checksum. Unless an entry was being applied, the rest of the state is still right. */
export class DamagedValueError extends CorruptError {
  readonly main: number;
  readonly sub: number;

  constructor(main: number, sub: number) {
    super(`a value of revision ${main} does not match its checksum`);
    this.main = main;
    this.sub = sub;
  }
}

/**
 * The shard uses a feature level that this version does not support. Its data is intact; a newer version can open it.
 */
export class FeatureLevelError extends KvError {
  constructor(level: number, levelMax: number) {
    super(
      'FEATURE_LEVEL',
      `the data was written by a newer version of kvorum (feature level ${level}; this version reads up to ${levelMax}): upgrade kvorum`,
    );
  }
}

/** Bytes that are not a valid batch, command or meta row. In a committed entry or on disk this means corruption. */
export class DecodeError extends KvError {
  constructor(code: 'BAD_ENTRY' | 'BAD_COMMAND' | 'BAD_META', message: string) {
    super(code, message);
  }
}
