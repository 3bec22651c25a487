/** A client port over fakes, with a client made only of other libraries: @grpc/grpc-js and protobufjs. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Client, type ClientReadableStream, credentials, Metadata, type ServiceError } from '@grpc/grpc-js';
import { errorFromGrpc, type KvorumError } from '@kvorum/protocol';
import protobuf from 'protobufjs';
import { startTestApi, type TestApi } from '../../http/testing/test-api.js';

const folder = fileURLToPath(new URL('../../../../../protocol/proto', import.meta.url));

/** The published .proto files. */
function readSchema(): protobuf.Root {
  const root = new protobuf.Root();
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    if (name.endsWith('.proto')) protobuf.parse(readFileSync(join(folder, name), 'utf8'), root);
  }
  root.resolveAll();
  return root;
}

const schema = readSchema();

export interface CallOptions {
  readonly deadlineMs?: number;
  readonly metadata?: Record<string, string>;
}

export interface ListAnswer {
  readonly rows: readonly Record<string, unknown>[];
  readonly headers: Metadata | undefined;
}

/** A failed call: its gRPC code and message, and the error in its detail. */
export interface CallFailure {
  readonly code: number;
  readonly message: string;
  readonly error: KvorumError;
}

export class ForeignClient {
  readonly #client: Client;

  constructor(port: number) {
    // Otherwise clients of one process would share a connection.
    const options = { 'grpc.use_local_subchannel_pool': 1 };
    this.#client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), options);
  }

  /** A unary call; bytes in answers are Buffers, 64-bit numbers are numbers. */
  call(
    service: string,
    method: string,
    request: object,
    { deadlineMs, metadata = {} }: CallOptions = {},
  ): Promise<Record<string, unknown>> {
    const { path, encode, decode } = methodOf(service, method);
    const sent = new Metadata();
    for (const [name, value] of Object.entries(metadata)) sent.set(name, value);
    return new Promise((resolve, reject) => {
      const options = deadlineMs === undefined ? {} : { deadline: Date.now() + deadlineMs };
      this.#client.makeUnaryRequest(path, encode, decode, request, sent, options, (error, answer) => {
        if (error === null && answer !== undefined) resolve(answer);
        else reject(error ?? new Error('no answer'));
      });
    });
  }

  list(service: string, request: object, method = 'List'): Promise<ListAnswer> {
    const { path, encode, decode } = methodOf(service, method);
    return new Promise((resolve, reject) => {
      const rows: Record<string, unknown>[] = [];
      let headers: Metadata | undefined;
      const stream = this.#client.makeServerStreamRequest(path, encode, decode, request);
      stream.on('metadata', (metadata: Metadata) => {
        headers = metadata;
      });
      stream.on('data', (row: Record<string, unknown>) => rows.push(row));
      stream.on('error', reject);
      stream.on('end', () => resolve({ rows, headers }));
    });
  }

  /** A running watch: the events so far, and how it ended. */
  watch(request: object): ForeignWatch {
    const { path, encode, decode } = methodOf('kvorum.v1.KV', 'Watch');
    const stream = this.#client.makeServerStreamRequest(path, encode, decode, request);
    return new ForeignWatch(stream);
  }

  /** The failure of a unary call. */
  async failure(service: string, method: string, request: object, options?: CallOptions): Promise<CallFailure> {
    return failureOf(this.call(service, method, request, options));
  }

  close(): void {
    this.#client.close();
  }
}

/** A watch as a client sees it. */
export class ForeignWatch {
  /** `put k=v@5` or `delete k@6` of each event, in the order in which they came. */
  readonly events: string[] = [];
  /** The value before each event; empty if none was sent. */
  readonly previous: string[] = [];
  readonly responses: Record<string, unknown>[] = [];
  /** Rejects when the watch ends with another status than OK. */
  readonly ended: Promise<void>;
  readonly #stream: ClientReadableStream<Record<string, unknown>>;
  #onResponse: () => void = () => undefined;

  constructor(stream: ClientReadableStream<Record<string, unknown>>) {
    this.#stream = stream;
    this.ended = new Promise((resolve, reject) => {
      stream.on('error', reject);
      stream.on('end', () => resolve());
    });
    this.ended.catch(() => undefined);
    stream.on('data', (response: Record<string, unknown>) => {
      this.responses.push(response);
      const { events } = response;
      if (Array.isArray(events)) {
        this.events.push(...events.map(eventText));
        this.previous.push(...events.map((event) => String(event.prevKv?.value ?? '')));
      }
      this.#onResponse();
    });
  }

  /** Resolves when this is the last event received. */
  async until(event: string): Promise<void> {
    while (this.events.at(-1) !== event) await this.#more();
  }

  /** Resolves when the watch has started. */
  async begun(): Promise<void> {
    while (this.responses.length === 0) await this.#more();
  }

  cancel(): void {
    this.#stream.cancel();
  }

  /** Stops reading, so that the flow-control windows fill up. */
  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  #more(): Promise<void> {
    return Promise.race([
      this.ended,
      new Promise<void>((resolve) => {
        this.#onResponse = resolve;
      }),
    ]);
  }
}

function eventText({ kind, kv }: { kind: number; kv: { key: Buffer; value: Buffer; modRevision: number } }): string {
  return kind === 0 ? `put ${kv.key}=${kv.value}@${kv.modRevision}` : `delete ${kv.key}@${kv.modRevision}`;
}

/** The failure of a call that should fail. */
export async function failureOf(call: Promise<unknown>): Promise<CallFailure> {
  const cause = await call.then(
    () => new Error('the call succeeded'),
    (error: unknown) => error,
  );
  if (!isServiceError(cause)) throw cause;
  const [details] = cause.metadata.get('grpc-status-details-bin');
  const { code, details: message } = cause;
  const bytes = details instanceof Uint8Array ? details : undefined;
  return { code, message, error: errorFromGrpc(code, message, bytes) };
}

/** A client port over fakes with this client; both close with the test. */
export async function startForeign(t: TestContext): Promise<{ readonly api: TestApi; readonly client: ForeignClient }> {
  const api = await startTestApi(t);
  const client = new ForeignClient(api.port);
  t.after(() => client.close());
  return { api, client };
}

function methodOf(service: string, name: string) {
  const method = schema.lookupService(service).methods[name];
  const { resolvedRequestType: request, resolvedResponseType: response } = method ?? {};
  if (!request || !response) throw new Error(`there is no ${service}.${name}`);
  return {
    path: `/${service}/${name}`,
    encode: (message: object) => Buffer.from(request.encode(request.fromObject(message)).finish()),
    decode: (bytes: Buffer): Record<string, unknown> =>
      response.toObject(response.decode(bytes), { longs: Number, defaults: true }),
  };
}

function isServiceError(cause: unknown): cause is ServiceError {
  return cause instanceof Error && 'metadata' in cause && 'details' in cause;
}
