/**
 * Lists keys as one stream of rows at one revision. If a server is lost, the list continues on another, after the last
 * row and at the same revision. So there are no gaps and no repeats. A count is retried in the same way. The
 * server merges a list of several slots, which has a cursor in place of the revision.
 *
 * Longer than 400 lines because lists, counts and their probes share the request, its progress and its retries.
 */
import { cursorHeader, keyAfter } from '@kvorum/protocol';
import { kvMethods } from '@kvorum/protocol/kvorum/v1/kv.js';
import type { ListRequest } from '@kvorum/protocol/kvorum/v1/read.js';
import type { AbortListeners } from '../base/abort-listeners.js';
import { doubledLimit } from '../base/attempt-times.js';
import { backoffMs } from '../base/backoff.js';
import { type Bytes, copyOf } from '../base/bytes.js';
import { checkCursor, checkOptions } from '../base/call-options-check.js';
import { showCaller } from '../base/caller-line.js';
import type { Closer } from '../base/closer.js';
import { Deferred } from '../base/deferred.js';
import type { AttemptOptions, Channel, ClientDeps, KeyPage } from '../base/deps.js';
import { ClientError, invalidArgument } from '../base/errors.js';
import type { KeyPrefix } from '../base/key-prefix.js';
import { tracedPages } from '../base/spans.js';
import { errorOf } from '../calls/call-errors.js';
import type { KeyOrder } from '../calls/key-order.js';
import { spanOf } from '../calls/key-span.js';
import { isNewest, newestOf, readAfter, type ReadFields } from '../calls/operation.js';
import { decideRetry } from '../calls/retry.js';
import { type Endpoint, Lane } from '../servers/endpoint.js';
import { failureOf, isOfServer, isTooStale, withServer } from '../servers/failure.js';
import { type History, REVISION_IS_VOID } from '../servers/history.js';
import type { Servers } from '../servers/servers.js';
import { type Duration, laneOf, listNames, type ReadOptions, readFields, timeoutOf } from './call-options.js';
import { type KeyValue, listedRow, pageOf } from '../base/key-value.js';
import { KeyList, type ListPosition } from './key-list.js';
import type { OpenLists, ListTicket } from './open-lists.js';
import { StallTimer } from './stall-timer.js';

/** Which keys `list` reads, and how. Default: all, in ascending order. */
export interface ListOptions extends ReadOptions {
  /** Keys that begin with this. Can be combined with `start` and `end`. */
  readonly prefix?: Bytes | undefined;
  /** The start of the range (inclusive). */
  readonly start?: Bytes | undefined;
  /** The end of the range (exclusive). */
  readonly end?: Bytes | undefined;
  /** The maximum number of rows. 0 means no limit. */
  readonly limit?: number | undefined;
  /** Omit the values. */
  readonly keysOnly?: boolean | undefined;
  /** The same range, with the highest key first. `limit` counts from there. */
  readonly reverse?: boolean | undefined;
  /** Rows that end have `expiresAtMs` or `hasLease`. */
  readonly lifetimes?: boolean | undefined;
  /** In a sharded keyspace, instead of `revision`: read the keys as they were at the cursor of an earlier list. */
  readonly cursor?: string | undefined;
  /** How long to wait for the next row, including retries. */
  readonly timeoutMs?: Duration | undefined;
}

export interface ListDeps {
  readonly deps: ClientDeps;
  readonly servers: Servers;
  readonly openLists: OpenLists;
  /** Undefined if lists don't wait for earlier writes. */
  readonly order: KeyOrder | undefined;
  readonly timeoutMs: number;
  readonly attemptTimeoutMs: number;
  readonly extendsAttempts?: boolean | undefined;
  readonly keyspace: string;
  readonly spans: boolean;
  readonly prefix: KeyPrefix;
  readonly closer: Closer;
  readonly aborts: AbortListeners;
  /** Tells the node that the keys will be deleted, so that it can log who did it. */
  readonly isForDelete?: boolean;
}

