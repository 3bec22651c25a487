/** What `kvorum queue list` and `kvorum queue show` read and print. */
import type { JobState, Kv, Queue } from '@kvorum/client';
import { KvView } from '@kvorum/client/internal/kv-view.js';
import { type QueueCall, withPrefix } from '@kvorum/client/internal/recipes/queue/formats/queue-prefix.js';
import { Deadline } from '@kvorum/client/internal/recipes/queue/helpers/deadline.js';
import { readSummary } from '@kvorum/client/internal/recipes/queue/reading/backlog.js';
import { jobStates, PAGE_JOBS_MAX } from '@kvorum/client/internal/recipes/queue/reading/job-lists.js';
import { searchQueues } from '@kvorum/client/internal/recipes/queue/reading/queue-search.js';
import { recipeFolders, untaggedName } from '@kvorum/protocol/internal/recipe-keys.js';
import { showJson } from '../bytes-text.js';
import { explainFailure } from '../client/client-failure.js';
import { CommandError } from '../command-error.js';
import { printLine, printPaced } from '../output.js';
import type { Terminal } from '../terminal.js';
import { jobJson, jobTable, print, type QueueSummary, queueTable, repeatingTable } from './queue-text.js';

export interface ShowFlags {
  readonly json?: boolean | undefined;
  readonly state?: JobState;
  readonly group?: string;
  readonly limit?: number;
}

export const JOBS_SHOWN = 5;
const KEYS_PER_REQUEST = 200;
const NONE_ACTIVE = [
  'Jobs are waiting, but none is active. Check that a worker is running for this queue. After a worker has died, a group can wait for 25 s more.',
  "Jobs also wait for a worker's rate limit, and behind a delayed job of their group.",
];

export async function findQueues(kv: Kv): Promise<string[]> {
  const folder = Buffer.from(recipeFolders.queue);
  let hasAddedTags = false;
  const list = async (start: Uint8Array, limit: number): Promise<Uint8Array[]> => {
    const rows = await kv.list({ prefix: folder, start, limit, keysOnly: true }).toArray();
    // Only a list of several slots has no revision. There, the client puts braces around each name.
    hasAddedTags ||= rows[0]?.revision === 0;
    return rows.map(({ key }) => key);
  };
  const isFlat = (prefix: Uint8Array): Promise<boolean> => KvView.isFlat(kv, prefix);
  const names = new Set<string>();
  for await (const page of searchQueues({ folder, pageKeys: KEYS_PER_REQUEST, list, isFlat }))
    for (const name of page) names.add(hasAddedTags ? untaggedName(name) : name);
  return [...names].sort();
}

export function hintAtDenial(cause: unknown): never {
  const error = explainFailure(cause);
  if (!(error instanceof CommandError) || error.code !== 'PERMISSION_DENIED') throw error;
  const hint = 'Add the names of the queues that you may read, or --prefix.';
  throw new CommandError(error.exit, error.message, { code: error.code, fields: error.fields, cause, hint });
}

/** Without `readsAllGroups`, the search for the oldest job has a bound. */
export async function summaryOf(kv: Kv, name: string, group?: string, readsAllGroups = false): Promise<QueueSummary> {
  return { name, ...(await withCall(kv, name, (call) => readSummary(call, group, readsAllGroups))) };
}

/** Runs a part of the queue's code that has no public method. */
export function withCall<T>(kv: Kv, name: string, use: (call: QueueCall) => Promise<T>): Promise<T> {
  const deps = KvView.recipeDeps(kv);
  return withPrefix(deps, name, new Deadline(deps), use);
}

/** Active jobs come first, because an operator usually looks for one that hangs. */
export async function printQueue(terminal: Terminal, flags: ShowFlags, kv: Kv, name: string): Promise<void> {
  const { group, limit = JOBS_SHOWN } = flags;
  const [queue, summary] = [kv.queue(name), await summaryOf(kv, name, group)];
  const states = new Set<JobState>(['active', ...jobStates]);
  const pages = await Promise.all([...states].map((state) => queue.list(state, { group, limit })));
  const jobs = pages.flatMap((page) => page.jobs);
  // Repeating jobs have no group, and a group can wait while the workers run other groups.
  const repeating = group === undefined ? await queue.repeating() : [];
  const isIdle = group === undefined && summary.waiting > 0 && summary.active === 0 && !summary.paused;
  const json = `${showJson(summary).slice(0, -1)},"jobs":[${jobs.map(jobJson).join()}],"repeating":${showJson(repeating)}}`;
  print(terminal, flags, json, [
    ...queueTable([summary]),
    ...(isIdle ? ['', ...NONE_ACTIVE] : []),
    ...(jobs.length === 0 ? [] : ['', ...jobTable(jobs)]),
    ...(pages.some(({ cursor }) => cursor !== undefined) ? ['(there are more jobs; list them with --state)'] : []),
    ...(repeating.length === 0 ? [] : ['', ...repeatingTable(repeating)]),
  ]);
}

export async function printJobs(terminal: Terminal, flags: ShowFlags, queue: Queue, state: JobState): Promise<void> {
  let left = flags.limit ?? Number.POSITIVE_INFINITY;
  let cursor: string | undefined;
  do {
    const page = await queue.list(state, { cursor, group: flags.group, limit: Math.min(left, PAGE_JOBS_MAX) });
    const lines =
      flags.json === true ? page.jobs.map(jobJson) : jobTable(page.jobs).slice(cursor === undefined ? 0 : 1);
    for (const line of lines) await printPaced(terminal.stdout, `${line}\n`);
    left -= page.jobs.length;
    ({ cursor } = page);
  } while (cursor !== undefined && left > 0);
  if (cursor !== undefined && flags.json !== true)
    printLine(terminal.stderr, `(there are more jobs than --limit ${flags.limit})`);
}
