/** The steps that every HTTP request passes before the handler of its route, for all versions of HTTP. */
import type { Socket } from 'node:net';
import { historyIdHeader } from '@kvorum/protocol';
import { nodeHttp } from '../../env/node-http.js';
import type { Caller, Credentials } from '../../rights/caller.js';
import { isDefaultKeyspace } from '../../service/execute.js';
import { isGated } from '../../service/gate/ticket.js';
import { checkHistoryId } from '../../service/history-id.js';
import { traceRequest } from '../tracing/traced-requests.js';
import { beginAudit } from './audited-routes.js';
import { cookieSecretOf } from './cookie-secret.js';
import { Exchange, type HttpRequest, type HttpResponse } from './exchange.js';
import { refuseForeignHost, refuseHiddenPage } from './cross-site.js';
import { invalid } from './invalid.js';
import { PIPELINED_REQUESTS_MAX } from './limits.js';
import type { CompleteHttpOptions } from './options.js';
import { checkContentHeaders, proxySignsIn, refuseConditions } from './request-headers.js';
import type { Route, RouteDeps, Served } from './route.js';
import { findRoute, metricNameOf, refuseMethod, refusePath } from './routes.js';

/** Serves one request. `isContinueExpected`: the client waits for `100 Continue` before it sends the body. */
export type RequestHandler = (request: HttpRequest, response: HttpResponse, isContinueExpected: boolean) => void;

/** Creates the function that answers requests. It never throws. */
export function createRequestHandler(deps: RouteDeps, options: CompleteHttpOptions, turns: TurnTaking): RequestHandler {
  const serve = (exchange: Exchange): void => {
    try {
      dispatch(exchange, deps, options);
    } catch (error) {
      exchange.fail(error);
    }
  };
  const run: RequestHandler = (request, response, isContinueExpected) => {
    const exchange = new Exchange(deps, request, response, isContinueExpected);
    if (deps.tracer === undefined) serve(exchange);
    else traceRequest(deps.tracer, exchange, serve);
  };
  return (request, response, isContinueExpected) => {
    // Created when its turn comes, because Node does not report a closed connection on a waiting response.
    if (request instanceof nodeHttp.IncomingMessage)
      turns.take(request.socket, response, () => run(request, response, isContinueExpected));
    // HTTP/2 streams do not wait for each other.
    else run(request, response, isContinueExpected);
  };
}

function dispatch(exchange: Exchange, deps: RouteDeps, options: CompleteHttpOptions): void {
  const { request } = exchange;
  const { method } = request;
  checkHead(request);
  const { route, isServed } = findRoute(exchange);
  if (!options.opsOnly) exchange.sendError = route?.sendError;
  if (route !== undefined && isServed && deps.audit !== undefined) beginAudit(exchange, route, deps.audit);
  const isWriteMethod = method !== 'GET' && method !== 'HEAD';
  // Checked here, not in `Exchange.beginWrite`, so that every possible write to a foreign host name gets the same
  // error, even if its route or method is unknown.
  const mayWrite = isWriteMethod || (route?.group === 'demo' && route.access === 'write');
  const isGuarded = deps.authorizer.isOn;
  // Some monitoring services send a browser's User-Agent. So probes are exempt, and so are metrics while rights are off.
  if (route?.group !== 'ops' || (isGuarded && route.access !== 'open'))
    refuseForeignHost(request, mayWrite, options.hostNames);
  const isFound = route !== undefined && isOnPort(route, method, options);
  if (!isGuarded && !(isFound && isServed)) checkHeaders(exchange, route, deps, mayWrite);
  if (!isFound) {
    refusePath(exchange, options.opsOnly);
    return;
  }
  exchange.routePath = route.path;
  if (!isServed) {
    exchange.metricName = route.group ?? 'other';
    refuseMethod(exchange, route);
    return;
  }
  exchange.metricName = metricNameOf(route);
  exchange.isGated = isGated(route);
  if (isWriteMethod) exchange.beginWrite();
  const waiting = options.opsOnly ? undefined : admit(exchange, route, deps);
  const served =
    waiting === undefined
      ? serveRoute(exchange, route, deps, mayWrite)
      : waiting.then(() => serveRoute(exchange, route, deps, mayWrite));
  if (served !== undefined) served.catch((error: unknown) => exchange.fail(error));
}

