/**
 * Routes for operators and their tools: `/livez /readyz /health /version /metrics`. All but `/readyz` work without a
 * quorum. Their query string is ignored, because probes and scrapers add to it.
 */
import process from 'node:process';
import { KvorumError } from '@kvorum/protocol';
import type { Access } from '../../service/access.js';
import type { Route } from './route.js';

/** Version of the routes and bodies in docs/http-api.md; raised if a change could break a client. */
const HTTP_PROTOCOL_VERSION = 1;

export const opsRoutes: readonly Route[] = [
  opsRoute('/livez', 'open', (exchange, { info }) => {
    if (!info.isLive()) throw new KvorumError('STOPPED', 'this node has failed: see the log of the node');
    exchange.sendText(200, 'ok\n');
  }),
  opsRoute('/readyz', 'open', async (exchange, { ready }) => {
    await ready.check();
    exchange.sendText(200, 'ok\n');
  }),
  // `health` as a string, like etcd; then the whole status. Always 200: monitor the status code of `/readyz`.
  opsRoute('/health', 'open', (exchange, { info }) => {
    const status = info.status();
    exchange.sendJson(200, { health: String(status.isReady), ...status });
  }),
  opsRoute('/version', 'open', (exchange, { info }) => {
    const { version } = info.status();
    exchange.sendJson(200, { version, node: process.versions.node, protocol: HTTP_PROTOCOL_VERSION });
  }),
  opsRoute('/metrics', 'observe', async (exchange, { info }) => {
    exchange.send(200, ['Content-Type', 'text/plain; version=0.0.4; charset=utf-8'], await info.metricsText());
  }),
];

function opsRoute(path: string, access: Access, serve: Route['serve']): Route {
  return { group: 'ops', methods: ['GET', 'HEAD'], path, parameters: {}, access, ports: 'all', hint: path, serve };
}
