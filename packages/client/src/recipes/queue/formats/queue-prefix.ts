/**
 * Turns the name of a queue into the prefix of its keys, such as `queues/mail/`.
 *
 * A transaction cannot span shards. So in a sharded keyspace the name becomes a hash tag, as in Redis Cluster:
 * `queues/{mail}/` puts all keys of the queue into one slot.
 */
import { recipePrefix } from '@kvorum/protocol/internal/recipe-keys.js';
import { type RecipeDeps, refuseCache } from '../../recipe.js';
import { storedName } from '../../stored-name.js';
import type { Deadline } from '../helpers/deadline.js';

/** What the requests of one call need. */
export interface QueueCall<Deps = RecipeDeps> {
  readonly deps: Deps;
  readonly prefix: string;
  readonly deadline: Deadline;
}

/** Rejects with INVALID_ARGUMENT in a cache. */
export async function queuePrefix(deps: RecipeDeps, name: string, deadline?: Deadline): Promise<string> {
  const stored = await storedName(deps, name, deadline?.step());
  // With a tag in the prefix, the name needed no answer of a server.
  if (deps.prefix.slot !== undefined) await deps.isSharded(deadline?.step() ?? {});
  refuseCache(deps, 'queues');
  return recipePrefix('queue', stored.name);
}

/** Runs `use` again if its calls show that the keyspace was created again, and the queue has another prefix there. */
export async function withPrefix<T>(
  deps: RecipeDeps,
  name: string,
  deadline: Deadline,
  use: (call: QueueCall) => Promise<T>,
): Promise<T> {
  for (;;) {
    const prefix = await queuePrefix(deps, name, deadline);
    const history = deps.history();
    const outcome = use({ deps, prefix, deadline });
    await Promise.allSettled([outcome]);
    if (history === deps.history() || prefix === (await queuePrefix(deps, name, deadline))) return outcome;
  }
}

/** The first key after all keys with a prefix that ends in a slash. */
export function endOf(prefix: string): string {
  return `${prefix.slice(0, -1)}0`;
}
