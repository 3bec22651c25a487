/** S3 storage in memory, by default on a loopback port, with one bucket. It checks hashes, but no signatures. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import type { BucketPlace } from '../bucket.js';

export type Step = 'list' | 'begin' | 'part' | 'complete' | 'abort' | 'get' | 'remove';

export interface Answer {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string | number>>;
  readonly body?: string | Uint8Array;
}

/** Gets a request before the storage does. `work` does what the storage would. Without an answer, none is sent. */
export type Fault = (work: () => Answer, response: ServerResponse, request: IncomingMessage) => Answer | undefined;

export const s3Error = (status: number, code: string, more = ''): Answer => ({
  status,
  body: `<?xml version="1.0"?>\n<Error><Code>${code}</Code>${more}</Error>`,
});

const md5 = (bytes: Uint8Array) => createHash('md5').update(bytes).digest('base64');
const escaped = (text: string) =>
  text.replaceAll('&', '&amp;').replaceAll(/[<>'"]/g, (one) => `&#${one.charCodeAt(0)};`);

export class MockS3 {
  readonly files = new Map<string, Buffer>();
  /** The parts of unfinished uploads. */
  readonly uploads = new Map<string, Buffer[]>();
  readonly steps: Step[] = [];
  faults: Partial<Record<Step, Fault>> = {};
  bucket = 'saved';
  pageSize = 1000;
  endpoint = '';
  credentialsFile = '';

  static async start(t: Pick<TestContext, 'after'>, folder: string, host = '127.0.0.1'): Promise<MockS3> {
    const s3 = new MockS3();
    const server = createServer((request, response) => {
      s3.#serve(request, response).catch(() => response.destroy());
    });
    await once(server.listen(0, host), 'listening');
    t.after(() => server.close().closeAllConnections());
    s3.endpoint = `http://${host}:${(server.address() as AddressInfo).port}`;
    s3.credentialsFile = join(folder, 's3.credentials');
    await writeFile(s3.credentialsFile, 'aws_access_key_id=dummy\naws_secret_access_key=dummy-secret\n');
    return s3;
  }

  get place(): BucketPlace {
    const { endpoint, credentialsFile } = this;
    return { url: `${endpoint}/${this.bucket}`, region: 'us-east-1', credentialsFile, caFile: undefined };
  }

  /** The fault happens once. */
  once(step: Step, fault: Fault): void {
    this.faults[step] = (...args) => {
      delete this.faults[step];
      return fault(...args);
    };
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await buffer(request);
    const { pathname, searchParams: query } = new URL(request.url ?? '', this.endpoint);
    const [, bucket, ...path] = pathname.split('/').map(decodeURIComponent);
    const key = path.join('/');
    const steps: Readonly<Record<string, Step>> = query.has('uploadId')
      ? { PUT: 'part', POST: 'complete', DELETE: 'abort' }
      : { GET: key === '' ? 'list' : 'get', POST: 'begin', DELETE: 'remove' };
    const step = steps[request.method ?? ''] ?? 'get';
    this.steps.push(step);
    const work = (): Answer => {
      if (bucket !== this.bucket) return s3Error(404, 'NoSuchBucket');
      const { 'content-md5': sentMd5, 'x-amz-content-sha256': sha256, range } = request.headers;
      if (sha256 !== createHash('sha256').update(body).digest('hex') || (body.length > 0 && sentMd5 !== md5(body)))
        return s3Error(400, 'InvalidDigest');
      if (step === 'list') return this.#list(query);
      return step === 'get' ? this.#get(key, range) : this.#change(step, key, query, body);
    };
    const answer = (this.faults[step] ?? work)(work, response, request);
    if (answer === undefined) return;
    response.writeHead(answer.status ?? 200, {
      'content-length': Buffer.byteLength(answer.body ?? ''),
      ...answer.headers,
    });
    response.end(answer.body);
  }

  #list(query: URLSearchParams): Answer {
    const [prefix, after] = [query.get('prefix') ?? '', query.get('continuation-token') ?? ''];
    const isListed = (key: string) => key.startsWith(prefix) && !key.includes('/', prefix.length) && key > after;
    const keys = [...this.files.keys()].filter(isListed).sort();
    const page = keys.slice(0, this.pageSize);
    const rows = page.map(
      (key) =>
        `<Contents><Key>${escaped(key)}</Key><LastModified>2027-01-01T00:00:00.000Z</LastModified><Size>${this.files.get(key)?.length}</Size></Contents>`,
    );
    const next = `<NextContinuationToken>${escaped(page.at(-1) ?? '')}</NextContinuationToken>`;
    const more = `<IsTruncated>${keys.length > page.length}</IsTruncated>${next}`;
    return { body: `<ListBucketResult xmlns="s3">${more}${rows.join('')}</ListBucketResult>` };
  }

  #get(key: string, range: string | undefined): Answer {
    const file = this.files.get(key);
    if (file === undefined) return s3Error(404, 'NoSuchKey');
    const etag = `"${md5(file)}"`;
    if (range === undefined) return { headers: { etag }, body: file };
    const from = Number(/\d+/.exec(range)?.[0]);
    const headers = { etag, 'content-range': `bytes ${from}-${file.length - 1}/${file.length}` };
    return { status: 206, headers, body: file.subarray(from) };
  }

  #change(step: Step, key: string, query: URLSearchParams, body: Buffer): Answer {
    if (step === 'remove') return { status: this.files.delete(key) ? 204 : 200 };
    if (step === 'begin') {
      const id = `a+b/${this.steps.length}=`;
      this.uploads.set(id, []);
      return { body: `<InitiateMultipartUploadResult><UploadId>${id}</UploadId></InitiateMultipartUploadResult>` };
    }
    const id = query.get('uploadId') ?? '';
    const parts = this.uploads.get(id);
    if (parts === undefined) return s3Error(404, 'NoSuchUpload');
    if (step === 'part') {
      parts[Number(query.get('partNumber')) - 1] = body;
      return { headers: { etag: `"${md5(body)}"` } };
    }
    if (step === 'complete' && !parts.every((part) => body.includes(md5(part)))) return s3Error(400, 'InvalidPart');
    this.uploads.delete(id);
    if (step === 'abort') return { status: 204 };
    this.files.set(key, Buffer.concat(parts));
    return { body: '<CompleteMultipartUploadResult></CompleteMultipartUploadResult>' };
  }
}
