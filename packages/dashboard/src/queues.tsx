/** The Queues page: the queues of a keyspace with their counts. */
import { jobStates } from '@kvorum/client/internal/recipes/queue/reading/job-lists.js';
import { recipeFolders } from '@kvorum/protocol/internal/recipe-keys.js';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { count } from './format.js';
import { Pager } from './pager.js';
import { hashOfQueue } from './place.js';
import type { Queue } from './queue-calls.js';
import { stateTitles } from './queue-page.js';
import { RecipePage, type RecipePlace } from './recipe-page.js';
import { type Folder, showName } from './recipes.js';
import { usePolled } from './section.js';
import { findQueues, PAGE_ITEMS, readAge, readSummary, type Summary } from './stored-queues.js';
import { Table } from './table.js';

const QUEUES_AT_ONCE = 4;

export function Queues(place: RecipePlace): JSX.Element {
  return (
    <RecipePage {...place} page="queues" title="Queues" kinds={[recipeFolders.queue]}>
      {([folder]) => folder && <QueueList folder={folder} />}
    </RecipePage>
  );
}

interface QueuesPage {
  /** The place of its first queue among all, and that of the next page. */
  readonly first: number;
  readonly next: number | undefined;
  readonly queues: readonly (Queue & Summary)[];
  /** The search has not reached the last queue. */
  readonly hasMore: boolean;
}

function QueueList({ folder }: { readonly folder: Folder }): JSX.Element {
  const [starts, setStarts] = useState<readonly number[]>([]);
  const first = starts.at(-1) ?? 0;
  const [page, problem] = usePolled<QueuesPage>(async (_, signal) => {
    const { items, hasMore } = await findQueues(folder);
    const queues: (Queue & Summary)[] = [];
    for (const left = items.slice(first, first + PAGE_ITEMS); left.length > 0; signal.throwIfAborted()) {
      const some = left.splice(0, QUEUES_AT_ONCE).map(async (queue) => ({ ...queue, ...(await readSummary(queue)) }));
      queues.push(...(await Promise.all(some)));
    }
    return { first, queues, hasMore, next: items.length > first + PAGE_ITEMS ? first + PAGE_ITEMS : undefined };
  }, first);
  const shown = page?.first === first ? page : undefined;
  return (
    <section class="panel coordination queues counts">
      {problem && <p class="danger">{problem}</p>}
      {shown === undefined && !problem && <p class="quiet">Loading …</p>}
      {shown?.queues.length === 0 && <p class="quiet">None with this prefix. A queue is listed while it has jobs.</p>}
      {shown !== undefined && shown.queues.length > 0 && (
        <Table label="Queues" columns={['Name', ...jobStates.map((state) => stateTitles[state]), 'Oldest waiting']}>
          {shown.queues.map((queue) => (
            <tr key={queue.name}>
              <td>
                <a href={hashOfQueue(queue)}>{showName(queue.keyspace, queue.name)}</a>
                {queue.isPaused && <b class="degraded"> (paused)</b>}
              </td>
              {jobStates.map((state) => (
                <td key={state}>
                  {queue[state] === 0 ? (
                    0
                  ) : (
                    <a class={state === 'dead' ? 'danger' : ''} href={hashOfQueue(queue, state)}>
                      {count(queue[state])}
                    </a>
                  )}
                </td>
              ))}
              <td>{queue.waiting === 0 ? '–' : <Age queue={queue} />}</td>
            </tr>
          ))}
        </Table>
      )}
      <Pager starts={starts} next={shown?.next} isEmpty={shown?.queues.length === 0} onChange={setStarts} />
      {shown?.hasMore && shown.next === undefined && (
        <p class="quiet">
          There are more queues than this page finds. <code>kvorum queue list</code> shows all.
        </p>
      )}
    </section>
  );
}

function Age({ queue }: { readonly queue: Queue }): JSX.Element {
  const [age, problem] = usePolled(() => readAge(queue));
  if (problem !== undefined)
    return (
      <span class="danger" title={problem}>
        unknown
      </span>
    );
  return <span title={age?.note}>{age?.text ?? '…'}</span>;
}
