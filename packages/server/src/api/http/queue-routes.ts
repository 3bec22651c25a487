/** `/queues`: adds and counts jobs, for programs without the JavaScript client. */
import { readMsWithUnit } from '@kvorum/client/internal/base/quantity.js';
import { exactText } from '@kvorum/client/internal/base/bytes.js';
import { ClientError } from '@kvorum/client/internal/base/errors.js';
import { KeyPrefix } from '@kvorum/client/internal/base/key-prefix.js';
import { Adder } from '@kvorum/client/internal/recipes/queue/adder.js';
import { Deadline } from '@kvorum/client/internal/recipes/queue/deadline.js';
import { PRIORITY_MAX, pauseKey } from '@kvorum/client/internal/recipes/queue/job-keys.js';
import { countJobs, oldestWaitingMs } from '@kvorum/client/internal/recipes/queue/job-lists.js';
import { checkId, settingsOf } from '@kvorum/client/internal/recipes/queue/new-job.js';
import { type ProducerDeps, queuePrefix } from '@kvorum/client/internal/recipes/queue/queue-prefix.js';
import { KvorumError, prefixEnd, requestBytesMax } from '@kvorum/protocol';
import { queueKey, recipePrefix } from '@kvorum/protocol/internal/recipe-keys.js';
import { clientClock } from '../../env/client-clock.js';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import { refused, refusedWith } from '../../service/refused.js';
import { readBody } from './body.js';
import type { Exchange } from './exchange.js';
import { producerDeps } from './producer-deps.js';
import { integerIn, parseBytes, parseText, parseTimeout, parseTtl, type QueryOf } from './query.js';
import { type Route, type RouteDeps, route } from './route.js';

const row = { group: 'queue', ports: 'client' } as const;
const queueParameters = { prefix: parseBytes, timeout: parseTimeout };
const addParameters = {
  id: parseExactText,
  delay: parseDelay,
  priority: integerIn(0, PRIORITY_MAX),
  attempts: integerIn(1, Number.MAX_SAFE_INTEGER),
  backoff: parseDelay,
  ...queueParameters,
};

/** Windows programs put it before the JSON in a file. As UTF-8, it has three bytes. */
const BYTE_ORDER_MARK = '\uFEFF';

export const queueRoutes: readonly Route[] = [
  route(
    { ...row, methods: ['POST'], path: '/queues/{id}/jobs', parameters: addParameters, access: 'write' },
    (exchange, query, deps) => answer(exchange, addJob(exchange, query, deps)),
  ),
  route(
    {
      ...row,
      methods: ['GET', 'HEAD'],
      path: '/queues/{id}',
      parameters: queueParameters,
      access: 'read',
      hint: '/queues/{name}',
    },
    (exchange, query, deps) => answer(exchange, describeQueue(exchange, query, deps)),
  ),
];

async function addJob(exchange: Exchange, query: QueryOf<typeof addParameters>, routeDeps: RouteDeps): Promise<object> {
  let added = true;
  const settings = settingsOf({ ...query, onDuplicate: () => (added = false) });
  const givenId = query.id === undefined ? undefined : checkId(query.id);
  const body = await readBody(exchange, requestBytesMax, tooLarge);
  const requireRight = (prefix: string): Promise<void> => {
    const start = KeyPrefix.none.nested(query.prefix ?? '').prefix(queueKey(prefix, 'jobs'));
    return routeDeps.authorizer.requireWriter(exchange.caller, exchange.keyspace || DEFAULT_KEYSPACE, {
      start,
      end: prefixEnd(start),
    });
  };
  const { name, deps, deadline } = await openQueue(exchange, query, routeDeps).catch(async (error: unknown) => {
    // A caller without any grant in the keyspace may not learn whether it is sharded, so this name has no tag.
    if (error instanceof KvorumError && error.code === 'PERMISSION_DENIED')
      await requireRight(recipePrefix('queue', parseExactText(exchange.pathPart, 'name')));
    throw error;
  });
  // First, because parsing a large job blocks the node.
  await requireRight(await queuePrefix(deps, name));
  const json = jsonOf(body);
  const [id] = await new Adder(deps, name).add([{ json, id: givenId }], settings, deadline);
  return { id, added };
}

