/** Calls that count, list and remove the jobs of a queue without taking them. */
import { queueKey, type QueuePart } from '@kvorum/protocol/internal/recipe-keys.js';
import type { KeyValue } from '../../base/key-value.js';
import type { DeleteResult } from '../../kv/key-calls.js';
import type { RecipeDeps } from '../recipe.js';
import { DeadLetter } from './dead-letter.js';
import { keysOf, nameIn, pointerOf } from './job-keys.js';
import { commitRemoval } from './order-keys.js';

/** How many jobs a queue has in each state. */
export interface QueueCounts {
  /** Available to workers. */
  readonly waiting: number;
  /** Waiting for their delay to end, or for their next attempt. */
  readonly delayed: number;
  /** Held by a worker. */
  readonly active: number;
  /** Dead letters. */
  readonly dead: number;
}

type Kv = RecipeDeps['kv'];

export async function countJobs({ kv, countShallow }: RecipeDeps, prefix: string): Promise<QueueCounts> {
  const any = kv.list({ prefix, limit: 1, keysOnly: true });
  await any.toArray();
  const revision = await any.revision();
  const count = (kind: QueuePart): Promise<number> => countShallow({ prefix: queueKey(prefix, kind), revision });
  const [jobs, marks, active, dead, oversized] = await Promise.all([
    count('jobs'),
    count('marks'),
    countHeld(kv, prefix, revision),
    count('dead'),
    count('oversized'),
  ]);
  // Keys that were deleted by hand can leave others behind.
  const marked = Math.min(jobs, marks);
  const held = Math.min(marked, active);
  return { waiting: jobs - marked, delayed: Math.max(0, marked - held - oversized), active: held, dead };
}

/** Each `active` key names the jobs that a worker took together. It still holds those whose mark has that key's name. */
async function countHeld(kv: Kv, prefix: string, revision: number): Promise<number> {
  const claims = await kv.list({ prefix: queueKey(prefix, 'active'), revision }).toArray();
  const taken = claims.flatMap((row) => {
    const token = nameIn(row.keyText(), queueKey(prefix, 'active'));
    return token === undefined
      ? []
      : row
          .text()
          .split('/')
          .map((name) => ({ token, mark: keysOf(prefix, name).mark }));
  });
  const marks = await kv.getMany(
    taken.map(({ mark }) => mark),
    { revision },
  );
  return taken.filter(({ token }, at) => marks[at]?.text() === token).length;
}

export async function listDeadLetters<T>(kv: Kv, prefix: string): Promise<DeadLetter<T>[]> {
  const letters: DeadLetter<T>[] = [];
  for (const row of await kv.list({ prefix: queueKey(prefix, 'dead') }).toArray()) {
    const name = nameIn(row.keyText(), queueKey(prefix, 'dead'));
    if (name === undefined) continue;
    const keys = keysOf(prefix, name);
    const letter = row.json<{ readonly value?: T; readonly error: string }>();
    const kept = letter.value === undefined ? await kv.get(keys.job, { revision: row.revision }) : undefined;
    const value = (kept === undefined ? letter.value : jsonOrText(kept)) as T;
    letters.push(new DeadLetter({ kv, keys, value, error: letter.error, isOversized: letter.value === undefined }));
  }
  return letters;
}

/** False if there is no such job or dead letter, or if a worker holds the job. */
export async function removeJob(kv: Kv, prefix: string, id: string): Promise<boolean> {
  for (;;) {
    const pointer = await kv.get(pointerOf(prefix, id));
    const name = pointer?.text() ?? id;
    if (name.includes('/')) return false;
    const keys = keysOf(prefix, name);
    // A worker that takes the job after this read writes `tries`, and so fails the comparison.
    const tries = await kv.get(keys.tries);
    const mark = await kv.get(keys.mark);
    if (tries !== undefined && mark?.modRevision === tries.modRevision) return false;
    const txn = kv
      .txn()
      .if(keys.tries, 'modRevision', '=', tries?.modRevision ?? 0)
      .delete(keys.job)
      .delete(keys.dead);
    for (const key of [keys.mark, keys.tries, keys.oversized]) txn.delete(key);
    if (pointer !== undefined) txn.if(pointer.key, 'modRevision', '=', pointer.modRevision).delete(pointer.key);
    const { succeeded, results, cleanUp } = await commitRemoval(kv, txn, [keys]);
    await cleanUp;
    if (succeeded) return (results.slice(0, 2) as DeleteResult[]).some(({ deleted }) => deleted);
  }
}

function jsonOrText(row: KeyValue): unknown {
  try {
    return row.json();
  } catch {
    return row.text();
  }
}
