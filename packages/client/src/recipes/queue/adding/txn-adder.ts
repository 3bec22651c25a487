/**
 * `addTo`: puts a job into a program's own transaction. The job is a nested transaction, so that a duplicate cannot
 * change the caller's branch.
 *
 * A job's position needs a read (`adder.ts`), and a client runs only a few lists at once. So callers share the *next*
 * read. One that has begun could miss a job whose `add` was acknowledged since.
 */
import type { Closer } from '../../../base/closer.js';
import { invalidArgument } from '../../../base/errors.js';
import { type Txn, TxnBuilder } from '../../../kv/txn.js';
import { Batcher } from '../helpers/batches.js';
import type { Deadline } from '../helpers/deadline.js';
import { readGroupEnd } from '../groups/groups.js';
import { readId } from './job-ids.js';
import { CHANCE_STEP, keysOf, nameAt } from '../formats/job-keys.js';
import { checkGroupJob, type JobSettings, type NewJob } from './new-job.js';
import { type End, ORDER_TTL_MS, readEnd } from './order-keys.js';
import { type ProducerDeps, withPrefix } from '../formats/queue-prefix.js';
import { WaitingCall } from '../helpers/waiting-call.js';
import { writeJob } from './write-job.js';

interface Caller {
  readonly deadline: Deadline;
  readonly closer?: Closer | undefined;
  /** Waits for the earlier calls with the job's id. */
  readonly inTurn?: (id: string) => Promise<void>;
}

/** For each branch of a transaction: its groups by queue and name, and whether their first job has an id. */
const groupsOfBranches = new WeakMap<object, Map<string, boolean>>();

export class TxnAdder {
  readonly #deps: ProducerDeps;
  readonly #name: string;
  /** By what they read, and by whether their callers have a time limit. */
  readonly #reads = new Map<string, Batcher<WaitingCall<End>>>();
  /** Of the last job. Jobs may have the same time and revision, and keep their order by this. */
  #chance: number | undefined = undefined;

  constructor(deps: ProducerDeps, name: string) {
    this.#deps = deps;
    this.#name = name;
  }

  /** Resolves with the id. */
  async add(txn: Txn, job: NewJob, settings: JobSettings, caller: Caller): Promise<string> {
    const deps = this.#deps;
    const { group, delayMs = 0 } = settings;
    if (!(txn instanceof TxnBuilder))
      throw invalidArgument('txn', 'the first argument of addTo() must be from kv.txn()');
    if (group !== undefined) checkGroupJob(job);
    const fill = txn.reserve(deps.keyspace);
    const isFirst = group !== undefined && this.#isFirstOfGroup(txn, group, job);
    const chance = ((this.#chance ?? deps.random.next()) + CHANCE_STEP) % 1;
    this.#chance = chance;
    const end = await this.#end(settings, caller);
    const call = { deps, prefix: end.prefix, deadline: caller.deadline };
    if (job.id !== undefined) await caller.inTurn?.(job.id);
    const state = job.id === undefined ? undefined : await readId(call, job.id);
    const keys = keysOf(end.prefix, nameAt({ ...end, timeMs: end.timeMs + delayMs, chance, index: 0 }, job.id, group));
    // A second commit of the transaction must not write over a job that is running.
    const nested = deps.kv.txn().if(keys.job, 'version', '=', 0);
    // Also true if the job that has this id now ends before the commit.
    if (keys.pointer !== undefined)
      nested.if(keys.pointer, 'modRevision', '<', (state?.isUsed === false ? state.revision : 0) + 1);
    if (state?.currentPointer !== undefined) nested.if(state.currentPointer, 'version', '=', 0);
    const order = writeJob(call, nested, { keys, json: job.json, isFirst }, settings);
    if (order !== undefined) nested.set(order, '', { ttl: ORDER_TTL_MS });
    const stale = [state && keys.result, state?.chain && keys.link].flatMap((key) => key ?? []);
    for (const key of stale) nested.delete(key);
    fill(nested as TxnBuilder, () => settings.onDuplicate?.(keys.id), stale.length);
    return keys.id;
  }

  #end({ priority, group }: JobSettings, { deadline, closer }: Caller): Promise<End> {
    const kind = `${group === undefined ? priority : 'groups'} ${deadline.leftMs === undefined}`;
    const read = group === undefined ? (call: Parameters<typeof readEnd>[0]) => readEnd(call, priority) : readGroupEnd;
    const reads = this.#reads.getOrInsertComputed(kind, () => new Batcher((calls) => this.#readFor(calls, read)));
    const call = new WaitingCall<End>(this.#deps, deadline, closer);
    reads.push(call);
    return call.result;
  }

  async #readFor(calls: readonly WaitingCall<End>[], read: typeof readGroupEnd): Promise<void> {
    const open = calls.filter(({ isOver }) => !isOver);
    if (open.length === 0) return;
    try {
      const end = await withPrefix(this.#deps, this.#name, WaitingCall.sharedDeadline(this.#deps, open), read);
      for (const call of open) call.succeed(end);
    } catch (error) {
      for (const call of open) call.fail(error);
    }
  }

  /** A first job with an id may be a duplicate. Those behind it could then be parked in a group without a head. */
  #isFirstOfGroup({ branch }: TxnBuilder, group: string, { id }: NewJob): boolean {
    const groups = groupsOfBranches.getOrInsert(branch, new Map());
    const key = JSON.stringify([this.#deps.prefix.prefix('').join(), this.#name, group]);
    const firstHasId = groups.get(key);
    if (firstHasId === undefined) groups.set(key, id !== undefined);
    if (firstHasId !== true) return firstHasId === undefined;
    const message = `this branch already adds a job with an id to the group ${JSON.stringify(group)}, so it cannot add another; leave out that id, or use a second transaction`;
    throw invalidArgument('group', message);
  }
}