async function describeQueue(
  exchange: Exchange,
  query: QueryOf<typeof queueParameters>,
  routeDeps: RouteDeps,
): Promise<object> {
  const { name, deps, deadline } = await openQueue(exchange, query, routeDeps);
  const call = { deps, deadline, prefix: await queuePrefix(deps, name) };
  const counts = await countJobs(call);
  const pause = await deps.kv.get(pauseKey(call.prefix), deadline.step());
  return { name, ...counts, oldestWaitingMs: await oldestWaitingMs(call), paused: pause !== undefined };
}

async function openQueue(
  exchange: Exchange,
  { prefix = new Uint8Array(0), timeout }: QueryOf<typeof queueParameters>,
  routeDeps: RouteDeps,
): Promise<{ readonly name: string; readonly deps: ProducerDeps; readonly deadline: Deadline }> {
  const name = parseExactText(exchange.pathPart, 'name');
  const deadline = new Deadline({ clock: clientClock(exchange.clock) }, { timeoutMs: timeout });
  const deps = await producerDeps(exchange, routeDeps, KeyPrefix.none.nested(prefix), { timeoutMs: timeout });
  return { name, deps, deadline };
}

/** An `add` begins with reads, whose errors do not say that nothing was written. */
async function answer(exchange: Exchange, result: Promise<object>): Promise<void> {
  try {
    exchange.sendJson(200, await result, ['Cache-Control', 'no-store']);
  } catch (cause) {
    const error = cause instanceof ClientError ? nodeError(cause) : cause;
    if (!(error instanceof KvorumError) || !exchange.isWrite) throw error;
    throw new KvorumError(error.code, error.message, { mayHaveHappened: false, ...error.details }, error.cause);
  }
}

function nodeError(error: ClientError): Error {
  const { code, message, field, mayHaveHappened } = error;
  // Nothing cancels these calls, so that would be a bug.
  return code === 'CANCELLED' ? error : new KvorumError(code, message, { field, mayHaveHappened }, error);
}

/** The job stays as it was sent, because parsing rounds numbers above 2^53. */
function jsonOf(body: Uint8Array): Uint8Array {
  const text = exactText(body);
  if (text === undefined) throw refused('body', 'the job is not UTF-8', 'JSON in UTF-8');
  const hasMark = text.startsWith(BYTE_ORDER_MARK);
  try {
    JSON.parse(hasMark ? text.slice(1) : text);
  } catch {
    const message = 'the body is not valid JSON; send the job as an object like {"to":"ann"}, or as text like "hello"';
    throw refusedWith('body', message, 'any JSON value');
  }
  return hasMark ? body.subarray(3) : body;
}

/** With replacement characters, different names or ids would become the same. */
function parseExactText(encoded: string | undefined, field: string): string {
  const text = exactText(parseBytes(encoded, field));
  if (text === undefined) throw refused(field, `the ${field} is not UTF-8`, 'percent-encoded UTF-8');
  return text;
}

/** A program may compute a delay of zero or less, which means now. */
function parseDelay(encoded: string | undefined, field: string): number {
  const text = parseText(encoded, field);
  return readMsWithUnit(text) === 0 ? 0 : parseTtl(text, field);
}

function tooLarge(bytesMax: number): KvorumError {
  const allowed = `${bytesMax} bytes, including its keys`;
  const message = `job too large; allowed: ${allowed}. Store the data elsewhere, and add a job that refers to it`;
  return new KvorumError('REQUEST_TOO_LARGE', message, { field: 'body', allowed, mayHaveHappened: false });
}
