/**
 * `/queues/{name}/take`, and the routes that take its receipt: a worker in any language, as in SQS.
 *
 * Each take has a `Taker` of its own, because that has one lease and one caller's rights. So each job has its own lease,
 * which only its worker renews, with `extend`. The client's `receipts.ts` ends the job.
 */
import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { ClientError } from '@kvorum/client/internal/base/errors.js';
import { durationMs } from '@kvorum/client/internal/kv/call-options.js';
import { dropped, JsonText, Unstorable } from '@kvorum/client/internal/recipes/queue/formats/job-json.js';
import { keysOf } from '@kvorum/client/internal/recipes/queue/formats/job-keys.js';
import { Deadline } from '@kvorum/client/internal/recipes/queue/helpers/deadline.js';
import { failing, finishing, Job, type JobParts, keeping } from '@kvorum/client/internal/recipes/queue/running/job.js';
import { PROGRESS_BYTES_MAX } from '@kvorum/client/internal/recipes/queue/running/progress.js';
import {
  checkReceipt,
  endByReceipt,
  jobLost,
  type Receipt,
  receiptIn,
  receiptText,
} from '@kvorum/client/internal/recipes/queue/running/receipts.js';
import { doubling, rulesOf } from '@kvorum/client/internal/recipes/queue/running/work-options.js';
import { Consumer } from '@kvorum/client/internal/recipes/queue/running/worker.js';
import { checkRate, type Rate } from '@kvorum/client/internal/recipes/queue/taking/rate.js';
import { Taker } from '@kvorum/client/internal/recipes/queue/taking/taker.js';
import { checkId } from '@kvorum/client/internal/recipes/queue/adding/new-job.js';
import { KvorumError, requestBytesMax } from '@kvorum/protocol';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import { operations } from '../../service/operations/operations.js';
import { conflict, refusedWith } from '../../service/refused.js';
import { readBody } from './body.js';
import type { Exchange } from './exchange.js';
import { invalidValue } from './invalid.js';
import { WAIT_MS, WORKER_NAME_BYTES_MAX } from './limits.js';
import { openToWrite, writing } from './open-queue.js';
import {
  parseBytes,
  parseCount,
  parseDelay,
  parseExactText,
  parseText,
  parseTime,
  type QueryOf,
  waitUpTo,
} from './query.js';
import { answer, handOver, hostOf, nameIn, recipeRoute, refuseBody, required } from './recipe-route.js';
import type { Route, RouteDeps } from './route.js';
import { checkedJson, objectParts, sendParts, tooLarge } from './stored-json.js';

type ReceiptQuery = QueryOf<typeof receiptParameters>;
type DelayQuery = QueryOf<typeof delayParameters>;

const takeParameters = {
  wait: waitUpTo('60s'),
  timeout: parseTime,
  attempts: parseCount,
  backoff: parseDelay,
  keep: parseTime,
  rate: parseRate,
  worker: parseExactText,
  prefix: parseBytes,
};
const receiptParameters = { receipt: parseText, prefix: parseBytes };
const delayParameters = { ...receiptParameters, delay: parseDelay };
/** With `dropped`, a worker says why it has no result to send, so that a caller does not take that for an empty one. */
const doneParameters = { ...receiptParameters, dropped: parseText };
/** These pass an overload like keep-alives, or it would cost workers their jobs. */
const ending = { ...writing, isGated: false, parameters: receiptParameters };

/** Only so many takes compete as a window has room for, but at least these: on a slow line, one lasts for several windows. */
const RATE_TAKES_MIN = 16;
/** The connections whose last take got a job. Their next one probably does, too, and so saves a read. */
const busy = new WeakSet<object>();

const NO_REASON = 'the worker gave no reason';
const NO_KEEP = 'the job is done, but its result was not stored: its take had no keep, such as keep=1h';

export const workerRoutes: readonly Route[] = [
  recipeRoute({ ...writing, path: '/queues/{id}/take', parameters: takeParameters }, take),
  recipeRoute({ ...ending, path: '/queues/{id}/extend', audit: 'never' }, extend),
  recipeRoute({ ...ending, path: '/queues/{id}/done', parameters: doneParameters }, done),
  recipeRoute({ ...ending, path: '/queues/{id}/fail', parameters: delayParameters }, fail),
  recipeRoute({ ...ending, path: '/queues/{id}/bury' }, bury),
  recipeRoute({ ...ending, path: '/queues/{id}/postpone', parameters: delayParameters }, postpone),
  recipeRoute({ ...ending, path: '/queues/{id}/release' }, release),
];

