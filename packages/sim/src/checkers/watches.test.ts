import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SeenEvent, WatchRecord, WatchStep } from '../workload/watch-notes.js';
import { reportsOf, Script } from './testing/script.js';
import { checkWatches } from './watches.js';

const put = (revision: number, key: string, value: string): SeenEvent => ({ revision, key, value, isExpired: false });

const batch = (revision: number, ...revisions: readonly number[]): WatchStep => ({
  kind: 'batch',
  revision,
  events: revisions.map((at) => put(at, 'a', `v${at}`)),
  receivedMs: 0,
});

/** What is reported for a watch from revision 2 on, when revisions 2 to 6 were written. */
function reports(...steps: readonly WatchStep[]): number {
  const script = new Script();
  for (let revision = 2; revision <= 6; revision += 1) script.put('a', `v${revision}`, revision);
  const watch: WatchRecord = { prefix: '', fromRevision: 2, steps };
  return reportsOf((report) => checkWatches(new Map([['w', watch]]), script.operations, report)).length;
}

test('watches: finds gaps, repetitions, wrong orders and wrong events; accepts gaps that were reported', () => {
  assert.equal(reports(batch(4, 2, 3, 4), batch(5, 5), batch(6, 6)), 0);
  assert.equal(reports(batch(4, 2, 3, 4)), 0);
  assert.equal(reports(batch(3, 2, 3), { kind: 'missed', compactRevision: 5 }, batch(6, 5, 6)), 0);
  assert.ok(reports(batch(4, 2, 4)) > 0);
  assert.ok(reports(batch(4, 2, 3, 4), batch(5, 4, 5)) > 0);
  assert.ok(reports(batch(4, 3, 2, 4)) > 0);
  assert.ok(reports(batch(3, 2, 3, 4)) > 0);
  assert.ok(reports(batch(3, 2, 3), { kind: 'missed', compactRevision: 3 }, batch(6, 4, 5, 6)) > 0);
  const batchOf = (...events: readonly SeenEvent[]): WatchStep => ({
    kind: 'batch',
    revision: 2,
    events,
    receivedMs: 0,
  });
  assert.ok(reports(batchOf(put(2, 'a', 'other'))) > 0);
  assert.equal(reports(batchOf(put(2, 'a', 'v2'), put(2, 'b', ''))), 0, 'two keys of one revision');
  assert.ok(reports(batchOf(put(2, 'a', 'v2'), put(2, 'a', 'v2'))) > 0);
  assert.ok(reports(batchOf(put(2, 'a', 'v2')), batchOf(put(2, 'b', ''))) > 0, 'a revision in two batches');
});

test('watches: a transaction arrives complete', () => {
  const script = new Script();
  script.commit(2, [
    [
      { kind: 'put', key: 'a', value: '1' },
      { kind: 'put', createRevision: 2, version: 1 },
    ],
    [
      { kind: 'put', key: 'b', value: '2' },
      { kind: 'put', createRevision: 2, version: 1 },
    ],
  ]);
  const on = (...events: readonly SeenEvent[]) => {
    const steps = [{ kind: 'batch', revision: 2, events, receivedMs: 0 }] as const;
    const records = new Map([['w', { prefix: '', fromRevision: 2, steps }]]);
    return reportsOf((report) => checkWatches(records, script.operations, report));
  };
  assert.deepEqual(on(put(2, 'a', '1'), put(2, 'b', '2')), []);
  assert.deepEqual(on(put(2, 'a', '1')), ['w was not told of operation 0 at revision 2']);
});
