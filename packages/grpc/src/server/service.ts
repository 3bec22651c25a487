/** Services are tables of methods: the path, the codecs of the messages, and the handler. */
import type { Codec } from '../grpc/codec.js';
import type { Messages } from '../grpc/message-pump.js';
import type { MethodGate } from './method-gate.js';
import type { ServerCall } from './server-call.js';

/** One request, one response. If the handler returns no promise, the response is sent in the same turn. */
export interface UnaryMethod<Request = unknown, Response = unknown> {
  readonly kind: 'unary';
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
  /** Default: each call starts at once. */
  readonly gate?: MethodGate | undefined;
  handle(request: Request, call: ServerCall): Response | Promise<Response>;
}

/** One request, a stream of responses, read only as fast as the client accepts them. */
export interface ServerStreamMethod<Request = unknown, Response = unknown> {
  readonly kind: 'serverStream';
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
  /** Default: each call starts at once. */
  readonly gate?: MethodGate | undefined;
  handle(request: Request, call: ServerCall): Messages<Response>;
}

/** A stream of requests, one response. The client can send only as fast as the handler reads. */
export interface ClientStreamMethod<Request = unknown, Response = unknown> {
  readonly kind: 'clientStream';
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
  handle(requests: AsyncIterable<Request>, call: ServerCall): Response | Promise<Response>;
}

/** Independent streams in both directions. */
export interface BidiMethod<Request = unknown, Response = unknown> {
  readonly kind: 'bidi';
  readonly request: Codec<Request>;
  readonly response: Codec<Response>;
  handle(requests: AsyncIterable<Request>, call: ServerCall): Messages<Response>;
}

export type Method = UnaryMethod | ServerStreamMethod | ClientStreamMethod | BidiMethod;

/** Methods by path: `/package.Service/Method`. */
export type ServiceTable = ReadonlyMap<string, Method>;

/** A unary method; see {@link UnaryMethod}. */
export function unary<Request, Response>(
  request: Codec<Request>,
  response: Codec<Response>,
  handle: (request: Request, call: ServerCall) => Response | Promise<Response>,
): UnaryMethod<Request, Response> {
  return { kind: 'unary', request, response, handle };
}

/** A server-streaming method; see {@link ServerStreamMethod}. */
export function serverStream<Request, Response>(
  request: Codec<Request>,
  response: Codec<Response>,
  handle: (request: Request, call: ServerCall) => Messages<Response>,
): ServerStreamMethod<Request, Response> {
  return { kind: 'serverStream', request, response, handle };
}

/** A client-streaming method; see {@link ClientStreamMethod}. */
export function clientStream<Request, Response>(
  request: Codec<Request>,
  response: Codec<Response>,
  handle: (requests: AsyncIterable<Request>, call: ServerCall) => Response | Promise<Response>,
): ClientStreamMethod<Request, Response> {
  return { kind: 'clientStream', request, response, handle };
}

/** A method with streams in both directions; see {@link BidiMethod}. */
export function bidi<Request, Response>(
  request: Codec<Request>,
  response: Codec<Response>,
  handle: (requests: AsyncIterable<Request>, call: ServerCall) => Messages<Response>,
): BidiMethod<Request, Response> {
  return { kind: 'bidi', request, response, handle };
}

/**
 * Combines several services in one table.
 * @param services methods by name, for each full name of a service: `{ 'echo.Echo': { Say: unary(…) } }`
 */
export function serviceTable(services: Readonly<Record<string, Readonly<Record<string, Method>>>>): ServiceTable {
  const table = new Map<string, Method>();
  for (const [service, methods] of Object.entries(services)) {
    for (const [name, method] of Object.entries(methods)) table.set(`/${service}/${name}`, method);
  }
  return table;
}
