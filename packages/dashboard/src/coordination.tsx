/** The Coordination page: the locks, elections, queues and leases of a keyspace. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { prefixBeforeRecipe } from '@kvorum/protocol/internal/recipe-keys.js';
import { clockTime, count, duration } from './format.js';
import { baseOf, keyPath, type Row, showKey } from './key.js';
import { grantsFor, mayUse, type Me, useMe } from './me.js';
import { hashOf, keysOf } from './place.js';
import { Queues } from './queues.js';
import {
  type Claim,
  findPrefixes,
  type Folder,
  kinds,
  leaseOf,
  type Listed,
  readAll,
  readClaims,
  showName,
} from './recipes.js';
import { messageOf, requestJson } from './request.js';
import { POLL_MS, Section, TEXT_CHARS } from './section.js';
import { Table } from './table.js';

const LEASES_MAX = 100;
/** How many leases are read to find those of the owners. */
const CLAIM_LEASES_MAX = 2_000;
const PREFIXES_SHOWN = 30;
const WAITERS_SHOWN = 3;

/** The prefix itself if the user may read all of it, or else the granted prefixes within it. */
function readableIn(me: Me, keyspace: string, prefix: string): readonly string[] {
  if (mayUse(me, 'read', keyspace, prefix)) return [prefix];
  const granted = new Set(grantsFor(me, 'read', keyspace).flatMap((grant) => grant.prefix ?? []));
  const within = [...granted].filter((each) => each.startsWith(prefix)).sort();
  return within.filter((each) => !within.some((other) => other !== each && each.startsWith(other)));
}

/** Recipes can be below any prefix. */
export function maySeeRecipes(me: Me, keyspace: string): boolean {
  return readableIn(me, keyspace, '').length > 0;
}

interface InKeyspace {
  readonly keyspace: string;
}

function hashOfRecipes(keyspace: string, prefix: string): string {
  return `#coordination?${new URLSearchParams({ keyspace, prefix })}`;
}

export function Coordination(props: {
  readonly keyspace: string | undefined;
  /** What the client was given in `prefix()`. */
  readonly prefix: string | undefined;
  readonly keyspaces: readonly string[];
}): JSX.Element {
  const me = useMe();
  const allowed = props.keyspaces.filter((name) => maySeeRecipes(me, name));
  const keyspace = props.keyspace ?? allowed[0] ?? 'default';
  const choices = [...new Set([...allowed, keyspace])];
  const granted = readableIn(me, keyspace, '').map((each) => prefixBeforeRecipe(each) ?? each);
  const prefix = props.prefix ?? granted.sort()[0] ?? '';
  const [elections, locks, queues] = kinds.map((kind): Folder | undefined => {
    const readable = readableIn(me, keyspace, prefix + kind);
    return readable.length === 0 ? undefined : { keyspace, prefix: prefix + kind, readable };
  });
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
        <input
          type="search"
          aria-label="Prefix"
          placeholder="Prefix, as in kv.prefix()"
          value={prefix}
          onInput={({ currentTarget }) => location.replace(hashOfRecipes(keyspace, currentTarget.value))}
        />
      </div>
      <Prefixes key={keyspace} keyspace={keyspace} current={prefix} />
      <div key={`${keyspace} ${prefix}`}>
        {!(locks ?? elections ?? queues) && <p class="panel">You may not read the recipes with this prefix.</p>}
        {locks && <Claims folder={locks} title="Locks" owner="Held by" />}
        {elections && <Claims folder={elections} title="Elections" owner="Leader" />}
        {queues && <Queues folder={queues} />}
        {maySeeLeases(me) && <Leases keyspace={keyspace} />}
      </div>
    </>
  );
}

function maySeeLeases(me: Me): boolean {
  return me.isRoot || me.user !== null;
}

/** Links to the other prefixes that had recipes when the page was opened. */
function Prefixes({ keyspace, current }: InKeyspace & { readonly current: string }): JSX.Element | null {
  const readable = readableIn(useMe(), keyspace, '');
  const [found, setFound] = useState<readonly string[]>([]);
  const [problem, setProblem] = useState<string>();
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const search = async (): Promise<void> => {
      try {
        setFound([...new Set((await Promise.all(readable.map((each) => findPrefixes(keyspace, each)))).flat())]);
        setProblem(undefined);
      } catch (error) {
        setProblem(messageOf(error));
        if (timer !== undefined) timer = setTimeout(() => void search(), POLL_MS);
      }
    };
    timer = setTimeout(() => void search());
    return () => {
      clearTimeout(timer);
      timer = undefined;
    };
  }, []);
  const others = found.filter((prefix) => prefix !== current);
  if (problem !== undefined) return <p class="danger">Other prefixes cannot be searched: {problem}</p>;
  if (others.length === 0) return null;
  return (
    <p class="prefixes">
      Other prefixes with recipes:{' '}
      {others.slice(0, PREFIXES_SHOWN).map((prefix) => (
        <a key={prefix} href={hashOfRecipes(keyspace, prefix)}>
          {prefix === '' ? 'no prefix' : showKey({ key: prefix })}
        </a>
      ))}
      {others.length > PREFIXES_SHOWN && '…'}
    </p>
  );
}

