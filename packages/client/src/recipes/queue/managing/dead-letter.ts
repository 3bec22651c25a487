/**
 * The dead-letter queue: jobs that have run out of attempts or were buried, which BullMQ calls failed jobs. This file
 * lists them, returns them to the queue and deletes them. `job.ts` writes them.
 *
 * A letter returns to its old place. In a group, it is added again at the end instead, under a new name.
 *
 * A letter keeps its id until a new job is added with that id. The letter then gets a generated id, because whoever
 * deletes or finishes a job also deletes the pointer of its id. The letter keeps its position, and so its order among
 * the other letters.
 */
import { keyAfter } from '@kvorum/protocol';
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { checkOptions } from '../../../base/call-options-check.js';
import { ClientError, partlyDone } from '../../../base/errors.js';
import type { KeyValue } from '../../../base/key-value.js';
import type { Duration } from '../../../base/quantity.js';
import { type CallOptions, checkCallOptions, durationMs } from '../../../kv/call-options.js';
import { throwFirstError } from '../../../kv/many.js';
import { wallMs } from '../../recipe.js';
import { chunksOf, type Size } from '../helpers/batches.js';
import { findCurrentJob } from '../adding/chains.js';
import { Deadline } from '../helpers/deadline.js';
import { readGroupEnd } from '../groups/groups.js';
import { type JobKeys, keysOf, nameAt, nameIn, nameWith, pointerOf, POSITION_DIGITS } from '../formats/job-keys.js';
import type { QueueCall } from '../formats/queue-prefix.js';
import type { QueueStore } from '../reading/queue-store.js';
import { checkPosition } from './stored-jobs.js';
import { deleteWrites, jsonOrText, type Letter, letterOf, retryWrites, type Writes } from '../formats/stored-values.js';
import { writeJob } from '../adding/write-job.js';

interface StoredLetter extends Letter {
  readonly keys: JobKeys;
  readonly modRevision: number;
}

/** The options of a queue's `deleteDeadLetters`. */
export interface DeleteDeadLettersOptions extends CallOptions {
  /** Deletes only the letters that failed at least this long ago. Letters without `failedAtMs` then stay. */
  readonly olderThan?: Duration | undefined;
}

const deleteNames: ReadonlySet<string> = new Set(['olderThan', 'signal', 'timeoutMs']);
/** The keys that a dead letter can have beside `dead`. */
const movedKinds = ['options', 'job', 'mark', 'oversized'] as const;
/** How many letters a call that retries or deletes all letters has in memory. */
const PAGE_LETTERS = 126;

/** A job that is no longer retried, because it ran out of attempts or was buried. */
export class DeadLetter<T = unknown> {
  /** The id that `add` returned, or a generated id if a new job has taken over the first id. */
  readonly id: string;
  /** What was passed to `add`. */
  readonly value: T;
  /** The `group` that `add` was given, if any. */
  readonly group: string | undefined;
  /** Why the last attempt failed. */
  readonly error: string;
  readonly #queue: Omit<QueueCall, 'deadline'>;
  readonly #letter: StoredLetter;

  constructor(queue: Omit<QueueCall, 'deadline'>, letter: StoredLetter, value: T) {
    this.id = letter.keys.id;
    this.value = value;
    this.group = letter.keys.group;
    this.error = letter.error;
    this.#queue = queue;
    this.#letter = letter;
  }

  /** When the last attempt failed, in milliseconds since 1970. Can be missing. */
  get failedAtMs(): number | undefined {
    return this.#letter.failedAtMs;
  }

  /** The stack of the last attempt's error, if the error had a stack and there was room. */
  get stack(): string | undefined {
    return this.#letter.stack;
  }

  /** The id that the letter had until a new job was added with that id. */
  get formerId(): string | undefined {
    return this.#letter.formerId;
  }

  /** Returns the job to the queue and resets its attempt count. */
  async retry(options: CallOptions = {}): Promise<void> {
    await this.#apply(options, retry);
  }

