/**
 * Stores and lists repeating jobs, which are cron jobs, or job schedulers in BullMQ. Each is one key with the schedule,
 * the value and the time of the next run, its *tick*. When that time comes, `ticker.ts` adds an ordinary job.
 */
import { queueKey, unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import { toBytes } from '../../../base/bytes.js';
import { checkOptions } from '../../../base/call-options-check.js';
import { ClientError, invalidArgument } from '../../../base/errors.js';
import { exactJson, parseExactJson } from '../../../base/json-integers.js';
import type { CallOptions } from '../../../kv/call-options.js';
import { wallMs } from '../../recipe.js';
import { nameIn, repeatKey } from '../formats/job-keys.js';
import { checkId, checkJobOptions, jobOptionNames, type JobOptions } from '../adding/new-job.js';
import type { QueueCall } from '../formats/queue-prefix.js';
import { knownNodeTime, readNodeTime } from './node-time.js';
import { checkSchedule, isTooFarAhead, nextTick, type Schedule } from './schedule.js';
import { repeatOf, type StoredRepeat } from '../formats/stored-values.js';

/** The options of `repeat`: a schedule, and the options of each job. */
export type RepeatOptions = Schedule &
  JobOptions &
  CallOptions & {
    /**
     * With `'skip'`, a tick adds nothing while the last tick's job is waiting, delayed or active. Default: `'allow'`.
     */
    readonly overlap?: 'allow' | 'skip' | undefined;
  };

/** A repeating job with the options that `repeat` was given. Times are in milliseconds. */
export type RepeatingJob<T = unknown> = Schedule<number> &
  JobOptions & {
    readonly name: string;
    readonly value: T;
    readonly backoff?: number | undefined;
    /** Missing for the default. */
    readonly overlap?: 'skip';
    /** The next tick, in milliseconds since 1970. The tick is in the past if no worker has run since then. */
    readonly nextAtMs: number;
  };

const repeatNames: ReadonlySet<string> = new Set([...jobOptionNames, 'every', 'cron', 'timeZone', 'overlap']);
/** The name and the time of a tick form the id of its job. */
const NAME_BYTES_MAX = 256;
/** Each tick writes the value again, and every worker receives it. */
const VALUE_BYTES_MAX = 64 * 1024;

export function checkRepeatName(name: string): void {
  checkId(name, 'name', NAME_BYTES_MAX);
}

/** Checks the value and the options. */
export function newRepeat(json: string, options: RepeatOptions, nowMs: number): StoredRepeat {
  checkOptions(options, repeatNames);
  const { length } = toBytes('value', json);
  if (length > VALUE_BYTES_MAX) {
    const message = `the repeating job has ${length} bytes as JSON; allowed: up to ${VALUE_BYTES_MAX} bytes. Store the data elsewhere, and refer to it`;
    throw new ClientError('REQUEST_TOO_LARGE', message, { field: 'value' });
  }
  const schedule = checkSchedule(options);
  const { overlap = 'allow' } = options;
  if (overlap !== 'allow' && overlap !== 'skip') {
    const given = typeof overlap === 'string' ? JSON.stringify(overlap) : `of type ${typeof overlap}`;
    throw invalidArgument('overlap', `overlap is ${given}; allowed: 'allow' or 'skip'`);
  }
  const value = parseExactJson(json);
  const own = { ...checkJobOptions(options), ...(overlap === 'skip' && { overlap }) };
  return { ...schedule, ...own, nextAtMs: nextTick(schedule, nowMs), value };
}

/**
 * Stores a repeating job, and resolves with its next tick. If the schedule is the same, the stored tick stays, so that
 * a restart neither skips nor repeats a tick. Only a tick that is too far ahead is replaced.
 */
export async function storeRepeat(call: QueueCall, name: string, wanted: StoredRepeat): Promise<number> {
  const { deps, prefix, deadline } = call;
  const key = repeatKey(prefix, name);
  for (;;) {
    const row = await deps.kv.get(key, deadline.step());
    const old = row && repeatOf(row.text());
    const isSame = old?.every === wanted.every && old?.cron === wanted.cron && old?.timeZone === wanted.timeZone;
    const oldMs = isSame ? old?.nextAtMs : undefined;
    const keptAt = (nowMs: number) => (oldMs === undefined || isTooFarAhead(wanted, oldMs, nowMs) ? undefined : oldMs);
    // The usual call, at a restart, keeps the tick, and so does not need the node's time.
    let nextAtMs = keptAt(wallMs(deps));
    if (nextAtMs === undefined) {
      const nowMs = knownNodeTime(deps) ?? (await readNodeTime(call));
      nextAtMs = keptAt(nowMs) ?? nextTick(wanted, nowMs);
    }
    const text = exactJson({ ...wanted, nextAtMs });
    if (text === row?.text()) return nextAtMs;
    const txn = deps.kv.txn().if(key, 'modRevision', '=', row?.modRevision ?? 0);
    if (!(await txn.set(key, text).commit(deadline.step())).succeeded) continue;
    if (oldMs !== undefined && oldMs !== nextAtMs) warnOfClock(name, oldMs, nextAtMs);
    return nextAtMs;
  }
}

export function warnOfClock(name: string, fromMs: number, toMs: number): void {
  const [from, to] = [fromMs, toMs].map((ms) => new Date(ms).toISOString());
  const message = `kvorum: the next tick of the repeating job ${JSON.stringify(name)} was at ${from}, too late for its schedule, and is now at ${to}; check the clocks of the nodes, and of programs with kvorum 0.7.0`;
  process.emitWarning(message, { code: 'KVORUM_TICK_PULLED_BACK' });
}

export async function listRepeating<T>({ deps, prefix, deadline }: QueueCall): Promise<RepeatingJob<T>[]> {
  const folder = queueKey(prefix, 'repeat');
  const rows = await deps.kv.list({ prefix: folder, ...deadline.step() }).toArray();
  return rows.flatMap((row) => {
    const [name, repeat] = [nameIn(row.keyText(), folder), repeatOf(row.text(), deps.strictJson)];
    return name === undefined || repeat === undefined
      ? []
      : { name: unescapeName(name), ...repeat, value: repeat.value as T };
  });
}