/** The request and its progress, in stored keys. */
interface Listing {
  /** The revision or cursor of the rows, once a server has sent it. */
  readonly position: Deferred<ListPosition>;
  readonly read: ReadFields;
  readonly prefix: Uint8Array;
  start: Uint8Array;
  end: Uint8Array;
  readonly limit: number;
  readonly keysOnly: boolean;
  readonly reverse: boolean;
  readonly lifetimes: boolean;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** The history of the last attempt, and so of the revision. */
  history: History;
  rows: number;
  /** Undefined until a server has sent it. */
  revision: number | undefined;
  /** Empty until a server has sent one, unless the caller gave one. */
  cursor: string;
  failures: number;
  /** Attempts that were ended because nothing came. */
  stalls: number;
  /** How many servers had data that was too old. */
  staleAnswers: number;
  /** The deadline for the next row. */
  untilMs: number;
}

/** The response header with the revision. */
const REVISION_HEADER = 'kvorum-revision';
/** How often a long list shows that it is being read, in milliseconds. A node that lacks room waits for ten seconds. */
const ADVANCE_MS = 4_000;
/** It can do so only between the parts that it gives to its reader. */
const ROWS_AT_ONCE = 100;
const readCall = { isWrite: false, isOnce: false, isMaybeDone: false };

/** Sends nothing before the first row is read. Reading rejects with INVALID_ARGUMENT if an argument is wrong. */
export function listKeys(list: ListDeps, options: ListOptions): KeyList {
  const position = new Deferred<ListPosition>();
  return new KeyList(tracedPages(list, withRetries(list, options, position, pagesFrom)), position);
}

/** The number of rows that the list would have. `shallow` leaves out the keys that have a slash after the prefix. */
export async function countKeys(list: ListDeps, options: ListOptions, shallow = false): Promise<number> {
  const attempt = (_: ListDeps, listing: Listing, endpoint: Endpoint) => countFrom(list, listing, endpoint, shallow);
  const keys = { ...options, keysOnly: true, reverse: false };
  let count = 0;
  try {
    checkOptions(options, listNames);
    if (keys.cursor !== undefined) throw invalidArgument('cursor', 'count takes no cursor; use list');
    for await (count of withRetries(list, keys, new Deferred(), attempt));
  } catch (error) {
    showCaller(error);
  }
  return count;
}

/** Yields what the attempts yield, until one of them comes to its end. */
async function* withRetries<Part>(
  list: ListDeps,
  options: ListOptions,
  position: Deferred<ListPosition>,
  attempt: (list: ListDeps, listing: Listing, endpoint: Endpoint) => AsyncIterable<Part>,
): AsyncGenerator<Part, undefined, undefined> {
  const ended = new AbortController();
  const listing = listingOf(list, options, ended.signal, position);
  const { signal } = options;
  const ends = [list.closer.onClose(() => ended.abort())];
  if (signal !== undefined) ends.push(list.aborts.listen(signal, () => ended.abort(signal.reason)));
  const { clock } = list.deps;
  let ticket: ListTicket | undefined;
  try {
    const written = isNewest(listing.read) && listing.cursor === '' && list.order?.untilWritten(spanOf(listing));
    if (written instanceof Promise) await waitFor(list, listing, written, 'writes');
    ticket = list.openLists.enter(listing, laneOf(listing.read));
    if (ticket.turn !== undefined) await waitFor(list, listing, ticket.turn.promise, 'lists and counts');
    while (listing.limit === 0 || listing.rows < listing.limit) {
      if (listing.signal.aborted) throw cancelled(list, listing);
      const lane = hasGivenUpFollowers(listing) ? Lane.leaderRead : laneOf(listing.read);
      const endpoint = await list.servers.choose(lane, list.servers.shards?.ofKeys(listing));
      const hasRevision = listing.revision !== undefined || listing.read.revision !== 0;
      if (hasRevision && listing.history !== list.servers.history) throw list.servers.historyEnded(REVISION_IS_VOID);
      listing.history = list.servers.history;
      try {
        for await (const part of attempt(list, listing, endpoint)) {
          list.openLists.answered(ticket);
          yield part;
          listing.untilMs = clock.nowMs() + listing.timeoutMs;
        }
        list.openLists.answered(ticket);
        endpoint.succeeded();
        return undefined;
      } catch (cause) {
        await pauseAfter(list, listing, endpoint, cause);
      }
    }
    return undefined;
  } finally {
    if (ticket !== undefined) list.openLists.leave(ticket);
    for (const end of ends) end();
  }
}

