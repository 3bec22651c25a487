/**
 * What passes when a disk, the memory or a quota is full. What frees room always does. The workers of a queue must write
 * in order to empty it, so they have a reserve. They are known by their keys, because neither clients nor stored logs mark them.
 *
 * The state machine checks quotas with these rules, so a change of them needs a new feature level.
 */
import { byteAt, readU32 } from '../base/bytes.js';
import { SLASH } from './claims/claim.js';
import { encodedStampBytes, FLAG_LEASE, FLAG_SESSION, FLAG_TTL } from './command.js';
import type { CommandFields } from './command-fields.js';
import { bodyStartOf } from './owners.js';
import { hasOperation, type Operation, storesData, type Transaction } from './transaction.js';

/** `lease` is a grant that may be a worker's: in old logs, those look like all others. */
export type RoomNeeded = 'none' | 'reserve' | 'lease' | 'room';

const WORKER_PARTS = ['/marks/', '/tries/', '/active/', '/uncounted/', '/dead/', '/oversized/', '/rate/'];
/** A worker puts this key, without a value, to learn how far its watch is. */
const LOOK_KEY_END = '/look/now';
/** The highest 12 bits of the id that a worker chooses for its lease. */
const WORKER_LEASE_BITS = 0xf71;

export function roomOfTransaction(transaction: Transaction): RoomNeeded {
  if (!storesData(transaction)) return 'none';
  return hasOperation(transaction, addsOtherData) ? 'room' : 'reserve';
}

/** Of a valid command of that type. A put of an empty value ends with its key, which has its length before it. */
export function roomOfPut(command: Uint8Array): RoomNeeded {
  if (!endsAt(command, command.length, LOOK_KEY_END)) return 'room';
  const flags = byteAt(command, 1);
  if (!isPassing(flags)) return 'room';
  const at = bodyStartOf(command) + encodedStampBytes(flags, byteAt(command, 3)) + 8;
  return at + 4 + readU32(command, at) === command.length ? 'reserve' : 'room';
}

/** The same as `reserve` from {@link roomOfPut}, for a put that is decoded. */
export function isLook({ bytes, flags, keyEnd, restStart, restEnd }: CommandFields): boolean {
  return restStart === restEnd && isPassing(flags) && endsAt(bytes, keyEnd, LOOK_KEY_END);
}

/** Whether a put has a ttl or a lease, and no condition. */
function isPassing(flags: number): boolean {
  return (flags & ~FLAG_SESSION) === FLAG_TTL || (flags & ~FLAG_SESSION) === FLAG_LEASE;
}

/** Of a valid command of that type. */
export function roomOfGrant(command: Uint8Array): RoomNeeded {
  return readU32(command, bodyStartOf(command) + 4) >>> 20 === WORKER_LEASE_BITS ? 'reserve' : 'lease';
}

function addsOtherData(operation: Operation): boolean {
  // The marks of a claim without a lease would stay in the reserve for ever.
  if (operation.kind === 'claim') return operation.lease === 0n;
  return (operation.kind === 'put' || operation.kind === 'increment') && !isWorkerKey(operation.key);
}

function isWorkerKey(key: Uint8Array): boolean {
  const end = key.lastIndexOf(SLASH) + 1;
  return WORKER_PARTS.some((part) => endsAt(key, end, part)) && key.some((_, at) => endsAt(key, at + 1, 'queues/'));
}

/** Whether the bytes before `end` are this ASCII text. */
function endsAt(bytes: Uint8Array, end: number, text: string): boolean {
  for (let back = 1; back <= text.length; back += 1)
    if (bytes[end - back] !== text.charCodeAt(text.length - back)) return false;
  return true;
}
