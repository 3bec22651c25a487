/** `/queues`: adds, reads and manages jobs, for programs without the JavaScript client. */
import { Adder } from '@kvorum/client/internal/recipes/queue/adding/adder.js';
import { removeJob } from '@kvorum/client/internal/recipes/queue/adding/chains.js';
import { clearJobs, clearStates } from '@kvorum/client/internal/recipes/queue/managing/clear.js';
import { retryLetter } from '@kvorum/client/internal/recipes/queue/managing/dead-letter.js';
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
import { runJobNow } from '@kvorum/client/internal/recipes/queue/managing/run-now.js';
import { KvorumError, requestBytesMax } from '@kvorum/protocol';
import { refused } from '../../service/refused.js';
import { readBody } from './body.js';
import type { Exchange } from './exchange.js';
import { invalidValue } from './invalid.js';
import { jobResult } from './job-result.js';
import { JOB_PAGE_BYTES, REPLACE_JOB_MS } from './limits.js';
import { openQueue, openToWrite, queueParameters, reading, writing } from './open-queue.js';
import {
  integerIn,
  parseCount,
  parseDelay,
  parseExactText,
  parseOverride,
  parseText,
  type QueryOf,
  waitUpTo,
} from './query.js';
import { answer, recipeRoute, required } from './recipe-route.js';
import type { Route, RouteDeps } from './route.js';
import { checkedJson, type JsonPart, objectParts, sendParts, tooLarge } from './stored-json.js';

type GroupQuery = QueryOf<typeof groupParameters>;
type ChangeQuery = QueryOf<typeof changeParameters>;

const jobParameters = { id: parseExactText, ...queueParameters };
/** The dashboard sends the `position` of the job that it has shown; see `checkPosition`. */
const changeParameters = { ...jobParameters, position: parsePosition };
const removeParameters = { ...changeParameters, force: parseOverride };
const resultParameters = { ...jobParameters, wait: waitUpTo('60s') };
const groupParameters = { group: parseExactText, ...queueParameters };
const clearParameters = { state: parseText, ...groupParameters };
const listParameters = { ...clearParameters, limit: integerIn(1, PAGE_JOBS_MAX), cursor: parseExactText };
const addParameters = {
  id: parseExactText,
  group: parseExactText,
  replace: parseOverride,
  delay: parseDelay,
  priority: integerIn(0, PRIORITY_MAX),
  attempts: parseCount,
  backoff: parseDelay,
  ...queueParameters,
};

const DONE_JOB_ADVICE = '. A job that is done is deleted; ask /queues/{name}/result for it';

export const queueRoutes: readonly Route[] = [
  recipeRoute({ ...writing, path: '/queues/{id}/jobs', parameters: addParameters }, addJob),
  recipeRoute({ ...reading, path: '/queues/{id}', parameters: groupParameters, hint: '/queues/{name}' }, describeQueue),
  recipeRoute({ ...reading, path: '/queues/{id}/jobs', parameters: listParameters }, sendJobs),
  recipeRoute({ ...reading, path: '/queues/{id}/job', parameters: jobParameters }, describeJob),
  recipeRoute({ ...writing, methods: ['DELETE'], path: '/queues/{id}/job', parameters: removeParameters }, remove),
  recipeRoute({ ...reading, path: '/queues/{id}/result', parameters: resultParameters }, sendResult),
  recipeRoute({ ...writing, path: '/queues/{id}/run-now', parameters: changeParameters }, runNow),
  recipeRoute({ ...writing, path: '/queues/{id}/retry', parameters: changeParameters }, retry),
  recipeRoute({ ...writing, path: '/queues/{id}/clear', parameters: clearParameters }, clear),
];

async function addJob(exchange: Exchange, query: QueryOf<typeof addParameters>, node: RouteDeps): Promise<void> {
  let added = true;
  const settings = settingsOf({ ...query, onDuplicate: () => (added = false) });
  const givenId = query.id === undefined ? undefined : checkId(query.id);
  const body = await readBody(exchange, requestBytesMax, tooLarge('job'));
  const { replaces } = settings;
  const { timeout = replaces ? REPLACE_JOB_MS : undefined } = query;
  // First, because parsing a large job blocks the node.
  const { deps, name, key, deadline } = await openToWrite(exchange, { ...query, timeout }, node, { isLong: replaces });
  const jobs = [{ json: checkedJson(body, 'job'), id: givenId }];
  const add = (): Promise<string[]> => new Adder(deps, name).add(jobs, settings, deadline);
  const turn = { exchange, deadline, bodyBytes: body.length };
  const [id] = await (replaces ? node.turns.run(`${key}/job/${givenId}`, turn, add) : add());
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
  const id = idIn(query);
  const text = await jobResult(exchange, node, { ...query, id });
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
  const queue = await openToWrite(exchange, query, node, { isLong: true });
  // Millions of jobs take longer than a connection may be silent. Node.js sets the limit again after the answer.
  exchange.request.socket.setTimeout?.(0);
  answer(exchange, { deleted: await clearJobs(queue, state, group) });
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

function idIn({ id }: QueryOf<typeof jobParameters>): string {
  return checkId(required('id', id, 'the id of a job'));
}

function parsePosition(encoded: string | undefined, field: string): string {
  if (encoded !== undefined && /^[0-9a-z]{10,}$/.test(encoded)) return encoded;
  throw invalidValue(field, encoded, "the digits and letters at the start of a job's name");
}

function notFound(what: string, id: string, advice = ''): KvorumError {
  const message = `there is no ${what} with the id ${JSON.stringify(id)}${advice}`;
  return new KvorumError('JOB_NOT_FOUND', message, { field: 'id' });
}
