/** Adds a span to each HTTP request. */
import { errorTable } from '@kvorum/protocol';
import type { Exchange } from '../http/exchange.js';
import { prefixOf, routes } from '../http/routes.js';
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

/** Spans show the values of these query parameters. Unknown ones can hold anything. */
const shownParameters = new Set(routes.flatMap(({ parameters }) => Object.keys(parameters)));
for (const name of routes.flatMap(({ secretParameters = [] }) => secretParameters)) shownParameters.delete(name);
const secretRoutes = routes.flatMap((route) =>
  route.secretPart === undefined ? [] : { route, prefix: prefixOf(route) },
);
const routePaths = new Set(routes.map(({ path }) => path));

/** Serves a request with `serve`. */
export function traceRequest(tracer: CallTracer, exchange: Exchange, serve: (exchange: Exchange) => void): void {
  const { request, response, path, query, keyspace } = exchange;
  const wholePath = keyspace === undefined ? path : `/ks/${keyspace}${path}`;
  const { headers, socket } = request;
  const method = knownMethods.has(request.method ?? '') ? (request.method ?? '') : '_OTHER';
  const shownMethod = method === '_OTHER' ? 'HTTP' : method;
  // Also if the route is off, or the rest of the path is wrong.
  const secret = secretRoutes.find(({ prefix }) => path.startsWith(prefix))?.route;
  const header = (name: string): string | undefined => textOf(headers[name]);
  const { span, run, markFailed } = tracer.startCall(
    shownMethod,
    { traceparent: header('traceparent'), tracestate: header('tracestate') },
    definedOf({
      'http.request.method': method,
      'http.request.method_original': method === '_OTHER' ? request.method?.slice(0, TRACED_CHARS) : undefined,
      'url.scheme': clientScheme(header, socket.encrypted === true),
      'url.path': secret?.secretPart === 'path' ? secret.path : wholePath.slice(0, TRACED_CHARS),
      'url.query': secret === undefined && query !== undefined ? tracedQuery(query) : undefined,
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
  run(() => serve(exchange));
  response.on('close', () => {
    if (response.headersSent) span.setAttribute('http.response.status_code', response.statusCode);
    const error = errorOf(exchange);
    if (error !== undefined) {
      span.setAttribute('error.type', error);
      markFailed();
    }
    span.end();
  });
  if (exchange.routePath === undefined || exchange.metricName === 'other') return;
  // `PUT /kv/` is served by `/kv/{key}`, although it has no key.
  const route = (keyspace === undefined ? '' : '/ks/{name}') + (routePaths.has(path) ? path : exchange.routePath);
  span.setAttribute('http.route', route);
  span.updateName(`${shownMethod} ${route}`);
}

/** Server errors according to OpenTelemetry's conventions. It is no error if a client stops reading a stream. */
function errorOf({ response, metricName, errorCode }: Exchange): string | undefined {
  if (response.statusCode >= 500) return String(response.statusCode);
  if (errorCode !== undefined && errorTable[errorCode].http >= 500) return errorCode;
  return response.headersSent || metricName === 'watch' ? undefined : 'connection_closed';
}

function tracedQuery(query: string): string {
  const parts = query.slice(0, TRACED_CHARS).split('&');
  const shown = parts.map((part) => {
    const [name = ''] = part.split('=', 1);
    return name === part || shownParameters.has(name) ? part : `${name}=REDACTED`;
  });
  return shown.join('&').slice(0, TRACED_CHARS);
}

function textOf(header: string | readonly string[] | undefined): string | undefined {
  return typeof header === 'string' ? header : undefined;
}
