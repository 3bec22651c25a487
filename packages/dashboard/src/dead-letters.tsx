/** The dead letters in the overview: those of all queues that the user may read. */
import { recipeFolders } from '@kvorum/protocol/internal/recipe-keys.js';
import type { JSX } from 'preact';
import type { KeyspaceInfo } from './cluster.js';
import { count, counted, named } from './format.js';
import { showKey } from './key.js';
import { type Me, useMe } from './me.js';
import { hashOfQueue } from './place.js';
import type { Queue } from './queue-calls.js';
import { findPrefixes, folderOf, maySeeRecipes, type Prefixes, showName } from './recipes.js';
import { messageOf } from './request.js';
import { usePolled } from './section.js';
import { countLetters, findQueues } from './stored-queues.js';
import { Table } from './table.js';

/** The overview stays open for days, so it reads rarely, and one request at a time. */
const EVERY_MS = 15_000;
const ROWS_MAX = 8;

interface Letters {
  /** The queues that have some, with the most first. */
  readonly queues: readonly (Queue & { readonly dead: number })[];
  readonly hasQueues: boolean;
  /** Why a keyspace is not counted, or only in part. */
  readonly gaps: ReadonlyMap<string, string>;
  readonly prefixes: ReadonlyMap<string, Prefixes>;
}

/** After its search, it shows nothing in a cluster without queues. */
export function DeadLetters({ keyspaces }: { readonly keyspaces: readonly KeyspaceInfo[] }): JSX.Element | null {
  const me = useMe();
  const searched = keyspaces.filter((each) => mayHaveQueues(each) && maySeeRecipes(me, each.name));
  const [letters] = usePolled<Letters>(
    (known, signal) => readLetters(me, searched, known, signal),
    searched.length,
    EVERY_MS,
  );
  if (letters === undefined && searched.length > 0) return <p class="panel quiet">Searching for dead letters …</p>;
  if (letters === undefined || (!letters.hasQueues && letters.gaps.size === 0)) return null;
  const { queues, gaps, prefixes } = letters;
  const total = queues.reduce((sum, { dead }) => sum + dead, 0);
  const skipped = [...prefixes].flatMap(([keyspace, { isIncomplete }]) => (isIncomplete ? keyspace : []));
  const isComplete = gaps.size === 0 && skipped.length === 0;
  const none = gaps.size > 0 ? 'An unknown number of dead letters' : `No dead letters${isComplete ? '' : ' found'}`;
  return (
    <section class="panel coordination queues" aria-label="Dead letters">
      <h2 class={total > 0 ? 'danger' : ''}>
        {total > 0 ? `${isComplete ? '' : 'At least '}${counted(total, 'dead letter')}` : none}
        {!me.isRoot && <span class="quiet"> in the queues that you may read</span>}
      </h2>
      {queues.length > 0 && (
        <Table label="Queues with dead letters" columns={['Queue', 'Keyspace', 'Dead letters']}>
          {queues.slice(0, ROWS_MAX).map((queue) => (
            <tr key={`${queue.keyspace} ${queue.prefix}`}>
              <td>
                <a href={hashOfQueue(queue, 'dead')}>{showName(queue.keyspace, queue.name)}</a>
                {queue.below !== '' && <span class="quiet"> below {showKey({ key: queue.below })}</span>}
              </td>
              <td>{queue.keyspace}</td>
              <td>{count(queue.dead)}</td>
            </tr>
          ))}
        </Table>
      )}
      {queues.length > ROWS_MAX && <p class="quiet">and {counted(queues.length - ROWS_MAX, 'more queue')}</p>}
      {[...new Set(gaps.values())].slice(0, ROWS_MAX).map((why) => (
        <p key={why} class="degraded">
          Not all are counted in the{' '}
          {named(
            'keyspace',
            [...gaps.keys()].filter((name) => gaps.get(name) === why),
          )}
          : {why}
        </p>
      ))}
      {skipped.length > 0 && (
        <p class="quiet">
          The search for queues was incomplete in the {named('keyspace', skipped)}, because there are too many keys.
        </p>
      )}
    </section>
  );
}

/** A cache holds no queues. The keys of a shard that is down may not be counted. */
function mayHaveQueues({ state, keys, quota, shards }: KeyspaceInfo): boolean {
  const mayHaveKeys = keys > 0 || shards.some(({ hasMajority }) => !hasMajority);
  return state === 'active' && mayHaveKeys && (quota?.whenFull ?? 'refuse') === 'refuse';
}

async function readLetters(
  me: Me,
  keyspaces: readonly KeyspaceInfo[],
  known: Letters | undefined,
  signal: AbortSignal,
): Promise<Letters> {
  const queues: Letters['queues'][number][] = [];
  const gaps = new Map<string, string>();
  const prefixes = new Map<string, Prefixes>();
  const search = async (keyspace: string): Promise<void> => {
    const searched = await findPrefixes(me, keyspace, [recipeFolders.queue], known?.prefixes.get(keyspace));
    prefixes.set(keyspace, searched);
    for (const below of new Set(['', ...searched.found])) {
      const folder = folderOf(me, keyspace, below, recipeFolders.queue);
      const { items, hasMore } = folder ? await findQueues(folder) : { items: [], hasMore: false };
      if (hasMore) gaps.set(keyspace, 'there are too many queues');
      for (const queue of items) if (!signal.aborted) queues.push({ ...queue, dead: await countLetters(queue) });
    }
  };
  for (const { name, shards } of keyspaces) {
    signal.throwIfAborted();
    // Its requests would wait until they time out, and delay the other keyspaces.
    if (shards.some(({ hasMajority }) => !hasMajority)) gaps.set(name, 'a shard has no majority');
    else await search(name).catch((error: unknown) => gaps.set(name, messageOf(error)));
  }
  const withLetters = queues.filter(({ dead }) => dead > 0).sort((a, b) => b.dead - a.dead);
  return { queues: withLetters, hasQueues: queues.length > 0, gaps, prefixes };
}