/** The wait counts towards the time for the first row. */
async function waitFor(list: ListDeps, listing: Listing, earlier: Promise<unknown>, what: string): Promise<void> {
  const { clock } = list.deps;
  const ended = new Deferred<void>();
  const timer = clock.schedule(listing.untilMs - clock.nowMs(), ended.resolve);
  const stopListening = list.aborts.listen(listing.signal, ended.resolve);
  const hasTurn = !listing.signal.aborted && (await Promise.race([earlier.then(() => true), ended.promise]));
  timer.cancel();
  stopListening();
  if (listing.signal.aborted) throw cancelled(list, listing);
  if (hasTurn === true && clock.nowMs() < listing.untilMs) return;
  const message = `listing keys timed out: no key arrived within ${listing.timeoutMs} ms; it waited for earlier ${what} of this client, and was not sent`;
  throw new ClientError('TIMEOUT', message);
}

function listingOf(
  list: ListDeps,
  options: ListOptions,
  signal: AbortSignal,
  position: Deferred<ListPosition>,
): Listing {
  const read = readFields(options, listNames);
  const { limit = 0, keysOnly = false, reverse = false } = options;
  if (!Number.isSafeInteger(limit) || limit < 0)
    throw invalidArgument('limit', `limit is ${String(limit)}; allowed: a whole number`);
  checkCursor(options.cursor, list.keyspace, 'revision', read.revision);
  const timeoutMs = timeoutOf(options, list.timeoutMs);
  return {
    position,
    read,
    ...list.prefix.listRange(options),
    limit,
    keysOnly,
    reverse,
    lifetimes: options.lifetimes === true,
    timeoutMs,
    signal,
    history: list.servers.history,
    rows: 0,
    revision: undefined,
    cursor: options.cursor ?? '',
    failures: 0,
    stalls: 0,
    staleAnswers: 0,
    untilMs: list.deps.clock.nowMs() + timeoutMs,
  };
}

/** One attempt: reads the remaining rows from one server, until a row takes too long. */
async function* pagesFrom(
  list: ListDeps,
  listing: Listing,
  endpoint: Endpoint,
): AsyncGenerator<readonly KeyValue[], undefined, undefined> {
  const stall = new AbortController();
  const timer = stallTimer(list, listing, endpoint, () =>
    stall.abort(new Error(`${endpoint.address} did not send the next key in time`)),
  );
  timer.start(listing.untilMs);
  // A reader may stop without ending the list. Then closing the client cleans up.
  const stopListening = list.aborts.listen(listing.signal, () => timer.stop());
  endpoint.reads += 1;
  let shownMs = listing.untilMs;
  try {
    for await (const part of partsFrom(endpoint.channel, requestOf(list, listing), {
      signal: AbortSignal.any([stall.signal, listing.signal]),
      historyId: listing.history.id,
      onHeaders: (headers) =>
        pinPosition(listing, Number(headers.get(REVISION_HEADER) ?? 0), headers.get(cursorHeader)),
    })) {
      const page = part instanceof Uint8Array ? pageOf([part]) : part;
      pinPosition(listing, page.revision);
      const last = page.rows.at(-1);
      if (last === undefined) continue;
      timer.pause();
      listing.rows += page.rows.length;
      if (listing.reverse) listing.end = copyOf(last.key);
      else listing.start = keyAfter(last.key);
      listing.failures = 0;
      listing.stalls = 0;
      for (let at = 0; at < page.rows.length; at += ROWS_AT_ONCE) {
        const rows = page.rows.slice(at, at + ROWS_AT_ONCE);
        yield rows.map((row) => listedRow(list.prefix.strip(row.key), row, page.revision));
        // The deadline moves whenever the reader comes back, which saves a look at the clock.
        if (listing.untilMs - shownMs < ADVANCE_MS) continue;
        shownMs = listing.untilMs;
        void showAdvance(list, listing, endpoint);
      }
      timer.start(listing.untilMs);
    }
    return undefined;
  } catch (cause) {
    // The channel reports only that the call was cancelled.
    throw stall.signal.aborted ? stall.signal.reason : cause;
  } finally {
    stopListening();
    timer.stop();
  }
}

