/**
 * `Hold` is the worker's internal state for one job that it has locked: keys, lease, abort signal and attempt number.
 * The application sees it through `Job` (`job.ts`).
 *
 * A `Hold` also counts the attempts, although a worker that crashes can write nothing. Each take raises the version of
 * the key `tries`. The key `uncounted` says how many takes were no attempts, and how many reported a failure; the
 * others were crashes. For example, on the fourth take, after one that was given back and one that failed, this is
 * attempt 3, and one attempt has crashed.
 */
import type { AbortListeners } from '../../../base/abort-listeners.js';
import { ClientError } from '../../../base/errors.js';
import type { KeyValue } from '../../../base/key-value.js';
import type { Lease } from '../../../kv/leases.js';
import type { History } from '../../../servers/history.js';
import type { Fate } from '../adding/chains.js';
import type { JobKeys, OwnOptions, Tries } from '../formats/job-keys.js';
import type { Advance } from '../groups/groups.js';
import type { Progress } from './progress.js';

/** The writes that end an attempt. */
export interface Change {
  readonly deletes: readonly (string | undefined)[];
  readonly sets?: readonly Write[];
  /** Whether the change also deletes `job`, `mark` and `tries`. */
  readonly deletesJob?: boolean;
  /** The job is done. Any other end drops a job that has a successor; see `chains.ts`. */
  readonly isSuccess?: boolean;
  readonly result?: KeptResult | undefined;
}

interface KeptResult {
  readonly json: Uint8Array;
  readonly ttl: number;
  /** Returns the change without the result. It is called if the result would only fit into the workers' reserve. */
  readonly drop: (change: Change, cause: unknown) => Promise<Change>;
}

interface Write {
  readonly key: string;
  readonly value: string;
  readonly ttl?: number;
  /** Whether the write is left out if the keyspace is full. */
  readonly isOptional?: boolean;
}

export interface SharedLease {
  readonly lease: Lease;
  /** The prefix of the queue's keys. The lease has the same slot. */
  readonly prefix: string;
  /** The takes that are not settled. */
  takes: number;
  readonly holds: Set<Hold>;
}

/** One transaction that takes jobs. */
export interface Claim {
  readonly shared: SharedLease;
  /** The value of the claim's marks, which no other marks have. */
  readonly token: string;
  /**
   * The key `active/TOKEN`. It holds the names of the claim's jobs, so that the held jobs can be counted. The ending of
   * the last job deletes it.
   */
  readonly key: string;
  readonly history: History;
  /** The names of the claim's jobs. Empty until the answer has come. */
  names: readonly string[];
  /** The claim's jobs whose last attempt left no result. */
  readonly crashed: Hold[];
  /** How many of the claim's jobs have not reported their end. */
  open: number;
}

type HoldParts = Pick<Hold, 'keys' | 'row' | 'take' | 'revision' | 'claim' | 'index' | 'own'>;

export class Hold {
  readonly keys: JobKeys;
  readonly row: KeyValue;
  /** The version of the job's `tries`. */
  readonly take: number;
  readonly tries: Tries;
  readonly attempt: number;
  /** Whether the last attempt left no result, so that this job may have crashed its worker. */
  readonly hasCrashed: boolean;
  /** How many of the job's attempts left no result. */
  readonly crashes: number;
  /** Whether one further crash was not counted; see `crash-isolation.ts`. */
  readonly wasSpared: boolean;
  /** The modRevision of the job's `mark` and `tries`. A cancel changes it. */
  revision: number;
  readonly claim: Claim;
  /** The job's position in the claim. Undefined if there were other keys between the claim's jobs. */
  readonly index: number | undefined;
  /**
   * The job's own options. Null if the job has none. Undefined if they were not read: a first attempt needs them only
   * if it fails.
   */
  own: OwnOptions | null | undefined;
  /** Whether the job may have the key `uncounted`. */
  hasRecord: boolean;
  /** The signal of the job's `work` call. Once the signal has aborted, a report that fails is not repeated. */
  stop: AbortSignal | undefined = undefined;
  /** Whether the hold was rebuilt from a receipt; see `receipts.ts`. */
  isOfReceipt = false;
  /** The error of an attempt that has exceeded its time limit. */
  overdue: ClientError | undefined = undefined;
  /** The error of a cancelled job, once the worker has learned of the cancel. */
  cancelled: ClientError | undefined = undefined;
  /** Whether the job's end is being reported, or has been. */
  isEnding = false;
  /** Whether a report has succeeded or failed. */
  isOver = false;
  /** Whether the report makes the job available at once. */
  isFreed = false;
  /** The fate is read when the job is taken again, or when its ending finds that the job is in a chain. */
  fate: Fate | undefined = undefined;
  /** The advance of the job's group, if it was read just before the job's ending. */
  advance: { readonly read: Advance | undefined } | undefined = undefined;
  /** The writer of the progress, from the first call of `job.progress` on. */
  progress: Progress | undefined = undefined;
  readonly #aborts: AbortListeners;
  /** The controller is created only when it is needed, because it costs as much as the rest of a job. */
  #controller: AbortController | undefined = undefined;
  #stopListening: (() => void) | undefined = undefined;

