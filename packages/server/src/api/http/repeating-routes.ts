/** `/queues/{name}/repeating`: sets, lists and removes repeating jobs. */
import { toText } from '@kvorum/client/internal/base/bytes.js';
import { exactJson } from '@kvorum/client/internal/base/json-integers.js';
import { PRIORITY_MAX, repeatKey } from '@kvorum/client/internal/recipes/queue/formats/job-keys.js';
import {
  checkRepeatName,
  listRepeating,
  newRepeat,
  type RepeatOptions,
  storeRepeat,
} from '@kvorum/client/internal/recipes/queue/repeating/repeating.js';
import { KvorumError, requestBytesMax } from '@kvorum/protocol';
import { readBody } from './body.js';
import type { Exchange } from './exchange.js';
import { openQueue, openToWrite, queueParameters, reading, writing } from './open-queue.js';
import { integerIn, parseCount, parseDelay, parseExactText, parseText, parseTime, type QueryOf } from './query.js';
import { answer, recipeRoute, required } from './recipe-route.js';
import type { Route, RouteDeps } from './route.js';
import { checkedJson, sendParts, tooLarge } from './stored-json.js';

const PATH = '/queues/{id}/repeating';
const oneParameters = { name: parseExactText, ...queueParameters };
const setParameters = {
  every: parseTime,
  cron: parseText,
  timeZone: parseText,
  overlap: parseText,
  priority: integerIn(0, PRIORITY_MAX),
  attempts: parseCount,
  backoff: parseDelay,
  ...oneParameters,
};

export const repeatingRoutes: readonly Route[] = [
  recipeRoute({ ...reading, path: PATH, parameters: queueParameters }, list),
  recipeRoute({ ...writing, methods: ['PUT'], path: PATH, parameters: setParameters }, set),
  recipeRoute({ ...writing, methods: ['DELETE'], path: PATH, parameters: oneParameters }, remove),
];

async function list(exchange: Exchange, query: QueryOf<typeof queueParameters>, node: RouteDeps): Promise<void> {
  const queue = await openQueue(exchange, query, node);
  // With strict JSON, large integers keep their digits.
  const repeating = await listRepeating({ ...queue, deps: { ...queue.deps, strictJson: true } });
  return sendParts(exchange, [exactJson({ repeating })]);
}

async function set(exchange: Exchange, query: QueryOf<typeof setParameters>, node: RouteDeps): Promise<void> {
  const { name: _name, prefix: _prefix, timeout: _timeout, ...options } = query;
  const name = nameOf(query);
  const body = await readBody(exchange, requestBytesMax, tooLarge('job'));
  // First, because parsing a large job blocks the node.
  const queue = await openToWrite(exchange, query, node);
  const json = toText(checkedJson(body, 'job'));
  const repeat = newRepeat(json, options as object as RepeatOptions, Math.floor(exchange.clock.wallMs()));
  answer(exchange, { name, nextAtMs: await storeRepeat(queue, name, repeat) });
}

async function remove(exchange: Exchange, query: QueryOf<typeof oneParameters>, node: RouteDeps): Promise<void> {
  const name = nameOf(query);
  const { deps, prefix, deadline } = await openToWrite(exchange, query, node);
  if ((await deps.kv.delete(repeatKey(prefix, name), deadline.step())).deleted) return answer(exchange, { name });
  const message = `there is no repeating job with the name ${JSON.stringify(name)}`;
  throw new KvorumError('JOB_NOT_FOUND', message, { field: 'name' });
}

function nameOf(query: { readonly name?: string }): string {
  const name = required('name', query.name, 'the name of the repeating job');
  checkRepeatName(name);
  return name;
}
