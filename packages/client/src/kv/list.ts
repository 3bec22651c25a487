/**
 * Lists keys page by page. Each page is a call of the dispatcher, with its retries. Later pages name the revision of
 * the first, and the key at which the list goes on, so any server can answer them without gaps or repeats. The server
 * merges a list of several slots, which has a cursor in place of the revision.
 */
import { ProtoReader } from '@kvorum/protocol';
import { requestAfter } from '@kvorum/protocol/internal/list-pages.js';
import {
  Consistency,
  type CountResponse,
  readRow,
  type ListPageResponse,
  type ListRequest,
  type Row,
} from '@kvorum/protocol/kvorum/v1/read.js';
import type { AbortListeners } from '../base/abort-listeners.js';
import { hasTimeForAnother } from '../base/attempt-times.js';
import { type Bytes, copyOf } from '../base/bytes.js';
import { checkCursor, checkOptions, shownOption } from '../base/call-options-check.js';
import { showCaller } from '../base/caller-line.js';
import { Deferred } from '../base/deferred.js';
import type { ClientDeps } from '../base/deps.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import { type KeyValue, listedRow } from '../base/key-value.js';
import type { Duration } from '../base/quantity.js';
import { tracedPages } from '../base/spans.js';
import type { KeyOrder } from '../calls/key-order.js';
import { spanOf } from '../calls/key-span.js';
import { isNewest, type ListCall, type ListOperation, newOperation } from '../calls/operation.js';
import { Lane, type LaneIndex } from '../servers/endpoint.js';
import { branchOption, REVISION_IS_VOID, type WithBranch } from '../servers/history.js';
import type { Servers } from '../servers/servers.js';
import { type CallOptions, listNames, type ReadOptions, readFields, timeoutOf } from './call-options.js';
import { KeyList, type ListPosition } from './key-list.js';
import type { KeyRead } from './single-get.js';
import type { VerbDeps } from './verb-deps.js';

/** Which keys `list` reads, and how. Default: all, in ascending order. */
export interface ListOptions extends ReadOptions {
  /** Keys that begin with this. Can be combined with `start` and `end`. */
  readonly prefix?: Bytes | undefined;
  /** The start of the range (inclusive). */
  readonly start?: Bytes | undefined;
  /** The end of the range (exclusive). */
  readonly end?: Bytes | undefined;
  /**
   * Continues behind this key, which need not exist: with higher keys, or with lower ones if `reverse` is set. For the
   * next page, pass the last key of a page. Undefined or empty gives the first page.
   */
  readonly after?: Bytes | undefined;
  /** The maximum number of rows. 0 means no limit. */
  readonly limit?: number | undefined;
  /** Omit the values. */
  readonly keysOnly?: boolean | undefined;
  /** The same range, with the highest key first. `limit` counts from there. */
  readonly reverse?: boolean | undefined;
  /** Rows that end have `expiresAtMs` or `hasLease`. */
  readonly lifetimes?: boolean | undefined;
  /**
   * In a sharded keyspace, instead of `revision`: read the keys as they were at the cursor of an earlier list. It does
   * not choose a page. So with `limit`, the options must contain `after` or `start` (in reverse, also `end`), even as undefined.
   */
  readonly cursor?: string | undefined;
  /** How long to wait for the next rows, including retries. */
  readonly timeoutMs?: Duration | undefined;
}

export interface ListDeps {
  readonly deps: ClientDeps;
  readonly servers: Servers;
  readonly verbs: VerbDeps;
  /** Undefined if lists don't wait for earlier writes. */
  readonly order: KeyOrder | undefined;
  readonly aborts: AbortListeners;
  /** Tells the node that the keys will be deleted, so that it can log who did it. */
  readonly isForDelete?: boolean;
}

interface Page {
  /** The revision or the cursor. */
  readonly position: ListPosition;
  readonly revision: number;
  readonly branchId: number;
  readonly rows: ProtoReader;
  /** Undefined after the last page. */
  readonly next: ListCall | undefined;
}

/** How often a long list shows that it is being read, in milliseconds. A node that lacks room waits for ten seconds. */
const ADVANCE_MS = 4_000;
/** It can do so, and notice its signal, only between the parts that it gives to its reader. */
const ROWS_AT_ONCE = 100;
/**
 * A page counts as progress only when it is complete. So the first is small, and each further one is as large as the
 * line can bring in a part of the time limit.
 */
