/**
 * Routes for operators and their tools: `/livez /readyz /health /version /metrics`. All but `/readyz` work without a
 * quorum. Their query string is ignored, because probes and scrapers add to it.
 */
import process from 'node:process';
import { KvorumError } from '@kvorum/protocol';
import type { NodeInfo } from '../../service/kv-service.js';
import type { Exchange } from './exchange.js';
import type { ReadyCheck } from './ready-check.js';

/** Version of the routes and bodies in docs/http-api.md; raised if a change could break a client. */
export const HTTP_PROTOCOL_VERSION = 1;

export interface OpsDeps {
  readonly info: NodeInfo;
  readonly ready: ReadyCheck;
}

export function isOpsPath(path: string): boolean {
  return opsRoutes.has(path);
}

/** Answers and returns true if the path is one of these. */
export function serveOps(exchange: Exchange, deps: OpsDeps, path: string): boolean {
  const answer = opsRoutes.get(path);
  if (answer === undefined) return false;
  exchange.route = 'ops';
  const { method } = exchange.request;
  if (method !== 'GET' && method !== 'HEAD') {
    exchange.refuseMethod(path, 'GET, HEAD');
    return true;
  }
  answer(exchange, deps);
  return true;
}

type Answer = (exchange: Exchange, deps: OpsDeps) => void;

const opsRoutes: ReadonlyMap<string, Answer> = new Map<string, Answer>([
  ['/livez', livez],
  ['/readyz', readyz],
  ['/health', health],
  ['/version', version],
  ['/metrics', metrics],
]);

function livez(exchange: Exchange, { info }: OpsDeps): void {
  if (info.isLive()) exchange.sendText(200, 'ok\n');
  else exchange.fail(new KvorumError('STOPPED', 'this node has failed: see the log of the node'));
}

function readyz(exchange: Exchange, { ready }: OpsDeps): void {
  ready.check().then(
    () => exchange.sendText(200, 'ok\n'),
    (error: unknown) => exchange.fail(error),
  );
}

/** `health` as a string, like etcd; then the whole status. Always 200: monitor the status code of `/readyz`. */
function health(exchange: Exchange, { info }: OpsDeps): void {
  const status = info.status();
  exchange.sendJson(200, { health: String(status.isReady), ...status });
}

function version(exchange: Exchange, { info }: OpsDeps): void {
  exchange.sendJson(200, {
    version: info.status().version,
    node: process.versions.node,
    protocol: HTTP_PROTOCOL_VERSION,
  });
}

function metrics(exchange: Exchange, { info }: OpsDeps): void {
  info.metricsText().then(
    (text) => exchange.send(200, ['Content-Type', 'text/plain; version=0.0.4; charset=utf-8'], text),
    (error: unknown) => exchange.fail(error),
  );
}
