/** The page of one queue: its counts, its actions, and its jobs by state. */
import type { ClearState } from '@kvorum/client/internal/recipes/queue/managing/clear.js';
import { retryAllLetters } from '@kvorum/client/internal/recipes/queue/managing/dead-letter.js';
import { pauseKey } from '@kvorum/client/internal/recipes/queue/formats/job-keys.js';
import { jobStates } from '@kvorum/client/internal/recipes/queue/reading/job-lists.js';
import type { JSX, RenderableProps } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { ActionButton, Unfinished } from './action.js';
import { FigureList } from './figures.js';
import { count, counted } from './format.js';
import { showKey } from './key.js';
import { mayUse, useMe } from './me.js';
import { hashOfJob, hashOfQueue, hashOfRecipes, jobIdOf } from './place.js';
import { callOf, type Queue } from './queue-calls.js';
import { JobById, Jobs, Repeating } from './queue-jobs.js';
import { showFullName, showName } from './recipes.js';
import { messageOf, RequestError } from './request.js';
import { usePolled } from './section.js';
import {
  clearState,
  findStored,
  readAge,
  readFirstState,
  readSummary,
  retryInGroup,
  setPaused,
  type Summary,
} from './stored-queues.js';

export const stateTitles = {
  waiting: 'Waiting',
  delayed: 'Delayed',
  active: 'Active',
  dead: 'Dead letters',
  repeating: 'Repeating',
} as const;

const LATE_ARRIVALS = 'That includes those that arrive until you confirm.';
/** What the node says if Clear fails midway. */
const PARTLY_CLEARED = /^at least (\d+) .*? The step that failed: (.*)/s;

interface Props {
  readonly queue: Queue;
  /** From the address, so it can be anything. */
  readonly state: string | undefined;
}

export function QueuePage({ queue: given, state }: Props): JSX.Element {
  const { keyspace, below, group } = given;
  const me = useMe();
  const mayRead = ({ prefix }: Queue): boolean => mayUse(me, 'read', keyspace, prefix);
  const [queue, problem] = usePolled<Queue>(async (known) => (known && mayRead(known) ? known : findStored(me, given)));
  return (
    <div class="queues">
      <p class="way">
        <a href={hashOfRecipes('queues', keyspace, below)}>Queues</a> in the keyspace {keyspace}
        {below !== '' && `, below ${showKey({ key: below })}`}
      </p>
      {queue === undefined && <p class="quiet">{problem ?? 'Loading …'}</p>}
      {queue && !mayRead(queue) && <p class="panel">You may not read this queue.</p>}
      {queue && mayRead(queue) && (
        <ReadableQueue key={`${queue.prefix} ${group ?? ''}`} queue={{ ...queue, group }} state={state} />
      )}
    </div>
  );
}

function ReadableQueue({ queue, state }: Props): JSX.Element {
  const me = useMe();
  const { group } = queue;
  const name = showJobsOwner(queue);
  const [summary, problem] = usePolled<Summary & { readonly wasIdle: boolean }>(async (known) => ({
    ...(await readSummary(queue)),
    wasIdle: isIdle(known),
  }));
  const [age, ageProblem] = usePolled(() => readAge(queue));
  const mayChange = mayUse(me, 'write', queue.keyspace, queue.prefix);
  const toggle = summary?.isPaused ? 'Resume' : 'Pause';
  const pause = (isPaused: boolean) => (): Promise<string> =>
    setPaused(queue, isPaused).then(() => `${toggle}d ${name}.`);
  const retryAll = async (): Promise<string> => {
    const done = { letters: 0 };
    await retryAllLetters(callOf(queue), (keys) => retryInGroup(queue, keys), done, group).catch((error: unknown) => {
      throw done.letters > 0 ? new Unfinished(`It has retried ${counted(done.letters, 'dead letter')}`, error) : error;
    });
    return `Retried ${counted(done.letters, 'dead letter')} of ${name}.`;
  };
  const figures = {
    ...Object.fromEntries(jobStates.map((each) => [stateTitles[each], summary !== undefined && count(summary[each])])),
    'Oldest waiting': summary?.waiting !== 0 && age !== undefined && age.text,
  };
  return (
    <>
      <div class="buttons title">
        <h1 title={queue.name}>
          {showName(queue.keyspace, queue.name)} {summary?.isPaused && <span class="badge degraded">paused</span>}
        </h1>
        <span class="buttons">
          {summary && group === undefined && mayUse(me, 'write', queue.keyspace, pauseKey(queue.prefix)) && (
            <ActionButton title={`${toggle} ${name}`} run={pause(!summary.isPaused)}>
              {toggle}
            </ActionButton>
          )}
          {summary && mayChange && (
            <ActionButton
              title={`Retry all of ${name}`}
              question={`Retry all dead letters (now ${count(summary.dead)}) of ${name}? ${LATE_ARRIVALS}`}
              run={retryAll}
              disabled={summary.dead === 0}
            >
              Retry all
            </ActionButton>
          )}
        </span>
      </div>
      {(problem ?? ageProblem) && <p class="danger">{problem ?? ageProblem}</p>}
      {summary?.isPaused && (
        <p>Workers take no jobs from this queue. Running jobs go on, and jobs can still be added.</p>
      )}
      {group !== undefined && (
        <p class="filter">
          Only the group <b>{showKey({ key: group })}</b>.{' '}
          <a href={hashOfQueue({ ...queue, group: undefined }, state)}>Show the whole queue</a>
        </p>
      )}
      <FigureList figures={figures} />
      {summary?.waiting !== 0 && age?.note && <p class="quiet">{age.note}</p>}
      {summary?.wasIdle && isIdle(summary) && <IdleNotice group={group} summary={summary} />}
      <JobsPanel queue={queue} state={state} summary={summary} mayChange={mayChange} />
    </>
  );
}