/** Finds the caller, and throws or rejects unless they may use the route. Returns a promise only if it has to wait. */
function admit(exchange: Exchange, route: Route, deps: RouteDeps): Promise<void> | undefined {
  if (route.access === 'open' && route.identifies !== true) return undefined;
  const caller = deps.identify?.(credentialsOf(exchange.request), route.path === '/health') ?? 'anonymous';
  if (caller instanceof Promise) return caller.then((known) => admitAs(known, exchange, route, deps));
  return admitAs(caller, exchange, route, deps);
}

function admitAs(
  caller: Caller,
  exchange: Exchange,
  route: Route,
  { authorizer }: RouteDeps,
): Promise<void> | undefined {
  exchange.caller = caller;
  exchange.audited?.identify(caller);
  // Writes of keys wait in `execute`, for their own time limit.
  const isChange = exchange.isWrite && route.access !== 'write' && route.acceptsOldRights !== true;
  return authorizer.admit(caller, route.access, isChange);
}

function serveRoute(exchange: Exchange, route: Route, deps: RouteDeps, mayWrite: boolean): Served {
  // A handler would wait for the end of a response that has ended already.
  if (exchange.isGone) return undefined;
  if (exchange.audited !== undefined) exchange.audited.isAdmitted = route.access !== 'open';
  // After the caller is admitted, so that a program that sends its password only when asked gets its 401. Open routes
  // serve no keys, except etcd's, which check this themselves.
  if (route.access !== 'open' && !deps.isOpsPort)
    refuseHiddenPage(exchange.request, deps.hostNames, deps.authorizer.isOn ? exchange.caller : 'anonymous');
  checkHeaders(exchange, route, deps, mayWrite);
  return route.serve(exchange, deps);
}

function checkHeaders(exchange: Exchange, route: Route | undefined, { info }: RouteDeps, mayWrite: boolean): void {
  const { headers } = exchange.request;
  if (mayWrite) checkContentHeaders(headers);
  if (route?.conditions !== 'supported') refuseConditions(headers, mayWrite, route?.conditions);
  // The router checks the ids of other keyspaces.
  if (isDefaultKeyspace(exchange.keyspace ?? '')) checkHistoryId(info, headers[historyIdHeader]?.toString());
}

function credentialsOf(request: HttpRequest): Credentials {
  const { headers, socket } = request;
  const { authorization, cookie } = headers;
  return { authorization, cookie, cookieSecret: cookieSecretOf(request), connection: socket, ...proxySignsIn(headers) };
}

function isOnPort({ ports, group }: Route, method: string | undefined, options: CompleteHttpOptions): boolean {
  if (options.opsOnly) return ports === 'all' || (ports === 'allForGet' && method === 'GET');
  return group !== 'demo' || options.demoRoutes;
}

/**
 * Runs pipelined requests of one connection in order: Node emits them at once, but a GET after a PUT must see it.
 * Connections without pipelining pay one map lookup.
 */
export class TurnTaking {
  /** Waiting requests, by connection with a running one. */
  readonly #waiting = new Map<Socket, (() => void)[] | undefined>();

  /** The connections that have a running request. */
  get busy(): Iterable<Socket> {
    return this.#waiting.keys();
  }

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

/** Required by HTTP/1.1, but Node would refuse it without a message. HTTP/1.0 has neither header. */
function checkHead({ headers, httpVersion }: HttpRequest): void {
  if (httpVersion === '1.0') return;
  const { host, expect } = headers;
  if (host === undefined && httpVersion === '1.1')
    throw invalid('Host', 'missing Host header', 'the host name, as HTTP/1.1 requires');
  if (expect !== undefined && !/^100-continue$/i.test(expect)) {
    throw invalid('Expect', `unknown value of the header Expect: ${JSON.stringify(expect)}`, '100-continue');
  }
}
