/** The jobs of a queue in one state, page by page, and one job by its id. */
import { exactJson } from '@kvorum/client/internal/base/json-integers.js';
import { showQuantity } from '@kvorum/client/internal/base/quantity.js';
import type { JobState } from '@kvorum/client/internal/recipes/queue/reading/job-lists.js';
import { deleteWrites, retryWrites } from '@kvorum/client/internal/recipes/queue/formats/stored-values.js';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ActionButton } from './action.js';
import { dateAndTime } from './format.js';
import { Coloured } from './json.js';
import { keyPath, showKey } from './key.js';
import { Pager } from './pager.js';
import { hashOf, keysOf } from './place.js';
import type { LargeRows, Queue } from './queue-calls.js';
import { showFullName } from './recipes.js';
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

/** The rest of a longer error is shown on demand. */
const ERROR_CHARS = 500;
/** A click this soon after a row has moved was meant for the row that was there before. */
const MOVED_MS = 500;

interface JobsProps {
  readonly queue: Queue;
  readonly mayChange: boolean;
}

export function Jobs({ queue, state, mayChange }: JobsProps & { readonly state: JobState }): JSX.Element {
  return (
    <Paged read={(after, known) => readJobs(queue, state, after, known)}>
      {(job, rows, at) => (
        <JobItem key={job.value.keys.name} queue={queue} job={job} at={at} rows={rows} mayChange={mayChange} />
      )}
    </Paged>
  );
}

/** Follows one job through its states, up to its result. */
export function JobById({ queue, id, mayChange }: JobsProps & { readonly id: string }): JSX.Element {
  const [found, problem] = usePolled<FoundJob>((known) => readJob(queue, id, known?.rows));
  const shown = showKey({ key: found?.id ?? id });
  return (
    <>
      {problem && <p class="danger">{problem}</p>}
      {found === undefined && !problem && <p class="quiet">Loading …</p>}
      <ol class="jobs" aria-label="Jobs">
        {found?.job && <JobItem queue={queue} job={found.job} rows={found.rows} mayChange={mayChange} showsState />}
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
    <Paged read={(after, known) => readRepeating(queue, after, known)}>
      {({ name, every, cron, timeZone, nextAtMs, value }) => (
        <li key={name}>
          <div>
            <b>{showKey({ key: name })}</b>
            <span class="quiet">
              {every === undefined ? `${cron} (${timeZone})` : `every ${showQuantity(every, 'ms')}`}
            </span>
            <span class="quiet">next {dateAndTime(nextAtMs)}</span>
          </div>
          <Value json={exactJson(value)} />
        </li>
      )}
    </Paged>
  );
}

interface PagedProps<T> {
  readonly read: (after: string, known: LargeRows | undefined) => Promise<Page<T>>;
  readonly children: (item: T, rows: LargeRows, at: number) => JSX.Element;
}

function Paged<T>({ read, children }: PagedProps<T>): JSX.Element {
  const [starts, setStarts] = useState<readonly string[]>([]);
  const after = starts.at(-1) ?? '';
  const [page, problem] = usePolled<Page<T> & { readonly after: string }>(
    async (known) => ({ ...(await read(after, known?.rows)), after }),
    after,
  );
  const shown = page?.after === after ? page : undefined;
  return (
    <>
      <Pager starts={starts} next={shown?.cursor} isEmpty={shown?.items.length === 0} onChange={setStarts} />
      {problem && <p class="danger">{problem}</p>}
      {shown === undefined && !problem && <p class="quiet">Loading …</p>}
      {shown?.items.length === 0 && <p class="quiet">{starts.length === 0 ? 'None.' : 'None on this page.'}</p>}
      <ol class="jobs" aria-label="Jobs">
        {shown?.items.map((item, at) => children(item, shown.rows, at))}
      </ol>
    </>
  );
}

interface JobItemProps {
  readonly queue: Queue;
  readonly job: Job;
  /** Its place in the list. */
  readonly at?: number;
  readonly rows: LargeRows;
  readonly mayChange: boolean;
  readonly showsState?: boolean;
}

function JobItem(props: JobItemProps): JSX.Element {
  const { queue, job, rows, mayChange, showsState } = props;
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
        {mayChange && job.state !== 'active' && <Buttons {...props} />}
      </div>
      <Value json={json} />
      {typeof progress === 'string' && (
        <p>
          Progress: <Value json={progress} />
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

function Buttons({ queue, job: { id, state, value }, rows, at }: JobItemProps): JSX.Element {
  const element = useRef<HTMLSpanElement>(null);
  // Only these buttons wait: the rows of a busy queue move all the time, and Pause must work then.
  useLayoutEffect(() => void element.current?.animate({ pointerEvents: ['none', 'none'] }, MOVED_MS), [at]);
  const shown = `${showKey({ key: id })} of ${showFullName(queue, queue.name)}`;
  const change = (done: string, writesOf: typeof retryWrites) => async (): Promise<string> => {
    if (await changeLetter(queue, value.keys, rows, writesOf)) return `${done} ${shown}.`;
    throw new Error('the dead letter has changed or is gone, so nothing was done');
  };
  const cancel = (): Promise<string> => cancelJob(queue, value.keys).then(() => `Deleted ${shown}.`);
  const button = (label: string, run: () => Promise<string>, question?: string): JSX.Element => (
    <ActionButton title={`${label}: ${shown}`} question={question} run={run} class={question && 'destructive'}>
      {label}
    </ActionButton>
  );
  return (
    <span ref={element} class="buttons">
      {state === 'delayed' &&
        button('Run now', () => runNow(queue, value.keys).then(() => `The job ${shown} is due now.`))}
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
