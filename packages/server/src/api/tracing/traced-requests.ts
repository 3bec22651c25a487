/** Adds a span to each HTTP request. */
import { SpanStatusCode } from '@opentelemetry/api';
import type { HttpRoute } from '../../env/node-metrics.js';
import { CLUSTER_PATH } from '../http/cluster-routes.js';
import type { HttpRequest, HttpResponse } from '../http/exchange.js';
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

/** Serves a request with `serve`, which returns its route. */
export function traceRequest(
  tracer: CallTracer,
  request: HttpRequest,
  response: HttpResponse,
  serve: () => HttpRoute,
): void {
  const { headers, socket } = request;
  const method = knownMethods.has(request.method ?? '') ? (request.method ?? '') : '_OTHER';
  const shownMethod = method === '_OTHER' ? 'HTTP' : method;
  const [path, query] = splitQuery(request.url ?? '/');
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
  let kind: HttpRoute = 'other';
  response.on('close', () => {
    if (response.headersSent) span.setAttribute('http.response.status_code', response.statusCode);
    const error = errorOf(response, kind);
    if (error !== undefined) {
      span.setAttribute('error.type', error);
      span.setStatus({ code: SpanStatusCode.ERROR });
    }
    span.end();
  });
  kind = run(serve);
  const route = routeOf(kind, path);
  if (route === undefined) return;
  span.setAttribute('http.route', route);
  span.updateName(`${shownMethod} ${route}`);
}

/** Server errors according to OpenTelemetry's conventions. A watch normally ends when its client disconnects. */
function errorOf(response: HttpResponse, kind: HttpRoute): string | undefined {
  if (response.statusCode >= 500) return String(response.statusCode);
  return response.writableFinished || kind === 'watch' ? undefined : 'connection_closed';
}

function splitQuery(target: string): readonly [path: string, query?: string] {
  const mark = target.indexOf('?');
  return mark < 0 ? [target] : [target.slice(0, mark), target.slice(mark + 1)];
}

/** Paths of demo routes contain values, which must not appear in spans. */
function tracedPath(path: string): string {
  return /^\/(?:Set|Get|Delete)\//.test(path) ? demoRoute(path.split('/')[1] ?? '') : path.slice(0, TRACED_CHARS);
}

/** Somebody may pass a gossip key instead of its fingerprint, and keys are secret. */
function tracedQuery(path: string, query: string | undefined): string | undefined {
  return path.startsWith(`${CLUSTER_PATH}gossip-keys`) ? undefined : query?.slice(0, TRACED_CHARS);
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
      return path.endsWith('/kv/') ? '/kv/' : '/kv/{key}';
    case 'lease':
      return path.replace(/^\/leases\/[^/]+/, '/leases/{id}');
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
