/** The Coordination page: the locks, elections, queues and leases of a keyspace. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { count, duration } from './format.js';
import { Coloured } from './json.js';
import { baseOf, binaryOf, endOf, keyPath, type Row, showKey } from './key.js';
import { may, type Me, useMe } from './me.js';
import { hashOf, keysOf } from './place.js';
import { type Letter, type Listed, type Queue, readClaims, readQueues, retry } from './recipes.js';
import { messageOf, requestJson } from './request.js';
import { Table } from './table.js';

const POLL_MS = 2_000;
const LEASES_MAX = 100;
const WAITERS_SHOWN = 3;
const TEXT_CHARS = 120;

function mayUse(me: Me, access: 'read' | 'write', keyspace: string, prefix: string): boolean {
  return may(me, access, keyspace, { start: prefix, end: endOf(prefix) });
}

/** Whether the user may read all locks, all elections or all queues of the keyspace. */
export function maySeeRecipes(me: Me, keyspace: string): boolean {
  return ['locks/', 'elections/', 'queues/'].some((prefix) => mayUse(me, 'read', keyspace, prefix));
}

interface InKeyspace {
  readonly keyspace: string;
}

export function Coordination(props: {
  readonly keyspace: string | undefined;
  readonly keyspaces: readonly string[];
}): JSX.Element {
  const me = useMe();
  const allowed = props.keyspaces.filter((name) => maySeeRecipes(me, name));
  const keyspace = props.keyspace ?? allowed[0] ?? 'default';
  const choices = [...new Set([...allowed, keyspace])];
  const mayRead = (prefix: string): boolean => mayUse(me, 'read', keyspace, prefix);
  return (
    <>
      <div class="buttons title">
        <h1>Coordination</h1>
        {choices.length > 1 && (
          <select
            aria-label="Keyspace"
            value={keyspace}
            onChange={({ currentTarget }) => location.assign(`#coordination?keyspace=${currentTarget.value}`)}
          >
            {choices.map((name) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        )}
      </div>
      <div key={keyspace}>
        {mayRead('locks/') && <Claims keyspace={keyspace} prefix="locks/" />}
        {mayRead('elections/') && <Claims keyspace={keyspace} prefix="elections/" />}
        {mayRead('queues/') && <Queues keyspace={keyspace} />}
        {(me.isRoot || me.user !== null) && <Leases keyspace={keyspace} />}
      </div>
    </>
  );
}

interface SectionProps<T> {
  readonly title: string;
  readonly read: () => Promise<Listed<T>>;
  /** Reads again at once when this changes. */
  readonly version?: number;
  readonly children: (items: readonly T[]) => ComponentChildren;
}

/** Keeps its items up to date, and says when it cannot. */
function Section<T>({ title, read, version, children }: SectionProps<T>): JSX.Element {
  const [listed, setListed] = useState<Listed<T>>();
  const [problem, setProblem] = useState<string>();
  useEffect(() => {
    let isStopped = false;
    const poll = async (): Promise<void> => {
      while (!isStopped) {
        try {
          const now = document.hidden ? undefined : await read();
          if (now !== undefined && !isStopped) setListed(now);
          setProblem(undefined);
        } catch (error) {
          setProblem(`This is not up to date: ${messageOf(error)}. Trying again …`);
        }
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      }
    };
    void poll();
    return () => {
      isStopped = true;
    };
  }, [version]);
  return (
    <section class="panel coordination">
      <h2>{title}</h2>
      {problem && <p class="danger">{problem}</p>}
      {listed === undefined && !problem && <p class="quiet">Loading …</p>}
      {listed?.items.length === 0 && !listed.hasMore && <p class="quiet">None in this keyspace.</p>}
      {listed !== undefined && listed.items.length > 0 && children(listed.items)}
      {listed?.hasMore && <p class="quiet">There are more than this page shows.</p>}
    </section>
  );
}

function Claims({ keyspace, prefix }: InKeyspace & { readonly prefix: 'locks/' | 'elections/' }): JSX.Element {
  const [title, first] = prefix === 'locks/' ? ['Locks', 'Held by'] : ['Elections', 'Leader'];
  // The candidate of a lock has no value, only an id.
  const link = (row: Row): JSX.Element => (
    <a key={row.key} href={hashOf({ ...keysOf(keyspace), prefix, selected: keyPath(row) })}>
      {showKey({ key: (row.value || row.key?.split('/').at(-1) || '').slice(0, TEXT_CHARS) })}
    </a>
  );
  return (
    <Section title={title} read={() => readClaims(keyspace, prefix)}>
      {(claims) => (
        <Table label={title} columns={['Name', first, 'Token', 'Waiting']}>
          {claims.map(({ name, line: [owner, ...waiting] }) => (
            <tr key={name}>
              <td>{showKey({ key: name })}</td>
              <td>{owner && link(owner)}</td>
              <td>{owner?.createRevision}</td>
              <td>
                {count(waiting.length)} {waiting.slice(0, WAITERS_SHOWN).map(link)}
                {waiting.length > WAITERS_SHOWN && '…'}
              </td>
            </tr>
          ))}
        </Table>
      )}
    </Section>
  );
}

function Queues({ keyspace }: InKeyspace): JSX.Element {
  const [retries, setRetries] = useState(0);
  return (
    <Section title="Queues" read={() => readQueues(keyspace)} version={retries}>
      {(queues) => (
        <>
          <Table label="Queues" columns={['Name', 'Waiting', 'Active or delayed', 'Dead letters']}>
            {queues.map(({ name, waiting, marked, dead }) => (
              <tr key={name}>
                <td>{showKey({ key: name })}</td>
                <td>{count(waiting)}</td>
                <td>{count(marked)}</td>
                <td class={dead > 0 ? 'danger' : ''}>{count(dead)}</td>
              </tr>
            ))}
          </Table>
          {queues
            .filter(({ letters }) => letters.length > 0)
            .map((queue) => (
              <Letters key={queue.name} keyspace={keyspace} queue={queue} onRetried={() => setRetries((n) => n + 1)} />
            ))}
        </>
      )}
    </Section>
  );
}

interface LettersProps extends InKeyspace {
  readonly queue: Queue;
  readonly onRetried: () => void;
}

function Letters({ keyspace, queue: { name, letters, dead }, onRetried }: LettersProps): JSX.Element {
  const mayRetry = mayUse(useMe(), 'write', keyspace, binaryOf({ key: `queues/${name}/` }));
  const [problem, setProblem] = useState<string>();
  const run = (letter: Letter): void => {
    setProblem(undefined);
    retry(keyspace, name, letter).then(onRetried, (error: unknown) => setProblem(messageOf(error)));
  };
  const title = `Dead letters of ${showKey({ key: name })}`;
  return (
    <>
      <h3>
        {title} {dead > letters.length && <span class="quiet">(the oldest {letters.length})</span>}
      </h3>
      {problem && (
        <p class="danger" role="alert">
          {problem}
        </p>
      )}
      <Table label={title} columns={[...(mayRetry ? ['Action'] : []), 'Job', 'Error']}>
        {letters.map((letter) => (
          <tr key={letter.name}>
            {mayRetry && (
              <td>
                <button type="button" onClick={() => run(letter)}>
                  Retry
                </button>
              </td>
            )}
            <td>
              <code>
                <Coloured text={letter.job?.slice(0, TEXT_CHARS) ?? 'too large to show'} />
              </code>
            </td>
            <td>{letter.error}</td>
          </tr>
        ))}
      </Table>
    </>
  );
}

interface Lease {
  readonly id: string;
  readonly ttlMs: number;
  readonly remainingMs: number;
}

function Leases({ keyspace }: InKeyspace): JSX.Element {
  const read = async (): Promise<Listed<Lease>> => {
    const path = `${baseOf(keyspace)}/leases?limit=${LEASES_MAX + 1}`;
    const { leases } = await requestJson<{ readonly leases: readonly Lease[] }>(path);
    return { items: leases.slice(0, LEASES_MAX), hasMore: leases.length > LEASES_MAX };
  };
  return (
    <Section title="Leases" read={read}>
      {(leases) => (
        <Table label="Leases" columns={['ID', 'Time to live', 'Left']}>
          {leases.map(({ id, ttlMs, remainingMs }) => (
            <tr key={id}>
              <td>{id}</td>
              <td>{duration(ttlMs)}</td>
              <td>{duration(remainingMs)}</td>
            </tr>
          ))}
        </Table>
      )}
    </Section>
  );
}
