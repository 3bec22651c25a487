/**
 * Writes the outcomes of attempts (done, retry, dead letter) to the store: the queue's acknowledgements.
 *
 * A transaction for each job would limit the throughput, so outcomes that are reported together are batched. If the
 * worker is about to claim more jobs, the first batch of finished jobs is piggybacked on that transaction. Jobs with
 * adjacent keys are deleted as one range.
 *
 * A worker may have lost a job without knowing it. So each write is fenced: it succeeds only if the job still has this
 * worker's mark (its lock), or if the mark has expired and nobody has taken the job since. If one job fails that check,
 * the batch is sent again job by job, and only that job gets CONDITION_FAILED.
 *
 * The end of a group's first job also advances the group (`groups.ts`). That needs a read first, which is batched, too.
 *
 * If a job was cancelled, its outcome is ignored: the ending only deletes what is left of it, and advances its group.
 */
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { isContentRefused, isTransient, mayHaveHappened } from '../../../base/error-kinds.js';
import { ClientError } from '../../../base/errors.js';
import { checkedMs } from '../../../kv/call-options.js';
import type { DeleteResult } from '../../../kv/key-calls.js';
import type { Span, TxnBuilder } from '../../../kv/txn.js';
import type { RecipeDeps } from '../../recipe.js';
import { Batcher, chunksOf, type Size } from '../helpers/batches.js';
import { readFate, tidyAfter, usualFate } from '../adding/chains.js';
import { Deadline } from '../helpers/deadline.js';
import { type Advance, readAdvances, writeAdvance } from '../groups/groups.js';
import type { Change, Hold } from './hold.js';
import { type JobKeys, keysToDelete } from '../formats/job-keys.js';
import { removeOrderKeys } from '../adding/order-keys.js';
import type { QueueCall } from '../formats/queue-prefix.js';

interface Ending {
  readonly hold: Hold;
  readonly change: Change;
  advance?: Advance | undefined;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** A job whose group is to be read. */
interface Head extends Pick<Ending, 'hold' | 'reject'> {
  readonly resolve: (advance: Advance | undefined) => void;
}

/**
 * What a transaction expects of the jobs that it ends. `marked`: the jobs still have this worker's marks. `neighbours`:
 * they have the marks, and there are no other keys between them. `untouched`: they have no marks, but nobody has taken
 * them.
 */
type State = 'marked' | 'neighbours' | 'untouched';

/** Endings that fit into one transaction. */
interface Batch {
  readonly endings: readonly Ending[];
  readonly state: State;
}

type Answer = Awaited<ReturnType<TxnBuilder['commit']>>;

/** From this number on, jobs that follow each other are compared and deleted as a range. */
export const RUN_JOBS_MIN = 8;
/** The operations of a claim, and those that delete the ranges of a run. */
const SPARE_OPERATIONS = 5;
/**
 * Two batches can be in flight, like two takes. Otherwise one half of a worker would wait a round trip for the other
 * half.
 */
const BATCHES_MAX = 2;
/** For this many microtasks, endings wait for a claim to take them along. */
const HOPS_MAX = 40;

export class Endings {
  /** How the worker is about to take more jobs, if any of its callers waits for a job. Endings can join a claim. */
  nextTake: 'claim' | 'other' | undefined = undefined;
  readonly #deps: RecipeDeps;
  readonly #endedMembers = new Batcher(tidyAfter);
  readonly #heads = new Batcher<Head>((heads) => this.#readAdvances(heads), BATCHES_MAX);
  #waiting: Ending[] = [];
  #batches = 0;

  constructor(deps: RecipeDeps) {
    this.#deps = deps;
  }

