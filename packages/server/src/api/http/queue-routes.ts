/** `/queues`: adds, reads and manages jobs, for programs without the JavaScript client. */
import { readMsWithUnit } from '@kvorum/client/internal/base/quantity.js';
import { exactText } from '@kvorum/client/internal/base/bytes.js';
import { KeyPrefix } from '@kvorum/client/internal/base/key-prefix.js';
import { Adder } from '@kvorum/client/internal/recipes/queue/adding/adder.js';
import { removeJob } from '@kvorum/client/internal/recipes/queue/adding/chains.js';
import { clearJobs, clearStates } from '@kvorum/client/internal/recipes/queue/managing/clear.js';
import { retryLetter } from '@kvorum/client/internal/recipes/queue/managing/dead-letter.js';
import { Deadline } from '@kvorum/client/internal/recipes/queue/helpers/deadline.js';
import { PRIORITY_MAX } from '@kvorum/client/internal/recipes/queue/formats/job-keys.js';
import { readSummary } from '@kvorum/client/internal/recipes/queue/reading/backlog.js';
import {
  checkListArguments,
  getJob,
  type JobInfo,
  jobStates,
  listJobs,
  PAGE_JOBS_MAX,
} from '@kvorum/client/internal/recipes/queue/reading/job-lists.js';
import { checkGroup, checkId, settingsOf } from '@kvorum/client/internal/recipes/queue/adding/new-job.js';
import {
  type ProducerDeps,
  type QueueCall,
  queuePrefix,
} from '@kvorum/client/internal/recipes/queue/formats/queue-prefix.js';
import { runJobNow } from '@kvorum/client/internal/recipes/queue/managing/run-now.js';
import { ORDER_LEVEL } from '@kvorum/core/kv/feature-level.js';
import { KvorumError, prefixEnd, requestBytesMax } from '@kvorum/protocol';
import { queueKey, recipePrefix } from '@kvorum/protocol/internal/recipe-keys.js';
import { clientClock } from '../../env/client-clock.js';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import { tooOldNodes } from '../../service/public-errors.js';
import { refused, refusedWith } from '../../service/refused.js';
import { REQUEST_TIMEOUT_MS_MAX } from '../../service/request-checks.js';
import { readBody } from './body.js';
import type { Exchange } from './exchange.js';
import { invalidValue } from './invalid.js';
import { jobResult } from './job-result.js';
import { JOB_PAGE_BYTES, REPLACE_JOB_MS, RESULT_WAIT_MS } from './limits.js';
import { nodeError, producerDeps } from './producer-deps.js';
import { integerIn, parseBytes, parseOverride, parseText, parseTimeout, parseTtl, type QueryOf } from './query.js';
import { ReplaceTurns } from './replace-turns.js';
import { type Route, type RouteDeps, type Row, route } from './route.js';
import { type JsonPart, objectParts, sendParts } from './stored-json.js';

type OpenQueue = QueueCall<ProducerDeps> & { readonly name: string };
type QueueQuery = QueryOf<typeof queueParameters>;
type GroupQuery = QueryOf<typeof groupParameters>;
type ChangeQuery = QueryOf<typeof changeParameters>;

const reading = { group: 'queue', ports: 'client', methods: ['GET', 'HEAD'], access: 'read' } as const;
const writing = { ...reading, methods: ['POST'], access: 'write' } as const;
const queueParameters = { prefix: parseBytes, timeout: parseTimeout };
const jobParameters = { id: parseExactText, ...queueParameters };
/** The dashboard sends the `position` of the job that it has shown; see `checkPosition`. */
const changeParameters = { ...jobParameters, position: parsePosition };
const removeParameters = { ...changeParameters, force: parseOverride };
const resultParameters = { ...jobParameters, wait: parseWait };
const groupParameters = { group: parseExactText, ...queueParameters };
const clearParameters = { state: parseText, ...groupParameters };
const listParameters = { ...clearParameters, limit: integerIn(1, PAGE_JOBS_MAX), cursor: parseExactText };
const addParameters = {
  id: parseExactText,
  group: parseExactText,
  replace: parseOverride,
  delay: parseDelay,
  priority: integerIn(0, PRIORITY_MAX),
  attempts: integerIn(1, Number.MAX_SAFE_INTEGER),
  backoff: parseDelay,
  ...queueParameters,
};

