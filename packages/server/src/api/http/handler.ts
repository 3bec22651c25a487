/** Routes a request to its function, for all versions of HTTP. */
import { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { historyIdHeader, KvorumError } from '@kvorum/protocol';
import type { ClusterService } from '../../membership/cluster-service.js';
import type { NodeRunner } from '../../membership/node-runner.js';
import { checkHistoryId } from '../../service/history-id.js';
import type { KvService, NodeInfo } from '../../service/kv-service.js';
import type { CallTracer } from '../tracing/call-tracer.js';
import { traceRequest } from '../tracing/traced-requests.js';
import { streamBackup } from './backup-route.js';
import { CLUSTER_PATH, serveCluster } from './cluster-routes.js';
import { compactRevisions } from './compact-route.js';
import { isDemoWrite, serveDemo } from './demo-routes.js';
import { Exchange, type ExchangeContext, type HttpRequest, type HttpResponse } from './exchange.js';
import { type HostNames, refuseForeignHost } from './foreign-page.js';
import { deleteKey, getKey, incrementKey, putKey } from './kv-routes.js';
import { LEASES_PATH, serveLeases } from './lease-routes.js';
import { PIPELINED_REQUESTS_MAX } from './limits.js';
import { listKeys } from './list-route.js';
import type { LiveStreams } from './live-route.js';
import { isOpsPath, serveOps } from './ops-routes.js';
import { mentions, splitTarget } from './query.js';
import { ReadyCheck } from './ready-check.js';
import { checkContentHeaders, refuseConditions } from './request-headers.js';
import { serveUi, UI_PATH } from './ui-route.js';
import { commitTxn } from './txn-route.js';
import type { HttpWatches } from './watch-route.js';

export interface HandlerDeps extends ExchangeContext {
  readonly kv: KvService;
  readonly info: NodeInfo;
  readonly cluster: ClusterService;
  readonly runner?: NodeRunner | undefined;
  readonly watches: HttpWatches;
  readonly live: LiveStreams;
  /** Undefined: no tracing. */
  readonly tracer?: CallTracer | undefined;
}

export interface HandlerOptions {
  /** Host names of this node. */
  readonly hostNames: HostNames;
  readonly demoRoutes: boolean;
  readonly opsOnly: boolean;
  readonly readyCacheMs: number;
  readonly readyTimeoutMs: number;
}

/** Serves one request. `isContinueExpected`: the client waits for `100 Continue` before it sends the body. */
export type RequestHandler = (request: HttpRequest, response: HttpResponse, isContinueExpected: boolean) => void;

const KV_PATH = '/kv/';
const KEY_METHODS = 'GET, HEAD, PUT, DELETE';

/** Creates the function that answers requests. It never throws. */
export function createRequestHandler(deps: HandlerDeps, options: HandlerOptions): RequestHandler {
  const { kv, info, watches } = deps;
  const opsDeps = { info, ready: new ReadyCheck(deps, options) };

  const serve = (request: HttpRequest, response: HttpResponse, isContinueExpected: boolean): Exchange => {
    const exchange = new Exchange(deps, request, response, isContinueExpected);
    try {
      checkHead(request);
      const { path, query } = splitTarget(request.url ?? '/');
      // Checked before routing, not in `Exchange.beginWrite`, so that every possible write to a foreign host name gets
      // the same error, even if its route or method is unknown.
      const mayWrite = (request.method !== 'GET' && request.method !== 'HEAD') || isDemoWrite(path);
      // Ops routes are exempt: some monitoring services send a browser's User-Agent, and these routes expose no keys.
      if (!isOpsPath(path)) refuseForeignHost(request, mayWrite, options.hostNames);
      if (mayWrite) checkContentHeaders(request.headers);
      if (!isOneKey(request, path, query)) refuseConditions(request.headers, { path, query, mayWrite });
      checkHistoryId(info, request.headers[historyIdHeader]?.toString());
      if (path === '/' || path === UI_PATH || path.startsWith(`${UI_PATH}/`)) serveUi(exchange, path);
      else if (options.opsOnly) {
        if (isLook(path) && request.method === 'GET')
          serveCluster(exchange, deps, path.slice(CLUSTER_PATH.length), query);
        else if (!serveOps(exchange, opsDeps, path))
          exchange.fail(
            unknownRoute(
              'this port (opsAddress) serves only probes and metrics; use the client port for everything else',
              OPS_PATHS,
            ),
          );
      } else if (path.startsWith(KV_PATH)) serveKey(exchange, { kv, watches }, path.slice(KV_PATH.length), query);
      else if (path === '/compact') serveCompact(exchange, kv, query);
      else if (path === '/txn') serveTxn(exchange, kv, query);
      else if (path === LEASES_PATH || path.startsWith(`${LEASES_PATH}/`))
        serveLeases(exchange, kv, path.slice(LEASES_PATH.length), query);
      else if (path === '/backup') serveBackup(exchange, kv, query);
      else if (path.startsWith(CLUSTER_PATH)) serveCluster(exchange, deps, path.slice(CLUSTER_PATH.length), query);
      else if (!serveOps(exchange, opsDeps, path) && !(options.demoRoutes && serveDemo(exchange, deps, path, query)))
        exchange.fail(unknownRoute('keys are under /kv/', ALL_PATHS));
    } catch (error) {
      exchange.fail(error);
    }
    return exchange;
  };
  const { tracer } = deps;
  const run: RequestHandler =
    tracer === undefined
      ? serve
      : (request, response, isContinueExpected) =>
          traceRequest(tracer, request, response, () => serve(request, response, isContinueExpected));
  const turns = new TurnTaking();
  return (request, response, isContinueExpected) => {
    // Created when its turn comes, because Node does not report a closed connection on a waiting response.
    if (request instanceof IncomingMessage)
      turns.take(request.socket, response, () => run(request, response, isContinueExpected));
    // HTTP/2 streams do not wait for each other.
    else run(request, response, isContinueExpected);
  };
}

/**
 * Runs pipelined requests of one connection in order: Node emits them at once, but a GET after a PUT must see it.
 * Connections without pipelining pay one map lookup.
 */
class TurnTaking {
  /** Waiting requests, by connection with a running one. */
  readonly #waiting = new Map<Socket, (() => void)[] | undefined>();

  /** Runs `run` when all earlier requests of the connection are answered; never if the connection is closed by then. */
  take(socket: Socket, response: HttpResponse, run: () => void): void {
    response.on('close', () => this.#next(socket));
    if (!this.#waiting.has(socket)) {
      this.#waiting.set(socket, undefined);
      run();
      return;
    }
    const queue = this.#waiting.get(socket) ?? [];
    if (queue.length >= PIPELINED_REQUESTS_MAX) socket.destroy();
    queue.push(run);
    this.#waiting.set(socket, queue);
  }

  #next(socket: Socket): void {
    const run = socket.destroyed ? undefined : this.#waiting.get(socket)?.shift();
    if (run === undefined) this.#waiting.delete(socket);
    else run();
  }
}

/**
 * Routes that the dashboard can read without a client certificate. They reveal no more than `/health`; logs and keys
 * need the client port.
 */
function isLook(path: string): boolean {
  return /^\/cluster\/(members|health|live)$/.test(path);
}

/** Whether the request reads, replaces or deletes a single key. */
function isOneKey({ method }: HttpRequest, path: string, query: string | undefined): boolean {
  return path.startsWith(KV_PATH) && path !== KV_PATH && method !== 'POST' && !mentions(query, 'watch');
}

function serveKey(
  exchange: Exchange,
  { kv, watches }: Pick<HandlerDeps, 'kv' | 'watches'>,
  keyText: string,
  query: string | undefined,
): void {
  switch (exchange.request.method) {
    case 'GET':
    case 'HEAD':
      if (mentions(query, 'watch')) watches.serve(exchange, keyText, query);
      else if (keyText === '') listKeys(exchange, kv, query);
      else getKey(exchange, kv, keyText, query);
      return;
    case 'PUT':
      putKey(exchange, kv, keyText, query);
      return;
    case 'DELETE':
      deleteKey(exchange, kv, keyText, query);
      return;
    default: {
      // POST without `increment` is refused, because the client may want to store a value.
      if (exchange.request.method === 'POST' && mentions(query, 'increment')) {
        incrementKey(exchange, kv, keyText, query);
        return;
      }
      const message = `/kv/ allows ${KEY_METHODS}, and POST with ?increment`;
      exchange.fail(new KvorumError('METHOD_NOT_ALLOWED', message), ['Allow', `${KEY_METHODS}, POST`]);
    }
  }
}

function serveCompact(exchange: Exchange, kv: KvService, query: string | undefined): void {
  if (exchange.request.method === 'POST') compactRevisions(exchange, kv, query);
  else exchange.refuseMethod('/compact', 'POST');
}

function serveTxn(exchange: Exchange, kv: KvService, query: string | undefined): void {
  if (exchange.request.method === 'POST') commitTxn(exchange, kv, query);
  else exchange.refuseMethod('/txn', 'POST');
}

function serveBackup(exchange: Exchange, kv: KvService, query: string | undefined): void {
  if (exchange.request.method === 'GET') streamBackup(exchange, kv, query);
  else exchange.refuseMethod('/backup', 'GET');
}

/** Required by HTTP/1.1, but Node would refuse it without a message. HTTP/1.0 has neither header. */
function checkHead({ headers, httpVersion }: HttpRequest): void {
  if (httpVersion === '1.0') return;
  const { host, expect } = headers;
  if (host === undefined && httpVersion === '1.1')
    throw badHeader('Host', 'missing Host header', 'the host name, as HTTP/1.1 requires');
  if (expect !== undefined && !/^100-continue$/i.test(expect)) {
    throw badHeader('Expect', `unknown value of the header Expect: ${JSON.stringify(expect)}`, '100-continue');
  }
}

function badHeader(field: string, message: string, allowed: string): KvorumError {
  return new KvorumError('INVALID_ARGUMENT', `${message}; allowed: ${allowed}`, { field, allowed });
}

const OPS_PATHS = '/livez, /readyz, /health, /version, /metrics';
const ALL_PATHS = `/kv/{key}, /kv/?prefix=, /kv/?watch, /txn, /leases, /compact, /backup, /cluster/members, /cluster/health, ${OPS_PATHS}`;

function unknownRoute(hint: string, allowed: string): KvorumError {
  return new KvorumError('ROUTE_NOT_FOUND', `no such route; ${hint}`, { allowed });
}
