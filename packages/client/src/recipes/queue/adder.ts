/**
 * Adds jobs, each behind all whose `add` was acknowledged before its own began, whatever the producers' clocks say.
 *
 * A position begins with a time and a revision. Each transaction that adds jobs also writes an `order` key with their
 * time, which stays until all of them are gone. A producer first reads the latest of these keys, and uses that time if
 * its own clock is behind. Equal times are ordered by the revision of that read, which every earlier `add` has raised.
 * Producers never make each other try again, unless they add the same id.
 *
 * A job that nearly fills a request gets a short name, the last of its millisecond. An `order` key with the next
 * millisecond is written before it, and stays until it expires.
 */
import { keyBytesMax, requestBytesMax } from '@kvorum/protocol';
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { toBytes } from '../../base/bytes.js';
import { ClientError, partlyDone } from '../../base/errors.js';
import type { RecipeDeps } from '../recipe.js';
import { Batcher, chunksOf, type Size } from './batches.js';
import {
  type JobKeys,
  keysOf,
  nameAt,
  nameIn,
  type Position,
  pointerOf,
  shortNameAt,
  timeOfOrder,
} from './job-keys.js';
import { withPrefix } from './queue-prefix.js';

export interface NewJob {
  /** The value as JSON. */
  readonly json: Uint8Array;
  readonly id: string | undefined;
  readonly delayMs: number | undefined;
}

/** One call of `add` or `addMany`. */
interface Call {
  readonly jobs: readonly NewJob[];
  /** Of the jobs that are stored so far. */
  readonly ids: string[];
  readonly resolve: (ids: string[]) => void;
  readonly reject: (error: unknown) => void;
}

interface PlacedJob extends NewJob {
  readonly keys: JobKeys;
  readonly call: Call;
  /** The `order` key of a job with a short name. */
  readonly separateOrder?: string | undefined;
}

/** A position behind all jobs that are waiting below a prefix. */
interface End extends Omit<Position, 'index'> {
  readonly prefix: string;
}

/** Workers of earlier versions don't delete `order` keys. A clock that is behind by less has caught up by then. */
const ORDER_TTL_MS = 86_400_000;
/** Such a job fits into a request with any keys, so they need not be measured. */
const SMALL_JOB_BYTES = requestBytesMax - 5 * keyBytesMax;

export class Adder {
  readonly #deps: RecipeDeps;
  readonly #name: string;
  readonly #calls = new Batcher<Call>((calls) => this.#addAll(calls));

  constructor(deps: RecipeDeps, name: string) {
    this.#deps = deps;
    this.#name = name;
  }

