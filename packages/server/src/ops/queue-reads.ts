/** Finds and reads queues for their metrics, with the client's code. It reads keys of groups and marks, but no job's value. */
import { Buffer } from 'node:buffer';
import { KeyPrefix } from '@kvorum/client/internal/base/key-prefix.js';
import { Deadline } from '@kvorum/client/internal/recipes/queue/helpers/deadline.js';
import { pauseKey } from '@kvorum/client/internal/recipes/queue/formats/job-keys.js';
import { boundedOldestWaiting } from '@kvorum/client/internal/recipes/queue/reading/backlog.js';
import { countJobs } from '@kvorum/client/internal/recipes/queue/reading/job-lists.js';
import { queuePrefix } from '@kvorum/client/internal/recipes/queue/formats/queue-prefix.js';
import { searchQueues } from '@kvorum/client/internal/recipes/queue/reading/queue-search.js';
import { hasTag, KvorumError } from '@kvorum/protocol';
import { recipeFolders, untaggedName } from '@kvorum/protocol/internal/recipe-keys.js';
import type { Requester } from '../api/http/recipe-calls.js';
import { nodeError, recipeDeps } from '../api/http/recipe-deps.js';
import { clientClock } from '../env/client-clock.js';
import type { Clock, Random } from '../env/env.js';
import type { QueueFigures, QueueSource } from '../env/node-metrics.js';
import type { RegistryStore } from '../registry/registry-store.js';
import type { Execute } from '../service/execute.js';
import type { ListOptions } from '../service/kv-service.js';
import { listingOf } from '../service/list-pages.js';
import { operations } from '../service/operations/operations.js';

/** Of a search, and of reading one queue. */
const TIME_LIMIT_MS = 10_000;
const PAGE_KEYS = 32;
/** All queues are read together, and not through the gate. */
const GETS_PER_QUEUE = 32;
/** In each shard. A large queue takes one page for each kind of its keys. */
const PAGES_MAX = 2_000;

export interface QueueReadDeps {
  readonly clock: Clock;
  readonly random: Random;
  /** Neither audited nor counted as load. */
  readonly execute: Execute;
  readonly registry: Pick<RegistryStore, 'local'>;
}

/**
 * A pass through the groups of one queue, which takes several rounds if they are many. The metric is the highest age in
 * this pass and the one before, so it does not drop while a round reads groups without old jobs.
 */
export interface GroupPass {
  /** Where the next round continues. */
  from: string;
  /** The highest age in this pass so far. */
  ageMs: number;
  /** The highest age in the last whole pass. Until there is one, the age is unknown. */
  lastAgeMs: number | undefined;
}

/** Never rejects: `errors` has one for each shard that could not be searched to its end. */
export async function findQueues(
  deps: QueueReadDeps,
  { keyspace, prefix }: QueueSource,
): Promise<{ readonly names: ReadonlySet<string>; readonly errors: unknown[] }> {
  const { keyspaces, shards } = deps.registry.local().placement;
  const row = keyspaces.get(keyspace);
  const slots = row?.isSharded === true ? row.shards.map((id) => shards.get(id)?.slots[0]) : [undefined];
  const folder = Buffer.from(prefix + recipeFolders.queue);
  const hasAddedTags = row?.isSharded === true && !hasTag(folder);
  const names = new Set<string>();
  const add = (name: string) => names.add(hasAddedTags ? untaggedName(name) : name);
  const ends = await Promise.allSettled(slots.map((slot) => search(requesterOf(deps, keyspace, slot), folder, add)));
  return { names, errors: ends.flatMap((end): unknown[] => (end.status === 'rejected' ? [end.reason] : [])) };
}

/** Continues `pass`. A queue of a dropped keyspace is empty. */
export async function readQueue(
  deps: QueueReadDeps,
  source: QueueSource,
  name: string,
  pass: GroupPass,
): Promise<QueueFigures> {
  const deadline = new Deadline({ clock: clientClock(deps.clock) }, { timeoutMs: TIME_LIMIT_MS });
  const [requester, keys] = [requesterOf(deps, source.keyspace), KeyPrefix.none.nested(source.prefix)];
  try {
    const store = await recipeDeps(requester, { ...deps, isDraining: false }, keys, { timeoutMs: TIME_LIMIT_MS });
    const call = { deps: store, deadline, prefix: await queuePrefix(store, name) };
    const jobs = await countJobs(call);
    const isPaused = (await store.kv.get(pauseKey(call.prefix), deadline.step())) !== undefined;
    const part = jobs.waiting === 0 ? undefined : await boundedOldestWaiting(call, pass);
    pass.ageMs = part === undefined ? 0 : Math.max(pass.ageMs, part.oldestWaitingMs);
    pass.from = part?.next ?? '';
    if (pass.from === '') [pass.lastAgeMs, pass.ageMs] = [pass.ageMs, 0];
    const oldestWaitingMs = pass.lastAgeMs === undefined ? undefined : Math.max(pass.lastAgeMs, pass.ageMs);
    return { name, jobs, isPaused, oldestWaitingMs };
  } catch (cause) {
    const error = nodeError(cause);
    if (!(error instanceof KvorumError) || error.code !== 'KEYSPACE_NOT_FOUND') throw error;
    return { name, jobs: { waiting: 0, delayed: 0, active: 0, dead: 0 }, isPaused: false, oldestWaitingMs: 0 };
  }
}

async function search({ clock, execute }: Requester, folder: Buffer, add: (name: string) => void): Promise<void> {
  const deadline = new Deadline({ clock: clientClock(clock) }, { timeoutMs: TIME_LIMIT_MS });
  let pagesLeft = PAGES_MAX;
  const list = async (from: Uint8Array, limit: number): Promise<Uint8Array[]> => {
    if (pagesLeft === 0)
      throw new Error(`there are too many keys below ${JSON.stringify(folder.toString())} to find all queues`);
    if (deadline.leftMs === 0) throw deadline.error(false);
    pagesLeft -= 1;
    const request: ListOptions = { prefix: folder, from, limit, keysOnly: true };
    const listed = await execute(operations.list, request, deadline.leftMs || 1);
    listed.markFinal?.();
    const { pages } = listingOf(listed);
    const keys: Uint8Array[] = [];
    for await (const rows of pages) for (const { key } of rows) keys.push(Buffer.from(key));
    return keys;
  };
  const isFlat = async (prefix: Uint8Array): Promise<boolean> => {
    const { count, revision } = await execute(operations.count, { prefix }, deadline.leftMs || 1);
    return count === (await execute(operations.count, { prefix, revision, shallow: true }, deadline.leftMs || 1)).count;
  };
  for await (const names of searchQueues({ folder, pageKeys: PAGE_KEYS, list, isFlat })) names.forEach(add);
}

/** @param slot sends all requests to its shard */
function requesterOf({ clock, execute }: QueueReadDeps, keyspace: string, slot?: number): Requester {
  const requester: Requester = {
    clock,
    keyspace,
    historyId: undefined,
    isGone: false,
    getsAtOnce: GETS_PER_QUEUE,
    async execute(operation, request, timeoutMs) {
      const call = { keyspace, caller: 'local', timeoutMs, historyId: requester.historyId, slot } as const;
      if (operation.name !== operations.list.name) return execute(operation, request, call);
      // Compaction waits for minutes for a list that has stopped at its limit, unless that was given its revision.
      const { prefix, revision: given } = request as ListOptions;
      const revision = given ?? (await execute(operations.count, { prefix }, call)).revision;
      return execute(operation, { ...request, revision }, call);
    },
  };
  return requester;
}
