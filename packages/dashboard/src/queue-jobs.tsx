/** The jobs of a queue in one state, page by page, and one job by its id. */
import { showQuantity } from '@kvorum/client/internal/base/quantity.js';
import type { JobState } from '@kvorum/client/internal/recipes/queue/job-lists.js';
import { deleteWrites, retryWrites } from '@kvorum/client/internal/recipes/queue/stored-values.js';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { dateAndTime } from './format.js';
import { Coloured } from './json.js';
import { keyPath, showKey } from './key.js';
import { Pager } from './pager.js';
import { hashOf, keysOf } from './place.js';
import type { LargeRows, Queue } from './queue-calls.js';
import { TEXT_CHARS, usePolled } from './section.js';
import {
  cancelJob,
  changeLetter,
  type FoundJob,
  type Job,
  type Page,
  readJob,
  readJobs,
  readRepeating,
  runNow,
} from './stored-queues.js';

/** Runs an action of the user. `run` may resolve with a sentence about its result. */
export type Act = (title: string, run: () => Promise<string | undefined>) => void;

/** The rest of a longer error is shown on demand. */
const ERROR_CHARS = 500;

interface JobsProps {
  readonly queue: Queue;
  /** Reads again at once when this changes. */
  readonly version: number;
  /** Undefined if the user may not change the queue. */
  readonly act: Act | undefined;
}

export function Jobs({ queue, state, version, act }: JobsProps & { readonly state: JobState }): JSX.Element {
  return (
    <Paged read={(after, known) => readJobs(queue, state, after, known)} version={version}>
      {(job, rows) => <JobItem key={job.value.keys.name} queue={queue} job={job} rows={rows} act={act} />}
    </Paged>
  );
}

/** Follows one job through its states, up to its result. */
export function JobById({ queue, id, version, act }: JobsProps & { readonly id: string }): JSX.Element {
  const [found, problem] = usePolled<FoundJob>((known) => readJob(queue, id, known?.rows), version);
  const shown = showKey({ key: id });
  return (
    <>
      {problem && <p class="danger">{problem}</p>}
      {found === undefined && !problem && <p class="quiet">Loading …</p>}
      <ol class="jobs" aria-label="Jobs">
        {found?.job && <JobItem queue={queue} job={found.job} rows={found.rows} act={act} showsState />}
        {found?.result !== undefined && (
          <li>
            <div>
              <span>{shown}</span>
              <b>done</b>
            </div>
            <p>Result: {found.result === '' ? 'none' : <Value json={found.result} />}</p>
            {found.result.length > TEXT_CHARS && <Folded title="Whole result" text={found.result} />}
          </li>
        )}
      </ol>
      {found && (found.job ?? found.result) === undefined && (
        <p class="jobs quiet">
          No job has the id {shown}. One that is done is found only if its worker has the option <code>keep</code>.
        </p>
      )}
    </>
  );
}

export function Repeating({ queue }: { readonly queue: Queue }): JSX.Element {
  return (
    <Paged read={(after, known) => readRepeating(queue, after, known)} version={0}>
      {({ name, every, cron, timeZone, nextAtMs, value }) => (
        <li key={name}>
          <div>
            <b>{showKey({ key: name })}</b>
            <span class="quiet">
              {every === undefined ? `${cron} (${timeZone})` : `every ${showQuantity(every, 'ms')}`}
            </span>
            <span class="quiet">next {dateAndTime(nextAtMs)}</span>
          </div>
          <Value json={JSON.stringify(value)} />
        </li>
      )}
    </Paged>
  );
}

interface PagedProps<T> {
  readonly read: (after: string, known: LargeRows | undefined) => Promise<Page<T>>;
  readonly version: number;
  readonly children: (item: T, rows: LargeRows) => JSX.Element;
}

function Paged<T>({ read, version, children }: PagedProps<T>): JSX.Element {
  const [starts, setStarts] = useState<readonly string[]>([]);
  const after = starts.at(-1) ?? '';
  const [page, problem] = usePolled<Page<T> & { readonly after: string }>(
    async (known) => ({ ...(await read(after, known?.rows)), after }),
    `${version} ${after}`,
  );
  const shown = page?.after === after ? page : undefined;
  return (
    <>
      <Pager starts={starts} next={shown?.cursor} onChange={setStarts} />
      {problem && <p class="danger">{problem}</p>}
      {shown === undefined && !problem && <p class="quiet">Loading …</p>}
      {shown?.items.length === 0 && <p class="quiet">{starts.length === 0 ? 'None.' : 'None on this page.'}</p>}
      <ol class="jobs" aria-label="Jobs">
        {shown?.items.map((item) => children(item, shown.rows))}
      </ol>
    </>
  );
}

