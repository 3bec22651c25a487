/** The dashboard's entry point. The URL fragment selects the page. */
import { type JSX, render } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { ActionButton, hasOpenOutcomes, hasRunningActions, hasUndo, Outcomes, useActions } from './action.js';
import { RequestError, requestJson } from './request.js';
import { Charts } from './charts.js';
import { type Cluster, followCluster, type LiveState } from './cluster.js';
import { Coordination } from './coordination.js';
import { resumeLoad } from './demo-load.js';
import { hasDrafts } from './edited-key.js';
import { hasTypedText } from './form.js';
import { Keys } from './keys.js';
import { KeyspacePage } from './keyspace-page.js';
import { Keyspaces } from './keyspaces.js';
import { Load } from './load.js';
import { grantsFor, type Me, MeContext, startOf, useMe } from './me.js';
import { urlOfMove } from './moved.js';
import type { Runner } from './node-actions.js';
import { Overview } from './overview.js';
import { type KeyPlace, keyPlaceOf, keyspaceOf } from './place.js';
import { QueuePage } from './queue-page.js';
import { Queues } from './queues.js';
import { maySeeRecipes } from './recipes.js';
import { type Session, SignIn, useSession } from './sign-in.js';
import { queueAt } from './stored-queues.js';
import { Timeline } from './timeline.js';
import { Users } from './users.js';

const pages = {
  '': 'Overview',
  keys: 'Keys',
  queues: 'Queues',
  coordination: 'Coordination',
  keyspaces: 'Keyspaces',
  load: 'Load',
  timeline: 'Timeline',
  charts: 'Charts',
  users: 'Users',
} as const;
type Page = keyof typeof pages;

const ELSEWHERE_MAX = 10;

function pagesOf(me: Me): readonly Page[] {
  const grants = grantsFor(me, 'read');
  const mayOpen = (page: Page): boolean => {
    if (page === 'keys') return grants.length > 0;
    if (page === 'queues' || page === 'coordination') return grants.some(({ keyspace }) => maySeeRecipes(me, keyspace));
    if (page === 'load' && me.enabled && me.user === null) return false;
    return page !== 'users' && me.abilities.includes('observe');
  };
  return (Object.keys(pages) as Page[]).filter((page) => me.isRoot || mayOpen(page));
}

interface Route {
  /** Undefined if the user may open none. */
  readonly page: Page | undefined;
  readonly keys: KeyPlace;
  /** The keyspace whose page is open. */
  readonly keyspace: string | undefined;
  /** Only if the address has one. */
  readonly prefix: string | undefined;
  /** The queue whose page is open, and the state and the group of the jobs that it lists. */
  readonly queue: string | undefined;
  readonly state: string | undefined;
  readonly group: string | undefined;
}

function placeOf(hash: string, me: Me): Route {
  const [name, query] = hash.slice(1).split('?');
  const given = new URLSearchParams(query);
  const allowed = pagesOf(me);
  const keys = keyPlaceOf(query);
  const start =
    query === undefined && (startOf(me, 'default') ?? startOf(me, grantsFor(me, 'read')[0]?.keyspace ?? ''));
  return {
    // There, a user who has signed in with a password can change it.
    page: name === 'users' && me.canSetPassword ? name : (allowed.find((page) => page === name) ?? allowed[0]),
    keys: start || keys,
    keyspace: keyspaceOf(query),
    prefix: given.get('prefix') ?? undefined,
    queue: given.get('queue') || undefined,
    state: given.get('state') ?? undefined,
    group: given.get('group') || undefined,
  };
}

const noRunner: Runner = { runner: null, actions: [] };
const noState: LiveState = { cluster: undefined, problem: undefined, other: undefined };

