/** The Coordination page: the locks, elections and leases of a keyspace. */
import type { JSX } from 'preact';
import { holdersIn, limitIn, processIn } from '@kvorum/protocol/internal/lock-value.js';
import { recipeFolders } from '@kvorum/protocol/internal/recipe-keys.js';
import { clockTime, count, duration } from './format.js';
import { baseOf, keyPath, type Row, showKey } from './key.js';
import { type Me, useMe } from './me.js';
import { hashOf, keysOf } from './place.js';
import { RecipePage, type RecipePlace } from './recipe-page.js';
import { type Claim, type Folder, leaseOf, type Listed, readAll, readClaims, showName } from './recipes.js';
import { requestJson } from './request.js';
import { Section, TEXT_CHARS } from './section.js';
import { Table } from './table.js';

const LEASES_MAX = 100;
/** How many leases are read to find those of the owners. */
const CLAIM_LEASES_MAX = 2_000;
const CANDIDATES_SHOWN = 3;

export function Coordination(place: RecipePlace): JSX.Element {
  const me = useMe();
  return (
    <RecipePage
      {...place}
      page="coordination"
      title="Coordination"
      kinds={[recipeFolders.lock, recipeFolders.election]}
    >
      {([locks, elections], keyspace) => (
        <>
          {locks && <Claims folder={locks} title="Locks" owner="Held by" />}
          {elections && <Claims folder={elections} title="Elections" owner="Leader" />}
          {maySeeLeases(me) && <Leases keyspace={keyspace} />}
        </>
      )}
    </RecipePage>
  );
}

function maySeeLeases(me: Me): boolean {
  return me.isRoot || me.user !== null;
}

interface Held extends Claim {
  /** Only a semaphore has more than one. The time, the lease and the token are those of the first. */
  readonly holders: readonly Row[];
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
  const { keyspace, below, prefix } = folder;
  const isLock = prefix === below + recipeFolders.lock;
  const me = useMe();
  const read = async (known: readonly Held[]): Promise<Listed<Held>> => {
    const { items, hasMore } = await readAll(folder, (part) => readClaims(folder, part));
    const all = items.length > 0 && maySeeLeases(me) ? await readLeases(keyspace, CLAIM_LEASES_MAX) : [];
    const leases = new Map(all.map((lease) => [lease.id, lease]));
    const seen = new Map(known.map(({ line, seenMs }) => [line[0]?.key, seenMs]));
    const held = items.map(({ name, line }) => {
      const lease = leases.get((line[0] && leaseOf(line[0])) ?? '');
      const holders = holdersIn(line, ({ preview = '' }) => (isLock ? limitIn(preview) : 1));
      return { name, line, holders, lease, seenMs: seen.get(line[0]?.key) ?? Date.now() };
    });
    return { items: held, hasMore };
  };
  // A lock of 0.6.0 names no process. Its lease tells the programs apart.
  const link = (row: Row): JSX.Element => {
    const lease = leaseOf(row);
    const said = isLock ? processIn(row.preview ?? '') : row.preview;
    const name = said || (lease === undefined ? row.key?.split('/').at(-1) : `lease ${lease}`);
    const href = hashOf({ ...keysOf(keyspace), prefix, selected: keyPath(row) });
    return (
      <a key={row.key} title={lease && `lease ${lease}`} href={href}>
        {showKey({ key: name?.slice(0, TEXT_CHARS) ?? '' })}
      </a>
    );
  };
  const links = (rows: readonly Row[]): JSX.Element => (
    <>
      {count(rows.length)}
      {rows.length > 0 && ': '}
      {rows.slice(0, CANDIDATES_SHOWN).map(link)}
      {rows.length > CANDIDATES_SHOWN && '…'}
    </>
  );
  return (
    <Section title={title} read={read}>
      {(claims) => (
        <Table label={title} columns={['Name', heading, 'Since', 'Lease left', 'Token', 'Waiting']}>
          {claims.map(({ name, line, holders, seenMs, lease }) => (
            <tr key={name}>
              <td title={name}>{showName(keyspace, name)}</td>
              <td>{holders.length > 1 ? links(holders) : holders.map(link)}</td>
              <td title="When this page first saw it">{clockTime(seenMs)} or earlier</td>
              <td>{lease ? `${duration(lease.remainingMs)} of ${duration(lease.ttlMs)}` : '–'}</td>
              <td>{holders[0]?.createRevision}</td>
              <td>{links(line.slice(holders.length))}</td>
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

function Leases({ keyspace }: { readonly keyspace: string }): JSX.Element {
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
