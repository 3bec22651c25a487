/**
 * The producer: writes new jobs, many in one transaction, and keeps them in FIFO order even if clocks differ.
 *
 * Jobs are delivered in key order, and a job's key begins with a time. So a producer with a slow clock could put its
 * job ahead of one whose `add` was acknowledged earlier. A shared counter would prevent that, but producers would
 * contend for it. Instead, a position is a hybrid logical clock: a time that never goes back, then a revision.
 *
 * Each transaction also writes an `order` key with the time of its jobs, which stays until they are gone. A producer
 * reads the latest one, and uses that time if its own clock is behind. If A has added a job at 12:00:05 and B's clock
 * says 12:00:03, B's job also gets 12:00:05. It sorts second by the revision of B's read, which A's write has raised.
 * Each priority has its own range of times.
 *
 * Usually that read is skipped (optimistic concurrency control): the producer uses its own time and the revision of its
 * last write, and the transaction checks that no `order` key has this position or a later one. If such a key exists,
 * the producer reads after all. After a read, producers never make each other retry, unless they add the same id.
 *
 * Calls share batches in four lanes, which can overtake each other: with and without a group (`groups.ts`), and with
 * and without `timeoutMs`. `id-order.ts` keeps the order of calls with one id.
 *
 * Two special cases:
 *
 * - A job that nearly fills a request gets a short name, the last of its millisecond. An `order` key with the next
 *   millisecond is written before it, and stays until it expires. See "The largest jobs" in `README.md`.
 * - A job with an id deletes that id's old result. A large batch first tries one comparison that the queue has no
 *   results, which saves those deletions. A job that fills a request leaves the result until it ends.
 */
import { keyBytesMax, requestBytesMax } from '@kvorum/protocol';
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { toBytes } from '../../../base/bytes.js';
import type { Closer } from '../../../base/closer.js';
import { ClientError, invalidArgument } from '../../../base/errors.js';
import type { Txn, TxnBuilder } from '../../../kv/txn.js';
import type { History } from '../../../servers/history.js';
import { wallMs, type RecipeDeps } from '../../recipe.js';
import { AddCall } from './add-call.js';
import { Batcher, chunksOf, Line, type Size } from '../helpers/batches.js';
import type { Deadline } from '../helpers/deadline.js';
import { readGroupEnd } from '../groups/groups.js';
import { renameLetter } from '../managing/dead-letter.js';
import { IdOrder } from './id-order.js';
import { type IdState, type NamedJob, planJobs, readIds, REPLACE_OPERATIONS, splitForChains } from './job-ids.js';
import { type JobKeys, keysOf, nameAt, orderName, orderNameAt, PRIORITY_MS, shortNameAt } from '../formats/job-keys.js';
import { checkGroupJob, type JobSettings, type NewJob, tooLarge } from './new-job.js';
import { type End, firstOrderName, ORDER_TTL_MS, readEnd, removeOrderKeys } from './order-keys.js';
import { endOf, type QueueCall, queuePrefix, withPrefix } from '../formats/queue-prefix.js';
import { HEAD_OPERATIONS, writeJob } from './write-job.js';

interface PlacedJob extends NewJob, NamedJob {
  readonly call: AddCall;
  /** The `order` key of a job with a short name. */
  readonly separateOrder?: string | undefined;
  /** The previous job has another group, so this job may become the head of its group. */
  readonly isNewGroup?: boolean;
}

/** A line of calls that are written in the order in which they were made. */
interface Lane {
  readonly calls: Batcher<AddCall>;
  /** The calls that wait for earlier calls with their ids, and the calls behind them. */
  readonly held: Line;
}

/** A job of up to this size fits into a request with any keys, so its keys need not be measured. */
const SMALL_JOB_BYTES = requestBytesMax - 10 * keyBytesMax;
/** A wrong guess costs a write. So producers that get in each other's way write at most 1 % more often. */
const READS_AFTER_WRONG_GUESS = 100;

export class Adder {
  readonly ids = new IdOrder();
  readonly #deps: RecipeDeps;
  readonly #name: string;
  /** Requests for calls with `timeoutMs` may take longer than the other calls are allowed to wait. */
  readonly #lanes: Lane[] = [];
  #lastWrite: { readonly history: History; readonly revision: number } | undefined;
  #readsLeft = 0;
  /** For this many more batches, the queue is expected to have results. */
  #splitsLeft = 0;