function App(): JSX.Element {
  const session = useSession();
  const [hash, setHash] = useState(location.hash);
  // A later effect would miss a change of the address in between.
  useLayoutEffect(() => addEventListener('hashchange', () => setHash(location.hash)), []);
  const { me, hasEnded, problem } = session;
  useEffect(() => {
    if (hash === '#sign-in' && me?.user) location.replace('#');
  }, [hash, me]);
  if (me === undefined) return <main>{problem === undefined ? '' : `${problem}. Trying again …`}</main>;
  const isWanted = hash === '#sign-in' || pagesOf(me).length === 0;
  const isSigningIn = hasEnded || (me.enabled && me.user === null && isWanted);
  return (
    <MeContext.Provider value={me}>
      <Pages key={`${me.user} ${isSigningIn}`} session={session} asked={isSigningIn ? undefined : placeOf(hash, me)} />
    </MeContext.Provider>
  );
}

/** The live state and the runner, if the user may see them. */
function useCluster(
  mayObserve: boolean,
): LiveState & { readonly runner: Runner | undefined; readonly isReadOnly: boolean } {
  const [live, setLive] = useState(noState);
  const [runner, setRunner] = useState<Runner>();
  const [isReadOnly, setReadOnly] = useState(false);
  useEffect(() => {
    if (!mayObserve) return setLive(noState);
    return followCluster(setLive);
  }, [mayObserve]);
  // After a failure, the next update of the cluster asks again.
  const update = runner === undefined || runner === noRunner ? live.cluster : undefined;
  useEffect(() => {
    if (!mayObserve || isReadOnly || (runner !== undefined && runner !== noRunner)) return;
    requestJson<Runner>('/cluster/runner').then(setRunner, (error: unknown) => {
      // The ops port serves only the data for the overview.
      if (error instanceof RequestError && error.code === 'ROUTE_NOT_FOUND') setReadOnly(true);
      else setRunner(noRunner);
    });
  }, [mayObserve, update]);
  useEffect(() => {
    if (runner?.runner === 'demo') resumeLoad();
  }, [runner]);
  // The page knows only the client ports of other nodes, which have the full dashboard.
  return { ...live, other: isReadOnly ? undefined : live.other, runner, isReadOnly };
}

/** @param asked undefined for the sign-in */
function Pages({ session, asked }: { readonly session: Session; readonly asked: Route | undefined }): JSX.Element {
  const me = useMe();
  const { cluster, problem, other, runner, isReadOnly } = useCluster(
    asked !== undefined && me.abilities.includes('observe'),
  );
  const place: Route | undefined = asked && isReadOnly ? { ...asked, page: '' } : asked;
  useLayoutEffect(() => {
    scrollTo(0, 0);
  }, [place?.page, place?.keyspace, place?.queue]);
  useActions();
  const status = problem === undefined ? cluster?.health.status : 'no answer';
  useEffect(() => {
    document.title = cluster === undefined ? 'kvorum' : `${status} · ${cluster.name} · kvorum`;
  }, [cluster === undefined, status]);
  useEffect(() => {
    // A dialog can hold the outcome of its action.
    const isInUse = hasTypedText() || hasOpenOutcomes() || document.querySelector('dialog[open]') !== null;
    if (other !== undefined && !hasUnfinishedWork() && !isInUse) location.replace(urlOfMove(other, cluster));
  });
  const links = isReadOnly ? [['', 'Overview (read-only)']] : pagesOf(me).map((name) => [name, pages[name]]);
  return (
    <>
      <header>
        <a class="brand" href="#">
          kvorum <span class="quiet">{cluster?.name}</span>
        </a>
        <nav aria-label="Pages">
          {links.map(([name, title]) => (
            <a key={name} href={`#${name}`} aria-current={place?.page === name ? 'page' : undefined}>
              {title}
            </a>
          ))}
        </nav>
        {status && <span class={`pill ${problem === undefined ? status : 'down'}`}>{status}</span>}
        {me.enabled && (
          <span class="account">
            {me.user} {me.canSetPassword && !me.isRoot && <a href="#users">Password</a>}{' '}
            {me.user !== null && (
              <ActionButton title="Sign out" run={session.signOut}>
                Sign out
              </ActionButton>
            )}
            {me.user === null && place && <a href="#sign-in">Sign in</a>}
          </span>
        )}
      </header>
      {problem && (
        <p class="problem" role="alert">
          {problem}. {other ? <a href={urlOfMove(other, cluster)}>Open another node</a> : 'Trying again …'}
          {(place?.page === '' || place?.page === 'keyspaces') && cluster && ' Below is the last known state.'}
          {runner?.runner === 'demo' &&
            !other &&
            ' If all nodes are stopped: kvorum demo start. If the demo has ended: kvorum demo'}
        </p>
      )}
      <main class={problem && 'outdated'}>
        {place ? <Content place={place} cluster={cluster} runner={runner} /> : <SignIn session={session} />}
      </main>
      <Outcomes />
    </>
  );
}

