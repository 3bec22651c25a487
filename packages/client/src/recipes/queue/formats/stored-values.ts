/**
 * The stored JSON formats of dead letters (`dead/NAME`) and repeating jobs (`repeat/NAME`), and the writes that retry
 * or delete a dead letter. The dashboard uses this file, too. The job in a letter stays text here, so that a
 * retry writes the same bytes.
 */
import { exactJson, parseExactJson } from '../../../base/json-integers.js';
import { type JobKeys, keysToDelete, type OwnOptions } from './job-keys.js';
import type { Schedule } from '../repeating/schedule.js';

export interface Letter {
  /** The job. Undefined if it is too large for the letter, and has stayed in its own key. */
  readonly json: string | undefined;
  readonly error: string;
  /** Missing in letters that early versions stored. */
  readonly failedAtMs: number | undefined;
  readonly stack: string | undefined;
  /** The id that a new job has taken over. */
  readonly formerId: string | undefined;
}

/** The writes of a transaction. A write without a value deletes its key. */
export type Writes = readonly { readonly key: string; readonly value?: string }[];

export type StoredRepeat = Schedule<number> &
  OwnOptions & {
    readonly priority: number;
    readonly overlap?: 'skip';
    readonly nextAtMs: number;
    readonly value: unknown;
  };

const BEFORE_JOB = '{"value":';
/** The latest time that a `Date` can hold. */
const DATE_MS_MAX = 8.64e15;

/** Parses a dead letter, or the mark of a job in a backoff. Undefined for a value that has no error. */
export function letterOf(text: string): Letter | undefined {
  const { error, time, stack, formerId } = fieldsOf(text, false);
  if (typeof error !== 'string') return undefined;
  const end = text.lastIndexOf(`,"error":${JSON.stringify(error)}`);
  // Editing by hand may have changed the spaces.
  const json =
    text.startsWith(BEFORE_JOB) && end > 0
      ? text.slice(BEFORE_JOB.length, end)
      : exactJson(fieldsOf(text, true)['value']);
  return {
    json,
    error,
    failedAtMs: isTime(time) ? time : undefined,
    stack: typeof stack === 'string' ? stack : undefined,
    formerId: typeof formerId === 'string' ? formerId : undefined,
  };
}

/** The writes that return a dead letter to its place in the queue. The letter must have no group. */
export function retryWrites({ dead, job, mark, oversized }: JobKeys, { json }: Letter): Writes {
  return json === undefined
    ? [dead, mark, oversized].map((key) => ({ key }))
    : [{ key: dead }, { key: job, value: json }];
}

/** Deletes a dead letter, and frees its id. */
export function deleteWrites(keys: JobKeys, { json }: Letter): Writes {
  return keysToDelete(keys, [json === undefined ? 'oversized' : 'dead', 'id']).map((key) => ({ key }));
}

/**
 * Parses a repeating job. Undefined for a value that no queue has written. Workers check the options when they use
 * them.
 */
export function repeatOf(text: string, isExact = true): StoredRepeat | undefined {
  const fields = fieldsOf(text, isExact);
  const { every, cron, timeZone, nextAtMs, value } = fields;
  const hasSchedule = typeof every === 'number' || (typeof cron === 'string' && typeof timeZone === 'string');
  return hasSchedule && isTime(nextAtMs) && value !== undefined ? (fields as unknown as StoredRepeat) : undefined;
}

/** A job that another program has written may not be JSON. @param isExact whether large integers become bigints */
export function jsonOrText(text: string, isExact = false): unknown {
  try {
    return isExact ? parseExactJson(text) : JSON.parse(text);
  } catch {
    return text;
  }
}

function fieldsOf(text: string, isExact: boolean): Readonly<Record<string, unknown>> {
  const parsed = jsonOrText(text, isExact);
  return typeof parsed === 'object' ? { ...parsed } : {};
}

function isTime(ms: unknown): ms is number {
  return typeof ms === 'number' && ms >= 0 && ms <= DATE_MS_MAX;
}
