/**
 * `addTo`: puts a job into a program's own transaction. The job is a nested transaction, so that a duplicate cannot
 * change the caller's branch.
 *
 * A job's position needs a read (`adder.ts`), and a client runs only a few lists at once. So callers share the *next*
 * read. A read that has begun could miss a job whose `add` was acknowledged since.
 *
 * Any time can pass between `addTo` and the commit, so guards check what was read. If one fails, the commit reads
 * again:
 *
 * - A group runs in the order of the commits, so no parked job of the group may lie behind the new one. A commit that
 *   loses twice puts its job ahead of the clock, by as long as it has tried. So a distant producer gets past near ones.
 *   If a near producer has a faster clock, that can take as long as the clocks differ.
 * - The id's job must not have changed: by now it may be dead, have left a notice, or have a successor (`chains.ts`).
 *   Only the first try checks that, or a busy id could hold up the commit for ever.
 */
import type { Closer } from '../../../base/closer.js';
import { invalidArgument } from '../../../base/errors.js';
import type { CallOptions } from '../../../kv/call-options.js';
import { type Part, type Txn, TxnBuilder } from '../../../kv/txn.js';
import { wallMs, type RecipeDeps } from '../../recipe.js';
import { Batcher } from '../helpers/batches.js';
import { Deadline } from '../helpers/deadline.js';
import { readGroupEnd } from '../groups/groups.js';
import { readFreeId, readId } from './job-ids.js';
import { CHANCE_STEP, chainKey, type JobKeys, keysOf, nameAt, parkedPrefix, timeIn } from '../formats/job-keys.js';
import { checkGroupJob, type JobSettings, type NewJob } from './new-job.js';
import { type End, ORDER_TTL_MS, readEnd } from './order-keys.js';
import { type QueueCall, withPrefix } from '../formats/queue-prefix.js';
import { WaitingCall } from '../helpers/waiting-call.js';
import { writeJob } from './write-job.js';

interface Caller {
  readonly deadline: Deadline;
  readonly closer?: Closer | undefined;
  /** Waits for the earlier calls with the job's id. */
  readonly inTurn?: (id: string) => Promise<void>;
  /**
   * For a transaction that is only checked, and never sent: nothing is read or written, and this position replaces the
   * read.
   */
  readonly dryEnd?: End | undefined;
}

/** A job in a transaction. */
interface Pending extends NewJob {
  readonly settings: JobSettings;
  /** The jobs that the same branch adds to this job's group. Undefined without a group. */
  readonly series: Series | undefined;
  /** How many jobs of the series come before this job. */
  readonly index: number;
  /** The job's keys in the last try. The job keeps its id, and without a group also its place. */
  readonly known?: JobKeys;
  /** How often the commit has read again, and since when. */
  readonly renewals: number;
  readonly sinceMs?: number;
}

/** The jobs that one branch of a transaction adds to one group. */
interface Series {
  readonly firstHasId: boolean;
  length: number;
  /** The place of the series' first job. When a commit reads again, the other jobs go directly behind the first. */
  place?: Promise<Place>;
}

interface Place extends End {
  /** The time in the position that puts the job behind the jobs of other producers, or 0. */
  readonly aheadMs: number;
}

/** The series of each branch of a transaction, by queue and group. */
const seriesOfBranches = new WeakMap<object, Map<string, Series>>();

export class TxnAdder {
  readonly #deps: RecipeDeps;
  readonly #name: string;
  /** The shared reads, by what they read, and by whether their callers have a time limit. */
  readonly #reads = new Map<string, Batcher<WaitingCall<End>>>();
  /** The `chance` of the last job, or of the end of its series. It orders jobs that have the same time and revision. */
  #chance: number | undefined = undefined;
  /**
   * The latest time ahead of the clock that a job has got. Later commits of this client keep their order behind that
   * job.
   */
  #aheadMs = 0;

  constructor(deps: RecipeDeps, name: string) {
    this.#deps = deps;
    this.#name = name;
  }