  /** Deletes the dead letter. */
  async delete(options: CallOptions = {}): Promise<void> {
    await this.#apply(options, ({ deps, deadline }, letter) =>
      change(deps.kv, [letter], deleteWrites, deadline.step()),
    );
  }

  /** Runs an action on the letter, even if the letter has got another id since it was read. */
  async #apply(options: CallOptions, action: typeof retry): Promise<void> {
    checkCallOptions(options);
    const { deps, prefix } = this.#queue;
    const call = { deps, prefix, deadline: new Deadline(deps, options) };
    if (await action(call, this.#letter)) return;
    const position = queueKey(prefix, 'dead', `${this.#letter.keys.name.slice(0, POSITION_DIGITS)}:`);
    const rows = await deps.kv.list({ prefix: position, ...call.deadline.step() }).toArray();
    const renamed = lettersIn(rows, prefix).find(({ keys, formerId }) => formerId && keys.group === this.group);
    if (renamed !== undefined) await action(call, renamed);
  }
}

export async function listDeadLetters<T>({ deps, prefix, deadline }: QueueCall): Promise<DeadLetter<T>[]> {
  const { kv } = deps;
  const rows = await kv.list({ prefix: queueKey(prefix, 'dead'), ...deadline.step() }).toArray();
  const letters: DeadLetter<T>[] = [];
  for (const letter of lettersIn(rows, prefix)) {
    const json =
      letter.json ?? (await kv.get(letter.keys.job, { revision: rows[0]?.revision, ...deadline.step() }))?.text();
    letters.push(new DeadLetter({ deps, prefix }, letter, (json && jsonOrText(json, deps.strictJson)) as T));
  }
  return letters;
}

/** False if no dead letter has this id. */
export async function retryLetter(call: QueueCall, id: string, position?: string): Promise<boolean> {
  const { deps, prefix, deadline } = call;
  const { keys } = await findCurrentJob(call, id);
  checkPosition(keys, position);
  const row = keys && (await deps.kv.get(keys.dead, deadline.step()));
  const [letter] = row === undefined ? [] : lettersIn([row], prefix);
  return letter !== undefined && retry(call, letter);
}

/** Gives a dead letter a generated id. Does nothing if the letter has changed meanwhile. */
export async function renameLetter(call: QueueCall, old: JobKeys, formerId: string): Promise<void> {
  const { deps, prefix, deadline } = call;
  const stored = [old.dead, ...movedKinds.map((kind) => old[kind])];
  const [dead, ...others] = await deps.kv.getMany(stored, deadline.step());
  if (dead === undefined) return;
  const id = nameAt({ timeMs: wallMs(deps), revision: dead.revision, chance: deps.random.next(), index: 0 }, undefined);
  // A name without an id can be too short for a position.
  const position = old.name.length < POSITION_DIGITS ? id : old.name.slice(0, POSITION_DIGITS);
  const keys = keysOf(prefix, nameWith(position, id, old.group));
  const txn = deps.kv.txn().if(old.dead, 'modRevision', '=', dead.modRevision).delete(old.dead);
  txn.set(keys.dead, `${dead.text().trimEnd().slice(0, -1)},"formerId":${JSON.stringify(formerId)}}`);
  for (const [at, kind] of movedKinds.entries())
    if (others[at]) txn.delete(old[kind]).set(keys[kind], others[at].value);
  if (old.pointer !== undefined) txn.delete(old.pointer);
  txn.set(pointerOf(prefix, id), keys.name);
  await txn.commit(deadline.step()).catch((error: unknown) => {
    if (!(error instanceof ClientError) || error.code !== 'REQUEST_TOO_LARGE') throw error;
    const message = `the dead letter ${JSON.stringify(formerId)} is too large to get another id; retry or remove it, and add the job again`;
    throw new ClientError(error.code, message, { field: 'id' }, error);
  });
}

/** False if the letter is gone. */
async function retry(call: QueueCall, letter: StoredLetter): Promise<boolean> {
  const { deps, prefix, deadline } = call;
  const { json, keys: old } = letter;
  if (old.group === undefined || json === undefined) return change(deps.kv, [letter], retryWrites, deadline.step());
  const keys = keysOf(prefix, nameAt({ ...(await readGroupEnd(call)), index: 0 }, old.id, old.group));
  const txn = deps.kv.txn().if(old.dead, 'version', '>', 0).delete(old.dead);
  writeJob(call, txn, { keys, json, isFirst: true });
  return (await txn.commit(deadline.step())).succeeded;
}

/**
 * @param retryInGroup retries one letter of a group. The dashboard leaves that to a node.
 * @param done counts the retried letters, also if the call fails
 * @param group retries only the letters of this group
 */
export function retryAllLetters(
  call: QueueCall<QueueStore>,
  retryInGroup: (keys: JobKeys) => Promise<boolean>,
  done?: { letters: number },
  group?: string,
): Promise<number> {
  const isWanted = ({ keys }: StoredLetter): boolean => group === undefined || keys.group === group;
  return changeAll(call, 'retried', retryWrites, isWanted, retryInGroup, done);
}

