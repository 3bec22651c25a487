/** Uploads that are large, slow, or repeated at every step. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { RealBucket } from './real-bucket.js';
import { type Fault, s3Error } from './testing/mock-s3.js';
import { MIB, setUp, small } from './testing/bucket-rig.js';

test('parts are equal, and larger for a file that would need too many', async (t) => {
  const { s3, upload } = await setUp(t);
  const file = randomBytes(16 * MIB);
  for (const [expected, sizes] of [
    [0, [8, 8]],
    [90_000 * MIB, [9, 7]],
  ] as const) {
    const seen: number[] = [];
    s3.faults.part = (work, _response, { headers }) => {
      seen.push(Number(headers['content-length']) / MIB);
      return work();
    };
    await upload('large', [file.subarray(0, 5), file.subarray(5)], expected);
    assert.deepEqual(seen, sizes);
    assert.ok(s3.files.get('large')?.equals(file));
  }
});

const loseAnswer: Fault = (work, response) => {
  work();
  response.destroy();
  return undefined;
};

test('an upload outlasts a lost answer, a failure or a 200 with an error, at every step', async (t) => {
  const { s3, upload } = await setUp(t);
  const faults: Fault[] = [loseAnswer, () => s3Error(503, 'SlowDown'), () => s3Error(200, 'InternalError')];
  for (const step of ['begin', 'part', 'complete', 'list'] as const) {
    for (const fault of faults) {
      s3.files.clear();
      s3.once(step, fault);
      await upload('a');
      assert.deepEqual([s3.files.get('a'), s3.faults], [small, {}]);
    }
  }
});

test('storage may be silent while it puts the parts together, before or after it sends the status', async (t) => {
  const { s3, patience } = await setUp(t);
  const bucket = new RealBucket(s3.place, { ...patience, silenceMs: 300, joinedBytesPerSecond: 10 });
  for (const sendsStatus of [false, true]) {
    s3.files.clear();
    s3.steps.length = 0;
    s3.faults.complete = (work, response) => {
      if (sendsStatus) response.writeHead(200).write(' ');
      setTimeout(() => response.end(work().body), 400);
      return undefined;
    };
    await bucket.upload('a', Readable.from([small]), { bytesExpected: () => 0 });
    assert.deepEqual([s3.files.get('a'), s3.steps.filter((step) => step === 'complete')], [small, ['complete']]);
  }
});
