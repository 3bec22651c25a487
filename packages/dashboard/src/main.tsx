/** The dashboard's entry point. The URL fragment selects the page. */
import { type JSX, render } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Runner } from './actions.js';
import { RequestError, requestJson } from './request.js';
import { Charts } from './charts.js';
import { type Cluster, followCluster, type LiveState } from './cluster.js';
import { hasDrafts } from './edited-key.js';
import { Keys } from './keys.js';
import { KeyspacePage } from './keyspace-page.js';
import { Keyspaces } from './keyspaces.js';
import { Overview } from './overview.js';
import { type KeyPlace, keyPlaceOf, keyspaceOf } from './place.js';
import { Timeline } from './timeline.js';

const pages = { '': 'Overview', keys: 'Keys', keyspaces: 'Keyspaces', timeline: 'Timeline', charts: 'Charts' } as const;
type Page = keyof typeof pages;

interface Place {
  readonly page: Page;
  readonly keys: KeyPlace;
  /** The keyspace whose page is open. */
  readonly keyspace: string | undefined;
}

function placeNow(): Place {
  const [page = '', query] = location.hash.slice(1).split('?');
  return {
    page: Object.hasOwn(pages, page) ? (page as Page) : '',
    keys: keyPlaceOf(query),
    keyspace: keyspaceOf(query),
  };
}

const noRunner: Runner = { runner: null, actions: [] };

function App(): JSX.Element {
  const [live, setLive] = useState<LiveState>({ cluster: undefined, problem: undefined, other: undefined });
  const [place, setPlace] = useState(placeNow);
  const [runner, setRunner] = useState<Runner>();
  const [isReadOnly, setReadOnly] = useState(false);
  const [failures, setFailures] = useState<readonly string[]>([]);
  const addFailure = (text: string): void => setFailures((earlier) => [...earlier, text]);
  useEffect(() => followCluster(setLive), []);
  useEffect(() => {
    const onHash = (): void => setPlace(placeNow());
    addEventListener('hashchange', onHash);
    return () => removeEventListener('hashchange', onHash);
  }, []);
  useEffect(() => {
    requestJson<Runner>('/cluster/runner').then(setRunner, (error: unknown) => {
      // The ops port serves only the data for the overview.
      if (error instanceof RequestError && error.code === 'ROUTE_NOT_FOUND') setReadOnly(true);
      else setRunner(noRunner);
    });
  }, []);
  const { cluster, problem, other } = live;
  const status = problem === undefined ? cluster?.health.status : 'no answer';
  useEffect(() => {
    document.title = cluster === undefined ? 'kvorum' : `${status} · ${cluster.name} · kvorum`;
  }, [cluster === undefined, status]);
  useEffect(() => {
    // Switching to another node would lose drafts and failure messages.
    if (other !== undefined && !hasDrafts() && failures.length === 0) location.replace(other + location.hash);
  }, [other, failures]);
  return (
    <>
      <header>
        <a class="brand" href="#">
          kvorum <span class="quiet">{cluster?.name}</span>
        </a>
        <nav aria-label="Pages">
          {Object.entries(isReadOnly ? { '': 'Overview (read-only)' } : pages).map(([name, title]) => (
            <a key={name} href={`#${name}`} aria-current={place.page === name ? 'page' : undefined}>
              {title}
            </a>
          ))}
        </nav>
        {status && <span class={`pill ${problem === undefined ? status : 'down'}`}>{status}</span>}
      </header>
      {problem && (
        <p class="problem" role="alert">
          {problem}. {other ? <a href={other + location.hash}>Open another node</a> : 'Trying again …'}
          {(place.page === '' || place.page === 'keyspaces') && cluster && ' Below is the last known state.'}
        </p>
      )}
      {failures.length > 0 && <Failures texts={failures} onDismiss={() => setFailures([])} />}
      <main class={problem && 'outdated'}>
        <Content place={place} cluster={cluster} runner={runner} onLateFailure={addFailure} />
      </main>
    </>
  );
}

interface ContentProps {
  readonly place: Place;
  readonly cluster: Cluster | undefined;
  readonly runner: Runner | undefined;
  readonly onLateFailure: (text: string) => void;
}

function Content({ place: { page, keys, keyspace }, cluster, ...acting }: ContentProps): JSX.Element {
  if (page === 'keys') return <Keys place={keys} keyspaces={cluster?.health.keyspaces.map(({ name }) => name) ?? []} />;
  if (page === 'timeline') return <Timeline />;
  if (page === 'charts') return <Charts />;
  if (cluster === undefined) return <p>Loading …</p>;
  if (page === '') return <Overview cluster={cluster} {...acting} />;
  if (keyspace === undefined) return <Keyspaces keyspaces={cluster.health.keyspaces} />;
  return <KeyspacePage key={keyspace} name={keyspace} cluster={cluster} {...acting} />;
}

interface FailuresProps {
  readonly texts: readonly string[];
  readonly onDismiss: () => void;
}

function Failures({ texts, onDismiss }: FailuresProps): JSX.Element {
  return (
    <div class="problem failures" role="alert">
      <div>
        {texts.map((text, at) => (
          <p key={at}>{text}</p>
        ))}
      </div>
      <button type="button" onClick={onDismiss}>
        Dismiss
      </button>
    </div>
  );
}

render(<App />, document.body);
