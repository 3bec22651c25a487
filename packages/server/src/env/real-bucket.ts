/**
 * A {@link Bucket} over the API of S3. Load it with `import()`, because few processes need it.
 *
 * Each request is tried three times (`PATIENCE` in s3-requests.ts). It fails after 20 s of silence, and a part of 8 MiB
 * after 148 s. To put the parts together, the storage gets 1 s more for each 8 MiB.
 */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import {
  type Bucket,
  BucketError,
  type BucketFile,
  type BucketPlace,
  type Download,
  type UploadOptions,
} from './bucket.js';
import { elementsOf, escapeXml, notS3, textOf, unavailable } from './s3-answers.js';
import { type Body, bodyOf, PATIENCE, type Patience, S3Requests } from './s3-requests.js';

const PART_BYTES_MIN = 8 * 1024 * 1024;
/** The limit of S3. */
const PARTS_MAX = 10_000;
/** A million files. */
const PAGES_MAX = 1_000;
/** The stop of a node waits for this. */
const ABORT_MS_MAX = 2_000;

interface Upload {
  readonly key: string;
  readonly query: { readonly uploadId: string };
}

export class RealBucket implements Bucket {
  readonly #requests: S3Requests;
  /** The last upload that could not be aborted. Its parts take space until it is. */
  #left: Upload | undefined;

  constructor(place: BucketPlace, patience: Patience = PATIENCE) {
    this.#requests = new S3Requests(place, patience);
  }

  async list(prefix: string, signal?: AbortSignal): Promise<readonly BucketFile[]> {
    const files: BucketFile[] = [];
    let next = {};
    for (let page = 0; page < PAGES_MAX; page += 1) {
      const query = { 'list-type': '2', prefix, delimiter: '/', ...next };
      const expected = 'ListBucketResult';
      const { xml } = await this.#requests.ask({ action: 'list', method: 'GET', query, expected, signal });
      for (const file of elementsOf(xml, 'Contents')) {
        const wallMs = Date.parse(textOf(file, 'LastModified') ?? '') || 0;
        files.push({ key: textOf(file, 'Key') ?? '', bytes: Number(textOf(file, 'Size')), wallMs });
      }
      if (textOf(xml, 'IsTruncated') !== 'true') return files;
      const token = textOf(xml, 'NextContinuationToken');
      if (!token) throw notS3('its list has no next page');
      next = { 'continuation-token': token };
    }
    const message = `the list has more than ${PAGES_MAX} pages`;
    throw new BucketError('BUCKET_REFUSED', message, 'give the backups a prefix of their own');
  }

