/** What `kvorum queue` prints for people. Names, ids, values and errors come from programs, so all are escaped. */
import type { JobInfo, QueueCounts, RepeatingJob } from '@kvorum/client';
import { showQuantity } from '@kvorum/client/internal/base/quantity.js';
import { storedTexts } from '@kvorum/client/internal/recipes/queue/reading/job-lists.js';
import { showJson, showOnOneLine, showOnTerminal } from '../bytes-text.js';
import { formatTable } from '../output.js';

export interface QueueSummary extends QueueCounts {
  readonly name: string;
  readonly oldestWaitingMs: number;
  readonly paused: boolean;
}

const CELL_CHARS = 60;

export function queueTable(queues: readonly QueueSummary[]): readonly string[] {
  const rows = queues.map(({ name, waiting, delayed, active, dead, oldestWaitingMs, paused }) => [
    showText(name),
    ...[waiting, delayed, active, dead].map(String),
    waiting === 0 ? '-' : showAge(oldestWaitingMs),
    paused ? 'yes' : 'no',
  ]);
  return formatTable(['QUEUE', 'WAITING', 'DELAYED', 'ACTIVE', 'DEAD', 'OLDEST', 'PAUSED'], rows);
}

/** The time is when a job is due, or when a dead letter failed. */
export function jobTable(jobs: readonly JobInfo[]): readonly string[] {
  const hasProgress = jobs.some(({ progress }) => progress !== undefined);
  const hasGroups = jobs.some(({ group }) => group !== undefined);
  const rows = jobs.map((job) => [
    showText(job.id),
    job.state,
    ...(hasGroups ? [cut(showText(job.group ?? '-'))] : []),
    String(job.priority),
    showTime(job.state === 'dead' ? job.failedAtMs : job.dueAtMs) ?? '-',
    cut(showValue(job)),
    ...(hasProgress ? [cut(showProgress(job) ?? '-')] : []),
    cut(showText((job.error ?? '').split('\n', 1).join(''))),
  ]);
  return formatTable(
    [
      'JOB',
      'STATE',
      ...(hasGroups ? ['GROUP'] : []),
      'PRIORITY',
      'TIME',
      'VALUE',
      ...(hasProgress ? ['PROGRESS'] : []),
      jobs.some(({ error }) => error) ? 'ERROR' : '',
    ],
    rows,
  );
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
  const fields = {
    state: job.state,
    group: job.group && showText(job.group),
    priority: job.priority,
    due: showTime(job.dueAtMs),
    failed: showTime(job.failedAtMs),
    'attempts made': job.attemptsMade,
    'attempts allowed': job.attempts,
    backoff: job.backoff && showQuantity(job.backoff, 'ms'),
    value: showValue(job),
    progress: showProgress(job),
    error: job.error && showOnTerminal(Buffer.from(job.error)),
    stack: job.stack && showOnTerminal(Buffer.from(job.stack)),
  };
  const rows = Object.entries(fields).flatMap(([name, shown]) => (shown === undefined ? [] : [[name, String(shown)]]));
  return formatTable(['id', showText(job.id)], rows);
}

/** A job for `--json`. */
export function jobJson(job: JobInfo): string {
  return showJson({ ...job, value: null }).replace('"value":null', () => `"value":${showValue(job)}`);
}

function showValue(job: JobInfo): string {
  return showStored(storedTexts.get(job), job.value);
}

function showProgress({ progress }: JobInfo): string | undefined {
  return progress === undefined ? undefined : showJson(progress);
}

/** Like `showJson`, but numbers stay as they are stored. Text that is not JSON is its own value. */
export function showStored(text: string | undefined, value: unknown): string {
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
