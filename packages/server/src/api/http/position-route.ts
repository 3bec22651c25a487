/**
 * `GET /position?age=10m`: the revision or cursor at which the keys were as they were then. Without `age`: now.
 *
 * With `prefix`, it needs only the right to read those keys, and a prefix with a tag gets a revision. The answer has:
 *
 * - `before`: `revision` or `cursor`, and `ageMs`. It has no write that is younger than `age`, and all that are older
 *   than `ageMs`. Missing if no such position is known.
 * - `after`: the next known position, with the age of its newest write; after all voters were suspended, the newest
 *   that is old enough by the wall clock. Missing if `before` is exact.
 * - `isCompacted`: `before` is missing because that history was compacted.
 * - `history`: `keepMs`: how long old versions stay, unless for ever. `risk`: `cache` or `full`, if they may go within
 *   seconds.
 * - `now`, `uptimeMs`: the time by the node's clock, and how long the node has run. An age above `uptimeMs` can include
 *   a stop, which was measured by that clock.
 */
import { operations } from '../../service/operations/operations.js';
import { parseBytes, parseText, parseTimeout, parseTtl } from './query.js';
import { route } from './route.js';

const PATH = '/position';
const parseAge = (text: string | undefined, field: string): number => parseTtl(parseText(text, field), field);
const parameters = { prefix: parseBytes, age: parseAge, timeout: parseTimeout };

export const positionRoute = route(
  { methods: ['GET'], path: PATH, parameters, access: 'read', ports: 'client' },
  async (exchange, { prefix, age: ageMs, timeout }, { clock, info }) => {
    const positions = await exchange.execute(operations.position, { prefix, ageMs }, timeout);
    const now = new Date(clock.wallMs()).toISOString();
    const history = info.historyOutlook?.(exchange.keyspace ?? '');
    exchange.sendJson(200, { ...positions, history, now, uptimeMs: info.status().uptimeMs }, [
      'Cache-Control',
      'no-store',
    ]);
  },
);
