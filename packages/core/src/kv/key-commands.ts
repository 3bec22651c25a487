/** The commands that write keys. Each has its own revision; its records are numbered by `sub`, from 0. */
import { byteAt, cloneBytes, readI64 } from '../base/bytes.js';
import {
  COMMAND_DELETE,
  COMMAND_EXPIRE,
  COMMAND_INCREMENT,
  COMMAND_PUT,
  COMMAND_TRANSACTION,
  FLAG_CLAIM,
  FLAG_EXPIRED,
  FLAG_IF_ABSENT,
  FLAG_IF_MOD_REVISION,
  FLAG_LEVEL_4,
  FLAG_KEEP_LIFETIME,
  FLAG_LEASE,
  FLAG_NUMBERS,
  FLAG_OR_EQUAL,
  FLAG_RANGE_END,
  FLAG_SESSION,
  FLAG_TTL,
  INCREMENT_BYTES,
  limitOf,
  RANGE_END_BYTES_MAX,
  encodedStampBytes,
} from './command.js';
import { type CommandFields, decodeKeyed, decodeStamp } from './command-fields.js';
import type { CommandRow, Execution, Task } from './execution.js';
import { LIFETIMES_LEVEL, WORKERS_RESERVE_LEVEL } from './feature-level.js';
import { keyMemory } from './key-memory.js';
import { isForeignLease, namesForeignLease } from './lease-commands.js';
import type { Outcome, WriteOutcome } from './outcome.js';
import { bodyStartOf } from './owners.js';
import { NO_GROWTH } from './quota.js';
import { isLook, roomOfPut, roomOfTransaction } from './room.js';
import { leaseOf } from './row-reader.js';
import { runOnce } from './session-commands.js';
import type { Transaction } from './transaction.js';
import { TransactionDecoder } from './transaction-codec.js';

const LIFETIME_FLAGS = FLAG_LEASE | FLAG_TTL | FLAG_KEEP_LIFETIME;
const CONDITION_FLAGS = FLAG_IF_MOD_REVISION | FLAG_IF_ABSENT;

export const keyCommands = {
  [COMMAND_PUT]: {
    level: 1,
    flags: [
      [FLAG_SESSION, 1],
      [FLAG_IF_MOD_REVISION, 1],
      [FLAG_IF_ABSENT, 1],
      // Stored logs have it at lower levels, where any lease is accepted.
      [FLAG_LEASE, 3],
      [FLAG_TTL, 3],
      [FLAG_KEEP_LIFETIME, 3],
    ],
    needs: roomOfPut,
    decode: decodePut,
    run: (execution) => runOnce(execution, runPut),
  },
  [COMMAND_DELETE]: {
    level: 1,
    flags: [
      [FLAG_SESSION, 1],
      [FLAG_IF_MOD_REVISION, 1],
      [FLAG_RANGE_END, 1],
      [FLAG_EXPIRED, 3],
    ],
    needs: 'none',
    decode: decodeDelete,
    run: (execution) => runOnce(execution, runDelete),
  },
  [COMMAND_INCREMENT]: {
    level: 3,
    flags: [
      [FLAG_SESSION, 3],
      [FLAG_TTL, 3],
    ],
    needs: 'room',
    decode: decodeIncrement,
    run: (execution) => runOnce(execution, runIncrement),
  },
  [COMMAND_TRANSACTION]: {
    level: 3,
    flags: [
      [FLAG_SESSION, 3],
      [FLAG_LEVEL_4, 4],
      [FLAG_CLAIM, 5],
      [FLAG_NUMBERS, 8],
      [FLAG_OR_EQUAL, 9],
    ],
    needs: (bytes) => roomOfTransaction(transactionIn(bytes)),
    decode: decodeStamp,
    run: (execution) => ((execution.fields.flags & FLAG_CLAIM) === 0 ? runOnce : runCopying)(execution, runTransaction),
  },
  [COMMAND_EXPIRE]: {
    level: 4,
    flags: [
      [FLAG_SESSION, 4],
      [FLAG_TTL, 4],
    ],
    // The new record has the whole value.
    needs: 'room',
    decode: decodeExpire,
    run: (execution) => runCopying(execution, changeDeadline),
  },
} satisfies Record<number, CommandRow>;

function decodePut(fields: CommandFields): void {
  const lifetime = fields.flags & LIFETIME_FLAGS;
  fields.check((fields.flags & CONDITION_FLAGS) !== CONDITION_FLAGS, 'more than one condition');
  fields.check((lifetime & (lifetime - 1)) === 0, 'more than one lifetime');
  decodeKeyed(fields);
}