/** Windows programs put it before the JSON in a file. As UTF-8, it has three bytes. */
const BYTE_ORDER_MARK = '\uFEFF';
const DONE_JOB_ADVICE = '. A job that is done is deleted; ask /queues/{name}/result for it';

const replaceTurns = new WeakMap<RouteDeps, ReplaceTurns>();

export const queueRoutes: readonly Route[] = [
  queueRoute({ ...writing, path: '/queues/{id}/jobs', parameters: addParameters }, addJob),
  queueRoute({ ...reading, path: '/queues/{id}', parameters: groupParameters, hint: '/queues/{name}' }, describeQueue),
  queueRoute({ ...reading, path: '/queues/{id}/jobs', parameters: listParameters }, sendJobs),
  queueRoute({ ...reading, path: '/queues/{id}/job', parameters: jobParameters }, describeJob),
  queueRoute({ ...writing, methods: ['DELETE'], path: '/queues/{id}/job', parameters: removeParameters }, remove),
  queueRoute({ ...reading, path: '/queues/{id}/result', parameters: resultParameters }, sendResult),
  queueRoute({ ...writing, path: '/queues/{id}/run-now', parameters: changeParameters }, runNow),
  queueRoute({ ...writing, path: '/queues/{id}/retry', parameters: changeParameters }, retry),
  queueRoute({ ...writing, path: '/queues/{id}/clear', parameters: clearParameters }, clear),
];

async function addJob(exchange: Exchange, query: QueryOf<typeof addParameters>, node: RouteDeps): Promise<void> {
  let added = true;
  const settings = settingsOf({ ...query, onDuplicate: () => (added = false) });
  const givenId = query.id === undefined ? undefined : checkId(query.id);
  // Below this level, a full node does not let workers advance a group.
  if (settings.group !== undefined && exchange.limits.featureLevel() < ORDER_LEVEL) throw tooOldNodes();
  const body = await readBody(exchange, requestBytesMax, tooLarge);
  const { timeout = settings.replaces ? REPLACE_JOB_MS : undefined } = query;
  // First, because parsing a large job blocks the node.
  const queue = await openToWrite(exchange, { ...query, ...(timeout && { timeout }) }, node, settings.replaces);
  const jobs = [{ json: jsonOf(body), id: givenId }];
  const { deps, name, prefix, deadline } = queue;
  const add = (): Promise<string[]> => new Adder(deps, name).add(jobs, settings, deadline);
  const addInTurn = (): Promise<string[]> => {
    const turns = replaceTurns.getOrInsertComputed(node, () => new ReplaceTurns());
    const job = `${deps.keyspace}/${deps.prefix.prefix(prefix).join()}/${givenId}`;
    return turns.run(job, { exchange, deadline, bodyBytes: body.length }, add);
  };
  const [id] = await (settings.replaces ? addInTurn() : add());
  answer(exchange, { id, added });
}

async function describeQueue(exchange: Exchange, query: GroupQuery, node: RouteDeps): Promise<void> {
  const group = checkGroup(query.group);
  const queue = await openQueue(exchange, query, node);
  answer(exchange, { name: queue.name, group, ...(await readSummary(queue, group)) });
}

