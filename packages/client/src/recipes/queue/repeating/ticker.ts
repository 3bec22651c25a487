/**
 * The scheduler of repeating jobs: when a run (a *tick*) is due, it adds an ordinary job for it.
 *
 * Every worker runs a scheduler, and there is no leader election, but each tick must add only one job. So one
 * transaction does a compare-and-swap on the key of the repeating job: it adds the job and stores the following tick.
 * Exactly one worker succeeds.
 *
 * To avoid a thundering herd at each tick, a worker that has lost all ticks of a round becomes a standby, which only
 * tries a tick that is overdue. The winner goes on, so a tick is late only after that worker has stopped, or has lost a
 * round to `repeat` or `removeRepeating`. A worker begins with one tick in a round, and doubles that number while it
 * loses none.
 *
 * Standbys in the same client need not wait that long: when the winner stops, it tells them, and they compete again.
 *
 * A node's clock says when a tick is due (`node-time.ts`). A node with a wrong clock, or a worker of 0.7.0, which goes
 * by its own, can still store a tick that is too far ahead. Every scheduler checks each tick that it sees, and pulls
 * such a tick back, by the same compare-and-swap. A worker of 0.7.0 whose clock stays ahead then fires at once, and
 * stores another such tick. So only the first repair of a key is immediate. A later repair waits until the new tick is
 * due, which allows one repair in each interval, however many schedulers run.
 */