const FIRST_PAGE_BYTES = 32 * 1024;
const PAGE_BYTES_MIN = 4 * 1024;
const PAGE_TIMEOUT_PART = 1 / 5;
/** A page of so many given keys has its own message. */
const KEYS_ALONE_MIN = 128;

/** Sends nothing before the first row is read. Reading rejects with INVALID_ARGUMENT if an argument is wrong. */
export function listKeys(list: ListDeps, options: ListOptions): KeyList {
  const position = new Deferred<ListPosition>();
  return new KeyList(tracedPages(list.verbs, rowsOf(list, beginningOf(list, options), position)), position);
}

/** Takes the arguments as they are now. The result throws if one is wrong. */
function beginningOf(
  list: ListDeps,
  options: ListOptions & WithBranch,
): () => readonly [ListCall, CallOptions & WithBranch] {
  try {
    const taken = [
      firstCall(list, options, undefined),
      { signal: options.signal, timeoutMs: options.timeoutMs, [branchOption]: options[branchOption] },
    ] as const;
    return () => taken;
  } catch (error) {
    return () => {
      throw error;
    };
  }
}

/** The number of rows that the list would have. `shallow` leaves out the keys that have a slash after the prefix. */
export async function countKeys(list: ListDeps, options: ListOptions, shallow = false): Promise<number> {
  try {
    checkOptions(options, listNames);
    if (options.cursor !== undefined) throw invalidArgument('cursor', 'count takes no cursor; use list');
    const call = firstCall(list, options, shallow ? 'shallow' : 'all');
    const leftMs = afterWrites(list, call.request, options);
    const timeoutMs = typeof leftMs === 'number' ? leftMs : await leftMs;
    const count = await send(list, call, timeoutMs, options.signal, (answer: CountResponse) => answer.count);
    return Math.min(count, call.request.limit || count);
  } catch (error) {
    return showCaller(error);
  }
}

/**
 * Reads the first of these keys. Gets have to read the others. They also read keys
 * that must wait for writes, or whose keyspace has shards or is still unknown: then this returns undefined.
 */
export function getPage(
  list: ListDeps,
  wanted: readonly Bytes[],
  options: ReadOptions,
): Promise<KeyRead[]> | undefined {
  const { servers, order, verbs } = list;
  if (servers.shards !== undefined || servers.featureLevel === 0) return undefined;
  const read = readFields(options);
  const keys = wanted.map((key) => verbs.prefix.key(key));
  if (isNewest(read) && keys.some((key) => order?.isBeingWritten(key))) return undefined;
  const first = firstCall(list, options, undefined);
  // A probe reads the key `start`.
  const call = { ...first, request: { ...first.request, start: keys[0] ?? first.request.start, keys } };
  return send(list, call, timeoutOf(options, verbs.timeoutMs), options.signal, (page: ListPageResponse) =>
    decodeNext(rowsIn(page), keys.length, (row) => ({
      row:
        row.version === 0
          ? undefined
          : listedRow(verbs.prefix.within(row.key), row, page.revision).withStrictJson(verbs.strictJson),
      revision: page.revision,
    })),
  );
}

/**
 * Asks for the next page while the reader has the present one. Many readers want only a few rows, so it asks for the
 * second page only when the reader comes back for more.
 */
