/** What `kvorum queue` prints for people. Names, ids, values and errors come from programs, so all are escaped. */
import type { JobInfo, QueueCounts, RepeatingJob } from '@kvorum/client';
import { showQuantity } from '@kvorum/client/internal/base/quantity.js';
import { storedTexts } from '@kvorum/client/internal/recipes/queue/job-lists.js';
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
  const rows = jobs.map((job) => [
    showText(job.id),
    job.state,
    String(job.priority),
    showTime(job.state === 'dead' ? job.failedAtMs : job.dueAtMs) ?? '-',
    cut(showValue(job)),
    cut(showText((job.error ?? '').split('\n', 1).join(''))),
  ]);
  return formatTable(
    ['JOB', 'STATE', 'PRIORITY', 'TIME', 'VALUE', jobs.some(({ error }) => error) ? 'ERROR' : ''],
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
    priority: job.priority,
    due: showTime(job.dueAtMs),
    failed: showTime(job.failedAtMs),
    'attempts made': job.attemptsMade,
    'attempts allowed': job.attempts,
    backoff: job.backoff && showQuantity(job.backoff, 'ms'),
    value: showValue(job),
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

/** Like `showJson`, but numbers stay as they are stored, so that a 64-bit id is not rounded. */
function showValue(job: JobInfo): string {
  const text = storedTexts.get(job);
  // The value of a job that is not JSON is its text.
  if (text === undefined || text === job.value) return showJson(job.value);
  return text.replace(/("[^"\\]*(?:\\.[^"\\]*)*")|\s+/g, (_, string?: string) =>
    string === undefined ? '' : showJson(JSON.parse(string)),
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