/** What the buttons for many jobs act on, for their questions and outcomes. */
function showJobsOwner(queue: Queue): string {
  return `${queue.group === undefined ? '' : `the group ${showKey({ key: queue.group })} of `}${showFullName(queue, queue.name)}`;
}

/** Each new job waits for a moment, so the page says this only after two reads in a row. */
function isIdle(summary: Summary | undefined): boolean {
  return summary !== undefined && summary.waiting > 0 && summary.active === 0 && !summary.isPaused;
}

function IdleNotice({ group, summary }: Pick<Queue, 'group'> & { readonly summary: Summary }): JSX.Element {
  return (
    <p class="degraded">
      Jobs are waiting, but none is active. Check that a worker runs for this queue, and that its <code>rate</code> is
      not used up.
      {summary.delayed > 0 && ' The jobs of a group also wait while its first job is delayed.'}
      {group !== undefined && ' The workers may also be busy with other groups.'}
    </p>
  );
}

interface PanelProps extends Props {
  readonly summary: Summary | undefined;
  readonly mayChange: boolean;
}

function JobsPanel({ queue, state: given, summary, mayChange }: PanelProps): JSX.Element {
  const id = jobIdOf(location.hash);
  const wanted = tabsOf(queue).find((each) => each === given);
  // Chosen once, so that the list does not change under the pointer.
  const [first, problem] = usePolled<typeof wanted>(async (known) => known ?? wanted ?? readFirstState(queue));
  const state = id === undefined ? (wanted ?? first) : undefined;
  const listed = state === 'repeating' ? undefined : state;
  return (
    <section class="panel">
      <div class="searches">
        <Search label="Job id" action="Find" given={id} hashOf={(text) => hashOfJob(queue, text)} />
        <Search
          label="Group"
          action="Filter"
          given={queue.group}
          hashOf={(group) => hashOfQueue({ ...queue, group }, listed)}
        />
      </div>
      <Tabs queue={queue} state={state}>
        {summary && mayChange && listed && listed !== 'active' && (
          <Clear queue={queue} state={listed} jobs={summary[listed]} />
        )}
      </Tabs>
      {(id ?? state) === undefined && <p class="quiet">{problem ?? 'Loading …'}</p>}
      {id !== undefined && <JobById key={`job ${id}`} queue={queue} id={id} mayChange={mayChange} />}
      {state === 'repeating' && <Repeating queue={queue} />}
      {listed && <Jobs key={listed} queue={queue} state={listed} mayChange={mayChange} />}
    </section>
  );
}

interface SearchProps extends Readonly<Record<'label' | 'action', string>> {
  /** From the address. */
  readonly given: string | undefined;
  readonly hashOf: (text: string) => string;
}

function Search({ label, action, given = '', hashOf }: SearchProps): JSX.Element {
  const [text, setText] = useState(given);
  useLayoutEffect(() => setText(given), [given]);
  const find = (event: Event): void => {
    event.preventDefault();
    location.hash = hashOf(text);
  };
  return (
    <form role="search" aria-label={action} onSubmit={find}>
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        autocapitalize="none"
        spellcheck={false}
        value={text}
        onInput={({ currentTarget }) => setText(currentTarget.value)}
      />
      <button>{action}</button>
    </form>
  );
}

/** Repeating jobs have no group. */
function tabsOf({ group }: Queue): readonly (keyof typeof stateTitles)[] {
  return group === undefined ? [...jobStates, 'repeating'] : jobStates;
}

function Tabs({ queue, state, children }: RenderableProps<Pick<Props, 'queue' | 'state'>>): JSX.Element {
  return (
    <div class="states">
      <nav class="tabs" aria-label="Jobs by state">
        {tabsOf(queue).map((each) => (
          <a key={each} href={hashOfQueue(queue, each)} aria-current={each === state ? 'page' : undefined}>
            {stateTitles[each]}
          </a>
        ))}
      </nav>
      {children}
    </div>
  );
}

interface ClearProps {
  readonly queue: Queue;
  readonly state: ClearState;
  readonly jobs: number;
}

function Clear({ queue, state, jobs }: ClearProps): JSX.Element {
  const noun = state === 'dead' ? 'dead letter' : `${state} job`;
  const name = showJobsOwner(queue);
  const question = `Delete all ${noun}s (now ${count(jobs)}) of ${name} for good? ${LATE_ARRIVALS}`;
  const fail = (error: unknown): never => {
    const [, deleted, message] = PARTLY_CLEARED.exec(messageOf(error)) ?? [];
    if (message === undefined || !(error instanceof RequestError)) throw error;
    const step = new RequestError(error.status, { code: error.code, message, mayHaveHappened: true });
    throw new Unfinished(`It has deleted ${counted(Number(deleted), noun)}`, step);
  };
  const clear = async (): Promise<string> =>
    `Deleted ${counted(await clearState(queue, state, jobs).catch(fail), noun)} of ${name}.`;
  return (
    <ActionButton
      title={`Clear the ${noun}s of ${name}`}
      question={question}
      run={clear}
      class="destructive"
      disabled={jobs === 0}
    >
      Clear
    </ActionButton>
  );
}
