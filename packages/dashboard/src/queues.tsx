/** The queues on the Coordination page, with their jobs and dead letters. */
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { deleteWrites, retryWrites } from '@kvorum/client/internal/recipes/queue/stored-values.js';
import { showQuantity } from '@kvorum/client/internal/base/quantity.js';
import { count, dateAndTime, duration } from './format.js';
import { Coloured } from './json.js';
import { keyPath, showKey } from './key.js';
import { mayUse, useMe } from './me.js';
import { hashOf, keysOf } from './place.js';
import { type Folder, readAll, showName } from './recipes.js';
import { messageOf } from './request.js';
import { Section, TEXT_CHARS, usePolled } from './section.js';
import {
  changeLetter,
  type DeadLetter,
  type Job,
  type Jobs,
  JOBS_MAX,
  type Queue,
  readJobs,
  readQueues,
} from './stored-queues.js';
import { Table } from './table.js';

export function Queues({ folder }: { readonly folder: Folder }): JSX.Element {
  const { keyspace } = folder;
  const read = (known: readonly Queue[]) => readAll(folder, (part) => readQueues(folder, part, known));
  const [changes, setChanges] = useState(0);
  return (
    <Section title="Queues" read={read} version={changes}>
      {(queues) => (
        <>
          <Table label="Queues" columns={['Name', 'Waiting', 'Active', 'Delayed', 'Dead letters']}>
            {queues.map(({ name, waiting, active, delayed, isExact, dead, isPaused }) => (
              <tr key={name}>
                <td>
                  {showName(keyspace, name)}
                  {isPaused && <b> (paused)</b>}
                </td>
                <td>{count(waiting)}</td>
                <td>{`${isExact ? '' : 'at least '}${count(active)}`}</td>
                <td>{`${isExact ? '' : 'at most '}${count(delayed)}`}</td>
                <td class={dead > 0 ? 'danger' : ''}>{count(dead)}</td>
              </tr>
            ))}
          </Table>
          {queues.map((queue) => (
            <div key={queue.name}>
              <JobsOnDemand keyspace={keyspace} queue={queue} />
              <Letters keyspace={keyspace} queue={queue} onChanged={() => setChanges((n) => n + 1)} />
            </div>
          ))}
        </>
      )}
    </Section>
  );
}

interface OfQueue {
  readonly keyspace: string;
  readonly queue: Queue;
}

/** Jobs take many requests, so they are read only while they are shown. */
function JobsOnDemand(props: OfQueue): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>Jobs of {showName(props.keyspace, props.queue.name)}</summary>
      {isOpen && <JobTables {...props} />}
    </details>
  );
}

function JobTables(props: OfQueue): JSX.Element {
  const { keyspace, queue } = props;
  const [jobs, problem] = usePolled<Jobs>((known) => readJobs(keyspace, queue.prefix, known));
  if (jobs === undefined) return <p class={problem ? 'danger' : 'quiet'}>{problem ?? 'Loading …'}</p>;
  const columns = ['ID', 'Due', 'Priority', 'Job'];
  const jobRow = ({ keys, dueAtMs, priority, preview }: Job): JSX.Element => (
    <tr key={keys.name}>
      <IdCell {...props} id={keys.id} stored={keys.job} />
      <td>{dateAndTime(dueAtMs)}</td>
      <td>{priority}</td>
      <JsonCell text={preview} />
    </tr>
  );
  const repeating = jobs.repeating.map(({ name, every, cron, timeZone, nextAtMs, value }) => (
    <tr key={name}>
      <td>{showKey({ key: name })}</td>
      <td>{every === undefined ? `${cron} (${timeZone})` : `every ${showQuantity(every, 'ms')}`}</td>
      <td>{dateAndTime(nextAtMs)}</td>
      <JsonCell text={JSON.stringify(value)} />
    </tr>
  ));
  return (
    <>
      {problem && <p class="danger">{problem}</p>}
      <p class="quiet">
        {jobs.waiting.length === 0
          ? 'No job is waiting.'
          : `The oldest job has waited ${duration(jobs.oldestWaitingMs)}.`}
      </p>
      <JobTable {...props} kind="Waiting jobs" columns={columns} rows={jobs.waiting.map(jobRow)} />
      <JobTable {...props} kind="Delayed jobs" columns={columns} rows={jobs.delayed.map(jobRow)} />
      <JobTable {...props} kind="Repeating jobs" columns={['Name', 'Schedule', 'Next', 'Job']} rows={repeating} />
    </>
  );
}

function Letters({ onChanged, ...props }: OfQueue & { readonly onChanged: () => void }): JSX.Element {
  const { keyspace, queue } = props;
  const mayChange = mayUse(useMe(), 'write', keyspace, queue.prefix);
  const [problem, setProblem] = useState<string>();
  const run = (letter: DeadLetter, writesOf: typeof retryWrites): void => {
    setProblem(undefined);
    changeLetter(keyspace, letter, writesOf).then(onChanged, (error: unknown) => setProblem(messageOf(error)));
  };
  const remove = (letter: DeadLetter): void => {
    if (confirm(`Delete the dead letter ${showKey({ key: letter.keys.id })}?`)) run(letter, deleteWrites);
  };
  const rows = queue.letters.map((letter) => (
    <tr key={letter.keys.name}>
      {mayChange && (
        <td>
          <button type="button" onClick={() => run(letter, retryWrites)}>
            Retry
          </button>{' '}
          <button type="button" onClick={() => remove(letter)}>
            Delete
          </button>
        </td>
      )}
      <IdCell {...props} id={letter.keys.id} stored={letter.keys.dead} />
      <td>{dateAndTime(letter.failedAtMs)}</td>
      <JsonCell text={letter.json ?? 'too large to show'} />
      <td>{letter.error}</td>
    </tr>
  ));
  return (
    <JobTable
      {...props}
      kind="Dead letters"
      columns={[...(mayChange ? ['Action'] : []), 'ID', 'Failed', 'Job', 'Error']}
      rows={rows}
    >
      {problem && (
        <p class="danger" role="alert">
          {problem}
        </p>
      )}
    </JobTable>
  );
}

interface JobTableProps extends OfQueue {
  readonly kind: string;
  readonly columns: readonly string[];
  readonly rows: readonly JSX.Element[];
  /** Shown above the rows. */
  readonly children?: ComponentChildren;
}

function JobTable({ keyspace, queue, kind, columns, rows, children }: JobTableProps): JSX.Element | null {
  if (rows.length === 0) return null;
  const title = `${kind} of ${showName(keyspace, queue.name)}`;
  return (
    <>
      <h3>
        {title} {rows.length === JOBS_MAX && <span class="quiet">(the first {JOBS_MAX})</span>}
      </h3>
      {children}
      <Table label={title} columns={columns}>
        {rows}
      </Table>
    </>
  );
}

/** Links to the key with the whole value. */
function IdCell({
  keyspace,
  queue,
  id,
  stored,
}: OfQueue & { readonly id: string; readonly stored: string }): JSX.Element {
  const href = hashOf({ ...keysOf(keyspace), prefix: queue.prefix, selected: keyPath({ key: stored }) });
  return (
    <td>
      <a href={href}>{showKey({ key: id })}</a>
    </td>
  );
}

function JsonCell({ text }: { readonly text: string }): JSX.Element {
  return (
    <td>
      <code>
        <Coloured text={text.slice(0, TEXT_CHARS)} />
      </code>
    </td>
  );
}
