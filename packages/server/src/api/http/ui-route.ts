/** `GET /ui/…`: the dashboard. */
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { KvorumError } from '@kvorum/protocol';
import { uiFile } from '../../env/ui-files.js';
import type { Exchange, HeaderList } from './exchange.js';
import { weightOf } from './request-headers.js';
import type { Route } from './route.js';

const UI_PATH = '/ui';

/** The page loads nothing from other sites, but may connect to other nodes; no other page can show it in a frame. */
const POLICY = "default-src 'self'; connect-src 'self' http: https:; frame-ancestors 'none'; base-uri 'none'";
const pageHeaders = [
  ['Content-Security-Policy', POLICY],
  ['X-Content-Type-Options', 'nosniff'],
  ['Referrer-Policy', 'no-referrer'],
  ['Vary', 'Accept-Encoding'],
].flat();

export const uiRoute: Route = {
  methods: ['GET', 'HEAD'],
  path: `${UI_PATH}/{file}`,
  aliases: ['/', UI_PATH],
  parameters: {},
  access: 'open',
  audit: 'never',
  ports: 'all',
  refuseMethod: (exchange, allow) => exchange.refuseMethod(UI_PATH, allow),
  serve: sendFile,
};

async function sendFile(exchange: Exchange): Promise<void> {
  const { path, pathPart, request } = exchange;
  // The page refers to its files relative to the folder.
  if (path === '/' || path === UI_PATH) {
    // Browsers would remember a permanent redirect for whatever runs at this port next.
    exchange.send(307, ['Location', `${UI_PATH}/`], '');
    return;
  }
  const name = pathPart || 'index.html';
  const accepted = request.headers['accept-encoding'];
  const gzipWeight = weightOf(accepted, ['gzip', 'x-gzip', '*']) ?? 0;
  const isGzip = gzipWeight > 0 && gzipWeight >= (weightOf(accepted, ['identity', '*']) ?? 0);
  const file = await uiFile(name);
  if (file === undefined) {
    const message =
      name === 'index.html'
        ? 'this installation has no dashboard files; in a source checkout, run "npm run build"'
        : `the dashboard has no file ${name}`;
    throw new KvorumError('ROUTE_NOT_FOUND', message);
  }
  // The names of all files except the page change with their content.
  const cache = name === 'index.html' ? 'no-cache' : 'public, max-age=31536000, immutable';
  const headers: HeaderList = ['Content-Type', file.type, 'Cache-Control', cache, ...pageHeaders];
  if (isGzip) exchange.send(200, [...headers, 'Content-Encoding', 'gzip'], file.gzipped);
  else exchange.send(200, headers, await promisify(gunzip)(file.gzipped));
}