function runPut(execution: Execution): WriteOutcome {
  const { state, fields, writer } = execution;
  const { index, currentRevision: revision } = state;
  const { source } = writer;
  if (isForeignLease(execution)) return execution.denied('lease');
  if (!hasLease(execution)) return { kind: 'leaseNotFound', revision };
  const isKnown = index.locate(fields.bytes, fields.keyStart, fields.keyEnd);
  const modRevision = isKnown && !index.state.isTombstone ? index.state.main : 0;
  if (!conditionHolds(fields, modRevision)) return { kind: 'conditionFailed', revision, modRevision };
  if (state.quota !== undefined) {
    const lease = (fields.flags & FLAG_KEEP_LIFETIME) === 0 ? leaseOf(fields.leaseLow, fields.leaseHigh) : 'keep';
    const { quota } = execution;
    const { keyStart, keyEnd, restStart, restEnd, ttlMs } = fields;
    const refusal = quota.refusal(
      quota.withPut(NO_GROWTH, isKnown, keyEnd - keyStart, restEnd - restStart, lease, ttlMs !== 0),
      state.featureLevel >= WORKERS_RESERVE_LEVEL && isLook(fields) ? 'worker' : 'none',
    );
    if (refusal !== undefined) return refusal;
  }
  source.setKey(fields.bytes, fields.keyStart, fields.keyEnd);
  source.setValue(fields.bytes, fields.restStart, fields.restEnd);
  source.setLease(fields.leaseLow, fields.leaseHigh);
  const deadlineMs = (fields.flags & FLAG_KEEP_LIFETIME) === 0 ? deadlineOf(execution) : writer.keepLifetime(isKnown);
  writer.put(isKnown, revision + 1, 0, deadlineMs);
  state.currentRevision = revision + 1;
  return { kind: 'put', revision: revision + 1, createRevision: source.createRevision, version: source.version };
}

function decodeDelete(fields: CommandFields): void {
  const isRange = (fields.flags & FLAG_RANGE_END) !== 0;
  fields.check(!isRange || (fields.flags & (FLAG_IF_MOD_REVISION | FLAG_EXPIRED)) === 0, 'condition on a range');
  decodeKeyed(fields);
  const length = fields.restEnd - fields.restStart;
  fields.check(isRange ? length > 0 && length <= RANGE_END_BYTES_MAX : length === 0, 'bad range end');
}

function runDelete(execution: Execution): WriteOutcome | Task<WriteOutcome> {
  return (execution.fields.flags & FLAG_RANGE_END) === 0 ? deleteKey(execution) : deleteRange(execution);
}

function decodeIncrement(fields: CommandFields): void {
  decodeKeyed(fields);
  fields.check(fields.restEnd - fields.restStart === INCREMENT_BYTES, 'an increment has three numbers');
  for (let at = fields.restStart; at < fields.restEnd; at += 8)
    fields.check(Number.isSafeInteger(readI64(fields.bytes, at)), 'number out of range');
}

function runIncrement({ state, fields, writer, counter, quota }: Execution): WriteOutcome {
  const { index, currentRevision: revision } = state;
  const { bytes, keyStart, keyEnd, restStart: at } = fields;
  const isKnown = index.locate(bytes, keyStart, keyEnd);
  const value = counter.add(isKnown, readI64(bytes, at), readI64(bytes, at + 8), readI64(bytes, at + 16));
  if (typeof value !== 'number') return { kind: 'incrementRefused', revision, ...value };
  const refusal =
    state.quota &&
    quota.refusal(
      quota.withPut(NO_GROWTH, isKnown, keyEnd - keyStart, String(value).length, 'keep', fields.ttlMs !== 0),
    );
  if (refusal !== undefined) return refusal;
  writer.source.setKey(bytes, keyStart, keyEnd);
  counter.write(isKnown, revision + 1, 0, value, fields.ttlMs);
  state.currentRevision = revision + 1;
  return { kind: 'increment', revision: revision + 1, value };
}

function decodeExpire(fields: CommandFields): void {
  decodeKeyed(fields);
  fields.check(fields.restEnd === fields.restStart, 'bytes after the key');
}

/**
 * For a command that can write far more than its own bytes. The session does not store `entryFull`, so that the write
 * can be repeated with the same sequence.
 */
function runCopying(execution: Execution, write: Parameters<typeof runOnce>[1]): Outcome | Task {
  if (!execution.mayCopy) return { kind: 'entryFull', revision: execution.state.currentRevision };
  return runOnce(execution, write);
}

