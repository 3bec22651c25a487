/** A client for etcd's methods on one connection, whose streams a test drives message by message. */
import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { PassThrough } from 'node:stream';
import type { TestContext } from 'node:test';
import {
  bytesCodec,
  type CallOptions,
  createRealClock,
  createRuntime,
  GrpcClient,
  type RemoteMethod,
  socketConnector,
} from '@kvorum/grpc';
import type { Init, MethodShape } from '@kvorum/protocol';
import type { Server } from '../../../node/server.js';
import { startServer } from '../../../node/start.js';

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
export const text = (value: Uint8Array | undefined): string => Buffer.from(value ?? []).toString();

export async function startWithClient(t: TestContext): Promise<{ node: Server; client: StreamClient }> {
  const node = await startServer({ storage: 'memory', clientAddress: '127.0.0.1:0' });
  const client = new StreamClient(t, node);
  t.after(() => node.close());
  return { node, client };
}

export class StreamClient {
  readonly #client: GrpcClient;

  constructor(t: TestContext, node: Server) {
    const port = Number(node.status().clientAddress?.split(':').at(-1));
    const connector = socketConnector({ host: '127.0.0.1', port });
    this.#client = new GrpcClient(
      { runtime: createRuntime(createRealClock()), connector },
      { messageBytesMax: 1 << 26, connectTimeoutMs: 30_000 },
    );
    t.after(() => this.#client.destroy());
  }

  call<Request, Response>(
    method: MethodShape<Request, Response>,
    request: Init<Request>,
    options?: CallOptions,
  ): Promise<Response> {
    return this.#client.unary(remote(method), method.request.encode(request), options);
  }

  /** For a method with a stream of responses. */
  open<Request, Response>(method: MethodShape<Request, Response>, options?: CallOptions) {
    const requests = new PassThrough({ objectMode: true });
    const responses = this.#client.bidi(remote(method), requests, options);
    return {
      send: (request: Init<Request>): void => void requests.write(method.request.encode(request)),
      endRequests: (): void => void requests.end(),
      close: () => responses.return?.(),
      async next(): Promise<Response> {
        const { done, value } = await responses.next();
        if (done === true) throw new Error('the stream has ended');
        return value;
      },
    };
  }
}

function remote<Response>({ path, response }: MethodShape<unknown, Response>): RemoteMethod<Uint8Array, Response> {
  const decode = (message: Uint8Array): Response => response.decode(Uint8Array.from(message));
  return { path, request: bytesCodec, response: { encode: () => assert.fail('a client sends no responses'), decode } };
}
