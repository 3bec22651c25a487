import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { SharedBarrier } from './shared-barrier.js';

const cases = [
  { name: 'a barrier covers the requests that came before it began', arrived: 3, covered: 3 },
  { name: 'a barrier covers no later request', arrived: 0, covered: 0 },
  { name: 'a barrier covers a limited number of requests', arrived: 150, covered: 100 },
  { name: 'a refused watch covers nothing', arrived: 3, fails: true, covered: 0 },
  { name: 'a watch from a revision covers nothing', arrived: 3, fromRevision: 7, covered: 0 },
  { name: 'a covered watch covers nothing', arrived: 3, skipsBarrier: true, covered: 0 },
];

for (const { name, arrived, fails = false, fromRevision = 0, skipsBarrier, covered } of cases)
  test(name, async () => {
    const requests = Object.assign(Readable.from([]), { waitingCount: arrived });
    const barrier = new SharedBarrier(requests);
    const opened = barrier.note({ fromRevision, skipsBarrier }, () => {
      requests.waitingCount += 5;
      return fails ? Promise.reject(new Error('refused')) : Promise.resolve();
    });
    await (fails ? assert.rejects(opened) : opened);
    const answers = Array.from({ length: 200 }, () => barrier.coversNext());
    assert.equal(answers.lastIndexOf(true) + 1, covered);
  });
