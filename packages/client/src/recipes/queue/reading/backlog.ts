/**
 * The age of a queue's oldest waiting job, and the summary of a queue that has it. The dashboard uses this file, too.
 *
 * Jobs without a group are sorted by age within each priority. Jobs in groups are not: a new head moves behind newer
 * jobs, and the rest are parked by group. An index by age would be wrong beside workers of 0.7.0, so the keys under
 * `groups` are read. Each names the group's oldest job, and so tells its age. Only a group whose head is older than
 * every waiting job found so far needs further reads.
 */
import { queueKey, unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import { wallMs } from '../../recipe.js';
import { addedTimeIn, parkedPrefix, pauseKey, timeIn } from '../formats/job-keys.js';
import type { QueueCall } from '../formats/queue-prefix.js';
import { countJobs, revisionOf, searchAt } from './job-lists.js';
import type { JobSearch } from './job-search.js';
import type { QueueStore } from './queue-store.js';

/** What one bounded read has found. */
export interface Backlog {
  /** The age of the oldest waiting job without a group, or in a group that was read. 0 if no job is waiting. */
  readonly oldestWaitingMs: number;
  /** Where the next read continues. Empty unless groups are left, which may have older jobs. */
  readonly next: string;
}

interface Part {
  /** The {@link Backlog.next} of the read before. */
  readonly from?: string | undefined;
  /** Only the jobs of this group count. */
  readonly group?: string | undefined;
}

/** The name of a group's first job, and when that job was added. */
type Head = { readonly head: string; readonly addedMs: number };

/** A bounded read ends with the page of groups that reaches one of these two limits. */
export const BACKLOG_GROUPS_MAX = 25_000;
const PARKED_READS_MAX = 1_000;
const PAGE_GROUPS = 500;
const PARKED_PAGE_ROWS = 128;

/**
 * A queue as the command and `GET /queues/NAME` show it.
 * @param readsAllGroups lifts the bound of the search for the oldest job. It cannot be combined with a group
 */
export async function readSummary(call: QueueCall<QueueStore>, group?: string, readsAllGroups = false) {
  const counts = await countJobs(call, group);
  const paused = (await call.deps.kv.get(pauseKey(call.prefix), call.deadline.step())) !== undefined;
  if (readsAllGroups) return { ...counts, oldestWaitingMs: await oldestWaitingMs(call), paused };
  const { oldestWaitingMs: ageMs, next } = await boundedOldestWaiting(call, { group });
  return { ...counts, oldestWaitingMs: ageMs, ...(next !== '' && { oldestWaitingIsPartial: true }), paused };
}

/** Finds the age of the oldest waiting job by reading all groups. */
export async function oldestWaitingMs(call: QueueCall<QueueStore>): Promise<number> {
  let [ageMs, from] = [0, ''];
  do {
    const part = await boundedOldestWaiting(call, { from });
    [ageMs, from] = [Math.max(ageMs, part.oldestWaitingMs), part.next];
  } while (from !== '');
  return ageMs;
}

export async function boundedOldestWaiting(
  call: QueueCall<QueueStore>,
  { from = '', group }: Part = {},
): Promise<Backlog> {
  const revision = await revisionOf(call);
  const [search, nowMs] = [await searchAt(call, revision, group), wallMs(call.deps)];
  let oldestMs = nowMs - (await search.oldestWaitingMs(nowMs));
  let [next, groupsRead, parkedReads] = [from, 0, 0];
  do {
    const groups = await search.groups(PAGE_GROUPS + 1, next);
    next = groups.splice(PAGE_GROUPS)[0]?.name ?? '';
    groupsRead += groups.length;
    const heads = groups.map(({ name, head = '' }) => ({ group: name, head, addedMs: addedTimeIn(head) ?? nowMs }));
    const older = () => heads.filter(({ addedMs }) => addedMs < oldestMs);
    oldestMs = (await oldestFreeHeadMs(call, revision, search, older())) ?? oldestMs;
    // The heads that are still older are active, in a backoff or deleted, so the jobs behind them count.
    let seen: readonly [from: string, to: string | undefined] | undefined;
    for (const { group: escapedGroup, addedMs } of older()) {
      const start = parkedPrefix(call.prefix, unescapeName(escapedGroup)).slice(queueKey(call.prefix, 'parked').length);
      if (addedMs >= oldestMs || (seen !== undefined && isBetween(start, ...seen))) continue;
      const rows = await search.parked(PARKED_PAGE_ROWS, start);
      for (const { name } of rows) oldestMs = Math.min(oldestMs, timeIn(name.slice(name.indexOf('%:') + 2)) ?? nowMs);
      seen = [start, rows[PARKED_PAGE_ROWS - 1]?.name];
      parkedReads += 1;
    }
  } while (next !== '' && groupsRead < BACKLOG_GROUPS_MAX && parkedReads < PARKED_READS_MAX);
  return { oldestWaitingMs: nowMs - oldestMs, next };
}

/** The time at which the oldest waiting job among these heads was added. */
async function oldestFreeHeadMs(call: QueueCall<QueueStore>, revision: number, search: JobSearch, heads: Head[]) {
  const keys = heads.map(({ head }) => queueKey(call.prefix, 'marks', head));
  const marks = await call.deps.kv.getMany(keys, { revision, ...call.deadline.step() });
  for (const { head, addedMs } of heads
    .filter((_, at) => marks[at] === undefined)
    .sort((a, b) => a.addedMs - b.addedMs)) {
    // A group's key names a deleted job until the group is repaired.
    if ((await search.waiting(1, head, `${head}\0`)).length > 0) return addedMs;
  }
  return undefined;
}

/**
 * Without `to`, the range has no end. Strings sort unlike keys from U+D800 on, so a name with such a character is in no
 * range.
 */
function isBetween(name: string, from: string, to = name): boolean {
  return from <= name && name <= to && !/[\ud800-\uffff]/.test(name);
}