  /** Resolves with the id. */
  async add(txn: Txn, job: NewJob, settings: JobSettings, caller: Caller): Promise<string> {
    const { group } = settings;
    if (!(txn instanceof TxnBuilder))
      throw invalidArgument('txn', 'the first argument of addTo() must be from kv.txn()');
    if (group !== undefined) checkGroupJob(job);
    const fill = txn.reserve(this.#deps.keyspace);
    const series = group === undefined ? undefined : this.#joinSeries(txn, group, job);
    const index = series === undefined ? 0 : series.length - 1;
    const part = await this.#partOf({ ...job, settings, series, index, renewals: 0 }, caller);
    fill(part);
    return part.id;
  }

  async #partOf(job: Pending, caller: Caller): Promise<Part & { readonly id: string }> {
    const deps = this.#deps;
    const { id, json, settings, series, index, known, renewals } = job;
    const [{ group, delayMs = 0 }, { closer, dryEnd }] = [settings, caller];
    const isFirst = series !== undefined && index === 0;
    const place = (renewals > 0 && !isFirst ? series?.place : undefined) ?? this.#placeOf(job, caller);
    if (isFirst) series.place = place;
    const { aheadMs, ...end } = await place;
    const call = { deps, prefix: end.prefix, deadline: caller.deadline };
    if (id !== undefined) await caller.inTurn?.(id);
    const state = id === undefined || dryEnd ? undefined : await (renewals === 0 ? readId : readFreeId)(call, id);
    // The index stays 0, because only a job that is added alone has its `order` key deleted when it becomes the head.
    const chance = (end.chance + index * CHANCE_STEP) % 1;
    const position = { ...end, timeMs: Math.max(end.timeMs + delayMs, aheadMs), chance, index: 0 };
    const name = known !== undefined && group === undefined ? known.name : nameAt(position, known?.id ?? id, group);
    const keys = keysOf(end.prefix, name);
    const [nested, guard] = [deps.kv.txn() as TxnBuilder, deps.kv.txn() as TxnBuilder];
    // A second commit of the transaction must not write over a job that is running.
    if (keys.pointer === undefined) nested.if(keys.job, 'version', '=', 0);
    // This comparison is also true if the job that has this id now ends before the commit.
    else nested.if(keys.pointer, 'modRevision', '<', (state?.isUsed === false ? state.revision : 0) + 1);
    const successor = state?.current?.pointer;
    if (successor !== undefined && successor !== keys.pointer) nested.if(successor, 'version', '=', 0);
    const order = writeJob(call, nested, { keys, json, isFirst, isAhead: aheadMs > end.timeMs }, settings);
    if (order !== undefined) nested.set(order, '', { ttl: ORDER_TTL_MS });
    const stale = [state && keys.result, state?.chain && keys.link, state?.notice].flatMap((key) => key ?? []);
    for (const key of stale) nested.delete(key);
    // A lost race must not make the transaction too large. The first job of the series has an `order` key with this
    // time.
    const optional = stale.length + Number(index > 0 && order !== undefined);
    if (group !== undefined && isFirst)
      guard.ifAll([`${keys.parked}\0`, `${parkedPrefix(end.prefix, group)}~`], 'version', '=', 0);
    if (state !== undefined && renewals === 0) {
      guard.if(keys.pointer ?? '', 'modRevision', '<', state.revision + 1);
      if (state.current !== undefined) guard.if(state.current.dead, 'version', '=', 0);
      for (const key of [keys.link, keys.notice, chainKey(end.prefix, keys.id)])
        guard.if(key, 'modRevision', '<', end.revision + 1);
    }
    const renew = (options: CallOptions): Promise<Part> => {
      const next = { ...job, known: keys, renewals: renewals + 1, sinceMs: job.sinceMs ?? deps.clock.nowMs() };
      return this.#partOf(next, { deadline: new Deadline(deps, options), closer, dryEnd });
    };
    const onFailure = (): void => settings.onDuplicate?.(keys.id);
    return { id: keys.id, nested, optional, onFailure, guard, renew: keys.pointer ? renew : undefined };
  }

  async #placeOf(job: Pending, caller: Caller): Promise<Place> {
    const { group } = job.settings;
    const aheadMs = group === undefined || job.renewals < 2 ? 0 : await this.#timeAhead(job, group, caller);
    const chance = ((this.#chance ?? this.#deps.random.next()) + CHANCE_STEP) % 1;
    this.#chance = chance + ((job.series?.length ?? 1) - 1) * CHANCE_STEP;
    return { ...(caller.dryEnd ?? (await this.#end(job.settings, caller))), chance, aheadMs };
  }

  /** Reads the group's last job, because its time can be later than the time of any `order` key, as after an import. */
  async #timeAhead({ sinceMs = 0 }: Pending, group: string, { deadline }: Caller): Promise<number> {
    const lastTimeMs = async ({ deps: { kv }, prefix }: QueueCall): Promise<number> => {
      const folder = parkedPrefix(prefix, group);
      const [last] = await kv
        .list({ prefix: folder, reverse: true, limit: 1, keysOnly: true, ...deadline.step() })
        .toArray();
      return timeIn(last?.keyText().slice(folder.length) ?? '') ?? 0;
    };
    const lastMs = await withPrefix(this.#deps, this.#name, deadline, lastTimeMs);
    const triedMs = Math.ceil(this.#deps.clock.nowMs() - sinceMs);
    return (this.#aheadMs = Math.max(this.#aheadMs, lastMs + 1, wallMs(this.#deps) + triedMs));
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

  /** A first job with an id may be a duplicate. The jobs behind it could then be parked in a group without a head. */
  #joinSeries({ branch }: TxnBuilder, group: string, { id }: NewJob): Series {
    const groups = seriesOfBranches.getOrInsert(branch, new Map());
    const key = JSON.stringify([this.#deps.prefix.prefix('').join(), this.#name, group]);
    const series = groups.getOrInsert(key, { firstHasId: id !== undefined, length: 0 });
    series.length += 1;
    if (series.length === 1 || !series.firstHasId) return series;
    const message = `this branch already adds a job with an id to the group ${JSON.stringify(group)}, so it cannot add another; leave out that id, or use a second transaction`;
    throw invalidArgument('group', message);
  }
}
