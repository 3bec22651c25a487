/**
 * What passes when a disk, the memory or a quota is full. What frees room always does. The workers of a queue must write
 * in order to empty it, so they have a reserve. They are known by their keys, because neither clients nor stored logs mark them.
 *
 * A worker's transaction writes only keys such as `queues/Q/marks/X`. From level 8, it must also do what only workers
 * do: claim jobs, compare a mark, or write nothing but a rate. From then on it may also move a group's next job, which
 * it compares and deletes, from `parked` to `jobs`.
 *
 * The state machine checks quotas with these rules, so a change of them needs a new feature level.
 */
import { byteAt, compareBytes, readU32 } from '../base/bytes.js';
import { SLASH } from './claims/claim.js';
import { encodedStampBytes, FLAG_LEASE, FLAG_SESSION, FLAG_TTL } from './command.js';
import type { CommandFields } from './command-fields.js';
import { FEATURE_LEVEL_MAX, JOB_GROUPS_LEVEL } from './feature-level.js';
import { bodyStartOf } from './owners.js';
import { hasClaim, hasOperation, type Operation, storesData, type Transaction } from './transaction.js';

/** `lease` is a grant that may be a worker's: in old logs, those look like all others. */
export type RoomNeeded = 'none' | 'reserve' | 'lease' | 'room';

const WORKER_PARTS = ['/marks/', '/tries/', '/active/', '/uncounted/', '/dead/', '/oversized/', '/rate/'];
/** What the move of a parked job writes. */
const MOVE_PARTS = ['/jobs/', '/groups/', '/ids/'];
const PARKED_PART = '/parked/';
/** A worker puts this key, without a value, to learn how far its watch is. */
const LOOK_KEY_END = '/look/now';
/** The highest 12 bits of the id that a worker chooses for its lease. */
const WORKER_LEASE_BITS = 0xf71;

/** @param level only the state machine needs it: what a leader refuses is in no log */
export function roomOfTransaction(transaction: Transaction, level = FEATURE_LEVEL_MAX): RoomNeeded {
  if (!storesData(transaction)) return 'none';
  const writesOnly = (isAllowed: (key: Uint8Array) => boolean): boolean =>
    !hasOperation(transaction, (operation) => addsOtherData(operation, isAllowed));
  if (level < JOB_GROUPS_LEVEL) return writesOnly(isWorkerKey) ? 'reserve' : 'room';
  const queue = queueOfMove(transaction);
  if (queue !== undefined) return writesOnly((key) => isKeyOfMove(key, queue)) ? 'reserve' : 'room';
  const usesMarks = hasClaim(transaction) || transaction.compares.some(({ key }) => isIn(key, '/marks/'));
  return writesOnly(usesMarks ? isWorkerKey : (key) => isIn(key, '/rate/')) ? 'reserve' : 'room';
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

function addsOtherData(operation: Operation, isAllowed: (key: Uint8Array) => boolean): boolean {
  // The marks of a claim without a lease would stay in the reserve for ever.
  if (operation.kind === 'claim') return operation.lease === 0n;
  return (operation.kind === 'put' || operation.kind === 'increment') && !isAllowed(operation.key);
}

/** The queue of a parked job that is compared and deleted, without the slash at its end. */
function queueOfMove({ compares, success }: Transaction): Uint8Array | undefined {
  const parked = compares.find(({ key, rangeEnd }) => rangeEnd === undefined && isIn(key, PARKED_PART))?.key;
  if (parked === undefined) return undefined;
  const isDeleted = success.some((step) => step.kind === 'delete' && compareBytes(step.key, parked) === 0);
  return isDeleted ? parked.subarray(0, nameStart(parked) - PARKED_PART.length) : undefined;
}

function isKeyOfMove(key: Uint8Array, queue: Uint8Array): boolean {
  const part = [...MOVE_PARTS, ...WORKER_PARTS].find((each) => endsAt(key, nameStart(key), each));
  return part !== undefined && compareBytes(key.subarray(0, nameStart(key) - part.length), queue) === 0;
}

function isWorkerKey(key: Uint8Array): boolean {
  return WORKER_PARTS.some((part) => isIn(key, part));
}

/** Whether the key is directly in this part of a queue. */
function isIn(key: Uint8Array, part: string): boolean {
  return endsAt(key, nameStart(key), part) && key.some((_, at) => endsAt(key, at + 1, 'queues/'));
}

function nameStart(key: Uint8Array): number {
  return key.lastIndexOf(SLASH) + 1;
}

/** Whether the bytes before `end` are this ASCII text. */
function endsAt(bytes: Uint8Array, end: number, text: string): boolean {
  for (let back = 1; back <= text.length; back += 1)
    if (bytes[end - back] !== text.charCodeAt(text.length - back)) return false;
  return true;
}
