/** `POST /rate-limits/{name}`: the client's `rateLimit`, for other languages. */
import { rateLimit } from '@kvorum/client/internal/recipes/rate-limit.js';
import { errorBody, errorTable, KvorumError } from '@kvorum/protocol';
import { parseBytes, parseCount, parseTime, parseTimeout } from './query.js';
import { recipeDeps } from './recipe-deps.js';
import { answer, nameIn, prefixIn, recipeRoute, refuseBody, required } from './recipe-route.js';

export const rateLimitRoute = recipeRoute(
  {
    name: 'rate_limit',
    methods: ['POST'],
    path: '/rate-limits/{name}',
    hint: '/rate-limits/{name}',
    parameters: { limit: parseCount, per: parseTime, cost: parseCount, prefix: parseBytes, timeout: parseTimeout },
    access: 'write',
    ports: 'client',
  },
  async (exchange, query, node) => {
    const { cost, timeout: timeoutMs } = query;
    const limit = required('limit', query.limit, 'how many calls a window allows, as in limit=100');
    const per = required('per', query.per, 'the length of a window, as in per=1m');
    await refuseBody(exchange);
    const deps = await recipeDeps(exchange, node, prefixIn(query), { timeoutMs });
    const result = await rateLimit(deps, nameIn(exchange), { limit, per, cost, timeoutMs });
    if (result.allowed) return answer(exchange, result);
    const seconds = Math.ceil(result.retryAfterMs / 1_000);
    const message = `this call would exceed the limit of ${limit}; try again in ${seconds} s`;
    const body = { ...result, ...errorBody(new KvorumError('RATE_LIMITED', message, { mayHaveHappened: false })) };
    answer(exchange, body, errorTable.RATE_LIMITED.http, ['Retry-After', String(seconds)]);
  },
);