/** Checks the options, and returns the call that deletes the letters. */
export function deletingLetters(options: DeleteDeadLettersOptions): (call: QueueCall<QueueStore>) => Promise<number> {
  checkOptions(options, deleteNames);
  const ageMs = options.olderThan === undefined ? undefined : durationMs('olderThan', options.olderThan);
  return (call) => {
    const nowMs = wallMs(call.deps);
    const isWanted = ({ failedAtMs = nowMs }: Letter): boolean => ageMs === undefined || nowMs - failedAtMs >= ageMs;
    return changeAll(call, 'deleted', deleteWrites, isWanted);
  };
}

/** Skips the letters that are written after the call began, so the call ends even if all jobs fail again. */
async function changeAll(
  { deps: { kv }, prefix, deadline }: QueueCall<QueueStore>,
  verb: string,
  writesOf: typeof retryWrites,
  isWanted: (letter: StoredLetter) => boolean,
  changeInGroup?: (keys: JobKeys) => Promise<boolean>,
  done = { letters: 0 },
): Promise<number> {
  const apply = async (letters: readonly StoredLetter[]): Promise<void> => {
    if (await change(kv, letters, writesOf, deadline.step(), true)) done.letters += letters.length;
    else if (letters.length > 1) throwFirstError(await Promise.allSettled(letters.map((letter) => apply([letter]))));
  };
  // Each group's letters keep their order.
  const applyInGroup = async (letters: readonly StoredLetter[], group: string | undefined): Promise<void> => {
    for (const { keys } of letters) if (keys.group === group && (await changeInGroup?.(keys))) done.letters += 1;
  };
  const page = (start?: Uint8Array): Promise<KeyValue[]> =>
    kv.list({ prefix: queueKey(prefix, 'dead'), start, limit: PAGE_LETTERS, ...deadline.step() }).toArray();
  try {
    let rows = await page();
    const began = rows[0]?.revision ?? 0;
    for (;;) {
      const letters = lettersIn(rows, prefix).filter((letter) => letter.modRevision <= began && isWanted(letter));
      const groups = new Set(letters.flatMap(({ keys }) => (changeInGroup && keys.group) ?? []));
      const others = letters.filter(({ keys }) => !groups.has(keys.group ?? ''));
      for (const chunk of chunksOf(others, (letter) => sizeOf(writesOf(letter.keys, letter)))) await apply(chunk);
      throwFirstError(await Promise.allSettled([...groups].map((group) => applyInGroup(letters, group))));
      const last = rows[PAGE_LETTERS - 1];
      if (last === undefined) return done.letters;
      rows = await page(keyAfter(last.key));
    }
  } catch (error) {
    if (done.letters === 0 || !(error instanceof ClientError)) throw error;
    throw partlyDone(error, `at least ${done.letters} dead letters were ${verb}; repeat the call for the others`);
  }
}

function lettersIn(rows: readonly KeyValue[], prefix: string): StoredLetter[] {
  return rows.flatMap((row) => {
    const name = nameIn(row.keyText(), queueKey(prefix, 'dead'));
    const letter = letterOf(row.text());
    return name === undefined || letter === undefined
      ? []
      : { ...letter, keys: keysOf(prefix, name), modRevision: row.modRevision };
  });
}

/** False, and nothing is written, if one of the letters is gone, or with `isExact` if a letter's job has died again. */
async function change(
  kv: QueueStore['kv'],
  letters: readonly StoredLetter[],
  writesOf: typeof retryWrites,
  options: CallOptions,
  isExact = false,
): Promise<boolean> {
  const txn = kv.txn();
  for (const letter of letters) {
    if (isExact) txn.if(letter.keys.dead, 'modRevision', '=', letter.modRevision);
    else txn.if(letter.keys.dead, 'version', '>', 0);
    for (const { key, value } of writesOf(letter.keys, letter)) {
      if (value === undefined) txn.delete(key);
      else txn.set(key, value);
    }
  }
  return (await txn.commit(options)).succeeded;
}

/** Each key counts twice, which leaves room for the comparison. */
function sizeOf(writes: Writes): Size {
  const characters = writes.reduce((sum, { key, value = '' }) => sum + 2 * key.length + value.length, 0);
  return { operations: writes.length, characters };
}
