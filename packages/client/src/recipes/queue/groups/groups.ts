/**
 * Groups of jobs: the jobs of one group run one at a time, in order, and groups take turns.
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
 * to the end of the queue, or deletes `groups/GROUP` if there is none. `group-repair.ts` handles heads that were
 * deleted in another way. The new position of a head still tells when the job was added; see `headNameAt`.
 *
 * A stored queue can have a second head in a group. The group's key does not name that job, so its end advances
 * nothing.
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
  isAddedAlone,
  isMovedHead,
  type JobKeys,
  keysOf,
  parkedPrefix,
  pointerOf,
  timeIn,
  timeName,
} from '../formats/job-keys.js';
import { type End, ORDER_TTL_MS, readEnd } from '../adding/order-keys.js';
import { type QueueCall } from '../formats/queue-prefix.js';

/** What becomes of a group without its head, as long as these keys are unchanged. */
export interface Advance {
  readonly prefix: string;
  readonly group: string;
  /** The value of the group's key. Undefined if the key is missing, as during an import. */
  readonly head: string | undefined;
  /** The likely modRevision of the group's key, which a node compares faster than a value. */
  readonly revision: number | undefined;
  /** The first parked job, its keys as the head, and the `order` key that it may have. */
  readonly next: { readonly row: KeyValue; readonly keys: JobKeys; readonly order: string | undefined } | undefined;
  readonly size: Size;
}

/**
 * A position behind the waiting and the parked jobs. Most parked jobs have no `order` key, so one key keeps their
 * latest time.
 */
export async function readGroupEnd(call: QueueCall): Promise<End> {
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

/**
 * Reads an advance for each head. An advance is undefined if the job's group has another head.
 * @param writtenAt the modRevision of each job. It saves reading the groups' keys: if a key names another job, its
 * advance fails.
 */
export async function readAdvances(
  call: QueueCall,
  heads: JobKeys[],
  writtenAt?: readonly number[],
): Promise<(Advance | undefined)[]> {
  if (heads.length === 0) return [];
  const { deps, prefix, deadline } = call;
  const groups = heads.map(({ group = '' }) => group);
  const named = writtenAt === undefined ? groups.map((group) => groupKey(prefix, group)) : [];
  const [rows, end, groupKeys] = await Promise.all([
    firstParked(call, groups),
    readEnd(call, 0),
    deps.kv.getMany(named, deadline.step()),
  ]);
  return heads.map((own, index) => {
    const { name, group = '', job } = own;
    const [head, row] = [writtenAt === undefined ? groupKeys[index]?.text() : name, rows[index]];
    if (head !== undefined && head !== name) return undefined;
    const position = { ...end, timeMs: Math.max(end.timeMs, timeIn(name) ?? 0), index };
    const parked = row && keysOf(prefix, row.keyText().slice(queueKey(prefix, 'parked').length));
    const keys = parked && keysOf(prefix, headNameAt(position, parked));
    const order = parked && isAddedAlone(parked.name) ? parked.order : undefined;
    const characters = 10 * (keys?.job ?? job).length + (row?.value.length ?? 0);
    const size = { operations: order === undefined ? 4 : 5, characters };
    // A moved job was written with the key of its group, unless both were imported.
    const revision = isMovedHead(own) ? writtenAt?.[index] : undefined;
    return { prefix, group, head, revision, next: row && keys && { row, keys, order }, size };
  });
}

async function firstParked({ deps: { kv }, prefix, deadline }: QueueCall, groups: readonly string[]) {
  const firsts: (KeyValue | undefined)[] = [];
  while (firsts.length < groups.length) {
    const txn = kv.txn() as TxnBuilder;
    for (const group of groups.slice(firsts.length, firsts.length + txnOperationsMax))
      txn.list({ prefix: parkedPrefix(prefix, group), limit: 1 });
    const results = (await txn.read(deadline.step()).catch(noJobChanged)) as TxnRows[];
    for (const [at, { rows, more }] of results.entries()) {
      // The answer is full, so the rest is read again. An answer has room for one job at least.
      if (rows.length === 0 && more && at > 0) break;
      firsts.push(rows[0]);
    }
  }
  return firsts;
}

/** Makes the transaction fail if the group has changed since it was read. */
export function writeAdvance(txn: Txn, { prefix, group, head, revision, next }: Advance): void {
  const [key, parked] = [groupKey(prefix, group), parkedPrefix(prefix, group)];
  if (head === undefined) txn.if(key, 'version', '=', 0);
  else if (revision === undefined) txn.if(key, 'value', '=', head);
  else txn.if(key, 'modRevision', '=', revision);
  if (next === undefined) return void (txn as TxnBuilder).ifAll([parked, `${parked}~`], 'version', '=', 0).delete(key);
  const { row, keys, order } = next;
  txn.if(row.key, 'modRevision', '=', row.modRevision).delete(row.key);
  if (order !== undefined) txn.delete(order);
  txn.set(keys.job, row.value).set(key, keys.name).set(pointerOf(prefix, keys.id), keys.name);
}

/** These transactions change no job, so their unknown outcome does not put the caller's write in doubt. */
function noJobChanged(error: unknown): never {
  if (!(error instanceof ClientError) || !error.mayHaveHappened) throw error;
  throw new ClientError(error.code, `no job was changed: reading its group failed with ${error.code}`, {}, error);
}
