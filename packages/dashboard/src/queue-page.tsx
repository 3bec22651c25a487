/** The page of one queue: its counts, its actions, and its jobs by state. */
import type { ClearState } from '@kvorum/client/internal/recipes/queue/clear.js';
import { retryAllLetters } from '@kvorum/client/internal/recipes/queue/dead-letter.js';
import { pauseKey } from '@kvorum/client/internal/recipes/queue/job-keys.js';
import { jobStates } from '@kvorum/client/internal/recipes/queue/job-lists.js';
import type { JSX, RenderableProps } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { FigureList } from './figures.js';
import { count, counted, duration } from './format.js';
import { showKey } from './key.js';
import { mayUse, useMe } from './me.js';
import { hashOfJob, hashOfQueue, hashOfRecipes, jobIdOf } from './place.js';
import { callOf, type Queue } from './queue-calls.js';
import { type Act, JobById, Jobs, Repeating } from './queue-jobs.js';
import { showName } from './recipes.js';
import { messageOf } from './request.js';
import { usePolled } from './section.js';
import {
  clearState,
  readAgeMs,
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

interface Props {
  readonly queue: Queue;
  /** From the address, so it can be anything. */
  readonly state: string | undefined;
  /** Called if an action fails after the user has left the page. */
  readonly onLateFailure: (text: string) => void;
}

export function QueuePage(props: Props): JSX.Element {
  const { keyspace, prefix, below } = props.queue;
  const mayRead = mayUse(useMe(), 'read', keyspace, prefix);
  return (
    <div class="queues">
      <p class="way">
        <a href={hashOfRecipes('queues', keyspace, below)}>Queues</a> in the keyspace {keyspace}
        {below !== '' && `, below ${showKey({ key: below })}`}
      </p>
      {mayRead ? <ReadableQueue {...props} /> : <p class="panel">You may not read this queue.</p>}
    </div>
  );
}

function ReadableQueue({ queue, state, onLateFailure }: Props): JSX.Element {
  const me = useMe();
  const name = showName(queue.keyspace, queue.name);
  const { act, outcome, version } = useActions(name, onLateFailure);
  const [summary, problem] = usePolled(() => readSummary(queue), version);
  const [ageMs, ageProblem] = usePolled(() => readAgeMs(queue));
  const mayChange = mayUse(me, 'write', queue.keyspace, queue.prefix);
  const isBusy = outcome?.kind === 'busy';
  const toggle = summary?.isPaused ? 'Resume' : 'Pause';
  const retryAll = async (): Promise<string> => {
    try {
      return `Retried ${counted(await retryAllLetters(callOf(queue), (id) => retryInGroup(queue, id)), 'dead letter')}.`;
    } catch (cause) {
      throw new Error(`${messageOf(cause)}. Letters that were retried before this stay in the queue`, { cause });
    }
  };
  const figures = {
    ...Object.fromEntries(jobStates.map((each) => [stateTitles[each], summary !== undefined && count(summary[each])])),
    'Oldest waiting': summary?.waiting !== 0 && ageMs !== undefined && duration(ageMs),
  };
  return (
    <>
      <div class="buttons title">
        <h1 title={queue.name}>
          {name} {summary?.isPaused && <span class="badge degraded">paused</span>}
        </h1>
        <span class="buttons">
          {summary && mayUse(me, 'write', queue.keyspace, pauseKey(queue.prefix)) && (
            <button
              type="button"
              aria-busy={isBusy}
              onClick={() => act(toggle, () => setPaused(queue, !summary.isPaused))}
            >
              {toggle}
            </button>
          )}
          {summary && mayChange && (
            <button
              type="button"
              disabled={summary.dead === 0 || isBusy}
              onClick={() =>
                confirm(`Retry ${counted(summary.dead, 'dead letter')} of ${name}?`) && act('Retry all', retryAll)
              }
            >
              Retry all
            </button>
          )}
        </span>
      </div>
      {(problem ?? ageProblem) && <p class="danger">{problem ?? ageProblem}</p>}
      {summary?.isPaused && (
        <p>Workers take no jobs from this queue. Running jobs go on, and jobs can still be added.</p>
      )}
      <FigureList figures={figures} />
      <p
        class={`outcome ${outcome?.kind === 'failed' ? 'danger' : ''}`}
        role={outcome?.kind === 'failed' ? 'alert' : 'status'}
      >
        {outcome?.text}
      </p>
      <JobsPanel
        queue={queue}
        state={state}
        summary={summary}
        version={version}
        act={mayChange ? act : undefined}
        isBusy={isBusy}
      />
    </>
  );
}

interface PanelProps extends Pick<Props, 'queue' | 'state'> {
  readonly summary: Summary | undefined;
  readonly version: number;
  /** Undefined if the user may not change the queue. */
  readonly act: Act | undefined;
  readonly isBusy: boolean;
}

function JobsPanel({ queue, state: given, summary, version, act, isBusy }: PanelProps): JSX.Element {
  const id = jobIdOf(location.hash);
  const wanted = [...jobStates, 'repeating' as const].find((each) => each === given);
  // Chosen once, so that the list does not change under the pointer.
  const [first, problem] = usePolled<typeof wanted>(async (known) => known ?? wanted ?? readFirstState(queue));
  const state = id === undefined ? (wanted ?? first) : undefined;
  const listed = state === 'repeating' ? undefined : state;
  return (
    <section class="panel">
      <Search queue={queue} id={id} />
      <Tabs queue={queue} state={state}>
        {summary && act && listed && listed !== 'active' && (
          <Clear queue={queue} state={listed} jobs={summary[listed]} act={isBusy ? undefined : act} />
        )}
      </Tabs>
      {(id ?? state) === undefined && <p class="quiet">{problem ?? 'Loading …'}</p>}
      {id !== undefined && <JobById key={`job ${id}`} queue={queue} id={id} version={version} act={act} />}
      {state === 'repeating' && <Repeating queue={queue} />}
      {listed && <Jobs key={listed} queue={queue} state={listed} version={version} act={act} />}
    </section>
  );
}

function Search({ queue, id = '' }: { readonly queue: Queue; readonly id: string | undefined }): JSX.Element {
  const [text, setText] = useState(id);
  useLayoutEffect(() => setText(id), [id]);
  const find = (event: Event): void => {
    event.preventDefault();
    location.hash = hashOfJob(queue, text);
  };
  return (
    <form role="search" onSubmit={find}>
      <input
        type="search"
        aria-label="Job id"
        placeholder="Job id"
        autocapitalize="none"
        spellcheck={false}
        value={text}
        onInput={({ currentTarget }) => setText(currentTarget.value)}
      />
      <button>Find</button>
    </form>
  );
}

function Tabs({ queue, state, children }: RenderableProps<Pick<Props, 'queue' | 'state'>>): JSX.Element {
  return (
    <div class="states">
      <nav class="tabs" aria-label="Jobs by state">
        {Object.entries(stateTitles).map(([each, title]) => (
          <a key={each} href={hashOfQueue(queue, each)} aria-current={each === state ? 'page' : undefined}>
            {title}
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
  /** Undefined while another action runs. */
  readonly act: Act | undefined;
}

function Clear({ queue, state, jobs, act }: ClearProps): JSX.Element {
  const noun = state === 'dead' ? 'dead letter' : `${state} job`;
  const question = `Delete all ${noun}s (now ${count(jobs)}) of ${showName(queue.keyspace, queue.name)} for good?`;
  const clear = async (): Promise<string> => `Deleted ${counted(await clearState(queue, state), noun)}.`;
  return (
    <button
      type="button"
      class="destructive"
      disabled={jobs === 0 || act === undefined}
      onClick={() => confirm(question) && act?.('Clear', clear)}
    >
      Clear
    </button>
  );
}

interface Outcome {
  readonly kind: 'busy' | 'done' | 'failed';
  readonly text: string;
}

/** Runs one action at a time, and keeps what the last one has said. `version` changes after each. */
function useActions(
  name: string,
  onLateFailure: Props['onLateFailure'],
): { readonly act: Act; readonly outcome: Outcome | undefined; readonly version: number } {
  const [outcome, setOutcome] = useState<Outcome>();
  const [version, setVersion] = useState(0);
  const isShown = useRef(true);
  useEffect(() => () => void (isShown.current = false), []);
  const act: Act = (title, run) => {
    if (outcome?.kind === 'busy') return;
    setOutcome({ kind: 'busy', text: `${title} …` });
    const onFailure = (error: unknown): void => {
      if (isShown.current) setOutcome({ kind: 'failed', text: `“${title}” failed: ${messageOf(error)}` });
      else onLateFailure(`“${title}” failed in the queue ${name}: ${messageOf(error)}`);
    };
    void run()
      .then((text) => setOutcome({ kind: 'done', text: text ?? '' }), onFailure)
      .finally(() => setVersion((before) => before + 1));
  };
  return { act, outcome, version };
}
