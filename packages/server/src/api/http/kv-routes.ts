/**
 * `GET/HEAD/PUT/DELETE /kv/{key}` and `POST /kv/{key}?increment`: one key, raw bytes. The key is everything between
 * `/kv/` and `?`, whatever its bytes.
 */
import { KvorumError, keyBytesMax, requestBytesMax } from '@kvorum/protocol';
import type {
  DeleteResult,
  GetResult,
  IncrementResult,
  KvService,
  PutOptions,
  PutResult,
  ReadOptions,
} from '../../service/kv-service.js';
import { conditionFailed } from '../../service/public-errors.js';
import { conflict, refusedWith } from '../../service/refused.js';
import { collectBody } from './body.js';
import {
  failedPrecondition,
  type Preconditions,
  readPreconditions,
  writeIf,
  writePreconditions,
} from './conditions.js';
import type { Exchange } from './exchange.js';
import { decodePercent } from './percent.js';
import { parseQuery, type Query, type QueryName } from './query.js';

const readNames: readonly QueryName[] = ['revision', 'serializable', 'timeout', 'maxStaleness'];
const putNames: readonly QueryName[] = ['ttl', 'lease', 'timeout'];
const deleteNames: readonly QueryName[] = ['timeout'];
const incrementNames: readonly QueryName[] = ['increment', 'by', 'min', 'max', 'ttl', 'timeout'];
const newest: ReadOptions = {};

/** Decodes the key in `text` (the target after `/kv/`). Fails with INVALID_ARGUMENT or KEY_TOO_LARGE. */
export function decodeKey(text: string): Uint8Array {
  const key = decodePercent(text, 'key');
  if (key.length === 0) {
    const allowed = `1 to ${keyBytesMax} bytes`;
    throw new KvorumError('INVALID_ARGUMENT', `empty key; allowed: ${allowed}`, {
      field: 'key',
      allowed,
    });
  }
  if (key.length > keyBytesMax) throw keyTooLarge(key.length, 'key');
  return key;
}

export function keyTooLarge(bytes: number, field: string): KvorumError {
  const allowed = field === 'key' ? `1 to ${keyBytesMax} bytes` : `at most ${keyBytesMax} bytes`;
  return new KvorumError('KEY_TOO_LARGE', `the ${field} has ${bytes} bytes; allowed: ${allowed}`, {
    field,
    allowed,
  });
}

/** The read options of a query, for single reads and lists. */
export function readOptions(query: Query): ReadOptions {
  const { serializable: isSerializable, maxStaleness: maxStalenessMs } = query;
  if (isSerializable === true && maxStalenessMs !== undefined)
    throw conflict('maxStaleness', 'serializable and maxStaleness');
  const { revision, timeout: timeoutMs } = query;
  if (maxStalenessMs !== undefined) return { consistency: 'maxStaleness', maxStalenessMs, revision, timeoutMs };
  return { consistency: isSerializable === true ? 'serializable' : 'linearizable', revision, timeoutMs };
}

export function getKey(exchange: Exchange, kv: KvService, keyText: string, queryText: string | undefined): void {
  exchange.route = 'get';
  const key = decodeKey(keyText);
  const options = queryText === undefined ? newest : readOptions(parseQuery(queryText, readNames));
  const preconditions = readPreconditions(exchange.request.headers);
  kv.get(key, options).then(
    (result) => answerGet(exchange, result, preconditions),
    (error: unknown) => exchange.fail(error),
  );
}

function answerGet(
  exchange: Exchange,
  { kv, revision, ttlMs, lease }: GetResult,
  preconditions: Preconditions | undefined,
): void {
  if (kv === undefined) {
    exchange.fail(new KvorumError('KEY_NOT_FOUND', 'key not found'), ['X-Kvorum-Revision', String(revision)]);
    return;
  }
  const failed = preconditions === undefined ? undefined : failedPrecondition(preconditions, kv.modRevision);
  if (failed === 'match') {
    exchange.fail(conditionFailed(kv.modRevision));
    return;
  }
  const modRevision = String(kv.modRevision);
  const headers = [
    // A cached response would not be linearizable.
    'Cache-Control',
    'no-store',
    'ETag',
    `"${modRevision}"`,
    'X-Kvorum-Revision',
    String(revision),
    'X-Kvorum-Create-Revision',
    String(kv.createRevision),
    'X-Kvorum-Mod-Revision',
    modRevision,
    'X-Kvorum-Version',
    String(kv.version),
  ];
  if (ttlMs !== undefined) headers.push('X-Kvorum-Ttl-Ms', String(ttlMs));
  if (lease !== undefined) headers.push('X-Kvorum-Lease', String(lease));
  if (failed === 'noneMatch') {
    exchange.sendNothing(304, headers);
    return;
  }
  // Browsers must not run stored bytes as a script.
  headers.unshift('Content-Type', 'application/octet-stream', 'X-Content-Type-Options', 'nosniff');
  exchange.send(200, headers, kv.value);
}

