/** What `kvorum queue` prints for people. Names, ids, values and errors come from programs, so all are escaped. */
import { workerText } from '@kvorum/client/internal/recipes/queue/formats/claim-token.js';
import type { JobInfo, QueueCounts, RepeatingJob } from '@kvorum/client';
import { showQuantity } from '@kvorum/client/internal/base/quantity.js';
import { jsonOrText } from '@kvorum/client/internal/recipes/queue/formats/stored-values.js';
import type { Ending } from '@kvorum/client/internal/recipes/queue/reading/ending.js';
import { jobStates, storedTexts } from '@kvorum/client/internal/recipes/queue/reading/job-lists.js';
import { showJson, showOnOneLine, showOnTerminal } from '../bytes-text.js';
import { formatTable, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';

export interface QueueSummary extends QueueCounts {
  readonly name: string;
  readonly oldestWaitingMs: number;
  /** The search has met its bound, so an older job may be waiting. */
  readonly oldestWaitingIsPartial?: boolean;
  readonly paused: boolean;
}

type JsonFlag = { readonly json?: boolean | undefined };

const CELL_CHARS = 60;
const PARTIAL_NOTE = '(>=: the queue has too many groups to read them all; kvorum queue list --max-age reads all)';

const FIXED_COLUMNS = ['JOB', 'STATE', 'PRIORITY', 'TIME', 'VALUE'];

/** The columns of a table of jobs. One that is not fixed is left out if no job has a value for it. */
const jobColumns: Readonly<Record<string, (job: JobInfo) => string | undefined>> = {
  JOB: ({ id }) => showText(id),
  'FORMER ID': ({ formerId }) => formerId && showText(formerId),
  STATE: ({ state, cancelled }) => (cancelled ? 'cancelled, still running' : state),
  RUNNING: showRunning,
  WORKER: showWorker,
  GROUP: ({ group }) => group && cut(showText(group)),
  PRIORITY: ({ priority }) => String(priority),
  TIME: (job) => showTime(job.state === 'dead' ? job.failedAtMs : (job.startedAtMs ?? job.dueAtMs)),
  VALUE: (job) => cut(showValue(job) ?? '-'),
  PROGRESS: ({ progress }) => (progress === undefined ? undefined : cut(showJson(progress))),
  ERROR: ({ error }) => (error ? cut(showText(error.split('\n', 1).join(''))) : undefined),
};

/** @param result an object, or its JSON */
export function print({ stdout }: Terminal, flags: JsonFlag, result: object | string, lines: readonly string[]): void {
  printLines(stdout, flags.json === true ? [typeof result === 'string' ? result : showJson(result)] : lines);
}

export function queueTable(queues: readonly QueueSummary[]): readonly string[] {
  const rows = queues.map((queue) => [
    showText(queue.name),
    ...jobStates.map((state) => String(queue[state])),
    queue.waiting === 0 ? '-' : `${queue.oldestWaitingIsPartial ? '>=' : ''}${showAge(queue.oldestWaitingMs)}`,
    queue.paused ? 'yes' : 'no',
  ]);
  const table = formatTable(['QUEUE', 'WAITING', 'DELAYED', 'ACTIVE', 'DEAD', 'OLDEST', 'PAUSED'], rows);
  return queues.some((queue) => queue.waiting > 0 && queue.oldestWaitingIsPartial) ? [...table, PARTIAL_NOTE] : table;
}

/** The time is when a job is due, when an active one started, or when a dead letter failed. */
export function jobTable(jobs: readonly JobInfo[]): readonly string[] {
  const columns = Object.entries(jobColumns).filter(
    ([name, show]) => FIXED_COLUMNS.includes(name) || jobs.some((job) => show(job) !== undefined),
  );
  const header = columns.map(([name]) => name);
  const rows = jobs.map((job) => columns.map(([name, show]) => show(job) ?? (name === 'ERROR' ? '' : '-')));
  return formatTable(header, rows);
}

export function repeatingTable(repeating: readonly RepeatingJob[]): readonly string[] {
  const rows = repeating.map(({ name, every, cron, timeZone, overlap, nextAtMs, value }) => [
    showText(name),
    showText(every === undefined ? `${cron} (${timeZone})` : `every ${showQuantity(every, 'ms')}`),
    overlap === 'skip' ? 'skip' : 'allow',
    showTime(nextAtMs) ?? '-',
    cut(showJson(value)),
  ]);
  return formatTable(['REPEATING', 'SCHEDULE', 'OVERLAP', 'NEXT', 'VALUE'], rows);
}

export function jobLines(job: JobInfo): readonly string[] {
  return fieldLines(job.id, {
    'former id': job.formerId && showText(job.formerId),
    state: job.state,
    worker: showWorker(job),
    started: showTime(job.startedAtMs),
    'running for': showRunning(job),
    group: job.group && showText(job.group),
    priority: job.priority,
    due: showTime(job.dueAtMs),
    failed: showTime(job.failedAtMs),
    'attempts made': job.attemptsMade,
    'attempts allowed': job.attempts,
    backoff: job.backoff && showQuantity(job.backoff, 'ms'),
    value: showValue(job),
    progress: job.progress === undefined ? undefined : showJson(job.progress),
    error: job.error && showOnTerminal(Buffer.from(job.error)),
    stack: job.stack && showOnTerminal(Buffer.from(job.stack)),
  });
}

export function printEnding(terminal: Terminal, flags: JsonFlag, id: string, { state, result, error }: Ending): void {
  // The state of a cancelled job says all that its error does.
  const why = state === 'done' ? error : undefined;
  const lines = fieldLines(id, { state, result: showResult(result), error: why && showText(why) });
  print(terminal, flags, withResult({ id, state, error: why }, showResult(result)), lines);
}

/** A stored result as JSON, or undefined if the job has returned nothing. */
export function showResult(text: string | undefined): string | undefined {
  return text ? showStored(text, jsonOrText(text)) : undefined;
}

/** The JSON of these fields and a result, whose numbers keep their digits. */
export function withResult(fields: object, json: string | undefined): string {
  return json === undefined ? showJson(fields) : `${showJson(fields).slice(0, -1)},"result":${json}}`;
}

/** The fields are escaped already. */
function fieldLines(id: string, fields: Readonly<Record<string, string | number | undefined>>): readonly string[] {
  const rows = Object.entries(fields).flatMap(([name, shown]) => (shown === undefined ? [] : [[name, String(shown)]]));
  return formatTable(['id', showText(id)], rows);
}

/** A job for `--json`. */
export function jobJson(job: JobInfo): string {
  return showJson({ ...job, value: null }).replace('"value":null', () => `"value":${showValue(job) ?? 'null'}`);
}

/** A cancelled job may have no value any more. */
function showValue(job: JobInfo): string | undefined {
  return job.value === undefined ? undefined : showStored(storedTexts.get(job), job.value);
}

function showWorker({ worker }: JobInfo): string | undefined {
  return worker && showText(workerText(worker));
}

/** The start is by the worker's clock, which can be ahead of this one. */
function showRunning({ startedAtMs }: JobInfo): string | undefined {
  return startedAtMs === undefined ? undefined : showAge(Math.max(0, Date.now() - startedAtMs));
}

/** Like `showJson`, but numbers stay as they are stored. Text that is not JSON is its own value. */
function showStored(text: string | undefined, value: unknown): string {
  return text === undefined || text === value ? showJson(value) : compactJson(text, showJson);
}

/** Puts valid JSON on one line. Unlike parsing, this does not round a 64-bit id. */
export function compactJson(json: string, quote: (text: string) => string = JSON.stringify): string {
  return json.replace(/("[^"\\]*(?:\\.[^"\\]*)*")|\s+/g, (_, string?: string) =>
    string === undefined ? '' : quote(JSON.parse(string)),
  );
}

export function showText(text: string): string {
  return showOnOneLine(Buffer.from(text));
}

function showTime(atMs: number | undefined): string | undefined {
  return atMs === undefined ? undefined : new Date(atMs).toISOString().replace(/\.\d+/, '');
}

/** In the largest unit that fits twice. */
function showAge(ms: number): string {
  const unitMs = [86_400_000, 3_600_000, 60_000, 1_000].find((each) => ms >= 2 * each) ?? 1;
  return showQuantity(ms - (ms % unitMs), 'ms');
}

function cut(text: string): string {
  return text.length > CELL_CHARS ? `${text.slice(0, CELL_CHARS - 3)}...` : text;
}