async function* rowsOf(
  list: ListDeps,
  beginning: ReturnType<typeof beginningOf>,
  position: Deferred<ListPosition>,
): AsyncGenerator<readonly KeyValue[], undefined, undefined> {
  const { clock } = list.deps;
  const { prefix, strictJson } = list.verbs;
  const [first, options] = beginning();
  const { signal } = options;
  const timeoutMs = timeoutOf(options, list.verbs.timeoutMs);
  const leftMs = afterWrites(list, first.request, options);
  let page = await fetchPage(list, first, typeof leftMs === 'number' ? leftMs : await leftMs, signal);
  const branch = options[branchOption];
  if (branch !== undefined) branch.id = page.branchId;
  position.resolve(page.position);
  const nextRows = ({ rows, revision }: Page): KeyValue[] =>
    decodeNext(rows, ROWS_AT_ONCE, (row) =>
      listedRow(prefix.within(row.key), row, revision).withStrictJson(strictJson),
    );
  let ahead: Promise<Page> | undefined;
  try {
    if (page.rows.at < page.rows.end) yield nextRows(page);
    for (;;) {
      const { rows, next } = page;
      ahead = next && fetchPage(list, next, timeoutMs, signal);
      // The reader gets its error with the next page.
      ahead?.catch(() => undefined);
      let shownMs = next === undefined ? 0 : clock.nowMs();
      while (rows.at < rows.end) {
        if (rows.at > 0) requireOpen(list, signal);
        yield nextRows(page);
        if (next === undefined || clock.nowMs() - shownMs < ADVANCE_MS) continue;
        shownMs = clock.nowMs();
        notify(list, next, { pageToken: 0, limit: 1, keysOnly: true });
      }
      if (next === undefined || ahead === undefined) return undefined;
      requireOpen(list, signal);
      page = await untilPage(list, next, ahead, timeoutMs, signal);
    }
  } finally {
    // The list was left early, so its node can close it.
    const close = ({ next }: Page): void => next && notify(list, next, { close: true });
    if (ahead === undefined) close(page);
    else ahead.then(close).catch(() => undefined);
  }
}

/** The time limit counts only while the reader waits. So a page that has timed out before is asked for again. */
function untilPage(
  list: ListDeps,
  call: ListCall,
  ahead: Promise<Page>,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<Page> {
  const { clock } = list.deps;
  const untilMs = clock.nowMs() + timeoutMs;
  return ahead.catch((error: unknown) => {
    const leftMs = Math.ceil(untilMs - clock.nowMs());
    if (!(error instanceof ClientError) || error.code !== 'TIMEOUT' || !hasTimeForAnother(leftMs, timeoutMs))
      throw error;
    return fetchPage(list, call, leftMs, signal);
  });
}

function fetchPage(list: ListDeps, call: ListCall, timeoutMs: number, signal: AbortSignal | undefined): Promise<Page> {
  const { clock } = list.deps;
  const sentMs = clock.nowMs();
  const requestOf = (page: ListPageResponse): ListRequest => {
    const factor = (timeoutMs * PAGE_TIMEOUT_PART) / Math.max(1, clock.nowMs() - sentMs);
    // Without a limit, the node doubles the size. An empty page has left out a larger value.
    const pageBytes =
      factor >= 2 || page.count === 0 ? 0 : Math.max(PAGE_BYTES_MIN, Math.floor(factor * page.rows.length));
    return { ...requestAfter(call.request, page), pageBytes };
  };
  return send(list, call, timeoutMs, signal, (page: ListPageResponse) => {
    const { revision, branchId, cursor, pageToken } = page;
    const next = pageToken === 0 ? undefined : { ...call, request: requestOf(page) };
    return { position: cursor === '' ? revision : cursor, revision, branchId, rows: rowsIn(page), next };
  });
}

function rowsIn({ rows }: ListPageResponse): ProtoReader {
  // A view would keep all pages of the batch in memory.
  return new ProtoReader(rows.buffer.byteLength > 2 * rows.length ? copyOf(rows) : rows);
}

/** Decodes the next rows, as views. The rows of a whole page would live long enough to burden the garbage collector. */
function decodeNext<Shown>(page: ProtoReader, countMax: number, show: (row: Row) => Shown): Shown[] {
  const rows: Shown[] = [];
  try {
    while (page.at < page.end && rows.length < countMax) {
      page.tag();
      rows.push(show(page.message(readRow)));
    }
  } catch (cause) {
    const message = 'a page of keys cannot be decoded; check that the address belongs to a kvorum node';
    throw new ClientError('INTERNAL', message, {}, cause);
  }
  return rows;
}

/**
 * Tells the node of an open list that it is closed, or still being read. For the latter, a read of the next key at the
 * same revision is enough. A failure is ignored: the list reports one that lasts, and nodes close idle lists.
 */
function notify(list: ListDeps, next: ListCall, fields: Partial<ListRequest>): void {
  const call = { ...next, request: { ...next.request, ...fields } };
  send(list, call, ADVANCE_MS, undefined, () => undefined).catch(() => undefined);
}

function send<Response, Result>(
  { servers, verbs }: ListDeps,
  call: ListCall,
  timeoutMs: number,
  signal: AbortSignal | undefined,
  convert: (response: Response) => Result,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    if ((call.history ?? servers.history) !== servers.history) throw servers.historyEnded(REVISION_IS_VOID);
    const operation = newOperation<ListOperation>({
      kind: 'list',
      lane: laneOf(call),
      list: call,
      timeoutMs,
      // The dispatcher has matched the response with the call.
      resolve: (response) => resolve(convert(response as Response)),
      reject,
    });
    // The server then reads one page while this program decodes another.
    operation.isAlone = call.request.keys.length >= KEYS_ALONE_MIN;
    verbs.dispatcher.submit(operation, signal);
  });
}