async function sendJobs(exchange: Exchange, query: QueryOf<typeof listParameters>, node: RouteDeps): Promise<void> {
  const { group, limit, cursor } = query;
  const [state, options] = [stateIn(query, jobStates), { group, limit, cursor }];
  checkListArguments(state, options);
  const queue = await openQueue(exchange, query, node);
  const page = await listJobs(queue, state, { ...options, bytesMax: JOB_PAGE_BYTES }, String);
  const jobs = page.jobs.flatMap((job, at) => [at === 0 ? '' : ',', ...jobParts(job)]);
  const end = page.cursor === undefined ? ']}' : `],"cursor":${JSON.stringify(page.cursor)}}`;
  return sendParts(exchange, ['{"jobs":[', ...jobs, end]);
}

async function describeJob(exchange: Exchange, query: QueryOf<typeof jobParameters>, node: RouteDeps): Promise<void> {
  const id = idIn(query);
  const job = await getJob(await openQueue(exchange, query, node), id, String, String);
  if (job === undefined) throw notFound('job', id, DONE_JOB_ADVICE);
  return sendParts(exchange, jobParts(job));
}

async function remove(exchange: Exchange, query: QueryOf<typeof removeParameters>, node: RouteDeps): Promise<void> {
  const id = idIn(query);
  const queue = await openToWrite(exchange, query, node);
  const removal = await removeJob(queue, id, query);
  if (removal === 'removed') return answer(exchange, { id });
  if (removal === 'missing') throw notFound('job', id, DONE_JOB_ADVICE);
  const mayHaveHappened = removal === 'partly';
  const rest = mayHaveHappened ? ', but the other job for this id was deleted; for the running one,' : ';';
  const message = `a worker holds the job ${JSON.stringify(id)}${rest} try again when its attempt has ended, or cancel it with force=true`;
  throw new KvorumError('JOB_ACTIVE', message, { field: 'id', mayHaveHappened });
}

async function sendResult(exchange: Exchange, query: QueryOf<typeof resultParameters>, node: RouteDeps): Promise<void> {
  const { wait: waitMs = RESULT_WAIT_MS, timeout: timeoutMs } = query;
  const id = idIn(query);
  const wanted = { prefix: prefixIn(query), name: nameIn(exchange), id, waitMs, timeoutMs };
  const text = await jobResult(exchange, node, wanted);
  const fields = { id, done: text !== undefined };
  return text
    ? sendParts(exchange, objectParts(fields, { result: text }))
    : answer(exchange, fields, fields.done ? 200 : 202);
}

async function runNow(exchange: Exchange, query: ChangeQuery, node: RouteDeps): Promise<void> {
  const id = idIn(query);
  if (await runJobNow(await openToWrite(exchange, query, node), id, query.position)) return answer(exchange, { id });
  throw notFound('delayed job', id);
}

async function retry(exchange: Exchange, query: ChangeQuery, node: RouteDeps): Promise<void> {
  const id = idIn(query);
  if (await retryLetter(await openToWrite(exchange, query, node), id, query.position)) return answer(exchange, { id });
  throw notFound('dead letter', id);
}

async function clear(exchange: Exchange, query: QueryOf<typeof clearParameters>, node: RouteDeps): Promise<void> {
  const [state, group] = [stateIn(query, clearStates), checkGroup(query.group)];
  const queue = await openToWrite(exchange, query, node, true);
  // Millions of jobs take longer than a connection may be silent. Node.js sets the limit again after the answer.
  exchange.request.socket.setTimeout?.(0);
  answer(exchange, { deleted: await clearJobs(queue, state, group) });
}

async function openQueue(exchange: Exchange, query: QueueQuery, node: RouteDeps, isLong = false): Promise<OpenQueue> {
  const [name, timeoutMs] = [nameIn(exchange), query.timeout];
  const deadline = new Deadline({ clock: clientClock(exchange.clock) }, { timeoutMs });
  const deps = await producerDeps(exchange, node, prefixIn(query), { timeoutMs, isLong });
  return { name, deps, deadline, prefix: await queuePrefix(deps, name) };
}