  constructor(deps: RecipeDeps, name: string) {
    this.#deps = deps;
    this.#name = name;
  }

  /** Resolves with the ids. Jobs keep the order of the calls in a lane, even if the calls are not awaited. */
  add(jobs: readonly NewJob[], settings: JobSettings, deadline: Deadline, closer?: Closer): Promise<string[]> {
    if (jobs.length === 0) return Promise.resolve([]);
    if (settings.group !== undefined) jobs.forEach(checkGroupJob);
    const call = new AddCall(this.#deps, jobs, settings, deadline, closer);
    const at = (deadline.leftMs === undefined ? 0 : 1) + (settings.group === undefined ? 0 : 2);
    const lane = this.#lanes[at] ?? { calls: new Batcher((calls) => this.#beginBatch(calls)), held: new Line() };
    this.#lanes[at] = lane;
    const ids = jobs[0]?.id === undefined ? undefined : jobs.map(({ id = '' }) => id);
    const earlier = ids && this.ids.enter(ids, lane, call.untilEnded());
    if (earlier === undefined && lane.held.isEmpty) lane.calls.push(call);
    else lane.held.run(earlier, () => lane.calls.push(call));
    return call.result;
  }

  #beginBatch(calls: readonly AddCall[]): Promise<void> {
    const batch = this.#addAll(calls);
    for (const call of calls) call.batch = batch;
    return batch;
  }

