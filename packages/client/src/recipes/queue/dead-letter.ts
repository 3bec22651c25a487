/** Lists, retries and deletes the dead letters of a queue. */
import { keyAfter } from '@kvorum/protocol';
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { ClientError, partlyDone } from '../../base/errors.js';
import type { KeyValue } from '../../base/key-value.js';
import type { CallOptions } from '../../kv/call-options.js';
import type { RecipeDeps } from '../recipe.js';
import { chunksOf, type Size } from './batches.js';
import { type JobKeys, keysOf, nameIn } from './job-keys.js';
import type { QueueCall } from './queue-prefix.js';
import { findJob } from './stored-jobs.js';
import { deleteWrites, jsonOrText, type Letter, letterOf, retryWrites } from './stored-values.js';

interface StoredLetter extends Letter {
  readonly keys: JobKeys;
}

/** How many letters `retryAll` has in memory. */
const PAGE_LETTERS = 126;

/** A job that is no longer retried, because it ran out of attempts or was buried. */
export class DeadLetter<T = unknown> {
  /** The id that `add` returned. */
  readonly id: string;
  /** What was passed to `add`. */
  readonly value: T;
  /** Why the last attempt failed. */
  readonly error: string;
  readonly #kv: RecipeDeps['kv'];
  readonly #letter: StoredLetter;

  constructor(kv: RecipeDeps['kv'], letter: StoredLetter, value: T) {
    this.id = letter.keys.id;
    this.value = value;
    this.error = letter.error;
    this.#kv = kv;
    this.#letter = letter;
  }

  /** When the last attempt failed, in milliseconds since 1970. Workers of earlier versions don't store it. */
  get failedAtMs(): number | undefined {
    return this.#letter.failedAtMs;
  }

  /** Returns the job to the queue and resets its attempt count. */
  async retry(options: CallOptions = {}): Promise<void> {
    await change(this.#kv, [this.#letter], retryWrites, options);
  }

  /** Deletes the job, so that its id can be added again. */
  async delete(options: CallOptions = {}): Promise<void> {
    await change(this.#kv, [this.#letter], deleteWrites, options);
  }
}

export async function listDeadLetters<T>({ deps: { kv }, prefix, deadline }: QueueCall): Promise<DeadLetter<T>[]> {
  const rows = await kv.list({ prefix: queueKey(prefix, 'dead'), ...deadline.step() }).toArray();
  const letters: DeadLetter<T>[] = [];
  for (const letter of lettersIn(rows, prefix)) {
    const json =
      letter.json ?? (await kv.get(letter.keys.job, { revision: rows[0]?.revision, ...deadline.step() }))?.text();
    letters.push(new DeadLetter(kv, letter, (json && jsonOrText(json)) as T));
  }
  return letters;
}

/** False if no dead letter has this id. */
export async function retryLetter(call: QueueCall, id: string): Promise<boolean> {
  const { deps, prefix, deadline } = call;
  const { keys } = await findJob(call, id);
  const row = keys && (await deps.kv.get(keys.dead, deadline.step()));
  const letters = row === undefined ? [] : lettersIn([row], prefix);
  return letters.length > 0 && change(deps.kv, letters, retryWrites, deadline.step());
}

/** Leaves the letters that are written after it began, so it ends even if all jobs fail again. */
export async function retryAllLetters({ deps: { kv }, prefix, deadline }: QueueCall): Promise<number> {
  let retried = 0;
  const retry = async (letters: readonly StoredLetter[]): Promise<void> => {
    if (await change(kv, letters, retryWrites, deadline.step())) retried += letters.length;
    else if (letters.length > 1) await Promise.all(letters.map((letter) => retry([letter])));
  };
  const page = (start?: Uint8Array): Promise<KeyValue[]> =>
    kv.list({ prefix: queueKey(prefix, 'dead'), start, limit: PAGE_LETTERS, ...deadline.step() }).toArray();
  try {
    let rows = await page();
    const began = rows[0]?.revision ?? 0;
    for (;;) {
      const older = rows.filter(({ modRevision }) => modRevision <= began);
      for (const chunk of chunksOf(lettersIn(older, prefix), sizeOf)) await retry(chunk);
      const last = rows[PAGE_LETTERS - 1];
      if (last === undefined) return retried;
      rows = await page(keyAfter(last.key));
    }
  } catch (error) {
    if (retried === 0 || !(error instanceof ClientError)) throw error;
    throw partlyDone(error, `at least ${retried} dead letters were retried; repeat the call for the others`);
  }
}

function lettersIn(rows: readonly KeyValue[], prefix: string): StoredLetter[] {
  return rows.flatMap((row) => {
    const name = nameIn(row.keyText(), queueKey(prefix, 'dead'));
    const letter = letterOf(row.text());
    return name === undefined || letter === undefined ? [] : { ...letter, keys: keysOf(prefix, name) };
  });
}

/** False, and nothing is written, if one of the letters is gone. */
async function change(
  kv: RecipeDeps['kv'],
  letters: readonly StoredLetter[],
  writesOf: typeof retryWrites,
  options: CallOptions,
): Promise<boolean> {
  const txn = kv.txn();
  for (const letter of letters) {
    txn.if(letter.keys.dead, 'version', '>', 0);
    for (const { key, value } of writesOf(letter.keys, letter)) {
      if (value === undefined) txn.delete(key);
      else txn.set(key, value);
    }
  }
  return (await txn.commit(options)).succeeded;
}

function sizeOf(letter: StoredLetter): Size {
  const { keys, json = '' } = letter;
  return { operations: retryWrites(keys, letter).length, characters: json.length + 4 * keys.oversized.length };
}
