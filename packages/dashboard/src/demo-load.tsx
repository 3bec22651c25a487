/** The load of a demo: the page writes numbered keys, and reads all of them back to show that none is lost. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { ActionButton } from './action.js';
import { FigureList } from './figures.js';
import { count, milliseconds } from './format.js';
import { endOf } from './key.js';
import { may, type Me } from './me.js';
import { messageOf, request, RequestError, requestRows } from './request.js';
import { sleep } from './stream.js';

/** Its shards have leaders on all nodes, so the load notices whichever is killed. */
const KEYSPACE = 'users';
const PREFIX = 'load/';
const WRITE_EVERY_MS = 40;
const CHECK_EVERY_MS = 1_000;
/** Shorter than the time to live of the keys, which would otherwise count as lost. */
const RUN_MS = 180_000;
const TTL = '10m';
const TTL_MS = 600_000;

/** What the page takes along when it continues at another node. */
interface Progress {
  readonly startedMs: number;
  /** The keys from 1 to this number were acknowledged. */
  acknowledged: number;
  lastMs: number;
  pauseMs: number;
}

interface Run extends Progress {
  isRunning: boolean;
  /** When the writes of the last second were acknowledged. */
  recentMs: readonly number[];
  checked?: { readonly found: number; readonly lost: number };
  problem?: string | undefined;
}

let run: Run | undefined;
let carried = takeFromAddress();

function takeFromAddress(): Progress | undefined {
  const [suffix, ...numbers] = /[?&]load=(\d{1,15})-(\d{1,5})-(\d{1,15})-(\d{1,9})$/.exec(location.hash) ?? [];
  if (suffix === undefined) return undefined;
  history.replaceState(undefined, '', location.hash.slice(0, -suffix.length));
  const [startedMs = 0, acknowledged = 0, lastMs = 0, pauseMs = 0] = numbers.map(Number);
  return { startedMs, acknowledged, lastMs, pauseMs };
}

/** Lets the load continue at another node. @param hash a fragment with a query */
export function hashWithLoad(hash: string): string {
  return run?.isRunning ? `${hash}&load=${[run.startedMs, run.acknowledged, run.lastMs, run.pauseMs].join('-')}` : hash;
}

/** Call it only in a demo: a link must not make the page write to any other cluster. */
export function resumeLoad(): void {
  if (carried !== undefined && Date.now() - carried.startedMs < RUN_MS) start(carried);
  carried = undefined;
}

export function mayRunLoad(me: Me, keyspaces: readonly { readonly name: string }[]): boolean {
  const mayDo = (access: 'read' | 'write'): boolean => may(me, access, KEYSPACE, { start: PREFIX, end: endOf(PREFIX) });
  return keyspaces.some(({ name }) => name === KEYSPACE) && mayDo('read') && mayDo('write');
}

function start(progress: Progress): void {
  run = { ...progress, isRunning: true, recentMs: [] };
  void write(run);
  void check(run);
}

/** With the pause that goes on now. */
function longestPauseMs({ isRunning, pauseMs, lastMs }: Run): number {
  return Math.max(pauseMs, isRunning ? Date.now() - lastMs : 0);
}

function stop(own: Run): void {
  own.pauseMs = longestPauseMs(own);
  own.isRunning = false;
}

/** The keyspace or the right to use it is gone, and with it the panel that could stop the load. */
const isFinal = (error: unknown): boolean => error instanceof RequestError && [401, 403, 404].includes(error.status);

/** Repeats each write until it is acknowledged. */
async function write(own: Run): Promise<void> {
  while (own.isRunning && Date.now() - own.startedMs < RUN_MS) {
    const body = String(own.acknowledged + 1);
    try {
      await request(`/ks/${KEYSPACE}/kv/${PREFIX}${own.startedMs}/${body}?ttl=${TTL}`, { method: 'PUT', body });
      const nowMs = Date.now();
      own.acknowledged += 1;
      own.pauseMs = Math.max(own.pauseMs, nowMs - own.lastMs);
      own.recentMs = [...own.recentMs.filter((atMs) => nowMs - atMs < 1_000), nowMs];
      own.problem = undefined;
    } catch (error) {
      own.problem = `Writes fail: ${messageOf(error)}`;
      if (isFinal(error)) break;
      await sleep(WRITE_EVERY_MS);
      continue;
    }
    await sleep(WRITE_EVERY_MS);
    // The browser stretches this wait in a hidden tab, which is no pause of the cluster.
    own.lastMs = Date.now();
  }
  stop(own);
}

/** Reads all keys each time, so that it would also notice a write that a new leader has lost. */
async function check(own: Run): Promise<void> {
  while (run === own && Date.now() - own.startedMs < TTL_MS / 2) {
    const { acknowledged, isRunning } = own;
    try {
      const rows = await requestRows(`/ks/${KEYSPACE}/kv/?prefix=${PREFIX}${own.startedMs}/`);
      const found = rows.filter(({ key, value }) => key?.endsWith(`/${value}`) && Number(value) <= acknowledged).length;
      own.checked = { found, lost: acknowledged - found };
      if (!isRunning) own.problem = undefined;
      if (!isRunning && acknowledged === own.acknowledged) return;
    } catch (error) {
      own.problem = `Reads fail: ${messageOf(error)}`;
      if (isFinal(error)) return stop(own);
    }
    await sleep(CHECK_EVERY_MS);
  }
}

export function DemoLoad({ hasSamples }: { readonly hasSamples: boolean }): JSX.Element {
  const [nowMs, setNow] = useState(Date.now());
  useEffect(() => {
    const timer = setInterval(() => run && setNow(Date.now()), 250);
    return () => clearInterval(timer);
  }, []);
  const toggle = async (): Promise<void> => {
    if (run?.isRunning) stop(run);
    else start({ startedMs: Date.now(), acknowledged: 0, lastMs: Date.now(), pauseMs: 0 });
    setNow(Date.now());
  };
  return (
    <section class="panel demo" aria-label="Demo">
      <div class="buttons summary">
        <span>
          Start a small load, then kill the leader below: no acknowledged write is lost.{' '}
          {hasSamples && (
            <>
              The keyspace shop has sample <a href="#keys?keyspace=shop">keys</a> and a{' '}
              <a href="#queues?keyspace=shop">queue</a>.
            </>
          )}
        </span>
        <ActionButton title="Start or stop the load" class="primary" run={toggle}>
          {run?.isRunning ? 'Stop load' : 'Start load'}
        </ActionButton>
      </div>
      {run && (
        <FigureList
          figures={{
            'Writes per second': count(run.recentMs.filter((atMs) => nowMs - atMs < 1_000).length),
            'Longest pause': milliseconds(longestPauseMs(run)),
            // As of the last check, so that the three figures belong together.
            Acknowledged: run.checked !== undefined && count(run.checked.found + run.checked.lost),
            'Read back': run.checked !== undefined && count(run.checked.found),
            Lost: run.checked !== undefined && count(run.checked.lost),
          }}
        />
      )}
      {Boolean(run?.checked?.lost) && <p>Keys that somebody has deleted or changed also count as lost.</p>}
      {run?.problem && <p class="danger">{run.problem}</p>}
    </section>
  );
}