import { queueKey, unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import { toBytes, toText } from '../../../base/bytes.js';
import { Deferred } from '../../../base/deferred.js';
import type { ClientClock } from '../../../base/deps.js';
import { ClientError, invalidArgument } from '../../../base/errors.js';
import { exactJson } from '../../../base/json-integers.js';
import type { KeyValue } from '../../../base/key-value.js';
import { checkedMs } from '../../../kv/call-options.js';
import { type LiveKeys, liveKeys, type Rows } from '../../live-keys.js';
import { pause, type RecipeDeps } from '../../recipe.js';
import { Deadline } from '../helpers/deadline.js';
import { keysOf, nameIn, pointerOf } from '../formats/job-keys.js';
import { type JobSettings, settingsOf } from '../adding/new-job.js';
import { type QueueCall, queuePrefix, withPrefix } from '../formats/queue-prefix.js';
import { knownNodeTime, readNodeTime, SAME_TIME_MS } from './node-time.js';
import { warnOfClock } from './repeating.js';
import { checkSchedule, isTooFarAhead, nextTick, type Schedule } from './schedule.js';
import { repeatOf, type StoredRepeat } from '../formats/stored-values.js';
import { type Entry, Timetable } from './timetable.js';
import { TxnAdder } from '../adding/txn-adder.js';

interface Tick {
  readonly name: string;
  readonly id: string;
  readonly skipsOverlap: boolean;
  readonly json: Uint8Array;
  readonly settings: JobSettings;
  /** The next value of the key. */
  readonly following: string;
  readonly storedAtMs: number;
}

/**
 * Timers don't notice when a wall clock is set, or the machine is suspended. So a scheduler looks at the time this
 * often.
 */
const LOOK_EVERY_MS = 20_000;
/** Timers of Node.js end at once above 24 days. */
const SLEEP_MS_MAX = 86_400_000;
/** Checking a cron pattern can take a millisecond, so a round checks only this many ticks. */
const CHECKS_AT_ONCE = 8;
const TICKS_AT_ONCE = 32;
/**
 * A tick is overdue after this time, or half the shortest interval. Both times end before the next tick, so no tick is
 * missed.
 */
const OVERDUE_MS = 500;
/** How many ids that begin like the ids of ticks are read, to find the id of a real tick. */
const IDS_READ = 8;
const tickTime = /^\d{4}-\d\d-\d\dT[\d:.]{12}Z$/;

export class Ticker {
  /** The running tickers of each queue, by the clock that all views of a client share. */
  static readonly #running = new WeakMap<ClientClock, Map<string, Set<Ticker>>>();

  readonly #deps: RecipeDeps;
  readonly #name: string;
  readonly #adder: TxnAdder;
  /**
   * The modRevision of each invalid key, so that the key is reported once, and does not stop the other repeating jobs.
   */
  readonly #reported = new Map<string, number>();
  #roundSize = 1;
  /** When the ticker lost its last round. Undefined unless the ticker is a standby. */
  #lostAtMs: number | undefined = undefined;
  /** Whether a winner has stopped since this round began, so that losing the round is no reason to stand by. */
  #hasWinnerStopped = false;
  /** The node's time minus the monotonic clock, when all ticks were last checked. */
  #originMs = 0;
  /** Ends the sleep between two rounds. */
  #change = new Deferred<void>();

  constructor(deps: RecipeDeps, name: string) {
    this.#deps = deps;
    this.#name = name;
    this.#adder = new TxnAdder(deps, name);
  }

  /**
   * Ends only with an error, which is CANCELLED once the signal aborts. After any other error, call this again.
   * @param onIdle is called whenever no tick is due
   */
  async run(signal: AbortSignal, onIdle?: () => void): Promise<void> {
    const deps = this.#deps;
    const stop = new AbortController();
    const stopListening = deps.aborts.listen(signal, () => stop.abort());
    const deadline = new Deadline(deps, { signal: stop.signal });
    const folder = async (): Promise<string> => queueKey(await queuePrefix(deps, this.#name, deadline), 'repeat');
    let live: LiveKeys | undefined;
    // A new list replaces the table only when it is complete.
    let table = new Timetable();
    let listed = table;
    const newRows = (): Rows => {
      listed = new Timetable();
      return { rows: new Map(), apply: (changes) => changes.forEach(({ key, kv }) => listed.set(toText(key), kv)) };
    };
    const follow = async (): Promise<void> => {
      for await (live of liveKeys(deps, folder, stop.signal, { newRows })) {
        if (table !== listed) for (const key of this.#reported.keys()) if (!listed.get(key)) this.#reported.delete(key);
        table = listed;
        this.#change.resolve();
      }
    };
    const tick = async (): Promise<void> => {
      while (!stop.signal.aborted) {
        const change = new Deferred<void>();
        this.#change = change;
        const sleepMs = live && (await this.#addDue(table, live, deadline));
        if (live !== undefined && sleepMs !== 0) onIdle?.();
        if (sleepMs === undefined) await change.promise;
        else if (sleepMs > 0) {
          // On a test node, this clock stands still, so a long `advance` needs no step for it.
          const look = deps.upkeep.schedule(LOOK_EVERY_MS, () => change.resolve());
          await pause(deps, sleepMs, change.promise);
          look.cancel();
        }
      }
    };
    const leave = this.#join();
    const loops = [follow(), tick()];
    try {
      await Promise.all(loops);
    } finally {
      stopListening();
      stop.abort();
      this.#change.resolve();
      await Promise.allSettled(loops);
      leave();
    }
  }

  /** Returns the function that leaves the other tickers of the queue, and hands the ticks over to them. */
  #join(): () => void {
    const { clock, keyspace, prefix } = this.#deps;
    const key = `${keyspace}/${prefix.prefix('').join()}/${this.#name}`;
    const queues = Ticker.#running.get(clock) ?? new Map<string, Set<Ticker>>();
    const tickers = queues.get(key) ?? new Set();
    Ticker.#running.set(clock, queues.set(key, tickers.add(this)));
    return () => {
      tickers.delete(this);
      if (tickers.size === 0) queues.delete(key);
      if (this.#lostAtMs === undefined) for (const other of tickers) other.#compete();
      this.#lostAtMs = undefined;
    };
  }

  #compete(): void {
    this.#hasWinnerStopped = true;
    this.#lostAtMs = undefined;
    this.#change.resolve();
  }

  /** Resolves with the time until the next call is needed. Undefined if no call is needed before a change. */
  async #addDue(table: Timetable, live: LiveKeys, deadline: Deadline): Promise<number | undefined> {
    if (live.history !== this.#deps.history() || table.first(1).length === 0) return undefined;
    const nowMs = knownNodeTime(this.#deps);
    if (nowMs === undefined) return withPrefix(this.#deps, this.#name, deadline, readNodeTime).then(() => 0);
    const isAllChecked = this.#planPullBacks(table, nowMs);
    const size = this.#roundSize;
    const first = table.first(size);
    const ignored = first.filter(
      ({ key, row }) => nameIn(key, live.prefix) === undefined || this.#reported.get(key) === row.modRevision,
    );
    for (const { key } of ignored) table.set(key, undefined);
    if (ignored.length > 0) return 0;
    const sleepMs = this.#sleepMs(table, nowMs);
    if (sleepMs !== 0) return isAllChecked ? sleepMs : 1;
    const ticks = first
      .filter(({ dueAtMs }) => dueAtMs <= nowMs)
      .map((entry) => ({ entry, ...this.#tickOf(entry, live, nowMs) }));
    const add = async ({ entry, ...tick }: Tick & { readonly entry: Entry }): Promise<boolean> => {
      const { key, row, pullBackToMs } = entry;
      const { id, json, settings, following, skipsOverlap } = tick;
      const txn = this.#deps.kv.txn().if(row.key, 'modRevision', '=', row.modRevision);
      const isSkipped =
        pullBackToMs !== undefined ||
        (skipsOverlap && (await withPrefix(this.#deps, this.#name, deadline, (call) => overlaps(call, tick))));
      if (!isSkipped) await this.#adder.add(txn, { id, json }, settings, { deadline });
      if (live.history !== this.#deps.history() || table.get(key) !== entry) return false;
      const { succeeded, results } = await txn
        .set(row.key, following)
        .get(row.key)
        .else()
        .get(row.key)
        .commit(deadline.step());
      // The table takes the row from the answer, so that the ticks go on while the watch is behind.
      if (table.get(key) === entry) table.set(key, succeeded ? results[1] : results[0]);
      if (succeeded && pullBackToMs !== undefined) warnOfClock(tick.name, tick.storedAtMs, pullBackToMs);
      return succeeded;
    };
    // This size stays after an error, so that a tick that always fails does not stop the ticks behind it.
    this.#roundSize = TICKS_AT_ONCE;
    this.#hasWinnerStopped = false;
    const wins = await Promise.all(ticks.map(add));
    this.#roundSize = wins.includes(false) ? 1 : Math.min(2 * size, TICKS_AT_ONCE);
    this.#lostAtMs = wins.includes(true) || this.#hasWinnerStopped ? undefined : this.#deps.clock.nowMs();
    return 0;
  }

  /** Checks some of the ticks that have changed. Returns whether all ticks are checked. */
  #planPullBacks(table: Timetable, nowMs: number): boolean {
    const originMs = nowMs - this.#deps.clock.nowMs();
    if (Math.abs(originMs - this.#originMs) > SAME_TIME_MS) {
      this.#originMs = originMs;
      table.checkAgain();
    }
    const entries = table.takeUnchecked(CHECKS_AT_ONCE);
    for (const entry of entries) {
      const toMs = pulledBackTick(entry, nowMs);
      if (toMs !== undefined) table.planPullBack(entry, entry.wasTooFar ? toMs : nowMs, toMs);
    }
    return entries.length < CHECKS_AT_ONCE;
  }

  /** The time until the next round. Undefined if there are no repeating jobs. */
  #sleepMs(table: Timetable, nowMs: number): number | undefined {
    const [first] = table.first(1);
    if (first === undefined) return undefined;
    let ms = first.dueAtMs - nowMs;
    // In a backlog, all ticks are overdue, so the time also counts from the lost round.
    if (this.#lostAtMs !== undefined)
      ms = Math.max(ms, this.#lostAtMs - this.#deps.clock.nowMs()) + Math.min(OVERDUE_MS, table.everyMsMin / 2);
    return Math.max(0, Math.ceil(Math.min(SLEEP_MS_MAX, ms)));
  }

  /** Missed ticks become one job, with the time of the first missed tick. */
  #tickOf({ row, pullBackToMs }: Entry, { prefix }: LiveKeys, nowMs: number): Tick {
    const name = unescapeName(row.keyText().slice(prefix.length));
    try {
      const { repeat, schedule } = checkedRepeat(row);
      return {
        name,
        skipsOverlap: repeat.overlap === 'skip',
        id: `${name}@${new Date(repeat.nextAtMs).toISOString()}`,
        json: toBytes('value', exactJson(repeat.value)),
        settings: settingsOf({ ...repeat, backoff: checkedMs(repeat.backoff) }),
        following: exactJson({ ...repeat, nextAtMs: pullBackToMs ?? nextTick(schedule, nowMs, repeat.nextAtMs) }),
        storedAtMs: repeat.nextAtMs,
      };
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      this.#reported.set(row.keyText(), row.modRevision);
      throw invalidArgument('repeat', `this worker skips the repeating job ${JSON.stringify(name)}: ${error.message}`);
    }
  }
}

/** Throws INVALID_ARGUMENT for a key that another program has written wrongly. */
function checkedRepeat(row: KeyValue): { readonly repeat: StoredRepeat; readonly schedule: Schedule<number> } {
  const repeat = repeatOf(row.text());
  if (repeat === undefined) throw invalidArgument('value', 'its key has no valid value; call repeat() again');
  const schedule = checkSchedule(repeat.every === undefined ? repeat : { ...repeat, every: checkedMs(repeat.every) });
  return { repeat, schedule };
}

/** The tick that replaces the stored tick. Undefined unless the stored tick is too far ahead. */
function pulledBackTick({ row, dueAtMs }: Entry, nowMs: number): number | undefined {
  try {
    const { schedule } = checkedRepeat(row);
    return isTooFarAhead(schedule, dueAtMs, nowMs) ? nextTick(schedule, nowMs) : undefined;
  } catch (error) {
    // An invalid key is reported when it is due.
    if (error instanceof ClientError) return undefined;
    throw error;
  }
}

/**
 * Whether the job of the last tick is waiting, delayed or active. The job is found by its id, so it does not matter
 * which version has added it, or with which schedule. After a wrong clock, the job's time can be later than the time of
 * this tick.
 */
async function overlaps({ deps: { kv }, prefix, deadline }: QueueCall, { name, id }: Tick): Promise<boolean> {
  const [first, own] = [pointerOf(prefix, `${name}@`), pointerOf(prefix, id)];
  const isUnfinished = async (start: string, end: string): Promise<boolean> => {
    const rows = await kv.list({ start, end, reverse: true, limit: IDS_READ, ...deadline.step() }).toArray();
    const last = rows.find((row) => tickTime.test(row.keyText().slice(first.length)));
    if (last === undefined) return false;
    const keys = keysOf(prefix, last.text());
    const [job, dead] = await kv.getMany([keys.job, keys.dead], { revision: last.revision, ...deadline.step() });
    return job !== undefined && dead === undefined;
  };
  // A colon comes after all digits.
  return (await Promise.all([isUnfinished(`${first}0`, own), isUnfinished(own, `${first}:`)])).includes(true);
}