  async #addAll(calls: readonly AddCall[]): Promise<void> {
    for (const part of partsInOrder(calls)) {
      const open = part.filter(({ isOver }) => !isOver);
      const priorities = new Set(open.map(({ settings }) => settings.priority));
      const callsWith = (priority: number): AddCall[] => open.filter(({ settings }) => settings.priority === priority);
      await Promise.all([...priorities].map((priority) => this.#addWith(priority, callsWith(priority))));
    }
  }

  async #addWith(priority: number, calls: readonly AddCall[]): Promise<void> {
    try {
      const deadline = AddCall.sharedDeadline(this.#deps, calls);
      if (this.#readsLeft > 0) this.#readsLeft -= 1;
      else if (calls.every(canGuess) && (await this.#addByGuess(priority, calls, deadline))) return;
      const hasGroups = calls[0]?.settings.group !== undefined;
      const end = await withPrefix(this.#deps, this.#name, deadline, (call) =>
        hasGroups ? readGroupEnd(call) : readEnd(call, priority),
      );
      // A job that may become a head takes more operations, so the jobs of a group share a transaction.
      const byGroup = hasGroups ? [...Map.groupBy(calls, ({ settings }) => settings.group).values()].flat() : calls;
      const fitting = byGroup.filter((call) => this.#admit(call, end));
      for (const chunk of chunksOf(this.#placed(fitting, end), sizeOf, hasGroups ? HEAD_OPERATIONS : 1))
        await this.#store(end.prefix, chunk, deadline);
    } catch (error) {
      if (calls.length > 1 && isFull(error)) await this.#addEach(priority, calls, error);
      else for (const call of calls) call.fail(error);
    }
  }

  /**
   * Adds the calls of a batch that has found no room one by one, because some of them may fit. So that the rest are
   * refused quickly, a call is only tried if it is smaller than the calls refused before it, or may free room by
   * replacing a job. Duplicates need no room.
   */
  async #addEach(priority: number, calls: readonly AddCall[], noRoom: unknown): Promise<void> {
    let refusedBytes = Number.POSITIVE_INFINITY;
    for (const call of calls) call.isWriting = false;
    const used = await this.#usedIds(
      calls.filter((call) => !call.isOver && call.rest.some(({ id }) => id !== undefined)),
    );
    for (const call of calls) {
      const fresh = call.rest.filter(({ id }) => !used.has(id));
      const bytes = fresh.reduce((sum, { json }) => sum + json.length, 0);
      if (fresh.length === 0 && !call.settings.replaces) for (const { id = '' } of call.rest) call.stored(id, true);
      if (call.hasStored || (bytes >= refusedBytes && !call.settings.replaces)) call.fail(noRoom);
      if (call.isOver) continue;
      await this.#addWith(priority, [call]);
      if (!call.hasStored && bytes > 0) refusedBytes = Math.min(refusedBytes, bytes);
      if (call.rest.length === 0) for (const { id } of call.jobs) if (id !== undefined) used.add(id);
    }
  }

  /** The ids of these calls that a stored job already has. If the ids cannot be read, the calls fail. */
  async #usedIds(calls: readonly AddCall[]): Promise<Set<string | undefined>> {
    try {
      const jobs = calls.flatMap((call) => call.rest.map(({ id }) => ({ id, replaces: false })));
      const deadline = AddCall.sharedDeadline(this.#deps, calls);
      const states = await withPrefix(this.#deps, this.#name, deadline, (call) => readIds(call, jobs));
      return new Set([...states].filter(([, { isUsed, isDead }]) => isUsed && !isDead).map(([id]) => id));
    } catch (error) {
      for (const call of calls) call.fail(error);
      return new Set();
    }
  }

  async #store(prefix: string, chunk: readonly PlacedJob[], deadline: Deadline): Promise<void> {
    const spare = chunk[0]?.keys.group === undefined ? 1 : HEAD_OPERATIONS;
    const parts = [...chunksOf(chunk, (job) => sizeOf(job, true), spare)];
    if (parts.length > 1 && this.#splitsLeft === 0) {
      const results = queueKey(prefix, 'results');
      const txn = (this.#deps.kv.txn() as TxnBuilder).ifAll([results, endOf(results)], 'version', '=', 0);
      if (await this.#write(prefix, chunk, deadline, txn)) return;
      this.#splitsLeft = READS_AFTER_WRONG_GUESS;
    } else if (parts.length > 1) this.#splitsLeft -= 1;
    for (const part of parts) while (!(await this.#write(prefix, part, deadline)));
  }

  /** Adds the jobs without reading the end of the queue first. False if nothing was added. */
  async #addByGuess(priority: number, calls: readonly AddCall[], deadline: Deadline): Promise<boolean> {
    const [deps, last] = [this.#deps, this.#lastWrite];
    // A revision of another history may be too high, so that later jobs would come first. An id of 0 is not known yet.
    if (last === undefined || last.history.id === 0) return false;
    const prefix = await queuePrefix(deps, this.#name, deadline);
    if (last.history !== deps.history()) return false;
    const nowMs = wallMs(deps);
    const timeMs = Math.max(0, nowMs - priority * PRIORITY_MS);
    const end = { prefix, timeMs, revision: last.revision, chance: deps.random.next() };
    const [chunk, more] = chunksOf(this.#placed(calls, end), sizeOf, 1);
    if (chunk === undefined || more !== undefined) return false;
    const order = queueKey(prefix, 'order');
    const ownTime = order + orderName(timeMs);
    // Both ranges must be empty, so a server looks at one key of each at most.
    const txn = deps.kv.txn() as TxnBuilder;
    txn.ifAll([order + firstOrderName(priority, nowMs), ownTime], 'version', '=', 0);
    txn.ifAll([order + orderNameAt(end), `${ownTime}~`], 'version', '=', 0);
    try {
      if (await this.#write(prefix, chunk, deadline, txn)) return true;
      this.#readsLeft = READS_AFTER_WRONG_GUESS;
    } catch (error) {
      // After a change of history, a read would have continued in the new history. So the jobs are added there, too,
      // unless a backup has already brought them there.
      if (last.history === deps.history() || (await this.#mayExist(chunk, deadline))) throw error;
      for (const call of calls) call.isWriting = false;
    }
    return false;
  }

  async #mayExist(jobs: readonly PlacedJob[], deadline: Deadline): Promise<boolean> {
    const reads = jobs.map(async ({ keys }) => this.#deps.kv.get(keys.job, deadline.step()));
    return (await Promise.allSettled(reads)).some((read) => read.status === 'rejected' || read.value !== undefined);
  }

  /** Rejects the call if one of its jobs is too large, so that it adds nothing, and the other calls go on. */
  #admit(call: AddCall, end: End): boolean {
    for (const job of call.jobs) {
      if (job.json.length <= SMALL_JOB_BYTES) continue;
      const name = job.id === undefined ? shortNameAt(end) : nameAt({ ...end, index: 0 }, job.id);
      const bytesMax = this.#roomFor(call.settings, keysOf(end.prefix, name));
      if (job.json.length <= bytesMax) continue;
      call.fail(tooLarge(job.json, `${bytesMax} bytes`));
      return false;
    }
    return true;
  }

  /** The bytes that are left for the value in the transaction that adds only this job. */
  #roomFor(
    { delayMs, own, replaces }: JobSettings,
    { name, job, mark, order, pointer, options, oversized }: JobKeys,
  ): number {
    // No key of the old job is longer than `oversized`. Three further keys are for the old job's comparison, its
    // result, and the end of a range.
    const old = Array.from({ length: replaces ? REPLACE_OPERATIONS + 3 : 0 }, () => oversized);
    const keys = [job, delayMs === undefined ? order : mark, pointer, pointer, own && options, ...old].flatMap(
      (key) => key ?? [],
    );
    const keyBytes = keys.reduce((sum, key) => sum + this.#deps.prefix.key(key).length, 0);
    return requestBytesMax - keyBytes - (own?.length ?? 0) - (pointer === undefined ? 0 : toBytes('id', name).length);
  }

  /** A delayed job is placed at the time when it is due, so that workers don't have to skip it until then. */
  *#placed(calls: readonly AddCall[], end: End): Generator<PlacedJob> {
    const { prefix, revision, chance } = end;
    let { timeMs } = end;
    let lastGroup: string | undefined;
    let index = calls.length === 1 && calls[0]?.jobs.length === 1 ? 0 : 1;
    for (const call of calls) {
      for (const job of call.jobs) {
        if (call.isOver) break;
        const { json, id } = job;
        const position = { timeMs: timeMs + (call.settings.delayMs ?? 0), revision, chance, index };
        const { group, replaces } = call.settings;
        const keys = keysOf(prefix, nameAt(position, id, group));
        index += 1;
        if (json.length <= SMALL_JOB_BYTES || json.length <= this.#roomFor(call.settings, keys)) {
          yield { json, id, keys, call, replaces, isNewGroup: group !== undefined && group !== lastGroup };
          lastGroup = group;
          continue;
        }
        timeMs += 1;
        // The job gets its own random number, because a short name has no index, and the jobs behind it must not delete
        // its `order` key.
        const own = { ...position, chance: this.#deps.random.next() };
        const separateOrder = keysOf(prefix, nameAt({ ...own, timeMs }, undefined)).order;
        yield { ...job, keys: keysOf(prefix, shortNameAt(own)), call, separateOrder, replaces: false };
      }
    }
  }

  /**
   * Writes the jobs that are no duplicates. False, and nothing is written, if the job of one of their ids has changed
   * meanwhile, or if the guess was wrong.
   * @param guess a transaction with comparisons. If they hold, there are no results to delete.
   */
  async #write(prefix: string, chunk: readonly PlacedJob[], deadline: Deadline, guess?: Txn): Promise<boolean> {
    const deps = this.#deps;
    const states = await readFreeIds({ deps, prefix, deadline }, chunk);
    for (const { id = '', call, replaces } of chunk)
      if (replaces && states.get(id)?.old?.keys.group !== undefined) call.fail(replacesInGroup(id));
    const parts = splitForChains(deps, chunk, states, (job) => sizeOf(job, true));
    if (parts.length > 1) {
      for (const part of parts) while (!(await this.#write(prefix, part, deadline)));
      return true;
    }
    for (const { separateOrder } of chunk) {
      if (separateOrder !== undefined) await deps.kv.set(separateOrder, '', { ttl: ORDER_TTL_MS, ...deadline.step() });
    }
    const txn = guess ?? deps.kv.txn();
    const open = chunk.filter(({ call }) => !call.isOver);
    const { written, duplicates, replaced, successors } = planJobs(txn, prefix, open, states);
    let order: string | undefined;
    const groups = new Set<string>();
    for (const [job, keys] of written) {
      const isFirst = keys.group !== undefined && groups.size < groups.add(keys.group).size;
      order = writeJob({ deps, prefix }, txn, { keys, json: job.json, isFirst }, job.call.settings) ?? order;
      if (job.id !== undefined && keys.pointer !== undefined && guess === undefined && this.#canDeleteResult(job))
        txn.delete(keys.result);
    }
    if (order !== undefined) txn.set(order, '', { ttl: ORDER_TTL_MS });
    const removeShared = replaced.length === 0 ? undefined : removeOrderKeys(deps.kv, txn, replaced, deadline);
    for (const job of open) job.call.isWriting ||= !duplicates.has(job);
    const history = deps.history();
    const answer = written.size === 0 ? undefined : await txn.commit(deadline.step());
    if (answer !== undefined) this.#lastWrite = { history, revision: answer.revision };
    if (answer !== undefined && removeShared !== undefined) await removeShared(answer);
    const succeeded = answer?.succeeded ?? true;
    for (const { call } of chunk) call.isWriting = false;
    for (const job of succeeded ? open : []) {
      const successor = job.replaces ? successors.get(job.id) : undefined;
      job.call.stored(successor ?? (written.get(job) ?? job.keys).id, duplicates.has(job));
    }
    return succeeded;
  }

  #canDeleteResult({ json, keys, call, replaces }: PlacedJob): boolean {
    if (replaces || json.length <= SMALL_JOB_BYTES) return true;
    return json.length + this.#deps.prefix.key(keys.result).length <= this.#roomFor(call.settings, keys);
  }
}

/**
 * Reads the ids, after renaming the dead letters that have them. If a letter cannot be renamed, only the calls with its
 * id fail.
 */
async function readFreeIds(call: QueueCall, jobs: readonly PlacedJob[]): Promise<Map<string, IdState>> {
  for (;;) {
    const open = jobs.filter((job) => !job.call.isOver);
    const states = await readIds(call, open);
    const renaming = [...Map.groupBy(open, ({ id = '' }) => id)].flatMap(([id, [first]]) => {
      const { isDead, current } = states.get(id) ?? {};
      if (!isDead || current === undefined || first?.replaces !== false) return [];
      return renameLetter(call, current, id).catch((error: unknown) => first.call.fail(error));
    });
    if (renaming.length === 0) return states;
    await Promise.all(renaming);
  }
}

function isFull(error: unknown): boolean {
  return error instanceof ClientError && error.code === 'NO_SPACE' && !error.mayHaveHappened;
}

/**
 * Splits a batch into parts that are written in turn. Within a part, priorities are written side by side, and groups
 * one after the other. So an id has only one priority or group in each part, which keeps the order of its calls.
 */
function partsInOrder(calls: readonly AddCall[]): (readonly AddCall[])[] {
  const kindOf = ({ settings }: AddCall): string | number => settings.group ?? settings.priority;
  if (new Set(calls.map(kindOf)).size === 1) return [calls];
  const parts: AddCall[][] = [[]];
  const kinds = new Map<string | undefined, string | number>();
  for (const call of calls) {
    const kind = kindOf(call);
    if (call.jobs.some(({ id }) => (kinds.get(id) ?? kind) !== kind)) {
      parts.push([]);
      kinds.clear();
    }
    for (const { id } of call.jobs) if (id !== undefined) kinds.set(id, kind);
    parts.at(-1)?.push(call);
  }
  return parts;
}

/**
 * A delayed job has no `order` key to compare, an id or a group needs a read anyway, and a large job leaves no room.
 */
function canGuess({ jobs, settings }: AddCall): boolean {
  return (
    (settings.delayMs ?? settings.group) === undefined &&
    jobs.every(({ id, json }) => id === undefined && json.length <= SMALL_JOB_BYTES)
  );
}

function replacesInGroup(id: string): ClientError {
  const message = `the job ${JSON.stringify(id)} is in a group, so it cannot be replaced; remove it, and add a new one`;
  return invalidArgument('replace', message);
}

function sizeOf({ json, id, keys, call, replaces, isNewGroup }: PlacedJob, deletesResult = replaces): Size {
  const { delayMs, own, group } = call.settings;
  const forId = id === undefined ? 0 : 1 + Number(deletesResult) + (replaces ? REPLACE_OPERATIONS : 0);
  const forGroup = group === undefined ? 0 : Number(id === undefined) + (isNewGroup === true ? HEAD_OPERATIONS : 0);
  const operations = 1 + forId + forGroup + (delayMs === undefined ? 0 : 1) + (own === undefined ? 0 : 1);
  return { operations, characters: json.length + 2 * operations * keys.job.length };
}