async function take(exchange: Exchange, query: QueryOf<typeof takeParameters>, node: RouteDeps): Promise<void> {
  const { wait = WAIT_MS, timeout, backoff, keep, rate, worker, ...where } = query;
  const rules = rulesOf({ timeout, attempts: query.attempts });
  if (worker !== undefined) checkId(worker, 'worker', WORKER_NAME_BYTES_MAX);
  await refuseBody(exchange);
  if (exchange.isGone) return;
  const signal = node.watches.admit(exchange);
  const queue = await openToWrite(exchange, where, node, { holder: { host: hostOf(exchange), name: worker } });
  const deadline = new Deadline(queue.deps, { timeoutMs: wait || undefined });
  await node.chores.keep(exchange, queue, wait);
  const taker = new Taker(queue.deps, queue.name, rules.timeoutMs, undefined, rate);
  if (busy.delete(exchange.connection)) taker.expectJob();
  const takeOne = async () =>
    (await new Consumer(queue.deps, taker, rules).take({ wait: deadline.leftMs ?? 0, signal }))?.hold;
  const turn = { exchange, deadline, atOnce: Math.max(RATE_TAKES_MIN, rate?.limit ?? 0) };
  const line = rate && `${queue.key}/rate/${rate.limit}/${rate.perMs}`;
  const hold = await (line === undefined ? takeOne() : node.turns.run(line, turn, takeOne, () => undefined));
  if (hold === undefined) return exchange.sendNothing(204, ['Cache-Control', 'no-store']);
  if (!(await handOver(exchange, hold.claim.shared.lease, () => taker.attempts.putBack(hold)))) return;
  busy.add(exchange.connection);
  const text = receiptText(hold, {
    ...rules,
    backoffMs: backoff === undefined ? -1 : durationMs('backoff', backoff, 0),
    keepMs: keep === undefined ? 0 : durationMs('keep', keep),
  });
  const receipt = Buffer.from(`${checksumOf(exchange, query, text)} ${text}`).toString('base64url');
  const { id, group } = hold.keys;
  const fields = { id, attempt: hold.attempt, group, receipt, timeoutMs: rules.timeoutMs };
  return sendParts(exchange, objectParts(fields, { value: hold.row.text() }));
}

/** A cancelled job is extended, too, because its group must wait for as long as it runs. */
async function extend(exchange: Exchange, query: ReceiptQuery, node: RouteDeps): Promise<void> {
  const receipt = receiptOf(exchange, query);
  const body = await readBody(exchange, PROGRESS_BYTES_MAX, tooLarge('progress'));
  const progress = body.length === 0 ? undefined : checkedJson(body, 'progress');
  const queue = await openToWrite(exchange, query, node);
  const [keys, lease] = [keysOf(queue.prefix, receipt.name), { id: receipt.lease }];
  void node.chores.keep(exchange, queue, 0);
  try {
    await exchange.execute(operations.keepLease, lease);
    await checkReceipt(queue, receipt);
    if (progress !== undefined) await queue.deps.kv.set(keys.progress, progress, { lease });
    answer(exchange, { held: true });
  } catch (error) {
    const code = error instanceof KvorumError || error instanceof ClientError ? error.code : undefined;
    if (code !== 'NO_SPACE') throw code === 'LEASE_NOT_FOUND' ? jobLost(keys.id) : error;
    answer(exchange, { held: true, dropped: dropped('progress', error).message });
  }
}