  async upload(key: string, chunks: AsyncIterable<Uint8Array>, options: UploadOptions): Promise<void> {
    const { signal } = options;
    const begin = { action: 'write', method: 'POST', key, query: { uploads: '' }, signal } as const;
    const { xml } = await this.#requests.ask({ ...begin, expected: 'UploadId' });
    const upload = { key, query: { uploadId: textOf(xml, 'UploadId') ?? '' } };
    try {
      const parts: string[] = [];
      let bytes = 0;
      for await (const body of partsOf(chunks, options.bytesExpected)) {
        const number = parts.length + 1;
        if (number > PARTS_MAX)
          throw new BucketError('BUCKET_REFUSED', 'the file needs larger parts', 'wait for the next attempt');
        const query = { ...upload.query, partNumber: String(number) };
        const { etag } = await this.#requests.ask({ action: 'write', method: 'PUT', key, query, body, signal });
        if (etag === undefined) throw notS3('a part has no ETag');
        parts.push(`<Part><PartNumber>${number}</PartNumber><ETag>${escapeXml(etag)}</ETag></Part>`);
        bytes += body.bytes.length;
        if (number === 1 && this.#left !== undefined) await this.#abort(this.#left);
      }
      await this.#complete(upload, parts, bytes, options);
    } catch (error) {
      await this.#abort(upload);
      throw error;
    }
  }

  async download(key: string, signal?: AbortSignal): Promise<Download> {
    const requests = this.#requests;
    const open = (headers = {}) =>
      requests.repeat(signal, () => requests.open({ action: 'read', method: 'GET', key, headers, signal }));
    const first = await open();
    const { etag, 'content-length': length = 0 } = first.headers;
    async function* chunks(): AsyncGenerator<Uint8Array> {
      let at = 0;
      for (let answer: IncomingMessage = first; ;) {
        const from = at;
        try {
          for await (const chunk of requests.chunksOf(answer)) {
            at += chunk.length;
            yield chunk;
          }
          return;
        } catch (error) {
          if (at === from || etag === undefined) throw error;
          answer = await open({ Range: `bytes=${at}-`, 'If-Match': etag });
          if (answer.headers['content-range']?.startsWith(`bytes ${at}-`) === true) continue;
          answer.destroy();
          throw error;
        }
      }
    }
    return { bytes: Number(length), chunks: chunks() };
  }

  async remove(key: string, signal?: AbortSignal): Promise<void> {
    await this.#requests.ask({ action: 'delete', method: 'DELETE', key, signal }).catch((error: unknown) => {
      if (!(error instanceof BucketError) || error.code !== 'BUCKET_FILE_NOT_FOUND') throw error;
    });
  }

  /** The list decides: after a lost answer, some servers refuse the repeated request although the file is there. */
  async #complete(
    upload: Upload,
    parts: readonly string[],
    bytes: number,
    { replaces, signal }: UploadOptions,
  ): Promise<void> {
    const body = bodyOf(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`);
    const headers = { 'Content-Type': 'application/xml' };
    const request = { action: 'write', method: 'POST', ...upload, headers, body, joinedBytes: bytes, signal } as const;
    const failure = await this.#requests.ask({ ...request, expected: 'CompleteMultipartUploadResult' }).then(
      () => undefined,
      (error: Error) => error,
    );
    // The list cannot tell the old file from the new one.
    if (failure !== undefined && replaces === true) throw failure;
    await this.#requests.repeat(signal, async () => {
      const stored = (await this.list(upload.key, signal)).find(({ key }) => key === upload.key);
      if (stored?.bytes === bytes) return;
      if (stored === undefined) throw failure ?? unavailable('the storage does not list the uploaded file');
      // The list may still show the old file, and to delete the new one would leave neither.
      if (replaces === true) throw unavailable(`the storage lists the file with ${stored.bytes} of ${bytes} bytes`);
      // It would count as a backup.
      await this.remove(upload.key, signal);
      const message = `the storage has kept ${stored.bytes} of ${bytes} bytes`;
      throw new BucketError('BUCKET_REFUSED', message, 'see the log of the storage');
    });
  }

  /** Never rejects: the error of the upload says more. */
  async #abort(upload: Upload): Promise<void> {
    const signal = AbortSignal.timeout(ABORT_MS_MAX);
    if (this.#left === upload) this.#left = undefined;
    await this.#requests.ask({ action: 'delete', method: 'DELETE', ...upload, signal }).catch((error: unknown) => {
      if (signal.aborted || (error instanceof BucketError && error.code === 'BUCKET_UNAVAILABLE')) this.#left = upload;
    });
  }
}

/**
 * Parts of equal size, as some servers demand, all in the same buffer. Each chunk is hashed when it comes, because a
 * whole part would block the event loop.
 */
async function* partsOf(chunks: AsyncIterable<Uint8Array>, bytesExpected: () => number): AsyncGenerator<Body> {
  let buffer: Buffer | undefined;
  let [filled, md5, sha256] = [0, createHash('md5'), createHash('sha256')];
  const take = (from: Buffer): Body => {
    const body = { bytes: from.subarray(0, filled), md5: md5.digest('base64'), sha256: sha256.digest('hex') };
    [filled, md5, sha256] = [0, createHash('md5'), createHash('sha256')];
    return body;
  };
  for await (const chunk of chunks) {
    buffer ??= Buffer.alloc(Math.max(PART_BYTES_MIN, Math.ceil(bytesExpected() / PARTS_MAX)));
    for (let at = 0; at < chunk.length;) {
      if (filled === buffer.length) yield take(buffer);
      const piece = chunk.subarray(at, at + buffer.length - filled);
      buffer.set(piece, filled);
      md5.update(piece);
      sha256.update(piece);
      filled += piece.length;
      at += piece.length;
    }
  }
  yield take(buffer ?? Buffer.alloc(0));
}
