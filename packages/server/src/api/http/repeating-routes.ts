/** `/queues/{name}/repeating`: sets, lists and removes repeating jobs. */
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
import { openQueue, openToWrite, queueParameters, reading, writing } from './open-queue.js';
import { sendJsonPieces } from './paced-writer.js';
import { integerIn, parseText } from './query.js';
import { answer, parseCount, parseDelay, parseExactText, parseTime, recipeRoute, required } from './recipe-route.js';
import type { Route } from './route.js';
import { checkedJson, tooLarge } from './stored-json.js';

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
  recipeRoute({ ...reading, path: PATH, parameters: queueParameters }, async (exchange, query, node) => {
    const queue = await openQueue(exchange, query, node);
    // With strict JSON, large integers keep their digits.
    const all = await listRepeating({ ...queue, deps: { ...queue.deps, strictJson: true } });
    await sendJsonPieces(exchange, [
      '{"repeating":[',
      ...all.map((one, at) => (at === 0 ? '' : ',') + exactJson(one)),
      ']}',
    ]);
  }),
  recipeRoute(
    { ...writing, methods: ['PUT'], path: PATH, parameters: setParameters },
    async (exchange, query, node) => {
      const { name: _name, prefix: _prefix, timeout: _timeout, ...options } = query;
      const name = nameOf(query);
      const json = new TextDecoder().decode(
        checkedJson(await readBody(exchange, requestBytesMax, tooLarge('job')), 'job'),
      );
      const repeat = newRepeat(json, options as object as RepeatOptions, Math.floor(exchange.clock.wallMs()));
      answer(exchange, { name, nextAtMs: await storeRepeat(await openToWrite(exchange, query, node), name, repeat) });
    },
  ),
  recipeRoute(
    { ...writing, methods: ['DELETE'], path: PATH, parameters: oneParameters },
    async (exchange, query, node) => {
      const name = nameOf(query);
      const { deps, prefix, deadline } = await openToWrite(exchange, query, node);
      if ((await deps.kv.delete(repeatKey(prefix, name), deadline.step())).deleted) return answer(exchange, { name });
      throw new KvorumError('JOB_NOT_FOUND', `there is no repeating job with the name ${JSON.stringify(name)}`, {
        field: 'name',
      });
    },
  ),
];

function nameOf(query: { readonly name?: string }): string {
  const name = required('name', query.name, 'the name of the repeating job');
  checkRepeatName(name);
  return name;
}
