/** The jobs of a queue in one state, page by page, and one job by its id. */
import { workerText } from '@kvorum/client/internal/recipes/queue/formats/claim-token.js';
import { exactJson } from '@kvorum/client/internal/base/json-integers.js';
import { showQuantity } from '@kvorum/client/internal/base/quantity.js';
import type { JobKeys } from '@kvorum/client/internal/recipes/queue/formats/job-keys.js';
import type { JobState } from '@kvorum/client/internal/recipes/queue/reading/job-lists.js';
import { deleteWrites, retryWrites } from '@kvorum/client/internal/recipes/queue/formats/stored-values.js';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ActionButton } from './action.js';
import { dateAndTime, duration } from './format.js';
import { Coloured } from './json.js';
import { keyPath, showKey } from './key.js';
import { Pager } from './pager.js';
import { hashOf, hashOfQueue, keysOf } from './place.js';
import type { LargeRows, Queue } from './queue-calls.js';
import { showFullName } from './recipes.js';
import { TEXT_CHARS, usePolled } from './section.js';
import {
  cancelJob,
  changeLetter,
  deleteJob,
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
const CANCEL_EFFECTS =
  'If you press OK, the job is deleted and does not run again. Its handler is told to stop through job.signal, but nothing that it has done is undone.';

interface JobsProps {
  readonly queue: Queue;
  readonly mayChange: boolean;
}

export function Jobs({ queue, state, mayChange }: JobsProps & { readonly state: JobState }): JSX.Element {
  // A cancelled job can have lost its keys, and a later job can have its id.
  const keyOf = (job: Job): string => job.value?.keys.name ?? `${job.id} ${job.startedAtMs}`;
  return (
    <Paged read={(after, known) => readJobs(queue, state, after, known)}>
      {(job, rows) => <JobItem key={keyOf(job)} queue={queue} job={job} rows={rows} mayChange={mayChange} />}
    </Paged>
  );
}

/** Follows one job through its states, up to its result. */
export function JobById({ queue, id, mayChange }: JobsProps & { readonly id: string }): JSX.Element {
  const [found, problem] = usePolled<FoundJob>((known) => readJob(queue, id, known?.rows));
  const { state, result, error } = found?.ending ?? {};
  const shown = showKey({ key: found?.id ?? id });
  return (
    <>
      {problem && <p class="danger">{problem}</p>}
      {found === undefined && !problem && <p class="quiet">Loading …</p>}
      <ol class="jobs" aria-label="Jobs">
        {found?.job && <JobItem queue={queue} job={found.job} rows={found.rows} mayChange={mayChange} showsState />}
        {state && (
          <li>
            <div>
              <span>{shown}</span>
              <b>{state}</b>
            </div>
            {error && <p class="degraded">No result: {error}</p>}
            {result !== undefined && <p>Result: {result === '' ? 'none' : <Value json={result} />}</p>}
            {result !== undefined && result.length > TEXT_CHARS && <Folded title="Whole result" text={result} />}
          </li>
        )}
      </ol>
      {found && (found.job ?? state) === undefined && (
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
  readonly children: (item: T, rows: LargeRows) => JSX.Element;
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
        {shown?.items.map((item) => children(item, shown.rows))}
      </ol>
    </>
  );
}

interface JobItemProps extends JobsProps {
  readonly job: Job;
  readonly rows: LargeRows;
  readonly showsState?: boolean;
}

function JobItem(props: JobItemProps): JSX.Element {
  const { queue, job, rows, mayChange, showsState } = props;
  const { id, value, group, cancelled, progress, error, stack } = job;
  const keys = cancelled ? undefined : value?.keys;
  // The link leads to the key with the whole value.
  const key = keys && ([keys.job, keys.parked].find((each) => each && rows.has(each)) ?? keys.dead);
  const href = key && hashOf({ ...keysOf(queue.keyspace), prefix: queue.prefix, selected: keyPath({ key }) });
  return (
    <li>
      <div>
        {href ? <a href={href}>{showKey({ key: id })}</a> : <span>{showKey({ key: id })}</span>}
        {showsState && <b>{job.state === 'dead' ? 'dead letter' : job.state}</b>}
        {cancelled && <b class="degraded">cancelled, but its handler still runs</b>}
        {group && <a href={hashOfQueue({ ...queue, group }, job.state)}>group {showKey({ key: group })}</a>}
        {factsOf(job).map((fact) => (
          <span key={fact} class="quiet">
            {fact}
          </span>
        ))}
        {mayChange && keys && <Buttons {...props} keys={keys} />}
      </div>
      {value && <Value json={value.json} />}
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

function factsOf(job: Job): string[] {
  const { state, formerId, priority, dueAtMs, failedAtMs, attemptsMade, worker, startedAtMs } = job;
  const facts = [
    formerId && `former id ${showKey({ key: formerId })}`,
    // The worker's clock may be ahead of the browser's.
    startedAtMs && `running for ${duration(Math.max(0, Date.now() - startedAtMs))}`,
    startedAtMs && `started ${dateAndTime(startedAtMs)}`,
    worker && `worker ${showKey({ key: workerText(worker) })}`,
    state !== 'dead' && dueAtMs && `due ${dateAndTime(dueAtMs)}`,
    failedAtMs && `failed ${dateAndTime(failedAtMs)}`,
    priority > 0 && `priority ${priority}`,
    attemptsMade && (state === 'active' ? `attempt ${attemptsMade}` : `attempts made: ${attemptsMade}`),
  ];
  return facts.flatMap((fact) => fact || []);
}

function Buttons({ queue, job: { id, state }, keys, rows }: JobItemProps & { readonly keys: JobKeys }): JSX.Element {
  const element = useRef<HTMLSpanElement>(null);
  const top = useRef<number | undefined>(undefined);
  // Only these buttons wait: the rows of a busy queue move all the time, and Pause must work then.
  useLayoutEffect(() => {
    if (top.current !== element.current?.offsetTop)
      element.current?.animate({ pointerEvents: ['none', 'none'] }, MOVED_MS);
    top.current = element.current?.offsetTop;
  });
  const shown = `${showKey({ key: id })} of ${showFullName(queue, queue.name)}`;
  const change = (done: string, writesOf: typeof retryWrites) => async (): Promise<string> => {
    if (await changeLetter(queue, keys, rows, writesOf)) return `${done} ${shown}.`;
    throw new Error('the dead letter has changed or is gone, so nothing was done');
  };
  const remove = (): Promise<string> => deleteJob(queue, keys).then(() => `Deleted ${shown}.`);
  const cancel = (): Promise<string> => cancelJob(queue, keys).then(() => `Cancelled ${shown}.`);
  const button = (label: string, run: () => Promise<string>, question?: string): JSX.Element => (
    <ActionButton title={`${label}: ${shown}`} question={question} run={run} class={question && 'destructive'}>
      {label}
    </ActionButton>
  );
  return (
    <span ref={element} class="buttons">
      {state === 'delayed' && button('Run now', () => runNow(queue, keys).then(() => `The job ${shown} is due now.`))}
      {state === 'dead' && button('Retry', change('Retried', retryWrites))}
      {state === 'dead' && button('Delete', change('Deleted', deleteWrites), `Delete the dead letter ${shown}?`)}
      {(state === 'waiting' || state === 'delayed') &&
        button('Delete', remove, `Delete the job ${shown}, so that it does not run?`)}
      {state === 'active' && button('Cancel', cancel, `Cancel the running job ${shown}? ${CANCEL_EFFECTS}`)}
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