  /** Rejects with CONDITION_FAILED if another worker has taken the job. */
  send(hold: Hold, change: Change): Promise<void> {
    return new Promise((resolve, reject) => {
      const ending = { hold, change, advance: undefined, resolve, reject };
      if (!leavesGroup(ending)) this.#push(ending);
      else if (hold.advance !== undefined) this.#push({ ...ending, advance: hold.advance.read });
      else this.readAdvance(hold).then((advance) => this.#push({ ...ending, advance }), reject);
    });
  }

  readAdvance(hold: Hold): Promise<Advance | undefined> {
    return new Promise((resolve, reject) => this.#heads.push({ hold, resolve, reject }));
  }

  /**
   * Begins a transaction with the first jobs that are done, and lets `commit` add a claim. These jobs can make the
   * transaction's comparisons false. If the transaction fails, the jobs are ended without the claim.
   */
  async sendWith(commit: (txn: TxnBuilder) => Promise<Answer>): Promise<Answer> {
    const history = this.#deps.history();
    const [batch] = batchesOf(
      this.#waiting.filter((ending) => isDone(ending) && ending.hold.claim.history === history),
    );
    if (batch === undefined) return commit(this.#deps.kv.txn() as TxnBuilder);
    const { endings, state } = batch;
    const sent = new Set(endings);
    this.#waiting = this.#waiting.filter((ending) => !sent.has(ending));
    try {
      const answer = await this.#commit(endings, state, commit);
      if (!answer.succeeded) void this.#endTogether(endings, state);
      return answer;
    } catch (error) {
      if (isTransient(error) || mayHaveHappened(error)) for (const { reject } of endings) reject(error);
      else void this.#endTogether(endings, state);
      throw error;
    }
  }

  #push(ending: Ending): void {
    if (this.#waiting.push(ending) === 1 && this.#batches < BATCHES_MAX) void this.#run();
  }

  /** Never rejects. The queue can only have had another prefix in an earlier history, whose jobs cannot be ended. */
  async #readAdvances(heads: readonly Head[]): Promise<void> {
    const { hold } = heads.find((each) => each.hold.claim.history === this.#deps.history()) ?? {};
    try {
      const jobs = heads.map((each) => each.hold.keys);
      const writtenAt = heads.map((each) => each.hold.row.modRevision);
      const advances = hold && (await readAdvances(callFor(this.#deps, hold), jobs, writtenAt));
      for (const [at, { resolve }] of heads.entries()) resolve(advances?.[at]);
    } catch (error) {
      for (const { reject } of heads) reject(error);
    }
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    this.#batches += 1;
    while (this.#waiting.length > 0) {
      let hops = 0;
      do await Promise.resolve();
      while (++hops < HOPS_MAX && this.#waiting.length > 0 && this.nextTake === 'claim');
      const batches = batchesOf(this.#waiting.splice(0));
      await Promise.all(batches.map(({ endings, state }) => this.#endTogether(endings, state)));
    }
    this.#batches -= 1;
  }

  /** Never rejects. If the jobs can't end together, each job gets its own result. */
  async #endTogether(endings: readonly Ending[], state: State): Promise<void> {
    const single = endings.length === 1 ? endings[0] : undefined;
    try {
      do {
        if (await this.#commitAlone(endings, state)) return;
        // With a receipt, the missing mark may be the work of an earlier ending.
        if (single?.hold.isOfReceipt === false && (await this.#commitAlone(endings, 'untouched'))) return;
      } while (single !== undefined && (await this.#hasNews(single)));
      if (single?.hold.cancelled !== undefined) single.resolve();
      else single?.reject(takenError(single.hold));
    } catch (error) {
      if (single?.hold.fate?.link !== undefined && isContentRefused(error)) {
        single.hold.fate = { ...single.hold.fate, link: undefined };
        return this.#endTogether(endings, state);
      }
      if (endings.length === 1 || !isContentRefused(error)) return endings.forEach(({ reject }) => reject(error));
    }
    if (endings.length > 1) await Promise.all(endings.map((ending) => this.#endTogether([ending], 'marked')));
  }

  /** Reads why the ending has failed. True if another try can succeed. */
  async #hasNews(ending: Ending): Promise<boolean> {
    const { hold } = ending;
    const isCancelled = hold.checkMark(await this.#deps.kv.get(hold.keys.mark));
    const isNew = await (leavesGroup(ending) ? this.#hasNewAdvance(ending) : this.#hasNewFate(ending));
    return isNew || isCancelled;
  }

  /** Whether the ending may have failed because its job was replaced, or its successor removed. */
  async #hasNewFate({ hold, change }: Ending): Promise<boolean> {
    if (change.isSuccess === true || hold.cancelled !== undefined) return false;
    const before = hold.fate ?? usualFate(hold.keys);
    hold.fate = await readFate(callFor(this.#deps, hold), hold.keys);
    return JSON.stringify(hold.fate.compares) !== JSON.stringify(before.compares);
  }

  /** Whether the ending may have failed because a job was added to its group, or removed. */
  async #hasNewAdvance(ending: Ending): Promise<boolean> {
    const { hold, advance: before } = ending;
    const [advance] = await readAdvances(callFor(this.#deps, hold), [hold.keys]);
    ending.advance = advance;
    const readOf = (each?: Advance) =>
      each && [each.head, each.revision, each.next?.row.keyText(), each.next?.row.modRevision];
    return JSON.stringify(readOf(advance)) !== JSON.stringify(readOf(before));
  }

  #tidy(hold: Hold, revision: number): Promise<void> {
    const call = callFor(this.#deps, hold);
    return new Promise((onTidied) => this.#endedMembers.push({ call, keys: hold.keys, revision, onTidied }));
  }

  async #commitAlone(endings: readonly Ending[], state: State): Promise<boolean> {
    // In another history, the same revision may belong to the mark of another worker.
    if (endings.some(({ hold }) => hold.claim.history !== this.#deps.history())) {
      if (endings.length > 1) return false;
      throw this.#deps.historyEnded('this worker no longer holds the job; if the job is still there, it runs again');
    }
    return (await this.#commit(endings, state, (txn) => txn.commit())).succeeded;
  }

  async #commit(
    endings: readonly Ending[],
    state: State,
    commit: (txn: TxnBuilder) => Promise<Answer>,
  ): Promise<Answer> {
    const { kv } = this.#deps;
    const txn = kv.txn() as TxnBuilder;
    // The links are deleted first, so that the results of these deletions are easy to find.
    const unlinked = endings.filter(deletesLink);
    for (const { hold } of unlinked) txn.delete(hold.keys.link);
    // The next job of a group can have the id of a job whose cancel is not known yet. No key may be written twice.
    const nextPointers = new Set(endings.map(({ advance }) => advance?.next?.keys.pointer));
    for (const ending of endings) {
      const { keys, revision, fate } = ending.hold;
      const change = changeOf(ending);
      if (change.isSuccess !== true && ending.hold.cancelled === undefined) {
        for (const [key, target, known] of (fate ?? usualFate(keys)).compares) txn.if(key, target, '=', known);
      }
      if (state !== 'untouched') txn.if(keys.mark, 'modRevision', '=', revision);
      else txn.if(keys.mark, 'version', '=', 0).if(keys.tries, 'modRevision', '=', revision);
      // A receipt can outlast its history, and in another history the revision may belong to another worker's mark.
      if (ending.hold.isOfReceipt) txn.if(keys.mark, 'value', '=', ending.hold.claim.token);
      for (const { key, value, ttl } of change.sets ?? []) txn.set(key, value, { ttl: checkedMs(ttl) });
      if (change.result !== undefined) txn.set(keys.result, change.result.json, { ttl: checkedMs(change.result.ttl) });
      for (const key of change.deletes)
        if (key !== undefined && !nextPointers.has(key)) deleteKey(txn, key, keys, change);
      if (ending.advance !== undefined) writeAdvance(txn, ending.advance);
      if (!change.deletesJob || state === 'neighbours') continue;
      for (const key of [keys.job, keys.mark, keys.tries]) deleteKey(txn, key, keys, change);
    }
    const gone = endings.filter((ending) => changeOf(ending).deletesJob).map(({ hold }) => hold.keys);
    if (state === 'neighbours') deleteNeighbours(txn, gone, endings[0]?.hold.revision ?? 0);
    const removeShared = removeOrderKeys(kv, txn, gone);
    const answer = await commit(txn);
    const cleanUp = removeShared(answer);
    const deletions: readonly DeleteResult[] = answer.results;
    const members = answer.succeeded
      ? [...unlinked.filter((_, at) => deletions[at]?.deleted), ...endings.filter(dropsJob)]
      : [];
    const tidying = members.map(({ hold }) => this.#tidy(hold, answer.revision));
    // A worker that goes on need not wait for the clean-up. Any other program may be about to end.
    if (this.nextTake === undefined) for (const task of [cleanUp, ...tidying]) await task;
    if (answer.succeeded) for (const { resolve } of endings) resolve();
    return answer;
  }
}

export function callFor(deps: RecipeDeps, { claim }: Hold): QueueCall {
  return { deps, prefix: claim.shared.prefix, deadline: new Deadline(deps) };
}

/** Each successor has a pointer, so the many jobs without an id need not delete a link. */
function deletesLink({ hold: { keys, cancelled }, change }: Ending): boolean {
  return change.isSuccess === true && keys.pointer !== undefined && (keys.group ?? cancelled) === undefined;
}

function leavesGroup(ending: Ending): boolean {
  const change = changeOf(ending);
  return ending.hold.keys.group !== undefined && change.deletesJob === true;
}

function dropsJob({ hold, change }: Ending): boolean {
  return change.isSuccess !== true && hold.fate?.dropsJob === true && hold.cancelled === undefined;
}

function changeOf(ending: Ending): Change {
  const { keys, fate, claim, cancelled } = ending.hold;
  if (cancelled !== undefined) {
    // The keys that are named by the id may belong to a new job.
    const own = [claim.key, keys.progress, queueKey(claim.shared.prefix, 'look', keys.name)];
    return { deletes: own.filter((key) => ending.change.deletes.includes(key)), deletesJob: true };
  }
  if (!dropsJob(ending)) return ending.change;
  const deletes = new Set([...ending.change.deletes, ...keysToDelete(keys, ['waiting', 'id'])]);
  for (const key of [keys.job, keys.mark, keys.tries, keys.order]) deletes.delete(key);
  const sets = fate?.link === undefined ? [] : [{ key: keys.link, value: fate.link }];
  return { sets, deletes: [...deletes], deletesJob: true };
}

/**
 * At a quota, a transaction gets the room of the single keys that it deletes, and more if one of them has a lease. A
 * result may only take the room of its job, so the keys from the workers' reserve are deleted as ranges. See "Full
 * nodes" in `README.md`.
 */
function deleteKey(txn: TxnBuilder, key: string, { job, pointer, options }: JobKeys, { result }: Change): void {
  if (result === undefined || key === job || key === pointer || key === options) txn.delete(key);
  else txn.deleteAll([key, key]);
}

/**
 * Whether the ending only deletes, or moves the next job of its group, and so cannot keep a claim from finding room.
 */
function isDone({ change: { deletesJob, sets, result } }: Ending): boolean {
  return deletesJob === true && sets === undefined && result === undefined;
}

function batchesOf(endings: readonly Ending[]): Batch[] {
  const batches: Batch[] = [];
  const add = (some: readonly Ending[], state: State): void => {
    for (const chunk of chunksOf(some, (ending) => sizeOf(ending, state), SPARE_OPERATIONS))
      batches.push({ endings: chunk, state });
  };
  const others: Ending[] = [];
  for (const run of runsOf(endings)) {
    // After a fast clock, a group's next job can get a place within the range that the run would delete.
    const last = run.at(-1)?.hold.keys.job ?? '';
    const isClear = ({ advance }: Ending): boolean => advance?.next === undefined || advance.next.keys.job > last;
    if (run.length >= RUN_JOBS_MIN && run.every(isClear)) add(run, 'neighbours');
    else others.push(...run);
  }
  // Results are kept apart from the endings that may use the reserve.
  for (const hasResult of [false, true])
    add(
      others.filter(({ change }) => (change.result !== undefined) === hasResult),
      'marked',
    );
  return batches;
}

/** Splits endings into runs of jobs that are done, were taken together, and followed each other then. */
function runsOf(endings: readonly Ending[]): Ending[][] {
  const runs: Ending[][] = [];
  let last: Hold | undefined;
  for (const ending of endings) {
    const { hold } = ending;
    const run = runs.at(-1) ?? [];
    const follows = last?.index !== undefined && last.claim === hold.claim && last.index + 1 === hold.index;
    if (isDone(ending) && follows) run.push(ending);
    else runs.push([ending]);
    last = isDone(ending) ? hold : undefined;
  }
  return runs;
}

/**
 * Deletes adjacent jobs as ranges. The transaction fails if other keys lie between their keys, such as those of a later
 * job, or of a queue `QUEUE/tries/X`.
 */
function deleteNeighbours(txn: TxnBuilder, jobs: readonly JobKeys[], takenAt: number): void {
  txn.ifAll(spanOf(jobs, 'job'), 'createRevision', '<', takenAt);
  for (const kind of ['mark', 'tries'] as const) txn.ifAll(spanOf(jobs, kind), 'modRevision', '=', takenAt);
  for (const kind of ['job', 'mark', 'tries'] as const) txn.deleteAll(spanOf(jobs, kind));
}

export function spanOf(jobs: readonly JobKeys[], kind: 'job' | 'mark' | 'tries'): Span {
  const [first, last] = [jobs[0], jobs.at(-1)];
  if (first === undefined || last === undefined) throw new ClientError('INTERNAL', 'a range of jobs is empty');
  return [first[kind], last[kind]];
}

function sizeOf(ending: Ending, state: State): Size {
  const { hold } = ending;
  const { deletes, sets = [], deletesJob, result, isSuccess } = changeOf(ending);
  // One operation deletes or compares the link.
  const forLink = deletesLink(ending) || isSuccess !== true ? 1 : 0;
  // A job has three keys, unless ranges delete them, and may have an `order` key.
  const forJob = (state === 'neighbours' ? 0 : 3) + Number(hold.keys.order !== undefined);
  const forGroup = ending.advance?.size ?? { operations: 0, characters: 0 };
  const own = (deletesJob ? forJob : 0) + forLink + sets.length + deletes.filter((key) => key !== undefined).length;
  const operations = own + forGroup.operations;
  const keyCharacters = (own + 2) * hold.keys.oversized.length;
  const characters = sets.reduce((sum, { value }) => sum + value.length, keyCharacters + forGroup.characters);
  if (result === undefined) return { operations, characters };
  return { operations: operations + 1, characters: 2 * characters + result.json.length };
}

function takenError({ keys }: Hold): ClientError {
  return new ClientError('CONDITION_FAILED', `another worker has taken job ${keys.id}, or it was removed`);
}