/**
 * Thousands of rows can wait in buffers, and meanwhile the server sees no progress. A read of the next key at the same
 * revision tells it that the list is not abandoned.
 */
async function showAdvance(list: ListDeps, listing: Listing, endpoint: Endpoint): Promise<void> {
  const request = { ...requestOf(list, listing), limit: 1, keysOnly: true, forDelete: false };
  const options = { timeoutMs: ADVANCE_MS, signal: listing.signal, historyId: listing.history.id };
  try {
    for await (const _ of partsFrom(endpoint.channel, request, options));
  } catch {
    // The list itself meets any failure that lasts, and handles it.
  }
}

/** One attempt: counts the rows on one server. */
async function* countFrom(
  list: ListDeps,
  listing: Listing,
  endpoint: Endpoint,
  shallow: boolean,
): AsyncGenerator<number> {
  const { path, request, response } = kvMethods.count;
  const { signal, history, failures, untilMs } = listing;
  const { limit, ...fields } = requestOf(list, listing);
  const leftMs = Math.max(1, Math.ceil(untilMs - list.deps.clock.nowMs()));
  const attempt = new AbortController();
  endpoint.reads += 1;
  const answer = await new Promise<Uint8Array>((resolve, reject) => {
    // A node in this process does not end a read when its signal aborts.
    const giveUp = (error: Error): void => {
      reject(error);
      timer.stop();
      attempt.abort(error);
    };
    const timer = stallTimer(list, listing, endpoint, () =>
      giveUp(new Error(`${endpoint.address} did not answer in time`)),
    );
    // Each attempt gets more time, because a count at an old revision takes long after many changes.
    const timeoutMs = timer.hasProbe ? leftMs : Math.min(list.attemptTimeoutMs * (failures + 1), leftMs);
    const options = { timeoutMs, signal: attempt.signal, historyId: history.id };
    const asked = endpoint.channel.unary(path, request.encode({ ...fields, shallow }), options);
    if (timer.hasProbe) timer.start(Number.POSITIVE_INFINITY);
    const stopListening = list.aborts.listen(signal, () => giveUp(cancelled(list, listing)));
    void asked.then(resolve, reject).finally(() => {
      timer.stop();
      stopListening();
    });
  });
  const { count } = response.decode(answer);
  yield limit === 0 ? count : Math.min(count, limit);
}

/** Behind a load balancer, a probe may reach another node than the read. So there the first attempt has none. */
function mayProbe({ extendsAttempts, servers }: ListDeps, { failures }: Listing, { address }: Endpoint): boolean {
  const isOneNode = servers.list.length === 1 || servers.list.filter((each) => each.address === address).length === 1;
  return extendsAttempts === true && (isOneNode || failures > 0);
}

