/**
 * Lets a worker over HTTP end its job at any node, as in SQS. The node that has taken the job gives the worker a
 * *receipt*: the job's `Hold` and the worker's options, as text. A later request makes a `Hold` of the receipt again,
 * and ends it like any other hold.
 *
 * A receipt grants no rights: the request writes with its caller's grants. An ending by receipt differs from a client's
 * in two ways. The ending needs the job's mark, so that a repeated request changes nothing. And if the ending fails,
 * the worker keeps the job.
 */
import { queueKey } from '@kvorum/protocol/internal/recipe-keys.js';
import { toBytes } from '../../../base/bytes.js';
import { ClientError } from '../../../base/errors.js';
import { KeyValue } from '../../../base/key-value.js';
import { Leases } from '../../../kv/leases.js';
import { now } from '../../../kv/moment.js';
import { keysOf } from '../formats/job-keys.js';
import type { QueueCall } from '../formats/queue-prefix.js';
import { Attempts } from './attempts.js';
import { Hold, isCancelledMark } from './hold.js';
import type { JobParts } from './job.js';

/** The options of a take that its ending needs. 0 in `keepMs`, and -1 in `backoffMs`, stand for the default. */
export type ReceiptOptions = Record<'timeoutMs' | 'attempts' | 'backoffMs' | 'keepMs', number>;

const numberNames = [
  ...['timeoutMs', 'attempts', 'backoffMs', 'keepMs'],
  ...['revision', 'writtenAt', 'take', 'counted', 'ended', 'failed', 'spared'],
] as const;
const form = new RegExp(`^((?:-?\\d{1,16} ){${numberNames.length}})((\\d{1,20})\\.[^/]*)/([^/]+)$`, 's');

export interface Receipt extends Record<(typeof numberNames)[number], number> {
  readonly lease: bigint;
  readonly token: string;
  readonly name: string;
}

export function receiptText({ revision, row, take, tries, claim, keys }: Hold, options: ReceiptOptions): string {
  const numbers = { ...options, ...tries, spared: Number(tries.wasSpared), revision, writtenAt: row.modRevision, take };
  return `${numberNames.map((name) => numbers[name]).join(' ')} ${claim.token}/${keys.name}`;
}

/** Undefined if the text is no receipt. */
export function receiptIn(text: string): Receipt | undefined {
  const [, numbers, token = '', lease = '', name = ''] = form.exec(text) ?? [];
  if (numbers === undefined) return undefined;
  const values = numbers.split(' ');
  const fields = Object.fromEntries(numberNames.map((field, at) => [field, Number(values[at])]));
  return { ...fields, lease: BigInt.asUintN(64, BigInt(lease)), token, name } as Receipt;
}

/**
 * Ends the attempt, and then revokes its lease. False if the job was cancelled, or the worker no longer holds it.
 * @param needsValue whether the job may become a dead letter
 */
export async function endByReceipt(
  { deps, prefix }: QueueCall,
  receipt: Receipt,
  needsValue: boolean,
  end: (parts: JobParts<undefined>, receipt: Receipt) => Promise<void>,
): Promise<boolean> {
  const { token, name, revision, take, timeoutMs, writtenAt } = receipt;
  const keys = keysOf(prefix, name);
  const meta = { createRevision: writtenAt, modRevision: writtenAt, version: 1 };
  const stored = needsValue ? await deps.kv.get(keys.job) : undefined;
  const row = stored ?? new KeyValue(toBytes('key', keys.job), new Uint8Array(0), meta, revision);
  const lease = deps.resumeLease({ id: receipt.lease, ttlMs: timeoutMs, lived: now(deps.upkeep) });
  const shared = { lease, prefix, takes: 0, holds: new Set<Hold>() };
  const key = queueKey(prefix, 'active', token);
  const claim = { shared, token, key, history: deps.history(), names: [name], crashed: [], open: 1 };
  const tries = { ...receipt, wasSpared: receipt.spared === 1 };
  const hold = new Hold({ keys, row, take, revision, claim, index: undefined, own: undefined }, tries, deps.aborts);
  hold.isOfReceipt = true;
  const options = { attemptsMax: receipt.attempts, keepMs: receipt.keepMs || undefined, report: () => undefined };
  const attempts = new Attempts(deps, timeoutMs);
  try {
    await end({ deps, attempts, hold, value: undefined, isJson: stored !== undefined, ...options }, receipt);
    return hold.cancelled === undefined;
  } catch (error) {
    Leases.pause(lease, null);
    if (error instanceof ClientError && error.code === 'CONDITION_FAILED') return false;
    throw error;
  }
}

/** Rejects with JOB_CANCELLED or JOB_LOST unless the worker holds the job. */
export async function checkReceipt({ deps, prefix }: QueueCall, { name, token, revision }: Receipt): Promise<void> {
  const { id, mark: key } = keysOf(prefix, name);
  const mark = await deps.kv.get(key);
  if (mark?.text() !== token) throw jobLost(id);
  if (!isCancelledMark(mark, token, revision)) return;
  const message = `job ${id} was cancelled; stop working on it, and then send any ending, such as release, so that its group can go on`;
  throw new ClientError('JOB_CANCELLED', message);
}

export function jobLost(id: string): ClientError {
  const message = `this worker no longer holds job ${id}: it was not extended within its timeout, or its attempt has ended; stop working on it`;
  return new ClientError('JOB_LOST', message);
}