  /** Resolves with the ids. Jobs keep the order of the calls, even if the calls don't wait for each other. */
  add(jobs: readonly NewJob[]): Promise<string[]> {
    if (jobs.length === 0) return Promise.resolve([]);
    return new Promise((resolve, reject) => this.#calls.push({ jobs, ids: [], resolve, reject }));
  }

  async #addAll(calls: readonly Call[]): Promise<void> {
    try {
      const end = await withPrefix(this.#deps, this.#name, (prefix) => this.#end(prefix));
      const fitting = calls.filter((call) => this.#admit(call, end));
      for (const chunk of chunksOf(this.#placed(fitting, end), sizeOf, 1)) {
        while (!(await this.#write(end.prefix, chunk)));
        for (const { keys, call } of chunk) if (call.ids.push(keys.id) === call.jobs.length) call.resolve(call.ids);
      }
    } catch (error) {
      for (const { jobs, ids, reject } of calls) {
        if (ids.length < jobs.length) reject(ids.length === 0 ? error : partlyAdded(error, ids.length));
      }
    }
  }

  async #end(prefix: string): Promise<End> {
    const { kv, clock, random } = this.#deps;
    const order = queueKey(prefix, 'order');
    // The keys of a queue named `QUEUE/order` come before `u`, and the times of five centuries after it.
    for (let start = `${order}u`; ; ) {
      const list = kv.list({ prefix: order, start, limit: 1, keysOnly: true });
      const key = (await list.toArray())[0]?.keyText() ?? order;
      const name = nameIn(key, order);
      if (name !== undefined) {
        const timeMs = Math.max(timeOfOrder(name), Math.floor(clock.wallMs?.() ?? clock.nowMs()));
        return { prefix, timeMs, revision: await list.revision(), chance: random.next() };
      }
      // Skips a queue such as `QUEUE/order/x`.
      start = `${key.slice(0, key.indexOf('/', order.length))}0`;
    }
  }

  /** Rejects the call if one of its jobs is too large, so that it adds nothing, and the other calls go on. */
  #admit({ jobs, reject }: Call, end: End): boolean {
    for (const job of jobs) {
      if (job.json.length <= SMALL_JOB_BYTES) continue;
      const name = job.id === undefined ? shortNameAt(end) : nameAt({ ...end, index: 0 }, job.id);
      const bytesMax = this.#roomFor(job, keysOf(end.prefix, name));
      if (job.json.length <= bytesMax) continue;
      const message = `the job has ${job.json.length} bytes as JSON; allowed: up to ${bytesMax} bytes. Store the data elsewhere, and add a job that refers to it`;
      reject(new ClientError('REQUEST_TOO_LARGE', message, { field: 'value' }));
      return false;
    }
    return true;
  }

  /** The bytes that are left for the value in the transaction that adds only this job. */
  #roomFor({ delayMs }: NewJob, { name, job, mark, order, pointer }: JobKeys): number {
    const keys = [job, delayMs === undefined ? order : mark, pointer, pointer].flatMap((key) => key ?? []);
    const keyBytes = keys.reduce((sum, key) => sum + this.#deps.prefix.key(key).length, 0);
    return requestBytesMax - keyBytes - (pointer === undefined ? 0 : toBytes('id', name).length);
  }

  /** A delayed job is placed at the time when it is due, so that workers don't have to look past it until then. */
  *#placed(calls: readonly Call[], end: End): Generator<PlacedJob> {
    const { prefix, revision, chance } = end;
    let { timeMs } = end;
    let index = calls.length === 1 && calls[0]?.jobs.length === 1 ? 0 : 1;
    for (const call of calls) {
      for (const job of call.jobs) {
        const { json, id, delayMs } = job;
        const position = { timeMs: timeMs + (delayMs ?? 0), revision, chance, index };
        const keys = keysOf(prefix, nameAt(position, id));
        index += 1;
        if (json.length <= SMALL_JOB_BYTES || json.length <= this.#roomFor(job, keys)) {
          yield { json, id, delayMs, keys, call };
          continue;
        }
        timeMs += 1;
        // Its own number: the name has no index, and the jobs behind it must not delete its `order` key.
        const own = { ...position, chance: this.#deps.random.next() };
        const separateOrder = keysOf(prefix, nameAt({ ...own, timeMs }, undefined)).order;
        yield { ...job, keys: keysOf(prefix, shortNameAt(own)), call, separateOrder };
      }
    }
  }

  /** Writes the jobs that are no duplicates. False, and nothing is written, if one of their ids was added meanwhile. */
  async #write(prefix: string, chunk: readonly PlacedJob[]): Promise<boolean> {
    const unused = await this.#unusedIds(prefix, chunk);
    const txn = this.#deps.kv.txn();
    let order: string | undefined;
    for (const { json, id, delayMs, keys, separateOrder } of chunk) {
      if (separateOrder !== undefined) await this.#deps.kv.set(separateOrder, '', { ttl: ORDER_TTL_MS });
      if (id !== undefined) {
        const modRevision = unused.get(id);
        if (modRevision === undefined) continue;
        unused.delete(id);
        const pointer = pointerOf(prefix, id);
        txn.if(pointer, 'modRevision', '=', modRevision).set(pointer, keys.name);
      }
      if (delayMs === undefined) order = keys.order;
      else txn.set(keys.mark, '', { ttl: delayMs });
      txn.set(keys.job, json);
    }
    if (order !== undefined) txn.set(order, '', { ttl: ORDER_TTL_MS });
    return (await txn.commit()).succeeded;
  }

  /** The given ids that no job or dead letter has, each with the modRevision of its pointer. */
  async #unusedIds(prefix: string, chunk: readonly PlacedJob[]): Promise<Map<string, number>> {
    const { kv } = this.#deps;
    const unused = new Map<string, number>();
    const check = async (id: string): Promise<void> => {
      const pointer = await kv.get(pointerOf(prefix, id));
      if (pointer !== undefined) {
        // A worker of an earlier version leaves the pointer behind.
        const { job, dead } = keysOf(prefix, pointer.text());
        const rows = await kv.getMany([job, dead], { revision: pointer.revision });
        if (rows.some((row) => row !== undefined)) return;
      }
      unused.set(id, pointer?.modRevision ?? 0);
    };
    await Promise.all([...new Set(chunk.flatMap(({ id }) => id ?? []))].map(check));
    return unused;
  }
}

function sizeOf({ json, id, delayMs, keys }: PlacedJob): Size {
  const operations = 1 + (id === undefined ? 0 : 1) + (delayMs === undefined ? 0 : 1);
  return { operations, characters: json.length + 2 * operations * keys.job.length };
}

function partlyAdded(error: unknown, count: number): unknown {
  if (!(error instanceof ClientError)) return error;
  return partlyDone(error, `the first ${count} jobs were added; add the others again`);
}
