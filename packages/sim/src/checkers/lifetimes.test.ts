import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type LifeAnswer, LifeHistory, type LifeRequest } from '../workload/life-history.js';
import type { SeenEvent, WatchRecord } from '../workload/watch-notes.js';
import type { Times } from './lifetime-bounds.js';
import { checkLifetimes } from './lifetimes.js';
import { reportsOf } from './testing/script.js';

/** One operation: when it was sent and answered, the request, and the answer. */
type Step = readonly [askedMs: number, answeredMs: number, request: LifeRequest, answer: LifeAnswer];

/** When a watch reported it, at which revision, the key, and how it ended. */
type End = readonly [receivedMs: number, revision: number, key: string, how: 'expired' | 'deleted'];

interface Case {
  readonly steps: readonly Step[];
  readonly ends?: readonly End[];
  /** The expected violations. */
  readonly reports: readonly RegExp[];
  /** Speed of the fastest clock. */
  readonly rate?: number;
  readonly calmMs?: number;
  readonly times?: Partial<Times>;
}

const put = (key: string, ttlMs: number): LifeRequest => ({ kind: 'put', key, life: { ttlMs } });
const putLeased = (key: string): LifeRequest => ({ kind: 'put', key, life: { lease: '7' } });
const get = (key: string): LifeRequest => ({ kind: 'get', key });
const grant: LifeRequest = { kind: 'grant', lease: '7', ttlMs: 1000 };
const keepAlive: LifeRequest = { kind: 'keepAlive', lease: '7' };
const revoke: LifeRequest = { kind: 'revoke', lease: '7' };
const written = (revision: number, isNew = true): LifeAnswer => ({ kind: 'written', revision, isNew });
const found = (modRevision: number): LifeAnswer => ({ kind: 'found', modRevision });
const absent = (revision: number): LifeAnswer => ({ kind: 'absent', revision });
const deleted = (revision: number): LifeAnswer => ({ kind: 'deleted', revision });
const renewed: LifeAnswer = { kind: 'renewed' };
const leaseNotFound: LifeAnswer = { kind: 'leaseNotFound' };
const unknown: LifeAnswer = { kind: 'unknown', code: 'TIMEOUT' };

