/** Adds a span to each HTTP request. */
import { errorTable } from '@kvorum/protocol';
import { SpanStatusCode } from '@opentelemetry/api';
import type { HttpRoute } from '../../env/node-metrics.js';
import type { Exchange, HttpRequest, HttpResponse } from '../http/exchange.js';
import { type QueryName, splitTarget } from '../http/query.js';
import type { CallTracer } from './call-tracer.js';
import { clientScheme, definedOf, describeEnds, TRACED_CHARS } from './traced-ends.js';

const knownMethods: ReadonlySet<string> = new Set([
  'CONNECT',
  'DELETE',
  'GET',
  'HEAD',
  'OPTIONS',
  'PATCH',
  'POST',
  'PUT',
  'TRACE',
]);

/**
 * Whether a span shows the value of a query parameter. Those of counters reveal the stored number, and somebody may pass
 * a secret gossip key instead of its fingerprint. Unknown parameters can hold anything.
 */
const isShown: Readonly<Record<QueryName, boolean>> = {
  ...{ prefix: true, start: true, end: true, cursor: true, limit: true, keys: true, count: true, keyspace: true },
  ...{ revision: true, timeout: true, serializable: true, maxStaleness: true, watch: true, from: true, prev: true },
  ...{ since: true, node: true, voters: true, force: true, history: true, historyBytes: true },
  ...{ ttl: true, lease: true, id: true, increment: true },
  ...{ by: false, min: false, max: false, key: false },
};
const shownParameters = new Set(Object.entries(isShown).flatMap(([name, isSo]) => (isSo ? name : [])));
const demoPath = /^\/(?:Set|Get|Delete)\//;

/** Serves a request with `serve`. */
export function traceRequest(
  tracer: CallTracer,
  request: HttpRequest,
  response: HttpResponse,
  serve: () => Exchange,
): void {
  const { headers, socket } = request;
  const method = knownMethods.has(request.method ?? '') ? (request.method ?? '') : '_OTHER';
  const shownMethod = method === '_OTHER' ? 'HTTP' : method;
  const { path, query } = splitTarget(request.url ?? '/');
  const header = (name: string): string | undefined => textOf(headers[name]);
  const { span, run } = tracer.startCall(
    shownMethod,
    { traceparent: header('traceparent'), tracestate: header('tracestate') },
    definedOf({
      'http.request.method': method,
      'http.request.method_original': method === '_OTHER' ? request.method?.slice(0, TRACED_CHARS) : undefined,
      'url.scheme': clientScheme(header, socket.encrypted === true),
      'url.path': tracedPath(path),
      'url.query': tracedQuery(path, query),
      'user_agent.original': header('user-agent')?.slice(0, TRACED_CHARS),
      'network.protocol.version': request.httpVersion,
      ...describeEnds({
        peerAddress: socket.remoteAddress ?? '',
        peerPort: socket.remotePort,
        authority: headers.host ?? header(':authority'),
        header,
      }),
    }),
  );
  // The body arrives in events of the connection, which know nothing of this span.
  const emit = request.emit.bind(request);
  request.emit = (event: string | symbol, ...args: unknown[]) => run(() => emit(event, ...args));
  const exchange = run(serve);
  response.on('close', () => {
    if (response.headersSent) span.setAttribute('http.response.status_code', response.statusCode);
    const error = errorOf(exchange);
    if (error !== undefined) {
      span.setAttribute('error.type', error);
      span.setStatus({ code: SpanStatusCode.ERROR });
    }
    span.end();
  });
  const route = routeOf(exchange.route, path);
  if (route === undefined) return;
  span.setAttribute('http.route', route);
  span.updateName(`${shownMethod} ${route}`);
}

/** Server errors according to OpenTelemetry's conventions. It is no error if a client stops reading a stream. */
function errorOf({ response, route, errorCode }: Exchange): string | undefined {
  if (response.statusCode >= 500) return String(response.statusCode);
  if (errorCode !== undefined && errorTable[errorCode].http >= 500) return errorCode;
  return response.headersSent || route === 'watch' ? undefined : 'connection_closed';
}

/** Paths of demo routes contain values, which must not appear in spans. */
function tracedPath(path: string): string {
  return demoPath.test(path) ? demoRoute(path.split('/')[1] ?? '') : path.slice(0, TRACED_CHARS);
}

function tracedQuery(path: string, query: string | undefined): string | undefined {
  // In a demo route, it is the rest of a value with a question mark.
  if (query === undefined || demoPath.test(path) || path.startsWith('/cluster/gossip-keys')) return undefined;
  const parts = query.slice(0, TRACED_CHARS).split('&');
  const shown = parts.map((part) => {
    const [name = ''] = part.split('=', 1);
    return name === part || shownParameters.has(name) ? part : `${name}=REDACTED`;
  });
  return shown.join('&').slice(0, TRACED_CHARS);
}

/** The pattern of a path; undefined if there is no such route. */
function routeOf(route: HttpRoute, path: string): string | undefined {
  switch (route) {
    case 'get':
    case 'put':
    case 'delete':
    case 'increment':
    case 'list':
    case 'watch':
      return path === '/kv/' ? '/kv/' : '/kv/{key}';
    case 'lease': {
      const pattern = path.replace(/^\/leases\/[^/]+/, '/leases/{id}');
      return /^\/leases(\/\{id\}(\/keep-alive)?)?$/.test(pattern) ? pattern : undefined;
    }
    case 'txn':
    case 'compact':
    case 'backup':
    case 'cluster':
    case 'ops':
      return path;
    case 'demo':
      return demoRoute(path.split('/')[1] ?? '');
    case 'other':
      return undefined;
  }
}

function demoRoute(verb: string): string {
  if (verb === 'Set') return '/Set/{key}/{value}';
  return verb === 'Get' || verb === 'Delete' ? `/${verb}/{key}` : `/${verb}`;
}

function textOf(header: string | readonly string[] | undefined): string | undefined {
  return typeof header === 'string' ? header : undefined;
}