interface JobItemProps {
  readonly queue: Queue;
  readonly job: Job;
  readonly rows: LargeRows;
  readonly act: Act | undefined;
  readonly showsState?: boolean;
}

function JobItem({ queue, job, rows, act, showsState }: JobItemProps): JSX.Element {
  const { id, value, group, priority, dueAtMs, failedAtMs, attemptsMade, progress, error, stack } = job;
  const { keys, json } = value;
  // The link leads to the key with the whole value.
  const selected = keyPath({ key: [keys.job, keys.parked].find((key) => key && rows.has(key)) ?? keys.dead });
  const facts = [
    group && `group ${showKey({ key: group })}`,
    job.state !== 'dead' && dueAtMs && `due ${dateAndTime(dueAtMs)}`,
    failedAtMs && `failed ${dateAndTime(failedAtMs)}`,
    priority > 0 && `priority ${priority}`,
    attemptsMade && (job.state === 'active' ? `attempt ${attemptsMade}` : `attempts made: ${attemptsMade}`),
  ];
  return (
    <li>
      <div>
        <a href={hashOf({ ...keysOf(queue.keyspace), prefix: queue.prefix, selected })}>{showKey({ key: id })}</a>
        {showsState && <b>{job.state === 'dead' ? 'dead letter' : job.state}</b>}
        {facts.filter(Boolean).map((fact) => (
          <span key={fact} class="quiet">
            {fact}
          </span>
        ))}
        {act && job.state !== 'active' && <Buttons queue={queue} job={job} rows={rows} act={act} />}
      </div>
      <Value json={json} />
      {progress !== undefined && (
        <p>
          Progress: <Value json={JSON.stringify(progress)} />
        </p>
      )}
      {error !== undefined && (
        <p class="danger">
          {job.state !== 'dead' && 'Last error: '}
          {shortened(error, ERROR_CHARS)}
        </p>
      )}
      {error !== undefined && error.length > ERROR_CHARS && <Folded title="Whole error" text={error} />}
      {stack !== undefined && <Folded title="Stack" text={stack} />}
    </li>
  );
}

function Buttons({ queue, job: { id, state, value }, rows, act }: JobItemProps & { readonly act: Act }): JSX.Element {
  const shown = showKey({ key: id });
  const change = (done: string, writesOf: typeof retryWrites) => async (): Promise<string> =>
    (await changeLetter(queue, value.keys, rows, writesOf))
      ? `${done} ${shown}.`
      : `Nothing was done, because the dead letter ${shown} has changed or is gone.`;
  const cancel = (): Promise<string> => cancelJob(queue, id).then(() => `Deleted ${shown}.`);
  const button = (title: string, run: () => Promise<string>, question?: string): JSX.Element => (
    <button
      type="button"
      class={question && 'destructive'}
      onClick={() => (!question || confirm(question)) && act(title, run)}
    >
      {title}
    </button>
  );
  return (
    <span class="buttons">
      {state === 'delayed' && button('Run now', () => runNow(queue, id).then(() => `The job ${shown} is due now.`))}
      {state === 'dead' && button('Retry', change('Retried', retryWrites))}
      {state === 'dead'
        ? button('Delete', change('Deleted', deleteWrites), `Delete the dead letter ${shown}?`)
        : button('Delete', cancel, `Delete the job ${shown}, so that it does not run?`)}
    </span>
  );
}

function Value({ json }: { readonly json: string }): JSX.Element {
  return (
    <code>
      <Coloured text={shortened(json, TEXT_CHARS)} />
    </code>
  );
}

/** An error can have a megabyte, so the browser gets it only when it is opened. */
function Folded({ title, text }: { readonly title: string; readonly text: string }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>{title}</summary>
      {isOpen && <pre tabIndex={0}>{text}</pre>}
    </details>
  );
}

function shortened(text: string, chars: number): string {
  return text.length > chars ? `${text.slice(0, chars).replace(/\p{Surrogate}$/u, '')}…` : text;
}
