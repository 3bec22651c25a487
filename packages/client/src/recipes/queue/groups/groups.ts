/**
 * Groups of jobs: those of one group run one at a time, in order, and groups take turns.
 *
 * Only a group's first job, its *head*, is under `jobs`, so workers claim it like any other. The rest are *parked*:
 *
 * | key | value |
 * |---|---|
 * | `jobs/POSITION:ID%:GROUP` | the head |
 * | `parked/~GROUP%:POSITION:ID` | each further job |
 * | `groups/GROUP` | the name of the head |
 * | `ids/ID` | the name of the job, also for a generated id |
 * | `ids/%OID` | the job's options, which so need not move with it |
 * | `order/%groups` | the latest time in the position of a new job |
 *
 * A new job becomes the head if `groups/GROUP` is missing, and is parked otherwise. The server decides that, so
 * producers never compete. The transaction that deletes a head also *advances* the group: it moves the first parked job
 * to the end of the queue, or deletes `groups/GROUP` if there is none. `group-repair.ts` handles heads that were deleted
 * in another way. The new position of a head still tells when the job was added; see `headNameAt`.
 *
 * A stored queue can have a second head in a group. The group's key does not name that job, so its end advances nothing.
 */
import { txnOperationsMax } from '@kvorum/protocol';
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { toBytes } from '../../../base/bytes.js';
import { ClientError } from '../../../base/errors.js';
import type { KeyValue } from '../../../base/key-value.js';
import type { Txn, TxnBuilder, TxnRows } from '../../../kv/txn.js';
import { ORDER_LEVEL } from '../../../servers/resolver.js';
import type { Size } from '../helpers/batches.js';
import {
  groupKey,
  headNameAt,
  type JobKeys,
  keysOf,
  parkedPrefix,
  pointerOf,
  timeIn,
  timeName,
} from '../formats/job-keys.js';
import { type End, ORDER_TTL_MS, readEnd } from '../adding/order-keys.js';
import { type ProducerDeps, type QueueCall } from '../formats/queue-prefix.js';

/** What becomes of a group without its head, as long as these keys are unchanged. */
export interface Advance {
  readonly prefix: string;
  readonly group: string;
  /** The modRevision of the group's key. 0 if that is missing, as during an import. */
  readonly revision: number;
  /** The first parked job, and its keys as the head. */
  readonly next: { readonly row: KeyValue; readonly keys: JobKeys } | undefined;
  readonly size: Size;
}

/** A position behind the waiting jobs and the parked ones. Those have no `order` keys, so one key keeps their latest time. */
export async function readGroupEnd(call: QueueCall<ProducerDeps>): Promise<End> {
  const { deps, prefix, deadline } = call;
  // Below this level, a full node does not let workers advance a group.
  await deps.untilLevel(ORDER_LEVEL, deadline.step());
  const end = await readEnd(call, 0);
  const [key, time] = [queueKey(prefix, 'order', '%groups'), timeName(end.timeMs)];
  const txn = deps.kv.txn().if(key, 'value', '>', toBytes('value', time));
  const raising = txn.get(key).else().set(key, time, { ttl: ORDER_TTL_MS });
  const { succeeded, results, revision } = await raising.commit(deadline.step()).catch(noJobChanged);
  return { ...end, revision, timeMs: (succeeded && timeIn(results[0]?.text() ?? '')) || end.timeMs };
}

/** One for each job. Undefined if its group has another head. */
export async function readAdvances(call: QueueCall<ProducerDeps>, heads: JobKeys[]): Promise<(Advance | undefined)[]> {
  const { deps, prefix, deadline } = call;
  const advances: (Advance | undefined)[] = [];
  while (advances.length < heads.length) {
    const some = heads.slice(advances.length, advances.length + txnOperationsMax / 2);
    const txn: Txn = deps.kv.txn();
    for (const { group = '' } of some) txn.get(groupKey(prefix, group));
    for (const { group = '' } of some) txn.list({ prefix: parkedPrefix(prefix, group), limit: 1 });
    const [{ results }, end] = await Promise.all([txn.commit(deadline.step()).catch(noJobChanged), readEnd(call, 0)]);
    for (const [index, { name, group = '', job }] of some.entries()) {
      const named = results[index] as KeyValue | undefined;
      const { rows, more } = results[some.length + index] as TxnRows;
      const [row] = rows;
      // The answer is full, so the next transaction reads the rest. It has room for one job at least.
      if (row === undefined && more && index > 0) break;
      const position = { ...end, timeMs: Math.max(end.timeMs, timeIn(name) ?? 0), index };
      const parked = row && keysOf(prefix, row.keyText().slice(queueKey(prefix, 'parked').length));
      const next = row && parked && { row, keys: keysOf(prefix, headNameAt(position, { ...parked, group })) };
      const size = { operations: 4, characters: 8 * (next?.keys.job ?? job).length + (row?.value.length ?? 0) };
      const isHead = named === undefined || named.text() === name;
      advances.push(isHead ? { prefix, group, revision: named?.modRevision ?? 0, next, size } : undefined);
    }
  }
  return advances;
}

/** Makes the transaction fail if the group has changed since it was read. */
export function writeAdvance(txn: Txn, { prefix, group, revision, next }: Advance): void {
  const [key, parked] = [groupKey(prefix, group), parkedPrefix(prefix, group)];
  txn.if(key, 'modRevision', '=', revision);
  if (next === undefined) return void (txn as TxnBuilder).ifAll([parked, `${parked}~`], 'version', '=', 0).delete(key);
  const { row, keys } = next;
  txn.if(row.key, 'modRevision', '=', row.modRevision).delete(row.key);
  txn.set(keys.job, row.value).set(key, keys.name).set(pointerOf(prefix, keys.id), keys.name);
}

/** These transactions change no job, so their unknown outcome is not that of the caller's write. */
function noJobChanged(error: unknown): never {
  if (!(error instanceof ClientError) || !error.mayHaveHappened) throw error;
  throw new ClientError(error.code, `no job was changed: reading its group failed with ${error.code}`, {}, error);
}
