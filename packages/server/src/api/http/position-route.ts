/** `GET /position?age=10m`: the revision or cursor at which the keys were as they were then. Without `age`: now. */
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
