/**
 * Adds a job for each tick of a repeating job. Every worker does this. One transaction compares the key of the repeating
 * job, adds the job and stores the following tick, so exactly one worker succeeds.
 */
import { queueKey, unescapeName } from '@kvorum/protocol/internal/recipe-keys.js';
import { toBytes } from '../../base/bytes.js';
import { ClientError, invalidArgument } from '../../base/errors.js';
import type { KeyValue } from '../../base/key-value.js';
import { Deferred } from '../../kv/key-list.js';
import { type LiveKeys, liveKeys } from '../live-keys.js';
import { pause, type RecipeDeps, wallMs } from '../recipe.js';
import type { Adder } from './adder.js';
import { Deadline } from './deadline.js';
import { keysOf, nameIn, pointerOf } from './job-keys.js';
import { type JobSettings, settingsOf } from './new-job.js';
import { type QueueCall, queuePrefix, withPrefix } from './queue-prefix.js';
import { checkSchedule, nextTick } from './schedule.js';
import { repeatOf } from './stored-values.js';

interface Entry {
  /** The watch's row, or a newer one from a transaction. Undefined: there is nothing to do until the watch has another. */
  row: KeyValue | undefined;
  dueAtMs: number;
}

interface Tick {
  readonly name: string;
  readonly id: string;
  readonly skipsOverlap: boolean;
  readonly json: Uint8Array;
  readonly settings: JobSettings;
  /** The next value of the key. */
  readonly following: string;
}

/** Timers don't notice when the wall clock is set, or the machine is suspended. */
const SLEEP_MS_MAX = 3_600_000;
const TICKS_AT_ONCE = 32;
/** How many ids that begin like those of ticks are read, to find one that is. */
const IDS_READ = 8;
const tickTime = /^\d{4}-\d\d-\d\dT[\d:.]{12}Z$/;

export class Ticker {
  readonly #deps: RecipeDeps;
  readonly #name: string;
  readonly #adder: Adder;
  /** By the rows of the watch. */
  readonly #entries = new WeakMap<KeyValue, Entry>();
  /** The modRevision of each invalid key, so that it is reported once, and does not stop the others. */
  readonly #reported = new Map<string, number>();

  constructor(deps: RecipeDeps, name: string, adder: Adder) {
    this.#deps = deps;
    this.#name = name;
    this.#adder = adder;
  }

  /** Ends only with an error, which is CANCELLED once the signal aborts. After any other, call it again. */
  async run(signal: AbortSignal): Promise<void> {
    const deps = this.#deps;
    const stop = new AbortController();
    const stopListening = deps.aborts.listen(signal, () => stop.abort());
    const deadline = new Deadline(deps, { signal: stop.signal });
    const folder = async (): Promise<string> => queueKey(await queuePrefix(deps, this.#name, deadline), 'repeat');
    let live: LiveKeys | undefined;
    let change = new Deferred<void>();
    const follow = async (): Promise<void> => {
      for await (live of liveKeys(deps, folder, stop.signal)) change.resolve();
    };
    const tick = async (): Promise<void> => {
      while (!stop.signal.aborted) {
        change = new Deferred();
        const sleepMs = live && (await this.#addDue(live, deadline));
        if (sleepMs !== 0) await (sleepMs === undefined ? change.promise : pause(deps, sleepMs, change.promise));
      }
    };
    const loops = [follow(), tick()];
    try {
      await Promise.all(loops);
    } finally {
      stopListening();
      stop.abort();
      change.resolve();
      await Promise.allSettled(loops);
    }
  }

  /** Resolves with the time until the next call is needed. Undefined: only after a change. */
  async #addDue(live: LiveKeys, deadline: Deadline): Promise<number | undefined> {
    if (live.history !== this.#deps.history()) return undefined;
    const nowMs = wallMs(this.#deps);
    for (const key of this.#reported.keys()) if (!live.rows.has(key)) this.#reported.delete(key);
    const due: Entry[] = [];
    let sleepMs: number | undefined;
    for (const [key, row] of live.rows) {
      if (nameIn(key, live.prefix) === undefined || this.#reported.get(key) === row.modRevision) continue;
      const entry = this.#entries.get(row) ?? entryOf(row);
      this.#entries.set(row, entry);
      if (entry.row === undefined) continue;
      if (entry.dueAtMs <= nowMs) due.push(entry);
      sleepMs = Math.max(0, Math.min(sleepMs ?? SLEEP_MS_MAX, entry.dueAtMs - nowMs));
    }
    const first = due.sort((a, b) => a.dueAtMs - b.dueAtMs).slice(0, TICKS_AT_ONCE);
    const ticks = first.flatMap((entry) =>
      entry.row ? { entry, row: entry.row, ...this.#tickOf(entry.row, live, nowMs) } : [],
    );
    const add = async ({ entry, row, ...tick }: (typeof ticks)[number]): Promise<void> => {
      const { id, json, settings, following, skipsOverlap } = tick;
      const txn = this.#deps.kv.txn().if(row.key, 'modRevision', '=', row.modRevision);
      const isSkipped =
        skipsOverlap && (await withPrefix(this.#deps, this.#name, deadline, (call) => overlaps(call, tick)));
      if (!isSkipped) await this.#adder.addTo(txn, { id, json }, settings, deadline);
      if (live.history !== this.#deps.history()) return;
      const { succeeded, results } = await txn
        .set(row.key, following)
        .get(row.key)
        .else()
        .get(row.key)
        .commit(deadline.step());
      // So the ticks go on while the watch is behind.
      Object.assign(entry, entryOf(succeeded ? results[1] : results[0]));
    };
    await Promise.all(ticks.map(add));
    return sleepMs;
  }

  /** Missed ticks become one job, with the time of the first. */
  #tickOf(row: KeyValue, { prefix }: LiveKeys, nowMs: number): Tick {
    const name = unescapeName(row.keyText().slice(prefix.length));
    try {
      const repeat = repeatOf(row.text());
      if (repeat === undefined) throw invalidArgument('value', 'its key has no valid value; call repeat() again');
      return {
        name,
        skipsOverlap: repeat.overlap === 'skip',
        id: `${name}@${new Date(repeat.nextAtMs).toISOString()}`,
        json: toBytes('value', JSON.stringify(repeat.value)),
        settings: settingsOf(repeat),
        following: JSON.stringify({ ...repeat, nextAtMs: nextTick(checkSchedule(repeat), nowMs, repeat.nextAtMs) }),
      };
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      this.#reported.set(row.keyText(), row.modRevision);
      throw invalidArgument('repeat', `this worker skips the repeating job ${JSON.stringify(name)}: ${error.message}`);
    }
  }
}

/**
 * Whether the job of the last tick is waiting, delayed or active. It is found by its id, so it does not matter which
 * version has added it, or with which schedule. After a wrong clock, its time can be later than that of this tick.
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

/** An invalid value is due at once, which reports it. */
function entryOf(row: KeyValue | undefined): Entry {
  return { row, dueAtMs: (row && repeatOf(row.text()))?.nextAtMs ?? 0 };
}
