/** The live changes of the listed keys. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { showValue } from './diff.js';
import { clockTime } from './format.js';
import { baseOf, keyPath, type Row, showKey } from './key.js';
import { hashOf, type KeyPlace, rangeQueryOf } from './place.js';
import { followStream } from './stream.js';

const CHANGES_MAX = 100;
/** Rendering is batched, because there may be thousands of changes a second. */
const RENDER_INTERVAL_MS = 200;
/** A node reports progress every ten seconds. */
const IDLE_MS = 25_000;
/** Another tab that has been silent for this long no longer watches. */
const OTHER_TAB_MS = 3_000;

interface Change extends Row {
  readonly type: string;
  readonly expired?: boolean;
  readonly seenAtMs: number;
}

export function Changes({ place }: { readonly place: KeyPlace }): JSX.Element {
  const [changes, setChanges] = useState<readonly Change[]>([]);
  const [problem, setProblem] = useState<string>();
  const [hasGap, setGap] = useState(false);
  useEffect(() => {
    let newest: { readonly type: string; readonly data: string; readonly seenAtMs: number }[] = [];
    const tabs = new BroadcastChannel('changes');
    let heardMs = Number.NEGATIVE_INFINITY;
    tabs.onmessage = () => {
      heardMs = performance.now();
    };
    const timer = setInterval(() => {
      tabs.postMessage('watching');
      if (newest.length === 0) return;
      const shown = newest.map(({ data, ...event }): Change => ({ ...JSON.parse(data), ...event }));
      newest = [];
      setChanges((before) => [...shown.reverse(), ...before].slice(0, CHANGES_MAX));
    }, RENDER_INTERVAL_MS);
    const stop = followStream(`${baseOf(place.keyspace)}/kv/?${rangeQueryOf(place)}&watch`, {
      idleMs: IDLE_MS,
      onProblem: setProblem,
      onGap: () => setGap(true),
      shouldYield: () => document.hidden || performance.now() - heardMs < OTHER_TAB_MS,
      onEvent: (type, data) => {
        setProblem(undefined);
        if (type !== 'progress') newest.push({ type, data, seenAtMs: Date.now() });
        // Bound the buffer: browsers throttle timers in hidden tabs.
        if (newest.length > CHANGES_MAX) newest.shift();
      },
    });
    return () => {
      clearInterval(timer);
      tabs.close();
      stop();
    };
  }, []);
  return (
    <>
      {problem && (
        <p class="danger" role="alert">
          Changes are not live: {problem}. Trying again …
        </p>
      )}
      {hasGap && <p class="degraded">Some changes are missing here, because the cluster no longer had them.</p>}
      {changes.length === 0 && !problem && <p class="quiet">Waiting for changes …</p>}
      {changes.length > 0 && <p class="quiet">This list keeps the latest {CHANGES_MAX}, with the time of arrival.</p>}
      <ol class="lines" aria-live="polite">
        {changes.map((change) => (
          <li key={`${change.modRevision} ${showKey(change)}`}>
            <span class="who">{change.modRevision}</span>
            <time>{clockTime(change.seenAtMs)}</time>
            <span>
              {change.expired === true ? 'expired' : change.type}{' '}
              <a href={hashOf({ ...place, selected: keyPath(change) })}>{showKey(change)}</a> {showValue(change)}
            </span>
          </li>
        ))}
      </ol>
    </>
  );
}
