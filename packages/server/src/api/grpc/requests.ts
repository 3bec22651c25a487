/**
 * Converts requests of kvorum.v1 for the service. Fails with INVALID_ARGUMENT naming the field as in the .proto file.
 */
import type { BatchRequest } from '@kvorum/protocol/kvorum/v1/batch.js';
import { Consistency, type GetRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import type { SetRequest } from '@kvorum/protocol/kvorum/v1/write.js';
import type { PutOptions, ReadOptions, WriteOptions, WriteSession } from '../../service/kv-service.js';
import { conflict, refused, refusedWith } from '../../service/refused.js';

type ReadFields = Pick<GetRequest, 'consistency' | 'maxStalenessMs' | 'revision'>;
type LifetimeFields = Pick<SetRequest, 'ttlMs' | 'keepTtl' | 'lease'>;
type SessionFields = Pick<SetRequest, 'session' | 'sequence' | 'firstUnacknowledged' | 'after'>;
type WriteFields = Pick<SetRequest, 'ifModRevision' | 'ifAbsent'> & SessionFields;

const consistencies: Readonly<Record<number, ReadOptions['consistency']>> = {
  [Consistency.SERIALIZABLE]: 'serializable',
  [Consistency.MAX_STALENESS]: 'maxStaleness',
};

export function readOptions(request: ReadFields): ReadOptions {
  const { consistency, maxStalenessMs, revision } = request;
  checkStaleness(request);
  return {
    consistency: consistencies[consistency] ?? 'linearizable',
    maxStalenessMs: maxStalenessMs === 0 ? undefined : maxStalenessMs,
    revision: revision === 0 ? undefined : revision,
  };
}

export function writeOptions(request: WriteFields): WriteOptions {
  const { ifModRevision, ifAbsent } = request;
  const session = sessionOf(request);
  if (ifModRevision !== 0 && ifAbsent) throw conflict('if_absent', 'if_mod_revision and if_absent');
  return { ifModRevision: ifModRevision === 0 ? undefined : ifModRevision, ifAbsent, session };
}

function checkStaleness({ consistency, maxStalenessMs }: ReadFields): void {
  if (consistency < Consistency.LINEARIZABLE || consistency > Consistency.MAX_STALENESS) {
    throw refused('consistency', `unknown consistency ${consistency}`, 'LINEARIZABLE, SERIALIZABLE, MAX_STALENESS');
  }
  if ((consistency === Consistency.MAX_STALENESS) === maxStalenessMs > 0) return;
  throw refusedWith(
    'max_staleness_ms',
    maxStalenessMs > 0
      ? 'max_staleness_ms works only with the consistency MAX_STALENESS: set that consistency, or omit max_staleness_ms'
      : 'with the consistency MAX_STALENESS, set max_staleness_ms to 1 or more',
    '1 or more if the consistency is MAX_STALENESS, otherwise 0',
  );
}

/** The ttl or lease of a key. */
export function lifetimeOf({ ttlMs, keepTtl, lease }: LifetimeFields): Pick<PutOptions, 'ttlMs' | 'lease'> {
  if (Number(ttlMs !== 0) + Number(keepTtl) + Number(lease !== 0n) > 1)
    throw conflict('ttl_ms', 'ttl_ms, keep_ttl and lease');
  const ownMs = ttlMs === 0 ? undefined : ttlMs;
  return { ttlMs: keepTtl ? 'keep' : ownMs, lease: lease === 0n ? undefined : lease };
}

export function sessionOf({ session, sequence, firstUnacknowledged, after }: SessionFields): WriteSession | undefined {
  if (session !== 0) return { id: session, sequence, firstUnacknowledged, after: after.length > 0 ? after : undefined };
  if (sequence === 0 && firstUnacknowledged === 0 && after.length === 0) return undefined;
  const allowed = 'session with sequence and first_unacknowledged, or none of them';
  throw refusedWith(
    'session',
    'sequence, first_unacknowledged and after need a session: set the id from OpenSession, or omit them',
    allowed,
  );
}

/** Empty if the request names none. A batch has that of its first operation. */
export function keyspaceOf(request: unknown): string {
  const { keyspace, operations } = request as { readonly keyspace?: string } & Partial<BatchRequest>;
  const item = operations?.[0];
  if (item === undefined) return keyspace ?? '';
  const first = item.set ?? item.get ?? item.delete ?? item.increment ?? item.txn ?? item.expire ?? item.keepAliveLease;
  return (first ?? item.listPage ?? item.count)?.keyspace ?? '';
}