interface ContentProps {
  readonly place: Route;
  readonly cluster: Cluster | undefined;
  readonly runner: Runner | undefined;
}

function Content({ place, cluster, runner }: ContentProps): JSX.Element {
  const { page, keys, keyspace, prefix, state } = place;
  const me = useMe();
  if (page === undefined)
    return <p class="panel">You may neither read keys nor observe the cluster. Ask root for a role.</p>;
  if (page === 'queues' && place.queue !== undefined) {
    const queue = queueAt(keyspace ?? 'default', prefix ?? '', place.queue);
    return <QueuePage key={`${keyspace} ${queue.prefix}`} queue={{ ...queue, group: place.group }} state={state} />;
  }
  if (page === 'keys' || page === 'queues' || page === 'coordination') {
    const Recipes = page === 'queues' ? Queues : Coordination;
    const granted = new Set(grantsFor(me, 'read').map((grant) => grant.keyspace));
    const all = cluster?.health.keyspaces.map(({ name }) => name) ?? [];
    const keyspaces = me.isRoot ? all : [...granted];
    const current = page === 'keys' ? keys.keyspace : (keyspace ?? keyspaces[0]);
    return (
      <>
        {me.isRoot && cluster && <Elsewhere page={page} current={current} cluster={cluster} />}
        {page === 'keys' ? (
          <Keys place={keys} keyspaces={keyspaces} />
        ) : (
          <Recipes keyspace={keyspace} prefix={prefix} keyspaces={keyspaces} />
        )}
      </>
    );
  }
  if (page === 'users') return <Users />;
  if (page === 'load') return <Load />;
  if (page === 'timeline') return <Timeline cluster={cluster} />;
  if (page === 'charts') return <Charts cluster={cluster} />;
  if (cluster === undefined) return <p>Loading …</p>;
  if (page === '') return <Overview cluster={cluster} runner={runner} />;
  if (keyspace === undefined) return <Keyspaces keyspaces={cluster.health.keyspaces} />;
  return <KeyspacePage key={keyspace} name={keyspace} cluster={cluster} runner={runner} />;
}

interface ElsewhereProps {
  readonly page: Page;
  readonly current: string | undefined;
  readonly cluster: Cluster;
}

/** Leads from an empty keyspace to those that have keys, as in a new demo. */
function Elsewhere({ page, current, cluster }: ElsewhereProps): JSX.Element | null {
  const filled = cluster.health.keyspaces.filter(({ keys }) => keys > 0).map(({ name }) => name);
  if (current !== 'default' || filled.length === 0 || filled.includes(current)) return null;
  return (
    <p class="prefixes">
      The keyspace default is empty. Keyspaces with keys:{' '}
      {filled.slice(0, ELSEWHERE_MAX).map((name) => (
        <a key={name} href={`#${page}?keyspace=${name}`}>
          {name}
        </a>
      ))}
      {filled.length > ELSEWHERE_MAX && '…'}
    </p>
  );
}

function hasUnfinishedWork(): boolean {
  return hasDrafts() || hasRunningActions() || hasUndo();
}

addEventListener('beforeunload', (event) => {
  if (hasUnfinishedWork()) event.preventDefault();
});

render(<App />, document.body);