  constructor(parts: HoldParts, tries: Tries, aborts: AbortListeners) {
    const { counted, ended, failed, wasSpared } = tries;
    this.tries = tries;
    this.keys = parts.keys;
    this.row = parts.row;
    this.take = parts.take;
    this.attempt = Math.max(1, counted);
    this.hasCrashed = counted > 1 && ended < parts.take - 1;
    this.crashes = Math.max(0, this.attempt - 1 - failed);
    this.wasSpared = wasSpared;
    this.revision = parts.revision;
    this.claim = parts.claim;
    if (this.hasCrashed) this.claim.crashed.push(this);
    this.index = parts.index;
    this.own = parts.own;
    this.hasRecord = parts.take > 1;
    this.#aborts = aborts;
  }

  get isLost(): boolean {
    return this.claim.shared.lease.signal.aborted;
  }

  get signal(): AbortSignal {
    if (this.#controller !== undefined) return this.#controller.signal;
    const controller = new AbortController();
    this.#controller = controller;
    const { signal } = this.claim.shared.lease;
    if (this.isOver || (this.overdue ?? this.cancelled) !== undefined) this.#abort();
    else this.#stopListening = this.#aborts.listen(signal, () => controller.abort(signal.reason));
    return controller.signal;
  }

  /** The key `uncounted` with which this take has the given outcome, even if this program dies. */
  record(outcome: 'not begun' | 'begun' | 'spared' | 'failed'): Write {
    const { keys, take, attempt, hasCrashed, crashes, wasSpared } = this;
    const isEnded = outcome === 'failed' || (outcome === 'not begun' && !hasCrashed);
    const fields = {
      count: take - attempt + Number(outcome === 'not begun' || outcome === 'spared'),
      ended: isEnded ? take : 0,
      failed: attempt - 1 - crashes + Number(outcome === 'failed'),
      spared: wasSpared || outcome === 'spared' ? 1 : undefined,
    };
    return { key: keys.uncounted, value: JSON.stringify(fields) };
  }

  /** Frees the job, with the attempts that it had before. */
  undoing(): Change {
    const { mark, tries, uncounted } = this.keys;
    return this.attempt === 1
      ? { deletes: [mark, tries, uncounted] }
      : { deletes: [mark], sets: [this.record('not begun')] };
  }

  timeOut(error: ClientError): void {
    this.overdue = error;
    this.#abort();
  }

  /** True if the job's mark shows a cancel that was not known. */
  checkMark(mark: KeyValue | undefined): boolean {
    if (mark === undefined || !isCancelledMark(mark, this.claim.token, this.revision)) return false;
    this.revision = mark.modRevision;
    this.cancelled = new ClientError('JOB_CANCELLED', `job ${this.keys.id} was cancelled`);
    this.#abort();
    return true;
  }

  close(): void {
    this.isOver = true;
    this.claim.shared.holds.delete(this);
    this.#abort();
  }

  #abort(): void {
    this.#stopListening?.();
    this.#controller?.abort(this.overdue ?? this.cancelled ?? new ClientError('CANCELLED', 'the job has ended'));
  }
}

/** Only a cancel writes a mark again with its token. @param revision the last revision that the worker knows */
export function isCancelledMark(mark: KeyValue, token: string, revision: number): boolean {
  return mark.modRevision > revision && mark.text() === token;
}