/** Refuses a caller who may write no job, even if there turns out to be nothing to write. */
async function openToWrite(exchange: Exchange, query: QueueQuery, node: RouteDeps, isLong = false): Promise<OpenQueue> {
  const requireRight = (prefix: string): Promise<void> => {
    const start = prefixIn(query).prefix(queueKey(prefix, 'jobs'));
    const range = { start, end: prefixEnd(start) };
    return node.authorizer.requireWriter(exchange.caller, exchange.keyspace || DEFAULT_KEYSPACE, range);
  };
  const queue = await openQueue(exchange, query, node, isLong).catch(async (error: unknown) => {
    // A caller without any grant in the keyspace may not learn whether it is sharded, so this name has no tag.
    if (error instanceof KvorumError && error.code === 'PERMISSION_DENIED')
      await requireRight(recipePrefix('queue', nameIn(exchange)));
    throw error;
  });
  await requireRight(queue.prefix);
  return queue;
}

/** A write begins with reads, whose errors do not say that nothing was written. */
function queueRoute<Query>(
  row: Row<Query>,
  handle: (exchange: Exchange, query: Partial<Query>, node: RouteDeps) => Promise<void>,
): Route {
  return route(row, (exchange, query, node) =>
    handle(exchange, query, node).catch((cause: unknown) => {
      const error = nodeError(cause);
      if (!(error instanceof KvorumError) || !exchange.isWrite) throw error;
      throw new KvorumError(error.code, error.message, { mayHaveHappened: false, ...error.details }, error.cause);
    }),
  );
}

function answer(exchange: Exchange, body: object, status = 200): void {
  exchange.sendJson(status, body, ['Cache-Control', 'no-store']);
}

function jobParts({ progress, value, ...fields }: JobInfo<string>): JsonPart[] {
  return objectParts(fields, { progress, value });
}

function stateIn<State>({ state }: QueryOf<typeof clearParameters>, allowed: readonly State[]): State {
  const known = allowed.find((each) => each === state);
  if (known !== undefined) return known;
  const given = state === undefined ? 'missing' : JSON.stringify(state);
  throw refused('state', `the parameter state is ${given}`, allowed.join(', '));
}

function nameIn({ pathPart }: Exchange): string {
  return parseExactText(pathPart, 'name');
}

function prefixIn({ prefix }: QueueQuery): KeyPrefix {
  return KeyPrefix.none.nested(prefix ?? '');
}

function idIn({ id }: QueryOf<typeof jobParameters>): string {
  if (id === undefined) throw refused('id', 'the parameter id is missing', 'the id of a job');
  return checkId(id);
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

/** A program may compute a delay of zero or less, which means now. The client takes any text with a unit, but not any number. */
function parseDelay(encoded: string | undefined, field: string): string {
  const text = parseText(encoded, field);
  return `${readMsWithUnit(text) === 0 ? 0 : parseTtl(text, field)}ms`;
}

function parsePosition(encoded: string | undefined, field: string): string {
  if (encoded !== undefined && /^[0-9a-z]{10,}$/.test(encoded)) return encoded;
  throw invalidValue(field, encoded, "the digits and letters at the start of a job's name");
}

function parseWait(encoded: string | undefined, field: string): number {
  const ms = readMsWithUnit(parseText(encoded, field));
  if (ms !== undefined && ms <= REQUEST_TIMEOUT_MS_MAX) return ms;
  throw invalidValue(field, encoded, '0 to 60s, with a unit; to wait longer, repeat the request');
}

function notFound(what: string, id: string, advice = ''): KvorumError {
  const message = `there is no ${what} with the id ${JSON.stringify(id)}${advice}`;
  return new KvorumError('JOB_NOT_FOUND', message, { field: 'id' });
}

function tooLarge(bytesMax: number): KvorumError {
  const allowed = `${bytesMax} bytes, including its keys`;
  const message = `job too large; allowed: ${allowed}. Store the data elsewhere, and add a job that refers to it`;
  return new KvorumError('REQUEST_TOO_LARGE', message, { field: 'body', allowed, mayHaveHappened: false });
}
