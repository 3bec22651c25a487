/**
 * The HTTP server: limits connections, and closes without losing a running request. The client port passes it
 * connections.
 */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { Shares } from '@kvorum/core/kv/shares.js';
import type { OnRequest } from '@kvorum/grpc';
import { nodeHttp } from '../../env/node-http.js';
import { waitUntil } from '../../env/wait-until.js';
import { noChecks } from '../../service/authorizer.js';
import { peerOf } from '../client-connection.js';
import { splitPeer } from '../tracing/traced-ends.js';
import { answerBadRequest, answerTooSlow } from './bad-request.js';
import { isLongUpload } from './body.js';
import type { HttpRequest, HttpResponse } from './exchange.js';
import { createRequestHandler, type RequestHandler, TurnTaking } from './handler.js';
import { takeStream } from './http2-exchange.js';
import { HEADER_BYTES_MAX } from './limits.js';
import { LiveStreams } from './live-streams.js';
import type { CompleteHttpOptions } from './options.js';
import { QueueChores } from './queue-chores.js';
import { ReadyCheck } from './ready-check.js';
import type { RouteDeps } from './route.js';
import { Turns } from './turns.js';
import { HttpWatches } from './watch-streams.js';

/** Interval of checks for running requests while draining, in milliseconds. */
const DRAIN_POLL_MS = 5;

export type HttpApiDeps = Omit<
  RouteDeps,
  'isDraining' | 'isOpsPort' | 'strictHealth' | 'hostNames' | 'watches' | 'chores' | 'turns' | 'live' | 'ready'
>;

export class HttpApi {
  readonly #deps: RouteDeps;
  readonly #options: CompleteHttpOptions;
  /** Gets connections as `connection` events. */
  readonly server: Server;
  readonly #handle: RequestHandler;
  readonly #turns = new TurnTaking();
  /** By HTTP/2 connection. */
  readonly #sockets = new WeakMap<object, HttpRequest['socket']>();
  #closed: Promise<void> | undefined;

  constructor(deps: HttpApiDeps, options: CompleteHttpOptions) {
    this.#deps = {
      ...deps,
      isDraining: false,
      isOpsPort: options.opsOnly,
      strictHealth: options.strictHealth,
      hostNames: options.hostNames,
      watches: new HttpWatches(deps, options),
      chores: new QueueChores(deps),
      turns: new Turns(),
      live: new LiveStreams(options.opsOnly ? { ...deps, authorizer: noChecks, isOpsPort: true } : deps),
      ready: new ReadyCheck(deps, options),
    };
    this.#options = options;
    this.#handle = createRequestHandler(this.#deps, options, this.#turns);
    this.server = this.#createServer();
  }

  /** Gets the requests of HTTP/2 connections. */
  readonly onRequest: OnRequest = (stream, headers, isEnd, client) => {
    let socket = this.#sockets.get(client);
    if (socket === undefined) {
      const { peerAddress, peerPort } = splitPeer(client.peer);
      const { certificate, peer } = client;
      const encrypted = this.#options.isSecure;
      socket = { remoteAddress: peerAddress, remotePort: peerPort, encrypted, certificate, peer };
      this.#sockets.set(client, socket);
    }
    const { clock, metrics } = this.#deps;
    const onTooSlow = (response: HttpResponse): void => {
      if (isLongUpload(response)) return;
      metrics.badRequests += 1;
      answerTooSlow(response);
    };
    const context = { clock, socket, receiveTimeoutMs: this.#options.receiveTimeoutMs, onTooSlow };
    return takeStream(context, stream, headers, isEnd, this.#handle);
  };

  get shares(): Readonly<Record<'httpWatches' | 'dashboards', Shares>> {
    return { httpWatches: this.#deps.watches.shares, dashboards: this.#deps.live.shares };
  }

  /** The clients of HTTP/1 that have a running request. */
  busyPeers(): string[] {
    return [...this.#turns.busy].map(peerOf);
  }

  /** Starts the timeouts of connections. */
  open(): void {
    // Node starts request timeouts when a server listens, which this one never does.
    this.server.emit('listening');
  }

  /** Finishes running requests for up to `drainTimeoutMs`, then closes the rest. Idempotent. */
  close(): Promise<void> {
    this.#closed ??= this.#drain();
    return this.#closed;
  }

  #createServer(): Server {
    const options = this.#options;
    const server = nodeHttp.createServer({
      maxHeaderSize: HEADER_BYTES_MAX,
      headersTimeout: options.headersTimeoutMs,
      requestTimeout: options.receiveTimeoutMs,
      keepAliveTimeout: options.keepAliveTimeoutMs,
      connectionsCheckingInterval: Math.min(options.headersTimeoutMs, 1_000),
      noDelay: true,
      // Node would answer without a body; the handler has a better message.
      requireHostHeader: false,
    });
    // Node would silently drop headers beyond a count, such as an If-Match; their bytes are limited anyway.
    server.maxHeadersCount = 0;
    server.timeout = options.stallTimeoutMs;
    const handle = this.#handle;
    server.on('request', (request, response) => handle(request, response, false));
    server.on('checkContinue', (request, response) => handle(request, response, true));
    server.on('checkExpectation', (request, response) => handle(request, response, false));
    server.on('connection', (socket: Socket) => socket.on('error', ignore));
    server.on('clientError', (error: NodeJS.ErrnoException, socket) => {
      if (error.code === 'ERR_HTTP_REQUEST_TIMEOUT' && isLongUpload(socket)) return;
      this.#deps.metrics.badRequests += 1;
      answerBadRequest(error, socket, this.#deps.clock);
    });
    return server;
  }

  async #drain(): Promise<void> {
    const { server } = this;
    this.#deps.isDraining = true;
    this.#deps.watches.stop();
    this.#deps.chores.stop();
    this.#deps.live.stop();
    const closed = new Promise<void>((resolve) => {
      server.close(() => resolve());
    });
    const { clock, metrics } = this.#deps;
    const untilMs = clock.nowMs() + this.#options.drainTimeoutMs;
    await waitUntil(clock, untilMs, () => metrics.openRequests === 0, DRAIN_POLL_MS);
    server.closeAllConnections();
    await closed;
  }
}

/** A socket without an error handler would crash the process; `close` follows an error anyway. */
function ignore(): void {}