const cases: Readonly<Record<string, Case>> = {
  'a key lives for its time, expires, and is reported as expired': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [900, 999, get('a'), found(2)],
      [1000, 1005, get('a'), absent(3)],
      [2000, 2001, get('a'), absent(3)],
    ],
    ends: [[1004, 3, 'a', 'expired']],
    reports: [],
  },
  'a key that is gone too early': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [900, 950, get('a'), absent(3)],
    ],
    reports: [/operation 1 did not find a: operation 0 asked for 1000 ms, of which at most 950 were over/],
  },
  'a fast clock may end it earlier': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [900, 950, get('a'), absent(3)],
    ],
    rate: 1.1,
    reports: [],
  },
  'a watch that reports the end too early': {
    steps: [[0, 10, put('a', 1000), written(2)]],
    ends: [[500, 3, 'a', 'expired']],
    reports: [/a was told as expired at revision 3: operation 0 asked for 1000 ms, of which at most 500 were over/],
  },
  'a key that exists long after its time': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [2011, 2012, get('a'), found(2)],
    ],
    reports: [/operation 1 still found a: the 1000 ms of operation 0 were over 1001 ms ago/],
  },
  'during faults, time may be lost': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [2011, 2012, get('a'), found(2)],
    ],
    calmMs: 500,
    reports: [],
  },
  'a key that comes back': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [1000, 1005, get('a'), absent(2)],
      [1006, 1007, get('a'), found(2)],
    ],
    reports: [/a came back: gone for operation 1, there for operation 2/],
  },
  'a write that finds a key that was gone': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [1000, 1005, get('a'), absent(2)],
      [1006, 1007, put('a', 1000), written(3, false)],
    ],
    reports: [/a came back/],
  },
  'another write restarts the time, unless it keeps it': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [800, 801, put('a', 1000), written(3, false)],
      [900, 901, { kind: 'put', key: 'a', life: 'keep' }, written(4, false)],
      [1799, 1800, get('a'), absent(5)],
    ],
    reports: [],
  },
  'a key without a time to live that expires': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [800, 801, { kind: 'put', key: 'a', life: 'endless' }, written(3, false)],
      [1799, 1800, get('a'), absent(4)],
    ],
    reports: [/operation 2 did not find a: it has no end/],
  },
  'a read that returns an older write': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [20, 30, put('a', 1000), written(3, false)],
      [40, 50, get('a'), found(2)],
    ],
    reports: [/operation 2 found a of revision 2, written last at 3/],
  },
  'after a write with unknown outcome, nothing is certain': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [20, 30, put('a', 5), unknown],
      [40, 50, get('a'), absent(4)],
    ],
    ends: [[45, 4, 'a', 'expired']],
    reports: [],
  },
  'a lease that was kept alive, and ends with its keys': {
    steps: [
      [0, 10, grant, renewed],
      [20, 30, putLeased('a'), written(2)],
      [40, 50, putLeased('b'), written(3)],
      [900, 910, keepAlive, renewed],
      [1850, 1890, get('a'), found(2)],
      [1890, 1900, get('a'), absent(4)],
      [1900, 1901, keepAlive, leaseNotFound],
    ],
    ends: [
      [1899, 4, 'a', 'expired'],
      [1899, 4, 'b', 'expired'],
    ],
    reports: [],
  },
  'an acknowledged renewal without effect': {
    steps: [
      [0, 10, grant, renewed],
      [20, 30, putLeased('a'), written(2)],
      [900, 910, keepAlive, renewed],
      [1000, 1010, get('a'), absent(3)],
      [1020, 1030, keepAlive, leaseNotFound],
    ],
    reports: [
      /operation 3 did not find a: operation 2 asked for 1000 ms, of which at most 110 were over/,
      /operation 4 did not find lease 7: operation 2 asked for 1000 ms, of which at most 130 were over/,
    ],
  },
  'a lease that lives longer than its keys': {
    steps: [
      [0, 10, grant, renewed],
      [20, 30, putLeased('a'), written(2)],
      [1000, 1010, get('a'), absent(3)],
      [1020, 1030, keepAlive, renewed],
    ],
    reports: [/operation 2 did not find a: operation 3 asked for 1000 ms, of which at most 0 were over/],
  },
  'keys of a lease that end separately': {
    steps: [
      [0, 10, grant, renewed],
      [20, 30, putLeased('a'), written(2)],
      [40, 50, putLeased('b'), written(3)],
    ],
    ends: [
      [1100, 4, 'a', 'expired'],
      [1100, 5, 'b', 'expired'],
    ],
    reports: [/a and b of lease 7 ended apart, at revisions 4 and 5/],
  },
  'revoking a lease deletes its keys': {
    steps: [
      [0, 10, grant, renewed],
      [20, 30, putLeased('a'), written(2)],
      [40, 50, revoke, deleted(3)],
      [60, 70, get('a'), absent(3)],
    ],
    ends: [[50, 3, 'a', 'deleted']],
    reports: [],
  },
  'a key that survives its lease': {
    steps: [
      [0, 10, grant, renewed],
      [20, 30, putLeased('a'), written(2)],
      [40, 50, revoke, deleted(3)],
      [60, 70, get('a'), found(2)],
    ],
    reports: [/operation 3 still found a: operation 2 had revoked its lease/],
  },
  'an expiry that is reported as a delete': {
    steps: [[0, 10, put('a', 1000), written(2)]],
    ends: [[1100, 3, 'a', 'deleted']],
    reports: [/a was told as deleted at revision 3, but nobody did that/],
  },
  'a delete that is reported as an expiry': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [20, 30, { kind: 'delete', key: 'a' }, deleted(3)],
    ],
    ends: [[1100, 3, 'a', 'expired']],
    reports: [/a was told as expired at revision 3, but it was deleted/],
  },
  'an end that is not reported': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [1000, 1010, get('a'), absent(3)],
    ],
    ends: [[1100, 4, 'b', 'expired']],
    reports: [/no watch was told that a ended, which operation 1 did not find/],
  },
  'a lease ends in an outage': {
    steps: [
      [0, 10, grant, renewed],
      [5600, 5610, keepAlive, leaseNotFound],
    ],
    times: { outages: [{ fromMs: 500, toMs: 5500 }] },
    reports: [/asked for 1000 ms, of which at most 710 were over/],
  },
  'a lease ends when the time before and after an outage adds up, and a key during it': {
    steps: [
      [0, 10, grant, renewed],
      [0, 10, put('a', 1000), written(2)],
      [5510, 5520, get('a'), absent(3)],
      [5900, 5910, keepAlive, leaseNotFound],
    ],
    ends: [[5520, 3, 'a', 'expired']],
    times: { outages: [{ fromMs: 500, toMs: 5500 }] },
    reports: [],
  },
  'a lease may be late by the time without a leader, and no more': {
    steps: [
      [0, 10, grant, renewed],
      [10, 20, putLeased('a'), written(2)],
      [3900, 3910, get('a'), found(2)],
      [4200, 4210, get('a'), found(2)],
    ],
    times: { leaderless: [{ fromMs: 500, toMs: 2500 }] },
    reports: [/operation 3 still found a: .* over 1190 ms ago/],
  },
  'wrong wall clocks at a start may end a key early, but no lease': {
    steps: [
      [0, 10, grant, renewed],
      [0, 10, put('a', 1000), written(2)],
      [500, 510, get('a'), absent(3)],
      [500, 510, keepAlive, leaseNotFound],
    ],
    ends: [[520, 3, 'a', 'expired']],
    times: { misledStarts: [{ fromMs: 100, toMs: 200 }] },
    reports: [/did not find lease 7/],
  },
  'the real client may revoke its lease after a ttl, also in an outage': {
    steps: [
      [0, 10, { ...grant, isKept: true }, renewed],
      [10, 20, putLeased('a'), written(2)],
    ],
    ends: [[5600, 3, 'a', 'deleted']],
    times: { outages: [{ fromMs: 500, toMs: 5500 }] },
    reports: [],
  },
  'the real client revokes its lease before a ttl has passed': {
    steps: [
      [0, 10, { ...grant, isKept: true }, renewed],
      [10, 20, putLeased('a'), written(2)],
    ],
    ends: [[950, 3, 'a', 'deleted']],
    reports: [/at most 950 were over/],
  },
  'a key outlives a stop': {
    steps: [
      [0, 10, put('a', 1000), written(2)],
      [5000, 5010, get('a'), found(2)],
    ],
    calmMs: 9000,
    times: { calendarMs: 0, leaderless: [{ fromMs: 100, toMs: 4900 }] },
    reports: [/still found a/],
  },
};