/** Writes the key again, with its value and a new deadline. */
function* changeDeadline(execution: Execution): Task<WriteOutcome> {
  if (execution.budget.left === 0) yield;
  const { state, fields, writer, quota } = execution;
  const { index, currentRevision: revision } = state;
  const { bytes, keyStart, keyEnd } = fields;
  if (!index.locate(bytes, keyStart, keyEnd) || index.state.isTombstone)
    return { kind: 'expire', result: 'missing', revision };
  // A key from before feature level 3 can name a lease that does not exist.
  const { leaseLow, leaseHigh } = index.state;
  if ((leaseLow | leaseHigh) !== 0 && state.lifetimes.leases.find(leaseLow, leaseHigh) !== undefined)
    return { kind: 'expire', result: 'hasLease', revision };
  const isPast = writer.isPast();
  // An expired key is deleted here instead of by the leader, so that no later write sees a key that was reported missing.
  if (isPast) writer.writeTombstone(revision + 1, 0, bytes, keyStart, keyEnd, true);
  else {
    // Without its deadline, a cache can no longer evict the key. A new deadline always passes, because it frees room later.
    const kept = { bytes: index.state.recordBytes, memory: keyMemory(keyEnd - keyStart, false, false) };
    const refusal =
      state.quota && fields.ttlMs === 0 ? quota.refusal(quota.withDelete(kept, keyEnd - keyStart)) : undefined;
    if (refusal !== undefined) return refusal;
    // A copy, because the ring may give the old record's memory to the new one.
    const value = cloneBytes(locatedValue(execution));
    execution.countCopy(value.length);
    writer.source.setKey(bytes, keyStart, keyEnd);
    writer.source.setValue(value, 0, value.length);
    writer.source.setLease(0, 0);
    writer.put(true, revision + 1, 0, deadlineOf(execution));
  }
  state.currentRevision = revision + 1;
  return { kind: 'expire', result: isPast ? 'missing' : 'changed', revision: revision + 1 };
}

function runTransaction(execution: Execution): WriteOutcome | Task<WriteOutcome> {
  const { fields, decoder, transactions, budget } = execution;
  if (budget.left === 0) return afterPause(execution);
  const transaction = decoder.decode(fields.bytes, fields.restStart, fields.restEnd, 'BAD_ENTRY');
  if (fields.caller !== undefined && namesForeignLease(execution, transaction)) return execution.denied('lease');
  return transactions.run(transaction);
}

/** An entry can have tens of thousands of puts in its transactions. */
function* afterPause(execution: Execution): Task<WriteOutcome> {
  yield;
  const rest = runTransaction(execution);
  return rest.kind === undefined ? yield* rest : rest;
}

function deleteKey(execution: Execution): WriteOutcome {
  const { state, fields, writer } = execution;
  const { index, lifetimes, currentRevision: revision } = state;
  const { bytes, keyStart, keyEnd, flags } = fields;
  const isLive = index.locate(bytes, keyStart, keyEnd) && !index.state.isTombstone;
  const modRevision = isLive ? index.state.main : 0;
  if (!conditionHolds(fields, modRevision)) return { kind: 'conditionFailed', revision, modRevision };
  const isExpiry = (flags & FLAG_EXPIRED) !== 0;
  if (!isLive || (isExpiry && !execution.isDue(lifetimes.deadlines.timeOf(index.state.deadlineSlot), state.keyTimeMs)))
    return { kind: 'delete', revision, deleted: 0 };
  writer.writeTombstone(revision + 1, 0, bytes, keyStart, keyEnd, isExpiry);
  state.currentRevision = revision + 1;
  return { kind: 'delete', revision: revision + 1, deleted: 1 };
}

function* deleteRange({ state, fields, writer }: Execution): Task<WriteOutcome> {
  const { bytes, keyStart, keyEnd, restStart, restEnd } = fields;
  const main = state.currentRevision + 1;
  const limit = limitOf(cloneBytes(bytes, restStart, restEnd));
  const deleted = yield* writer.deleteRange(cloneBytes(bytes, keyStart, keyEnd), limit, main, 0);
  if (deleted > 0) state.currentRevision = main;
  return { kind: 'delete', revision: state.currentRevision, deleted };
}

/** Checks that the lease exists. Below feature level 3 there were no leases, and a key could name any id. */
function hasLease({ state, fields: { leaseLow, leaseHigh } }: Execution): boolean {
  return (
    (leaseLow | leaseHigh) === 0 ||
    state.featureLevel < LIFETIMES_LEVEL ||
    state.lifetimes.leases.find(leaseLow, leaseHigh) !== undefined
  );
}

/** The deadline of the key that the command writes, 0 for none. */
function deadlineOf({ state, fields }: Execution): number {
  return fields.ttlMs === 0 ? 0 : state.keyTimeMs + fields.ttlMs;
}

/** The value of the key that the index has just located: a view, which the next write or read may overwrite. */
function locatedValue({ state, rows }: Execution): Uint8Array {
  const { main, sub } = state.index.state;
  return rows.read(state.requireRecord(main, sub)).value;
}

function conditionHolds({ flags, revision }: CommandFields, modRevision: number): boolean {
  if ((flags & FLAG_IF_ABSENT) !== 0) return modRevision === 0;
  return (flags & FLAG_IF_MOD_REVISION) === 0 || modRevision === revision;
}

/** Of a valid command of that type. */
function transactionIn(bytes: Uint8Array): Transaction {
  const start = bodyStartOf(bytes) + encodedStampBytes(byteAt(bytes, 1), byteAt(bytes, 3));
  return new TransactionDecoder().decode(bytes, start, bytes.length, 'BAD_COMMAND');
}
