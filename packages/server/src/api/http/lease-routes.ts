/**
 * `/leases`: keys that are put with a lease are deleted together, when it is revoked or expires.
 *
 * Root can send `DELETE /leases?owner=NAME`. That looks at 1,000 leases, and answers with the `revoked` leases and
 * `deleted` keys. While the answer has a `cursor`, the caller repeats it with `&cursor=N`.
 */
import { KvorumError } from '@kvorum/protocol';
import type { Checks } from '../../service/authorizer.js';
import type { LeaseInfo } from '../../service/kv-service.js';
import { operations } from '../../service/operations/operations.js';
import { refused } from '../../service/refused.js';
import type { Exchange } from './exchange.js';
import { byteField } from './ndjson.js';
import { sendJsonPieces } from './paced-writer.js';
import {
  integerIn,
  parseBytes,
  parseFlag,
  parseLease,
  parseLimit,
  parseText,
  parseTimeout,
  parseTtlOrKeep,
  type QueryOf,
} from './query.js';
import { type Route, type RouteDeps, route } from './route.js';

const all = { group: 'lease', path: '/leases', access: 'user', ports: 'client' } as const;
const one = { ...all, path: '/leases/{id}', parameters: { timeout: parseTimeout } };
const grantParameters = { ttl: parseTtlOrKeep, id: parseLease, key: parseBytes, timeout: parseTimeout };
const ownerParameters = { owner: parseText, cursor: integerIn(0, Number.MAX_SAFE_INTEGER), timeout: parseTimeout };

/** Leases that one `DELETE /leases` looks at. */
const REVOKE_STEP = 1_000;

export const leaseRoutes: readonly Route[] = [
  route(
    { ...all, isGated: true, methods: ['GET', 'HEAD'], parameters: { limit: parseLimit } },
    async (exchange, { limit }, { authorizer }) => {
      const pages = await exchange.execute(operations.listLeases, { limit });
      await sendJsonPieces(
        exchange,
        withList('{"leases":', pages, ({ leases }) => leases.map((lease) => leaseFields(lease, authorizer))),
      );
    },
  ),
  route(
    { ...all, isGated: true, methods: ['POST'], parameters: grantParameters, hint: all.path },
    async (exchange, query) => {
      const { ttl, id = 0n, key, timeout } = query;
      if (typeof ttl !== 'number') throw refused('ttl', 'missing ttl', 'a duration with a unit: ttl=30s');
      sendLease(exchange, await exchange.execute(operations.grantLease, { ttlMs: ttl, id, key }, timeout));
    },
  ),
  route({ ...all, methods: ['DELETE'], access: 'root', parameters: ownerParameters }, revokeOfOwner),
  route(
    { ...one, isGated: true, methods: ['GET', 'HEAD'], parameters: { keys: parseFlag } },
    async (exchange, query, { authorizer }) => {
      const { lease, pages } = await exchange.execute(operations.listLeaseKeys, leaseOf(exchange));
      const keyFields = (keys: readonly Uint8Array[]) => keys.map((key) => byteField('key', key));
      if (query.keys === true)
        await sendJsonPieces(exchange, withList(`{${leaseFields(lease, authorizer)},"keys":`, pages, keyFields));
      else sendLease(exchange, lease, authorizer);
    },
  ),
  route({ ...one, methods: ['DELETE'] }, async (exchange, { timeout }) => {
    const { deleted, revision } = await exchange.execute(operations.revokeLease, leaseOf(exchange), timeout);
    exchange.sendJson(200, { deleted, revision }, ['Cache-Control', 'no-store']);
  }),
  route(
    { ...one, methods: ['POST'], path: '/leases/{id}/keep-alive', audit: 'never' },
    async (exchange, { timeout }) => {
      sendLease(exchange, await exchange.execute(operations.keepLease, leaseOf(exchange), timeout));
    },
  ),
];

/** One step; the client goes on while the answer has a cursor. */
async function revokeOfOwner(
  exchange: Exchange,
  { owner, cursor, timeout }: QueryOf<typeof ownerParameters>,
  { authorizer }: RouteDeps,
): Promise<void> {
  if (owner === undefined) throw refused('owner', 'missing owner', 'an owner from GET /leases');
  if (!authorizer.isOn)
    throw refused('owner', 'leases show no owner while rights are off', 'the id of a lease instead');
  const answer = { revoked: 0, deleted: 0, cursor };
  const revoke = async ({ id }: LeaseInfo): Promise<void> => {
    try {
      const { deleted } = await exchange.execute(operations.revokeLease, { id }, timeout);
      answer.revoked += 1;
      answer.deleted += deleted;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      // Others of this step may be revoked.
      const details = { ...error.details, mayHaveHappened: true };
      if (error.code !== 'LEASE_NOT_FOUND') throw new KvorumError(error.code, error.message, details, error);
    }
  };
  const leases: LeaseInfo[] = [];
  for await (const page of await exchange.execute(operations.listLeases, { cursor, limit: REVOKE_STEP }, timeout)) {
    leases.push(...page.leases);
    answer.cursor = page.cursor;
  }
  await Promise.all(leases.filter(({ ownerId }) => authorizer.ownerName(ownerId) === owner).map(revoke));
  exchange.sendJson(200, answer, ['Cache-Control', 'no-store']);
}

function leaseOf({ pathPart }: Exchange): { readonly id: bigint } {
  return { id: parseLease(pathPart, 'id') };
}

function sendLease(exchange: Exchange, lease: LeaseInfo, authorizer?: Checks): void {
  exchange.sendJsonText(200, `{${leaseFields(lease, authorizer)}}`, ['Cache-Control', 'no-store']);
}

/** An object whose last field is a list; `head` ends with the colon of that field. */
async function* withList<Page>(
  head: string,
  pages: AsyncIterable<Page>,
  fieldsOf: (page: Page) => readonly string[],
): AsyncGenerator<string> {
  yield `${head}[`;
  let comma = '';
  for await (const page of pages) {
    const items = fieldsOf(page);
    if (items.length === 0) continue;
    yield `${comma}{${items.join('},{')}}`;
    comma = ',';
  }
  yield ']}';
}

/** The id is text, because many languages cannot represent JSON numbers above 2^53 exactly. */
function leaseFields({ id, ttlMs, remainingMs, ownerId }: LeaseInfo, authorizer: Checks | undefined): string {
  const name = authorizer?.ownerName(ownerId);
  const owner = name === undefined ? '' : `,"owner":${JSON.stringify(name)}`;
  return `"id":"${id}","ttlMs":${ttlMs},"remainingMs":${remainingMs}${owner}`;
}