function laneOf({ server, request }: ListCall): LaneIndex {
  if (server !== undefined) return Lane.nextPage;
  return request.consistency === Consistency.LINEARIZABLE ? Lane.list : Lane.localList;
}

function firstCall(
  { verbs, servers, isForDelete }: ListDeps,
  options: ListOptions,
  count: ListCall['count'],
): ListCall {
  const { consistency, maxStalenessMs, revision } = readFields(options, listNames);
  const { limit = 0, keysOnly = false, reverse = false, lifetimes = false, cursor = '' } = options;
  if (!Number.isSafeInteger(limit) || limit < 0)
    throw invalidArgument('limit', `limit is ${shownOption(limit)}; allowed: a whole number`);
  checkCursor(options.cursor, verbs.keyspace, 'revision', revision);
  if (cursor !== '' && limit > 0 && !('after' in options || 'start' in options || (reverse && 'end' in options))) {
    const message =
      'cursor with limit would give the first page each time, because a cursor is a moment and not a page; pass the last key of the page before as after, or after: undefined for the first page';
    throw invalidArgument('cursor', message);
  }
  const { prefix, start, end } = verbs.prefix.listRange(options);
  const request = {
    keyspace: servers.isNamed ? verbs.keyspace : '',
    consistency,
    maxStalenessMs,
    revision,
    prefix,
    start,
    end,
    limit,
    keysOnly,
    reverse,
    cursor,
    lifetimes,
    forDelete: isForDelete === true,
    pageToken: 0,
    close: false,
    keys: [],
    pageBytes: FIRST_PAGE_BYTES,
  };
  return { request, count, server: undefined, history: revision === 0 ? undefined : servers.history };
}

/** The time for the first answer. It is a promise only if the list has to wait for earlier writes, which uses some. */
function afterWrites(list: ListDeps, request: ListRequest, options: ListOptions): number | Promise<number> {
  const timeoutMs = timeoutOf(options, list.verbs.timeoutMs);
  const written = isNewest(request) && request.cursor === '' && list.order?.untilWritten(spanOf(request));
  return written instanceof Promise ? waitFor(list, written, timeoutMs, options.signal) : timeoutMs;
}

/** Resolves with the time that is left. */
async function waitFor(
  list: ListDeps,
  written: Promise<void>,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<number> {
  const { clock } = list.deps;
  requireOpen(list, signal);
  const untilMs = clock.nowMs() + timeoutMs;
  const ended = new Deferred<void>();
  const timer = clock.schedule(timeoutMs, ended.resolve);
  const stops = [list.verbs.closer.onClose(ended.resolve), signal && list.aborts.listen(signal, ended.resolve)];
  const isWritten = await Promise.race([written.then(() => true), ended.promise]);
  timer.cancel();
  for (const stop of stops) stop?.();
  requireOpen(list, signal);
  const leftMs = Math.ceil(untilMs - clock.nowMs());
  if (isWritten === true && leftMs > 0) return leftMs;
  const message = `listing keys timed out: no key arrived within ${timeoutMs} ms; it waited for earlier writes of this client, and was not sent`;
  throw new ClientError('TIMEOUT', message);
}

function requireOpen({ verbs: { closer } }: ListDeps, signal: AbortSignal | undefined): void {
  if (closer.isClosed) throw closer.error();
  if (signal?.aborted === true) throw new ClientError('CANCELLED', 'the call was cancelled', {}, signal.reason);
}
