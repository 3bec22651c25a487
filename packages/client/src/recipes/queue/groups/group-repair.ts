/**
 * Repairs groups whose head was deleted without an advance (`groups.ts`): by hand, by `clear`, or in data of an older
 * release.
 *
 * No event tells of such a group, so clients that wait for jobs compare `groups` with `jobs` about every 20 seconds.
 * The check only reads. In a queue with many groups, a key with a ttl tells the other clients that a client has just
 * checked.
 */
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import type { Scheduled } from '../../../base/deps.js';
import { isTransient } from '../../../base/error-kinds.js';
import { ClientError, isDenial } from '../../../base/errors.js';
import { throwFirstError } from '../../../kv/many.js';
import { readsOfTestNodes } from '../../own-key.js';
import { needsNewRead, type RecipeDeps } from '../../recipe.js';
import { chunksOf } from '../helpers/batches.js';
import { Deadline } from '../helpers/deadline.js';
import { readAdvances, writeAdvance } from './groups.js';
import { groupKey, type JobKeys, keysOf, nameIn, pointerOf } from '../formats/job-keys.js';
import { endOf, type QueueCall, withPrefix } from '../formats/queue-prefix.js';
import { isHeld } from '../managing/stored-jobs.js';

/** The time between two checks. The second part is random, so that clients take turns. */
const CHECK_MS = 15_000;
const CHECK_JITTER_MS = 10_000;
const PAGE_ROWS_MIN = 16;
const PAGE_ROWS_MAX = 1_000;
/** The next jobs of this many groups are in memory together. */
const REPAIRS_AT_ONCE = 250;
/** After this many lost races, a group waits for the next check. */
const TRIES = 3;

/** Each queue of a client has one `GroupRepair`. */
export class GroupRepair {
  readonly #deps: RecipeDeps;
  readonly #name: string;
  #dueMs = Number.NEGATIVE_INFINITY;
  #isChecking = false;

  constructor(deps: RecipeDeps, name: string) {
    this.#deps = deps;
    this.#name = name;
  }