function stallTimer(list: ListDeps, listing: Listing, endpoint: Endpoint, onStall: () => void): StallTimer {
  const probe = async (timeoutMs: number): Promise<boolean> => {
    const { path, request } = kvMethods.count;
    const { prefix, signal, history } = listing;
    const start = listing.start.length > 0 ? listing.start : prefix;
    const oneKey = request.encode({ ...requestOf(list, listing), start, end: keyAfter(start) });
    try {
      await endpoint.channel.unary(path, oneKey, {
        timeoutMs,
        extraMs: listing.timeoutMs,
        signal,
        historyId: history.id,
      });
      return true;
    } catch (cause) {
      // A server that refuses the probe itself, as at a compacted revision, still works.
      const failure = failureOf(cause);
      return failure.isAnswer && !isOfServer(failure);
    }
  };
  return new StallTimer({
    clock: list.deps.clock,
    // A server can be too slow even for the probe.
    limitMs: doubledLimit(list, listing.stalls),
    probe: mayProbe(list, listing, endpoint) ? probe : undefined,
    onStall: () => {
      listing.stalls += 1;
      onStall();
    },
  });
}

/** Yields decoded pages if the channel supports them, otherwise encoded messages. */
function partsFrom(
  channel: Channel,
  request: ListRequest,
  options: AttemptOptions,
): AsyncIterable<Uint8Array | KeyPage> {
  const { path, request: codec } = kvMethods.list;
  return channel.list?.(request, options) ?? channel.stream(path, codec.encode(request), options);
}

/** Pins the revision or cursor for the rest of the list, even if it continues on another server. */
function pinPosition(listing: Listing, revision: number, cursor = ''): void {
  if (listing.revision !== undefined || !(revision > 0 || cursor !== '')) return;
  listing.revision = revision;
  listing.cursor = cursor;
  listing.position.resolve(cursor === '' ? revision : cursor);
}

/** A request for the remaining rows. Once the revision is known, every server waits until it has reached it. */
function requestOf(list: ListDeps, listing: Listing): ListRequest {
  const { prefix, start, end, limit, keysOnly, reverse, lifetimes, rows, revision, cursor } = listing;
  const read = revision === undefined ? readAfter(listing.read, listing.staleAnswers) : newestOf(listing.read);
  return {
    ...read,
    ...(revision === undefined ? {} : { revision }),
    keyspace: list.keyspace === 'default' ? '' : list.keyspace,
    prefix,
    start,
    end,
    keysOnly,
    reverse,
    lifetimes,
    limit: limit === 0 ? 0 : limit - rows,
    cursor,
    forDelete: list.isForDelete === true,
  };
}

function hasGivenUpFollowers({ staleAnswers }: Listing): boolean {
  return staleAnswers > 1;
}

/** Waits before the next attempt. Throws if the list must not be retried. */
async function pauseAfter(list: ListDeps, listing: Listing, endpoint: Endpoint, cause: unknown): Promise<void> {
  const { clock, random } = list.deps;
  if (listing.signal.aborted) throw cancelled(list, listing);
  if (cause instanceof ClientError) throw cause;
  const failure = withServer(failureOf(cause), endpoint.address);
  list.servers.failed(endpoint, failure, list.servers.shards?.ofKeys(listing));
  if (isTooStale(failure)) listing.staleAnswers += 1;
  const isFinal = decideRetry(readCall, failure) === 'fail' || failure.error.details.field === 'cursor';
  if (isFinal) throw errorOf(readCall, failure, endpoint.address);
  listing.failures += 1;
  const waitMs = backoffMs(listing.failures, random);
  if (clock.nowMs() + waitMs >= listing.untilMs) {
    const message = `listing keys timed out: no key arrived within ${listing.timeoutMs} ms; last error: ${failure.error.message}`;
    throw new ClientError('TIMEOUT', message, { server: endpoint.address }, failure.error);
  }
  await new Promise<void>((resolve) => {
    clock.schedule(waitMs, resolve);
  });
}

function cancelled(list: ListDeps, { signal }: Listing): ClientError {
  if (list.closer.isClosed) return list.closer.error();
  const cause: unknown = signal.reason;
  return new ClientError('CANCELLED', 'the call was cancelled', {}, cause);
}
