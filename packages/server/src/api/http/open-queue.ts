/** The first steps of each route below `/queues/{name}`: finds the queue's keys, and prepares the client's code. */
import { type QueueCall, queuePrefix } from '@kvorum/client/internal/recipes/queue/formats/queue-prefix.js';
import { Deadline } from '@kvorum/client/internal/recipes/queue/helpers/deadline.js';
import { KvorumError, prefixEnd } from '@kvorum/protocol';
import { queueKey, recipePrefix } from '@kvorum/protocol/internal/recipe-keys.js';
import { DEFAULT_KEYSPACE } from '../../service/execute.js';
import type { Exchange } from './exchange.js';
import { parseBytes, parseTimeout } from './query.js';
import { recipeDeps, type StepOptions } from './recipe-deps.js';
import { nameIn, prefixIn } from './recipe-route.js';
import type { RouteDeps } from './route.js';

export interface OpenQueue extends QueueCall {
  readonly name: string;
  /** Tells the queue from all others of the cluster. */
  readonly key: string;
}

type Open = (
  exchange: Exchange,
  query: { readonly prefix?: Uint8Array | string | undefined; readonly timeout?: number | undefined },
  node: RouteDeps,
  steps?: Partial<StepOptions>,
  name?: string,
) => Promise<OpenQueue>;

export const reading = { group: 'queue', ports: 'client', methods: ['GET', 'HEAD'], access: 'read' } as const;
export const writing = { ...reading, methods: ['POST'], access: 'write' } as const;
export const queueParameters = { prefix: parseBytes, timeout: parseTimeout };

export const openQueue: Open = async (exchange, query, node, steps, name = nameIn(exchange)) => {
  const deadline = new Deadline(exchange, { timeoutMs: query.timeout });
  const deps = await recipeDeps(exchange, node, prefixIn(query), { timeoutMs: query.timeout, ...steps });
  const prefix = await queuePrefix(deps, name);
  return { name, deps, deadline, prefix, key: `${deps.keyspace}/${deps.prefix.key(prefix).join()}` };
};

/** Refuses a caller who may write no job, even if there turns out to be nothing to write. */
export const openToWrite: Open = async (exchange, query, node, steps, name = nameIn(exchange)) => {
  const requireRight = (prefix: string): Promise<void> => {
    const start = prefixIn(query).prefix(queueKey(prefix, 'jobs'));
    const range = { start, end: prefixEnd(start) };
    return node.authorizer.requireWriter(exchange.caller, exchange.keyspace || DEFAULT_KEYSPACE, range);
  };
  const queue = await openQueue(exchange, query, node, steps, name).catch(async (error: unknown) => {
    // A caller without any grant in the keyspace may not learn whether it is sharded, so this name has no tag.
    if (error instanceof KvorumError && error.code === 'PERMISSION_DENIED')
      await requireRight(recipePrefix('queue', name));
    throw error;
  });
  await requireRight(queue.prefix);
  return queue;
};