export function putKey(exchange: Exchange, kv: KvService, keyText: string, queryText: string | undefined): void {
  exchange.route = 'put';
  exchange.beginWrite();
  const key = decodeKey(keyText);
  const { timeout: timeoutMs, ttl, lease } = parseQuery(queryText, putNames);
  const lifetime = lifetimeOf(ttl, lease);
  const preconditions = writePreconditions(exchange.request.headers);
  collectBody(exchange, requestBytesMax - key.length, (value) => {
    const put = writeIf({ kv, clock: exchange.clock }, key, { preconditions, timeoutMs }, (options) =>
      kv.put(key, value, { ...options, ...lifetime }),
    );
    put.then(
      (result) => answerPut(exchange, result),
      (error: unknown) => exchange.fail(error),
    );
  });
}

function lifetimeOf(
  ttlMs: PutOptions['ttlMs'],
  lease: bigint | undefined,
): Pick<PutOptions, 'ttlMs' | 'lease'> | undefined {
  if (lease === undefined) return ttlMs === undefined ? undefined : { ttlMs };
  if (ttlMs === undefined) return { lease };
  throw conflict('lease', 'ttl and lease');
}

function answerPut(exchange: Exchange, result: PutResult): void {
  const revision = String(result.revision);
  exchange.send(
    200,
    [
      'ETag',
      `"${revision}"`,
      'X-Kvorum-Revision',
      revision,
      'X-Kvorum-Create-Revision',
      String(result.createRevision),
      'X-Kvorum-Version',
      String(result.version),
    ],
    '',
  );
}

export function deleteKey(exchange: Exchange, kv: KvService, keyText: string, queryText: string | undefined): void {
  exchange.route = 'delete';
  exchange.beginWrite();
  const key = decodeKey(keyText);
  const timeoutMs = parseQuery(queryText, deleteNames).timeout;
  const preconditions = writePreconditions(exchange.request.headers);
  const deleted = writeIf({ kv, clock: exchange.clock }, key, { preconditions, timeoutMs }, (options) =>
    kv.delete(key, options),
  );
  deleted.then(
    (result) => answerDelete(exchange, result),
    (error: unknown) => exchange.fail(error),
  );
}

function answerDelete(exchange: Exchange, result: DeleteResult): void {
  exchange.send(200, ['X-Kvorum-Revision', String(result.revision), 'X-Kvorum-Deleted', String(result.deleted)], '');
}

/** The response's body is the new number. */
export function incrementKey(exchange: Exchange, kv: KvService, keyText: string, queryText: string | undefined): void {
  exchange.route = 'increment';
  exchange.beginWrite();
  const key = decodeKey(keyText);
  const { increment, by, min, max, ttl, timeout: timeoutMs } = parseQuery(queryText, incrementNames);
  if (increment !== true)
    throw refusedWith(
      'increment',
      'increment=false is not supported; to write a value, use PUT',
      'increment or increment=true',
    );
  // Unsupported options are refused, because ignoring them could surprise the caller.
  if (ttl === 'keep')
    throw refusedWith(
      'ttl',
      'omit ttl=keep: an increment never changes the ttl of an existing key',
      'a duration, used if the counter is new',
    );
  collectBody(exchange, requestBytesMax, (body) => {
    if (body.length > 0) {
      exchange.fail(
        refusedWith(
          'body',
          'an increment takes no body; give the amount in the query, as in ?increment&by=5',
          'the query parameter by, such as by=5',
        ),
      );
      return;
    }
    kv.increment(key, { by, min, max, ttlMs: ttl, timeoutMs }).then(
      (result) => answerIncrement(exchange, result),
      (error: unknown) => exchange.fail(error),
    );
  });
}

function answerIncrement(exchange: Exchange, { value, revision }: IncrementResult): void {
  exchange.sendJson(200, value, ['ETag', `"${revision}"`, 'X-Kvorum-Revision', String(revision)]);
}
