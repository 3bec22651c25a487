/** A small model of the servers' state machine: keys, revisions and sessions. */
import { errorDetail, grpcStatus, type Init, KvorumError } from '@kvorum/protocol';
import type { BatchOperation, BatchResult } from '@kvorum/protocol/kvorum/v1/batch.js';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import {
  encodeRows,
  type Row as ListedRow,
  type ListPageResponse,
  type ListRequest,
} from '@kvorum/protocol/kvorum/v1/read.js';
import type { TxnRequest } from '@kvorum/protocol/kvorum/v1/txn.js';
import type { DeleteRequest, IncrementRequest, SetRequest } from '@kvorum/protocol/kvorum/v1/write.js';

interface Row {
  value: Uint8Array;
  createRevision: number;
  modRevision: number;
  version: number;
}

interface SessionRow {
  first: number;
  readonly outcomes: Map<number, Outcome>;
}

type Outcome = Init<BatchResult> | KvorumError;

const PAGE_BYTES = 256 * 1024;

export class ModelStore {
  revision = 1;
  window = 1_024;
  syncMicros = 0;
  pageRows = 1_000;
  readonly rows = new Map<string, Row>();
  readonly sessions = new Map<number, SessionRow>();
  #sessionsOpened = 0;
  /** The ttl of each lease by id. Leases never expire here. */
  readonly leases = new Map<bigint, number>();
  /** Answers a transaction that is sent alone. */
  txn = (request: Uint8Array): Uint8Array =>
    kvMethods.txn.response.encode(good(this.#setAll(kvMethods.txn.request.decode(request))).txn ?? {});
  /** How often each key was written. */
  readonly executions = new Map<string, number>();

  /** Runs a request. Throws KvorumError where a server would. */
  handle(path: string, request: Uint8Array, historyId: number, featureLevel: number): Uint8Array {
    switch (path) {
      case kvMethods.batch.path: {
        const { operations } = kvMethods.batch.request.decode(request);
        const results = operations.map((operation) => this.#result(operation));
        return kvMethods.batch.response.encode({ results, syncMicros: this.syncMicros });
      }
      case kvMethods.get.path:
        return kvMethods.get.response.encode(good(this.#read(kvMethods.get.request.decode(request).key)).get ?? {});
      case kvMethods.set.path:
        return kvMethods.set.response.encode(good(this.#write(kvMethods.set.request.decode(request))).set ?? {});
      case kvMethods.delete.path:
        return kvMethods.delete.response.encode(
          good(this.#write(kvMethods.delete.request.decode(request))).delete ?? {},
        );
      case kvMethods.openSession.path: {
        this.#sessionsOpened += 1;
        this.sessions.set(this.#sessionsOpened, { first: 1, outcomes: new Map() });
        return kvMethods.openSession.response.encode({
          session: this.#sessionsOpened,
          idleMs: 3_600_000,
          window: this.window,
          historyId,
          featureLevel,
        });
      }
      case kvMethods.keepAliveSession.path: {
        const { session } = kvMethods.keepAliveSession.request.decode(request);
        if (!this.sessions.has(session)) throw new KvorumError('SESSION_EXPIRED', 'the session is gone');
        return kvMethods.keepAliveSession.response.encode({ idleMs: 3_600_000 });
      }
      case kvMethods.closeSession.path:
        this.sessions.delete(kvMethods.closeSession.request.decode(request).session);
        return new Uint8Array(0);
      case kvMethods.increment.path:
        return kvMethods.increment.response.encode(
          good(this.#increment(kvMethods.increment.request.decode(request))).increment ?? {},
        );
      case kvMethods.count.path:
        return kvMethods.count.response.encode({ count: this.#keysIn(kvMethods.count.request.decode(request)).length });
      case kvMethods.listPage.path:
        return kvMethods.listPage.response.encode(this.#page(kvMethods.listPage.request.decode(request)));
      case kvMethods.txn.path:
        return this.txn(request);
      case kvMethods.grantLease.path: {
        const { lease, ttlMs } = kvMethods.grantLease.request.decode(request);
        if (this.leases.has(lease)) throw new KvorumError('LEASE_EXISTS', 'there is one', { mayHaveHappened: false });
        this.leases.set(lease, ttlMs);
        return kvMethods.grantLease.response.encode({ lease, ttlMs });
      }
      case kvMethods.keepAliveLease.path: {
        const { keepAliveLease = {} } = good(this.#keepAlive(kvMethods.keepAliveLease.request.decode(request).lease));
        return kvMethods.keepAliveLease.response.encode(keepAliveLease);
      }
      case kvMethods.revokeLease.path:
        if (this.leases.delete(kvMethods.revokeLease.request.decode(request).lease)) return new Uint8Array(0);
        throw new KvorumError('LEASE_NOT_FOUND', 'no such lease', { mayHaveHappened: false });
      default:
        throw new KvorumError('ROUTE_NOT_FOUND', path);
    }
  }

  /** The current rows, whatever revision is requested. */
  #page({ limit, revision, reverse, keysOnly, close, pageBytes, ...range }: ListRequest): Init<ListPageResponse> {
    if (close) return {};
    if (range.keys.length > 0) return this.#pageOfKeys(range.keys);
    const keys = reverse ? this.#keysIn(range).reverse() : this.#keysIn(range);
    const rows: Init<ListedRow>[] = [];
    let bytes = 0;
    for (const key of keys.slice(0, Math.min(limit || this.pageRows, this.pageRows))) {
      if (bytes >= (pageBytes || PAGE_BYTES)) break;
      const row = { key: Buffer.from(key), ...this.rows.get(key) };
      rows.push(keysOnly ? { ...row, value: undefined } : row);
      bytes += row.value?.length ?? 0;
    }
    const count = rows.length;
    const nextKey = Buffer.from(keys[count] ?? '');
    const pageToken = nextKey.length === 0 || count === limit ? 0 : range.pageToken + 1;
    return { rows: encodeRows({ rows }), count, revision: revision || this.revision, nextKey, pageToken };
  }

  /** As a node does, it ends before the first key that does not fit, and has an empty row for a missing one. */
  #pageOfKeys(keys: readonly Uint8Array[]): Init<ListPageResponse> {
    const rows: Init<ListedRow>[] = [];
    let bytes = 0;
    for (const key of keys) {
      const row = this.rows.get(Buffer.from(key).toString());
      bytes += key.length + (row?.value.length ?? 0);
      if (bytes > PAGE_BYTES) break;
      rows.push(row === undefined ? {} : { key, ...row });
    }
    return { rows: encodeRows({ rows }), count: rows.length, revision: this.revision };
  }

  #keysIn({ prefix, start, end }: Pick<ListRequest, 'prefix' | 'start' | 'end'>): string[] {
    const [from, to] = [Buffer.from(start).toString(), Buffer.from(end).toString()];
    const begin = Buffer.from(prefix).toString();
    return [...this.rows.keys()]
      .sort()
      .filter((key) => key.startsWith(begin) && key >= from && (to === '' || key < to));
  }

  #keepAlive(lease: bigint): Outcome {
    const ttlMs = this.leases.get(lease);
    if (ttlMs === undefined) return new KvorumError('LEASE_NOT_FOUND', 'no such lease', { mayHaveHappened: false });
    return { keepAliveLease: { ttlMs } };
  }

  #result(operation: BatchOperation): Init<BatchResult> {
    const { get, set, delete: delete_, increment, txn, listPage, count, keepAliveLease } = operation;
    if (listPage !== undefined) return { listPage: this.#page(listPage) };
    if (count !== undefined) return { count: { count: this.#keysIn(count).length } };
    const write = set ?? delete_;
    let outcome: Outcome;
    if (increment !== undefined) outcome = this.#increment(increment);
    else if (txn !== undefined) outcome = this.#setAll(txn);
    else if (keepAliveLease !== undefined) outcome = this.#keepAlive(keepAliveLease.lease);
    else outcome = write === undefined ? this.#read(get?.key ?? new Uint8Array(0)) : this.#write(write);
    if (!(outcome instanceof KvorumError)) return outcome;
    const { code, message } = grpcStatus(outcome);
    return { code, message, error: errorDetail(outcome) };
  }

  #read(bytes: Uint8Array): Outcome {
    const key = Buffer.from(bytes);
    const row = this.rows.get(key.toString());
    if (row === undefined) return { get: { revision: this.revision } };
    return { get: { key, ...row, revision: this.revision } };
  }

  /** Writes the sum. A repeated request gets the current number. */
  #increment({ key, by, session, sequence, firstUnacknowledged }: IncrementRequest): Outcome {
    const valueOf = (): number => Number(this.rows.get(Buffer.from(key).toString())?.value ?? 0);
    const value = Buffer.from(String(valueOf() + by));
    const plain = kvMethods.set.request.decode(new Uint8Array(0));
    const outcome = this.#write({ ...plain, key, value, session, sequence, firstUnacknowledged });
    if (outcome instanceof KvorumError) return outcome;
    return { increment: { value: valueOf(), revision: outcome.set?.revision } };
  }

  /** A transaction that only has sets. Unlike in a node, each gets its own revision. */
  #setAll(request: TxnRequest): Outcome {
    const { compares = [], success = [] } = request.txn ?? {};
    if (compares.length > 0 || success.some(({ set }) => set === undefined))
      throw new Error('no such transaction is expected');
    const plain = kvMethods.set.request.decode(new Uint8Array(0));
    return this.#once(request, () => {
      const results = success.map(({ set }) => ({ set: good(this.#execute({ ...plain, ...set })).set }));
      return { txn: { succeeded: true, results, revision: this.revision } };
    });
  }

  #write(request: SetRequest | DeleteRequest): Outcome {
    return this.#once(request, () => this.#execute(request));
  }

  #once(request: SetRequest | DeleteRequest | TxnRequest, execute: () => Outcome): Outcome {
    const { session: id, sequence, firstUnacknowledged } = request;
    if (id === 0) return execute();
    const session = this.sessions.get(id);
    if (session === undefined) return new KvorumError('SESSION_EXPIRED', 'the session is gone');
    for (; session.first < firstUnacknowledged; session.first += 1) session.outcomes.delete(session.first);
    const known = session.outcomes.get(sequence);
    if (known !== undefined) return known;
    if (sequence < session.first || sequence >= session.first + this.window) {
      return new KvorumError('SEQUENCE_REFUSED', `${sequence} is not from ${session.first} on`);
    }
    const outcome = execute();
    session.outcomes.set(sequence, outcome);
    return outcome;
  }

  #execute(request: SetRequest | DeleteRequest): Outcome {
    const key = Buffer.from(request.key).toString();
    const row = this.rows.get(key);
    const { ifModRevision, ifAbsent } = request;
    if ((ifAbsent && row !== undefined) || (ifModRevision > 0 && row?.modRevision !== ifModRevision)) {
      return new KvorumError('CONDITION_FAILED', 'it did not hold', { currentRevision: row?.modRevision ?? 0 });
    }
    this.executions.set(key, (this.executions.get(key) ?? 0) + 1);
    if (!('value' in request)) {
      if (this.rows.delete(key)) this.revision += 1;
      return { delete: { ok: true, deleted: row === undefined ? 0 : 1, revision: this.revision } };
    }
    this.revision += 1;
    const createRevision = row?.createRevision ?? this.revision;
    const version = (row?.version ?? 0) + 1;
    this.rows.set(key, { value: request.value.slice(), createRevision, modRevision: this.revision, version });
    return { set: { ok: true, createRevision, version, revision: this.revision } };
  }
}

function good(outcome: Outcome): Init<BatchResult> {
  if (outcome instanceof KvorumError) throw outcome;
  return outcome;
}
