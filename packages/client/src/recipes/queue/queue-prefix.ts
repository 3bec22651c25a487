/** The prefix of all keys of a queue. In a sharded keyspace it has a tag, so every range below it has one slot. */
import { recipePrefix } from '@kvorum/protocol/internal/recipe-keys.js';
import { type RecipeDeps, refuseCache } from '../recipe.js';
import { storedName } from '../stored-name.js';

/** Rejects with INVALID_ARGUMENT in a cache. */
export async function queuePrefix(deps: RecipeDeps, name: string): Promise<string> {
  const stored = await storedName(deps, name);
  // With a tag in the prefix, the name needed no answer of a server.
  if (deps.prefix.slot !== undefined) await deps.isSharded({});
  refuseCache(deps, 'queues');
  return recipePrefix('queue', stored.name);
}

/** Runs `use` again if its calls show that the keyspace was created again, and the queue has another prefix there. */
export async function withPrefix<T>(deps: RecipeDeps, name: string, use: (prefix: string) => Promise<T>): Promise<T> {
  for (;;) {
    const prefix = await queuePrefix(deps, name);
    const history = deps.history();
    const outcome = use(prefix);
    await Promise.allSettled([outcome]);
    if (history === deps.history() || prefix === (await queuePrefix(deps, name))) return outcome;
  }
}
