/** The dead letters in the overview: those of all queues that the user may read. */
import { recipeFolders } from '@kvorum/protocol/internal/recipe-keys.js';
import type { JSX } from 'preact';
import type { KeyspaceInfo } from './cluster.js';
import { count, counted, named } from './format.js';
import { showKey } from './key.js';
import { type Me, useMe } from './me.js';
import { hashOfQueue } from './place.js';
import type { Queue } from './queue-calls.js';
import { findPrefixes, folderOf, maySeeRecipes, readableIn, showName } from './recipes.js';
import { messageOf } from './request.js';
import { usePolled } from './section.js';
import { countLetters, findQueues } from './stored-queues.js';
import { Table } from './table.js';

/** The overview stays open for days, so it reads rarely, and one request at a time. */
const EVERY_MS = 15_000;
/** The search for prefixes costs most. */
const PREFIXES_MS = 600_000;
const ROWS_MAX = 8;

interface Letters {
  /** The queues that have some, with the most first. */
  readonly queues: readonly (Queue & { readonly dead: number })[];
  readonly hasQueues: boolean;
  /** Why a keyspace is not counted, or only in part. */
  readonly gaps: ReadonlyMap<string, string>;
  readonly prefixes: ReadonlyMap<string, { readonly found: readonly string[]; readonly atMs: number }>;
}

/** Shows nothing in a cluster without queues. */
export function DeadLetters({ keyspaces }: { readonly keyspaces: readonly KeyspaceInfo[] }): JSX.Element | null {
  const me = useMe();
  // A cache holds no queues.
  const searched = keyspaces.filter(
    ({ name, state, keys, quota }) =>
      state === 'active' && keys > 0 && (quota?.whenFull ?? 'refuse') === 'refuse' && maySeeRecipes(me, name),
  );
  const [letters] = usePolled<Letters>(
    (known, signal) => readLetters(me, searched, known, signal),
    searched.length,
    EVERY_MS,
  );
  if (letters === undefined || (!letters.hasQueues && letters.gaps.size === 0)) return null;
  const { queues, gaps } = letters;
  const total = queues.reduce((sum, { dead }) => sum + dead, 0);
  const none = gaps.size === 0 ? 'No dead letters' : 'No dead letters found';
  return (
    <section class="panel coordination queues" aria-label="Dead letters">
      <h2 class={total > 0 ? 'danger' : ''}>
        {total > 0 ? counted(total, 'dead letter') : none}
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
    </section>
  );
}

async function readLetters(
  me: Me,
  keyspaces: readonly KeyspaceInfo[],
  known: Letters | undefined,
  signal: AbortSignal,
): Promise<Letters> {
  const queues: Letters['queues'][number][] = [];
  const gaps = new Map<string, string>();
  const prefixes = new Map(known?.prefixes);
  const prefixesOf = async (keyspace: string): Promise<readonly string[]> => {
    const before = prefixes.get(keyspace);
    if (before !== undefined && Date.now() - before.atMs < PREFIXES_MS) return before.found;
    const found = await findPrefixes(keyspace, readableIn(me, keyspace, ''), [recipeFolders.queue]);
    prefixes.set(keyspace, { found, atMs: Date.now() });
    return found;
  };
  const search = async (keyspace: string): Promise<void> => {
    for (const below of new Set(['', ...(await prefixesOf(keyspace))])) {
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
