/**
 * The age of a queue's oldest waiting job. The dashboard uses this file, too.
 *
 * Jobs without a group are sorted by age within each priority. Those of groups are not: a new head moves behind newer
 * jobs, and the rest are parked by group. An index by age would be wrong beside workers of 0.7.0, so the keys under
 * `groups` are read. Each names the group's oldest job, and so tells its age. Only a group whose head is older than every
 * waiting job found so far needs further reads.
 */
import { queueKey, unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import { wallMs } from '../../recipe.js';
import { addedTimeIn, parkedPrefix, timeIn } from '../formats/job-keys.js';
import type { QueueCall } from '../formats/queue-prefix.js';
import { revisionOf, searchAt } from './job-lists.js';
import type { JobSearch } from './job-search.js';
import type { QueueStore } from './queue-store.js';

/** What one bounded read has found. */
export interface Backlog {
  /** Of the jobs without a group, and of the groups that were read. 0 if none is waiting. */
  readonly oldestWaitingMs: number;
  /** Whether groups are left, which may have older jobs. */
  readonly isPartial: boolean;
  /** Where the next read continues. Empty if no groups are left. */
  readonly next: string;
}

interface Part {
  /** The {@link Backlog.next} of the read before. */
  readonly from?: string | undefined;
  /** Only the jobs of this group count. */
  readonly group?: string | undefined;
}

/** The first job of a group. */
interface Head {
  readonly escapedGroup: string;
  readonly name: string;
  readonly addedMs: number;
}

/** A bounded read ends with the page of groups that reaches one of these two limits. */
export const BACKLOG_GROUPS_MAX = 25_000;
const PARKED_READS_MAX = 1_000;
const PAGE_GROUPS = 500;
const PARKED_PAGE_ROWS = 128;

/** Reads all groups. */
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
    const heads = groups.map(({ name, head = '' }) => ({
      escapedGroup: name,
      name: head,
      addedMs: addedTimeIn(head) ?? nowMs,
    }));
    const older = (): Head[] => heads.filter(({ addedMs }) => addedMs < oldestMs);
    oldestMs = (await oldestFreeHead(call, revision, search, older()))?.addedMs ?? oldestMs;
    // The heads that are still older are active, in a backoff or deleted, so the jobs behind them count.
    let seen: readonly [from: string, to: string | undefined] | undefined;
    for (const { escapedGroup, addedMs } of older()) {
      const start = parkedPrefix(call.prefix, unescapeName(escapedGroup)).slice(queueKey(call.prefix, 'parked').length);
      if (addedMs >= oldestMs || (seen !== undefined && isBetween(start, ...seen))) continue;
      const rows = await search.parked(PARKED_PAGE_ROWS, start);
      for (const { name } of rows) oldestMs = Math.min(oldestMs, timeIn(name.slice(name.indexOf('%:') + 2)) ?? nowMs);
      seen = [start, rows[PARKED_PAGE_ROWS - 1]?.name];
      parkedReads += 1;
    }
  } while (next !== '' && groupsRead < BACKLOG_GROUPS_MAX && parkedReads < PARKED_READS_MAX);
  return { oldestWaitingMs: nowMs - oldestMs, isPartial: next !== '', next };
}

async function oldestFreeHead(call: QueueCall<QueueStore>, revision: number, search: JobSearch, heads: Head[]) {
  const keys = heads.map(({ name }) => queueKey(call.prefix, 'marks', name));
  const marks = await call.deps.kv.getMany(keys, { revision, ...call.deadline.step() });
  for (const head of heads.filter((_, at) => marks[at] === undefined).sort((a, b) => a.addedMs - b.addedMs)) {
    // A group's key names a deleted job until the group is repaired.
    if ((await search.waiting(1, head.name, `${head.name}\0`)).length > 0) return head;
  }
  return undefined;
}

/** Without `to`, the range has no end. Strings sort unlike keys from U+D800 on, so a name with such a character is in no range. */
function isBetween(name: string, from: string, to = name): boolean {
  return from <= name && name <= to && !/[\ud800-\uffff]/.test(name);
}
