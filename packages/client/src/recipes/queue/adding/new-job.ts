/**
 * The options for adding a job, such as `delay`, `priority` and `id`, and their validation before anything is sent. The
 * checks throw INVALID_ARGUMENT, unless they say otherwise.
 */
import { toBytes } from '../../../base/bytes.js';
import { shownOption } from '../../../base/call-options-check.js';
import { ClientError, invalidArgument } from '../../../base/errors.js';
import type { Duration } from '../../../base/quantity.js';
import { type CallOptions, durationMs } from '../../../kv/call-options.js';
import { checkCount } from '../../recipe.js';
import { type OwnOptions, PRIORITY_MAX } from '../formats/job-keys.js';

/** The options that are stored with a job. */
export interface JobOptions {
  /** From 0 (default) to 9. A job runs only while no job with a higher priority is waiting. */
  readonly priority?: number | undefined;
  /** How many attempts this job gets. Default: the option of this queue, or else of the worker's. */
  readonly attempts?: number | undefined;
  /** The delay after each failed attempt of this job. Default: the option of this queue, or else of the worker's. */
  readonly backoff?: Duration | undefined;
}

/** The options of `addTo`, which `add` has, too. */
export interface AddOptions extends JobOptions, CallOptions {
  /** How long to wait before the job becomes available to workers. Zero or less means now. */
  readonly delay?: Duration | undefined;
  /**
   * The job's id, up to 512 bytes. Nothing is added while this id stands for an unfinished job.
   * A dead letter gets a generated id, and keeps this id as its `formerId`.
   */
  readonly id?: string | undefined;
  /**
   * The job's group, such as a tenant, up to 256 bytes. Jobs of one group run one at a time, in the order of adding,
   * and groups take turns. A job in a group cannot have `delay`, `priority`, `replace`, or a value above 256 KiB.
   */
  readonly group?: string | undefined;
  /** Called for each job that was not added because of its id, just before the call or the commit resolves. */
  readonly onDuplicate?: ((id: string) => void) | undefined;
}

/** The options of `add`. */
export interface AddOneOptions extends AddOptions {
  /**
   * Replaces the waiting, delayed or dead job with this `id`. With a `delay`, only the last of many calls runs.
   *
   * If a worker holds the job, the job keeps running, and `add` returns the generated id of a second job, which may run
   * beside it. Later calls replace the second job, also after the first has ended.
   *
   * If the first job fails or is given back, the second takes its place: `get` and `result` answer for it, and an `add`
   * with this id is a duplicate. The first is tried again only if you have removed the second, or if its value is near
   * the size limit. If the first job succeeds, `get` finds nothing, although the second may have yet to start.
   *
   * Wait for results with your own id: if several replacements fail in a row, older generated ids get no result.
   */
  readonly replace?: boolean | undefined;
}

/** The options of `addMany`, which apply to each job. */
export interface AddManyOptions<T> extends Omit<AddOptions, 'id'> {
  /** Returns the id of each job; see {@link AddOptions.id}. */
  readonly id?: ((value: T) => string) | undefined;
}

export interface NewJob {
  /** The value as JSON. */
  readonly json: Uint8Array;
  readonly id: string | undefined;
}

/** What the jobs of one call have in common. */
export interface JobSettings {
  readonly delayMs: number | undefined;
  readonly priority: number;
  readonly group: string | undefined;
  /** The value of the `options` key, if one is needed. */
  readonly own: string | undefined;
  readonly onDuplicate: AddOptions['onDuplicate'];
  readonly replaces: boolean;
}

export const jobOptionNames = ['priority', 'attempts', 'backoff', 'signal', 'timeoutMs'] as const;
export const addNames: ReadonlySet<string> = new Set([...jobOptionNames, 'delay', 'id', 'group', 'onDuplicate']);
export const addOneNames: ReadonlySet<string> = new Set([...addNames, 'replace']);
const ID_BYTES_MAX = 512;
const GROUP_BYTES_MAX = 256;
/**
 * The transaction that adds a job to a group has the job's value twice. A transaction that moves the job can also have
 * a dead letter.
 */
const GROUP_JOB_BYTES_MAX = 256 * 1024;

export function settingsOf(options: Omit<AddOneOptions, 'id'> & { readonly id?: unknown }): JobSettings {
  const { delay, onDuplicate, replace = false } = options;
  if (replace && options.id === undefined)
    throw invalidArgument('replace', 'replace needs the id of the job to replace; give an id, too');
  const { priority, attempts, backoff } = checkJobOptions(options);
  if (onDuplicate !== undefined && typeof onDuplicate !== 'function') {
    throw invalidArgument('onDuplicate', `onDuplicate is of type ${typeof onDuplicate}; allowed: a function`);
  }
  const own = attempts === undefined && backoff === undefined ? undefined : JSON.stringify({ attempts, backoff });
  const delayMs = delay === undefined ? undefined : durationMs('delay', delay, 0) || undefined;
  const group = checkGroup(options.group);
  const other = group && ((delayMs && 'delay') || (priority && 'priority') || (replace && 'replace'));
  if (other) throw invalidArgument(other, `${other} would change the order of a group; leave out ${other} or group`);
  return { delayMs, priority, group, own, onDuplicate, replaces: replace };
}

/** Throws REQUEST_TOO_LARGE. */
export function checkGroupJob({ json }: NewJob): void {
  if (json.length > GROUP_JOB_BYTES_MAX) throw tooLarge(json, `${GROUP_JOB_BYTES_MAX} bytes in a group`);
}

export function tooLarge(json: Uint8Array, limit: string): ClientError {
  const message = `the job has ${json.length} bytes as JSON; allowed: up to ${limit}. Store the data elsewhere, and add a job that refers to it`;
  return new ClientError('REQUEST_TOO_LARGE', message, { field: 'value' });
}

export function checkJobOptions({
  priority = 0,
  attempts,
  backoff,
}: JobOptions): OwnOptions & { readonly priority: number } {
  if (!Number.isInteger(priority) || priority < 0 || priority > PRIORITY_MAX) {
    throw invalidArgument(
      'priority',
      `priority is ${shownOption(priority)}; allowed: an integer from 0 (last) to ${PRIORITY_MAX} (first)`,
    );
  }
  // The classes of Temporal have a tag. Another object is likely a backoff of BullMQ, such as
  // `{ type: 'exponential' }`.
  if (typeof backoff === 'function' || (typeof backoff === 'object' && !backoff?.[Symbol.toStringTag])) {
    const message =
      "the backoff of a job must be a time, such as '30s'; for one that grows, give the workers a function in kv.queue(name, { backoff })";
    throw invalidArgument('backoff', message);
  }
  return {
    priority,
    attempts: attempts === undefined ? undefined : checkCount('attempts', attempts),
    backoff: backoff === undefined ? undefined : durationMs('backoff', backoff, 0),
  };
}

export function checkGroup(group: string | undefined): string | undefined {
  return group === undefined ? undefined : checkId(group, 'group', GROUP_BYTES_MAX);
}

export function checkId(id: string, field = 'id', bytesMax = ID_BYTES_MAX): string {
  const bytes = typeof id === 'string' ? toBytes(field, id).length : undefined;
  if (bytes !== undefined && bytes >= 1 && bytes <= bytesMax) return id;
  const given = bytes === undefined ? `is of type ${typeof id}` : `has ${bytes} bytes`;
  throw invalidArgument(field, `the ${field} ${given}; allowed: a string of 1 to ${bytesMax} bytes`);
}