interface Held extends Claim {
  /** When this page first saw the owner. A node does not keep the time of a write. */
  readonly seenMs: number;
  readonly lease: Lease | undefined;
}

interface ClaimsProps {
  readonly folder: Folder;
  readonly title: string;
  /** The heading for the first in line. */
  readonly owner: string;
}

function Claims({ folder, title, owner: heading }: ClaimsProps): JSX.Element {
  const { keyspace, prefix } = folder;
  const me = useMe();
  const read = async (known: readonly Held[]): Promise<Listed<Held>> => {
    const { items, hasMore } = await readAll(folder, (part) => readClaims(folder, part));
    const all = items.length > 0 && maySeeLeases(me) ? await readLeases(keyspace, CLAIM_LEASES_MAX) : [];
    const leases = new Map(all.map((lease) => [lease.id, lease]));
    const seen = new Map(known.map(({ line, seenMs }) => [line[0]?.key, seenMs]));
    const held = items.map(({ name, line }) => {
      const lease = leases.get((line[0] && leaseOf(line[0])) ?? '');
      return { name, line, lease, seenMs: seen.get(line[0]?.key) ?? Date.now() };
    });
    return { items: held, hasMore };
  };
  // The candidates of a lock have no value. Their lease tells the programs apart.
  const link = (row: Row): JSX.Element => {
    const lease = leaseOf(row);
    const name = row.preview || (lease === undefined ? row.key?.split('/').at(-1) : `lease ${lease}`);
    return (
      <a key={row.key} href={hashOf({ ...keysOf(keyspace), prefix, selected: keyPath(row) })}>
        {showKey({ key: name?.slice(0, TEXT_CHARS) ?? '' })}
      </a>
    );
  };
  return (
    <Section title={title} read={read}>
      {(claims) => (
        <Table label={title} columns={['Name', heading, 'Since', 'Lease left', 'Token', 'Waiting']}>
          {claims.map(({ name, line: [owner, ...waiting], seenMs, lease }) => (
            <tr key={name}>
              <td title={name}>{showName(keyspace, name)}</td>
              <td>{owner && link(owner)}</td>
              <td title="When this page first saw it">{clockTime(seenMs)} or earlier</td>
              <td>{lease ? `${duration(lease.remainingMs)} of ${duration(lease.ttlMs)}` : '–'}</td>
              <td>{owner?.createRevision}</td>
              <td>
                {count(waiting.length)}
                {waiting.length > 0 && ': '}
                {waiting.slice(0, WAITERS_SHOWN).map(link)}
                {waiting.length > WAITERS_SHOWN && '…'}
              </td>
            </tr>
          ))}
        </Table>
      )}
    </Section>
  );
}

interface Lease {
  readonly id: string;
  readonly ttlMs: number;
  readonly remainingMs: number;
  readonly owner?: string;
}

async function readLeases(keyspace: string, limit: number): Promise<readonly Lease[]> {
  return (await requestJson<{ readonly leases: readonly Lease[] }>(`${baseOf(keyspace)}/leases?limit=${limit}`)).leases;
}

function Leases({ keyspace }: InKeyspace): JSX.Element {
  const read = async (): Promise<Listed<Lease>> => {
    const leases = await readLeases(keyspace, LEASES_MAX + 1);
    return { items: leases.slice(0, LEASES_MAX), hasMore: leases.length > LEASES_MAX };
  };
  return (
    <Section title="Leases" read={read}>
      {(leases) => (
        <Table label="Leases" columns={['ID', 'Time to live', 'Left', 'Owner']}>
          {leases.map(({ id, ttlMs, remainingMs, owner }) => (
            <tr key={id}>
              <td>{id}</td>
              <td>{duration(ttlMs)}</td>
              <td>{duration(remainingMs)}</td>
              <td>{owner ?? '–'}</td>
            </tr>
          ))}
        </Table>
      )}
    </Section>
  );
}