function reportsOn({ steps, ends = [], rate = 1, calmMs = 0, times }: Case): string[] {
  const history = new LifeHistory();
  for (const [askedMs, answeredMs, request, answer] of steps)
    history.answer(history.ask(request, askedMs), answer, answeredMs);
  const batches = ends.map(([receivedMs, revision, key, how]) => {
    const event: SeenEvent = { revision, key, value: undefined, isExpired: how === 'expired' };
    return { kind: 'batch', revision, events: [event], receivedMs } as const;
  });
  const watches: WatchRecord[] = [{ prefix: '', fromRevision: 1, steps: batches }];
  const mostMs = (fromMs: number, toMs: number): number => rate * Math.max(0, toMs - fromMs);
  const usual = {
    calendarMs: Number.POSITIVE_INFINITY,
    outages: [],
    leaderless: [],
    misledStarts: [],
    unnoticedMs: 100,
  };
  const all = { operations: history.operations, watches, mostMs, calmMs, ...usual, ...times };
  return reportsOf((report) => checkLifetimes(all, report));
}

for (const [name, one] of Object.entries(cases)) {
  test(`lifetimes: ${name}`, () => {
    const reports = reportsOn(one);
    assert.equal(reports.length, one.reports.length, reports.join('\n'));
    one.reports.forEach((expected, i) => assert.match(reports[i] ?? '', expected));
  });
}
