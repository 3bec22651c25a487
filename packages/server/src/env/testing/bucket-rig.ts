/** The S3 client on a mock, without pauses between its attempts. */
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { temporaryDirectory } from '../../testing/temporary-directory.js';
import { RealBucket } from '../real-bucket.js';
import { PATIENCE } from '../s3-requests.js';
import { MockS3 } from './mock-s3.js';

export const MIB = 2 ** 20;
export const small = randomBytes(1000);

export async function setUp(t: TestContext, silenceMs = PATIENCE.silenceMs) {
  const s3 = await MockS3.start(t, await temporaryDirectory());
  const patience = { ...PATIENCE, silenceMs, pausesMs: [0, 0] };
  const bucket = new RealBucket(s3.place, patience);
  const upload = (key: string, chunks: Iterable<Uint8Array> = [small], bytes = 0, signal?: AbortSignal) =>
    bucket.upload(key, Readable.from(chunks), { bytesExpected: () => bytes, signal });
  const read = async (key: string) => buffer(Readable.from((await bucket.download(key)).chunks));
  return { s3, bucket, patience, upload, read };
}