  /** Runs each check when it is due, until the result is cancelled. A check that has begun goes on. */
  start(onError: (error: unknown) => void): Scheduled {
    const { clock, upkeep, random } = this.#deps;
    let timer: Scheduled | undefined;
    const checkIfDue = (): void => {
      timer?.cancel();
      if (clock.nowMs() >= this.#dueMs) {
        this.#dueMs = clock.nowMs() + CHECK_MS + random.next() * CHECK_JITTER_MS;
        if (!this.#isChecking) this.#check().catch((error: unknown) => canWait(error) || onError(error));
      }
      // On a test node this clock stands still, so an idle worker does not slow down `advance`. Each `advance` begins
      // with a check.
      timer = upkeep.schedule(Math.ceil(this.#dueMs - clock.nowMs()), checkIfDue);
    };
    checkIfDue();
    readsOfTestNodes.get(clock)?.add(checkIfDue);
    const cancel = (): void => {
      timer?.cancel();
      readsOfTestNodes.get(clock)?.delete(checkIfDue);
    };
    return { cancel };
  }

  #check(): Promise<void> {
    this.#isChecking = true;
    const checking = withPrefix(this.#deps, this.#name, new Deadline(this.#deps), checkGroups);
    return checking.finally(() => (this.#isChecking = false));
  }
}

/**
 * Whether an error can wait for the next check. Taking jobs already reports an outage, a full node or a closed client.
 * A role may have no grant for groups.
 */
function canWait(error: unknown): boolean {
  const code = error instanceof ClientError ? error.code : undefined;
  return code === 'CANCELLED' || code === 'NO_SPACE' || isTransient(error) || needsNewRead(error) || isDenial(error);
}

async function checkGroups(call: QueueCall): Promise<void> {
  const { deps, prefix } = call;
  const [folder, checked] = [queueKey(prefix, 'groups'), queueKey(prefix, 'look', 'groups')];
  const count = await deps.kv.count({ prefix: folder });
  if (count === 0 || (count > PAGE_ROWS_MAX && (await deps.kv.get(checked)) !== undefined)) return;
  const heads: string[] = [];
  for await (const row of deps.kv.list({ prefix: folder })) if (nameIn(row.keyText(), folder)) heads.push(row.text());
  const missing = (await missingJobs(call, heads)).map((name) => keysOf(prefix, name));
  while (missing.length > 0) await repairGroups(call, missing.splice(0, REPAIRS_AT_ONCE));
  if (count > PAGE_ROWS_MAX) await deps.kv.set(checked, '', { ttl: CHECK_MS });
}

/**
 * Finds the names that have no job, without reading values. Each list begins at the next wanted name. The lists get
 * shorter while they bring mostly other jobs.
 */
async function missingJobs({ deps: { kv }, prefix }: QueueCall, names: string[]): Promise<string[]> {
  const folder = queueKey(prefix, 'jobs');
  const missing = new Set(names.sort());
  for (let at = 0, wanted = names.length; at < names.length;) {
    const limit = Math.min(PAGE_ROWS_MAX, Math.max(PAGE_ROWS_MIN, wanted));
    const rows = await kv.list({ start: folder + names[at], end: endOf(folder), limit, keysOnly: true }).toArray();
    const [from, last] = [at, rows[limit - 1]?.keyText()];
    for (const row of rows) missing.delete(row.keyText().slice(folder.length));
    do at += 1;
    while (at < names.length && (last === undefined || folder + names[at] <= last));
    wanted = 2 * (at - from);
  }
  return [...missing];
}

/** Advances each group whose key names one of these jobs, if the job is gone and no worker holds it. */
export async function repairGroups(call: QueueCall, jobs: JobKeys[], tries = TRIES): Promise<void> {
  const stuck = (await Promise.all(jobs.map((keys) => readStuck(call, keys)))).flat();
  const heads = stuck.map(({ keys }) => keys);
  const advances = await readAdvances(call, heads);
  const repairs = stuck.flatMap((head, at) => (advances[at]?.head ? { ...head, advance: advances[at] } : []));
  const chunks = chunksOf(repairs, ({ keys, leftovers, advance: { size } }) => ({
    operations: size.operations + leftovers.length + 1,
    characters: size.characters + 10 * keys.uncounted.length,
  }));
  const commits = Array.from(chunks, async (chunk) => {
    const txn = call.deps.kv.txn();
    for (const { keys, idKey, idRevision, leftovers, advance } of chunk) {
      txn.if(keys.job, 'version', '=', 0).if(idKey, 'modRevision', '=', idRevision);
      for (const key of leftovers) txn.delete(key);
      writeAdvance(txn, advance);
    }
    const left = (await txn.commit(call.deadline.step())).succeeded ? [] : chunk.map(({ keys }) => keys);
    if (left.length > 0 && tries > 1) await repairGroups(call, left, tries - 1);
  });
  throwFirstError(await Promise.allSettled(commits));
}

/**
 * Empty unless the job is the head of a stuck group. Otherwise the result has the keys that the job has left behind.
 */
async function readStuck({ deps: { kv }, prefix, deadline }: QueueCall, keys: JobKeys) {
  const { group, name, id, order = [] } = keys;
  if (group === undefined || (await kv.get(groupKey(prefix, group), deadline.step()))?.text() !== name) return [];
  const idKey = pointerOf(prefix, id);
  const wanted = [keys.job, idKey, keys.dead, keys.mark, keys.tries];
  const [job, pointer, dead, mark, tries] = await kv.getMany(wanted, deadline.step());
  if (job !== undefined || isHeld(mark, tries)) return [];
  // In data of an older release, the head may be a dead letter. Or a new job may have the id.
  const ofId = dead === undefined && pointer?.text() === name ? [idKey, keys.options] : [];
  const ofTakes = (mark ?? tries) === undefined ? [] : [keys.mark, keys.tries, keys.uncounted];
  return [{ keys, idKey, idRevision: pointer?.modRevision ?? 0, leftovers: [order, ofId, ofTakes].flat() }];
}