async function done(exchange: Exchange, query: QueryOf<typeof doneParameters>, node: RouteDeps): Promise<void> {
  const receipt = receiptOf(exchange, query);
  const body = await readBody(exchange, requestBytesMax, tooLarge('result'));
  if (query.dropped && body.length > 0) throw conflict('dropped', 'dropped and a result');
  const json = body.length === 0 ? undefined : new JsonText(new TextDecoder().decode(checkedJson(body, 'result')));
  const result = query.dropped ? new Unstorable(new ClientError('INVALID_ARGUMENT', query.dropped)) : json;
  let loss = result !== undefined && receipt.keepMs === 0 ? NO_KEEP : undefined;
  const held = await endByReceipt(await openToWrite(exchange, query, node), receipt, false, (parts) => {
    const { attempts, hold, keepMs } = parts;
    const tell = ({ message }: Error): string => (loss = message);
    return attempts.end(hold, keepMs === undefined ? finishing(parts) : keeping(parts, result, keepMs, tell));
  });
  answer(exchange, { held, dropped: held ? loss : undefined });
}

async function fail(exchange: Exchange, query: DelayQuery, node: RouteDeps): Promise<void> {
  const error = await readError(exchange);
  const delayMs = query.delay === undefined ? undefined : durationMs('delay', query.delay, 0);
  await end(exchange, query, node, true, (parts, receipt) => {
    const backoffMs = receipt.backoffMs < 0 ? doubling(parts.hold.attempt) : receipt.backoffMs;
    return parts.attempts.end(parts.hold, () => failing(parts, error, (ownMs) => delayMs ?? ownMs ?? backoffMs));
  });
}

async function bury(exchange: Exchange, query: ReceiptQuery, node: RouteDeps): Promise<void> {
  const error = await readError(exchange);
  await end(exchange, query, node, true, (parts) => new Job(parts).bury(error));
}

async function postpone(exchange: Exchange, query: DelayQuery, node: RouteDeps): Promise<void> {
  const delay = required('delay', query.delay, 'a time with a unit, such as 10m');
  await refuseBody(exchange);
  await end(exchange, query, node, false, (parts) => new Job(parts).postpone(delay));
}

async function release(exchange: Exchange, query: ReceiptQuery, node: RouteDeps): Promise<void> {
  await refuseBody(exchange);
  await end(exchange, query, node, false, ({ attempts, hold }) => attempts.end(hold, hold.undoing()));
}

async function end(
  exchange: Exchange,
  query: ReceiptQuery,
  node: RouteDeps,
  needsValue: boolean,
  run: (parts: JobParts<undefined>, receipt: Receipt) => Promise<void>,
): Promise<void> {
  const receipt = receiptOf(exchange, query);
  answer(exchange, { held: await endByReceipt(await openToWrite(exchange, query, node), receipt, needsValue, run) });
}

/** The first line of the body is the reason, and the rest is the stack. */
async function readError(exchange: Exchange): Promise<{ readonly message: string; readonly stack: string }> {
  const text = new TextDecoder().decode(await readBody(exchange, requestBytesMax, tooLarge('reason'))).trim();
  const lineEnd = text.search(/\r?\n|$/);
  return { message: text.slice(0, lineEnd) || NO_REASON, stack: text.slice(lineEnd).replace(/^\r?\n/, '') };
}

function receiptOf(exchange: Exchange, query: ReceiptQuery): Receipt {
  const allowed = 'the receipt from the answer to take';
  const whole = Buffer.from(required('receipt', query.receipt, allowed), 'base64url').toString();
  const text = whole.slice(whole.indexOf(' ') + 1);
  const receipt = whole === `${checksumOf(exchange, query, text)} ${text}` ? receiptIn(text) : undefined;
  if (receipt !== undefined) return receipt;
  const message =
    'the receipt is damaged, or is from another queue; send it unchanged, with the keyspace, queue and prefix of its take';
  throw refusedWith('receipt', message, allowed);
}

/** Without it, a request that forgets its prefix would only learn that it does not hold the job. */
function checksumOf(exchange: Exchange, { prefix }: ReceiptQuery, text: string): number {
  return crc32(JSON.stringify([exchange.keyspace ?? DEFAULT_KEYSPACE, prefix?.join() ?? '', nameIn(exchange), text]));
}

function parseRate(encoded: string | undefined, field: string): Rate {
  const [, limit, per] = /^([1-9]\d{0,8})\/(.+)$/.exec(parseText(encoded, field)) ?? [];
  if (per === undefined) throw invalidValue(field, encoded, 'a number, a slash and a time, such as 10/1s or 100/1m');
  return checkRate({ limit: Number(limit), per: parseTime(per, field) });
}
