/**
 * The data of a log entry: a batch header and the commands of one proposal. An empty entry is a no-op, such as the
 * first one of a new leader.
 *
 * | offset | field (little-endian) |
 * |---|---|
 * | 0 | format u8 = 1 |
 * | 1 | reserved 3 bytes, zero |
 * | 4 | count u32, 1 to 1,000 |
 * | 8 | shardTime ms u64 |
 * | 16 | wallClockMs u64, information only |
 * | 24 | commands, without gaps (`command.ts`) |
 *
 * Decoding allocates nothing: {@link CommandCursor} gives offsets into the bytes.
 */
import { assert } from '../base/assert.js';
import {
  byteAt,
  EMPTY_BYTES,
  isSafeU64,
  readI64,
  readU32,
  readU64,
  TWO_POW_32,
  writeU32,
  writeU64,
} from '../base/bytes.js';
import {
  COMMAND_CLOSE_SESSION,
  COMMAND_COMPACT,
  COMMAND_COMPARE,
  COMMAND_DELETE,
  COMMAND_EXPIRE_SESSIONS,
  COMMAND_GRANT_LEASE,
  COMMAND_HEAD_BYTES,
  COMMAND_INCREMENT,
  COMMAND_KEEP_LEASE,
  COMMAND_KEEP_SESSION,
  COMMAND_OPEN_SESSION,
  COMMAND_PUT,
  COMMAND_REVOKE_LEASE,
  COMMAND_SET_FEATURE_LEVEL,
  COMMAND_TRANSACTION,
  FLAG_EXPIRED,
  FLAG_IF_ABSENT,
  FLAG_IF_MOD_REVISION,
  FLAG_KEEP_LIFETIME,
  FLAG_LEASE,
  FLAG_RANGE_END,
  FLAG_SESSION,
  FLAG_TTL,
  INCREMENT_BYTES,
  KEY_BYTES_MAX,
  LEASE_TTL_MS_MAX,
  RANGE_END_BYTES_MAX,
  SESSION_STAMP_BYTES,
  TTL_MS_MAX,
} from './command.js';
import { DecodeError } from './errors.js';
import { FEATURE_LEVEL_BOUND, FEATURE_LEVEL_MIN } from './feature-level.js';
import { hasPut, transactionProblem } from './transaction.js';
import { TransactionDecoder } from './transaction-codec.js';

export const BATCH_FORMAT = 1;
/** Bytes before the first command. */
export const BATCH_HEADER_BYTES = 24;
/** Most commands in one batch. */
export const BATCH_COMMANDS_MAX = 1_000;
/** Most bytes of a batch, unless it holds a single command. */
export const BATCH_BYTES_MAX = 1 << 20;
const LIFETIME_FLAGS = FLAG_LEASE | FLAG_TTL | FLAG_KEEP_LIFETIME;
const PUT_FLAGS = FLAG_SESSION | FLAG_IF_MOD_REVISION | FLAG_IF_ABSENT | LIFETIME_FLAGS;
const DELETE_FLAGS = FLAG_SESSION | FLAG_IF_MOD_REVISION | FLAG_RANGE_END | FLAG_EXPIRED;

/** What the leader writes into a batch. */
export interface BatchHeader {
  /** Milliseconds since the shard was created; never decreases from one entry to the next. */
  readonly shardTimeMs: number;
  /** The leader's wall clock, for information only: nothing depends on it, so wrong clocks do no harm. */
  readonly wallClockMs: number;
}

/** Puts encoded commands under one header. Callers keep to {@link BATCH_COMMANDS_MAX} and {@link BATCH_BYTES_MAX}. */
export function buildBatch(header: BatchHeader, commands: readonly Uint8Array[]): Uint8Array {
  assert(commands.length > 0 && commands.length <= BATCH_COMMANDS_MAX, 'batch must hold 1 to 1,000 commands');
  let length = BATCH_HEADER_BYTES;
  for (const command of commands) length += command.length;
  assert(length <= BATCH_BYTES_MAX || commands.length === 1, 'batch is larger than 1 MiB');
  const batch = new Uint8Array(length);
  batch[0] = BATCH_FORMAT;
  writeU32(batch, 4, commands.length);
  writeU64(batch, 8, header.shardTimeMs);
  writeU64(batch, 16, header.wallClockMs);
  let at = BATCH_HEADER_BYTES;
  for (const command of commands) {
    batch.set(command, at);
    at += command.length;
  }
  return batch;
}

/** The shardTime of another leader's batch; 0 if it is not a batch. Errors in it are reported when it is applied. */
export function shardTimeOf(batch: Uint8Array): number {
  return batch.length >= BATCH_HEADER_BYTES && isSafeU64(batch, 8) ? readU64(batch, 8) : 0;
}

/**
 * Checks a forwarded command before it is proposed: once committed, a bad command counts as corruption.
 * @throws DecodeError with code BAD_COMMAND
 */
export function checkCommand(command: Uint8Array): void {
  checkCursor.openCommand(command);
  const { type, flags, restStart, restEnd } = checkCursor;
  // Only the leader knows which level all members support, and the shard time.
  if (type === COMMAND_SET_FEATURE_LEVEL) refuse('only the leader may raise the feature level');
  if ((type === COMMAND_DELETE || type === COMMAND_REVOKE_LEASE) && (flags & FLAG_EXPIRED) !== 0)
    refuse('only the leader may end expired keys and leases');
  if (type !== COMMAND_TRANSACTION) return;
  const problem = transactionProblem(new TransactionDecoder().decode(command, restStart, restEnd, 'BAD_COMMAND'));
  if (problem !== undefined) refuse(`bad transaction: ${problem}`);
}

/** Whether a command stores new data. A node without disk space refuses those, but accepts deletes. */
export function needsRoom(command: Uint8Array): boolean {
  const type = command[0];
  if (type !== COMMAND_TRANSACTION)
    return type === COMMAND_PUT || type === COMMAND_INCREMENT || type === COMMAND_GRANT_LEASE;
  checkCursor.openCommand(command);
  const { restStart, restEnd } = checkCursor;
  return hasPut(new TransactionDecoder().decode(command, restStart, restEnd, 'BAD_COMMAND'));
}

function refuse(message: string): never {
  throw new DecodeError('BAD_COMMAND', message);
}

/** Iterates over the commands of a batch. Can be used again for other batches. */
export class CommandCursor {
  /** Fields of the batch header. */
  shardTimeMs = 0;
  wallClockMs = 0;
  count = 0;
  /** The batch. The offsets below refer to it. */
  bytes = EMPTY_BYTES;
  /** The current command. `commandIndex` is -1 before the first `next()`. */
  commandIndex = -1;
  type = 0;
  flags = 0;
  /** Lease id of a put, or of a command on one lease. */
  leaseLow = 0;
  leaseHigh = 0;
  /** Time to live, 0 for none. */
  ttlMs = 0;
  /** Term of the leader that proposed the expiry. */
  term = 0;
  /** Session of a write with a stamp, or of a command on one session. */
  session = 0;
  sequence = 0;
  firstUnacknowledged = 0;
  /** ifModRevision of a put or delete, or the revision of a compaction. */
  revision = 0;
  /** sessionsMax of an openSession, idle ms of an expireSessions, level of a setFeatureLevel. */
  limit = 0;
  keyStart = 0;
  keyEnd = 0;
  /** Value of a put, rangeEnd of a delete, numbers of an increment, or a transaction. */
  restStart = 0;
  restEnd = 0;
  #nextAt = 0;
  #code: 'BAD_ENTRY' | 'BAD_COMMAND' = 'BAD_ENTRY';

  /** Starts with `batch`, which must not be empty. @throws DecodeError with code BAD_ENTRY */
  open(batch: Uint8Array): void {
    this.#code = 'BAD_ENTRY';
    this.bytes = batch;
    this.commandIndex = -1;
    this.#nextAt = BATCH_HEADER_BYTES;
    this.#check(batch.length >= BATCH_HEADER_BYTES, 'batch header is cut short');
    this.#check(batch[0] === BATCH_FORMAT, 'unknown batch format');
    this.#check(
      byteAt(batch, 1) === 0 && byteAt(batch, 2) === 0 && byteAt(batch, 3) === 0,
      'reserved bytes are not zero',
    );
    this.count = readU32(batch, 4);
    this.#check(this.count > 0 && this.count <= BATCH_COMMANDS_MAX, 'bad number of commands');
    this.#check(isSafeU64(batch, 8) && isSafeU64(batch, 16), 'time out of range');
    this.shardTimeMs = readU64(batch, 8);
    this.wallClockMs = readU64(batch, 16);
  }

  /** Decodes a command without a batch around it. @throws DecodeError with code BAD_COMMAND */
  openCommand(command: Uint8Array): void {
    this.#code = 'BAD_COMMAND';
    this.bytes = command;
    this.commandIndex = -1;
    this.#nextAt = 0;
    this.count = 1;
    this.next();
    this.next();
  }

  /** Moves to the next command; false after the last. @throws DecodeError */
  next(): boolean {
    if (this.commandIndex + 1 === this.count) {
      this.#check(this.#nextAt === this.bytes.length, 'bytes after the last command');
      return false;
    }
    this.commandIndex += 1;
    const head = this.#nextAt;
    this.#check(this.bytes.length - head >= COMMAND_HEAD_BYTES, 'command head is cut short');
    this.type = byteAt(this.bytes, head);
    this.flags = byteAt(this.bytes, head + 1);
    this.#check(
      byteAt(this.bytes, head + 2) === 0 && byteAt(this.bytes, head + 3) === 0,
      'reserved bytes are not zero',
    );
    const start = head + COMMAND_HEAD_BYTES;
    const end = start + readU32(this.bytes, head + 4);
    this.#check(end <= this.bytes.length, 'command body is cut short');
    this.#nextAt = end;
    this.#decodeBody(start, end);
    return true;
  }

  #decodeBody(start: number, end: number): void {
    switch (this.type) {
      case COMMAND_PUT:
        this.#check((this.flags & ~PUT_FLAGS) === 0, 'unknown put flag');
        this.#check(
          (this.flags & (FLAG_IF_MOD_REVISION | FLAG_IF_ABSENT)) !== (FLAG_IF_MOD_REVISION | FLAG_IF_ABSENT),
          'more than one condition',
        );
        this.#checkOneLifetime();
        this.#decodeKeyed(start, end);
        return;
      case COMMAND_DELETE:
        this.#check((this.flags & ~DELETE_FLAGS) === 0, 'unknown delete flag');
        this.#check(
          (this.flags & FLAG_RANGE_END) === 0 || (this.flags & (FLAG_IF_MOD_REVISION | FLAG_EXPIRED)) === 0,
          'condition on a range',
        );
        this.#decodeKeyed(start, end);
        this.#checkRangeEnd();
        return;
      case COMMAND_COMPACT:
        this.revision = this.#decodeNumber(start, end);
        return;
      case COMMAND_COMPARE:
        this.#check(this.flags === 0 && end === start, 'a compare command must be empty');
        return;
      case COMMAND_OPEN_SESSION:
        this.limit = this.#decodeNumber(start, end);
        this.#check(this.limit > 0 && this.limit < TWO_POW_32, 'sessionsMax out of range');
        return;
      case COMMAND_KEEP_SESSION:
      case COMMAND_CLOSE_SESSION:
        this.session = this.#decodeNumber(start, end);
        this.#check(this.session > 0, 'session id is 0');
        return;
      case COMMAND_EXPIRE_SESSIONS:
        this.limit = this.#decodeNumber(start, end);
        return;
      case COMMAND_SET_FEATURE_LEVEL:
        this.limit = this.#decodeNumber(start, end);
        this.#check(this.limit > FEATURE_LEVEL_MIN && this.limit <= FEATURE_LEVEL_BOUND, 'feature level out of range');
        return;
      case COMMAND_INCREMENT:
        this.#check((this.flags & ~(FLAG_SESSION | FLAG_TTL)) === 0, 'unknown increment flag');
        this.#decodeKeyed(start, end);
        this.#check(this.restEnd - this.restStart === INCREMENT_BYTES, 'an increment has three numbers');
        for (let at = this.restStart; at < end; at += 8)
          this.#check(Number.isSafeInteger(readI64(this.bytes, at)), 'number out of range');
        return;
      case COMMAND_TRANSACTION:
        this.#check((this.flags & ~FLAG_SESSION) === 0, 'unknown transaction flag');
        this.#decodeStampIfAny(start, end);
        this.restEnd = end;
        return;
      case COMMAND_GRANT_LEASE:
      case COMMAND_REVOKE_LEASE:
      case COMMAND_KEEP_LEASE:
        this.#decodeLease(start, end);
        return;
      default:
        this.#check(false, 'unknown command type');
    }
  }

  /** Decodes a body that is one number. */
  #decodeNumber(start: number, end: number): number {
    this.#check(this.flags === 0, 'unknown flag');
    this.#check(end - start === 8 && isSafeU64(this.bytes, start), 'number is cut short or out of range');
    return readU64(this.bytes, start);
  }

  #decodeLease(start: number, end: number): void {
    const isGrant = this.type === COMMAND_GRANT_LEASE;
    const isExpiry = this.type === COMMAND_REVOKE_LEASE && this.flags === FLAG_EXPIRED;
    this.#check(this.flags === 0 || isExpiry, 'unknown flag');
    this.#check(end - start === (isGrant || isExpiry ? 16 : 8), 'wrong length');
    if (isExpiry) this.#decodeTerm(start);
    const at = isExpiry ? start + 8 : start;
    this.leaseLow = readU32(this.bytes, at);
    this.leaseHigh = readU32(this.bytes, at + 4);
    this.#check(isGrant || (this.leaseLow | this.leaseHigh) !== 0, 'lease id is 0');
    if (isGrant) this.#decodeTtl(start + 8, LEASE_TTL_MS_MAX);
  }

  /** At most one of the three flags may be set. */
  #checkOneLifetime(): void {
    const lifetime = this.flags & LIFETIME_FLAGS;
    this.#check((lifetime & (lifetime - 1)) === 0, 'more than one lifetime');
  }

  #decodeTtl(at: number, max: number): void {
    this.ttlMs = readU64(this.bytes, at);
    this.#check(this.ttlMs > 0 && this.ttlMs <= max, 'time to live out of range');
  }

  #decodeTerm(at: number): void {
    this.#check(isSafeU64(this.bytes, at), 'term out of range');
    this.term = readU64(this.bytes, at);
  }

  /** Moves `restStart` past the session stamp, if there is one. */
  #decodeStampIfAny(start: number, end: number): void {
    const stampBytes = (this.flags & FLAG_SESSION) === 0 ? 0 : SESSION_STAMP_BYTES;
    this.#check(end - start >= stampBytes, 'command body is cut short');
    if (stampBytes !== 0) this.#decodeStamp(start);
    this.restStart = start + stampBytes;
  }

  #decodeStamp(at: number): void {
    for (let field = at; field < at + SESSION_STAMP_BYTES; field += 8)
      this.#check(isSafeU64(this.bytes, field), 'session stamp out of range');
    this.session = readU64(this.bytes, at);
    this.sequence = readU64(this.bytes, at + 8);
    this.firstUnacknowledged = readU64(this.bytes, at + 16);
    this.#check(
      this.session > 0 && this.firstUnacknowledged > 0 && this.sequence >= this.firstUnacknowledged,
      'session stamp out of range',
    );
  }

  #decodeKeyed(start: number, end: number): void {
    this.leaseLow = 0;
    this.leaseHigh = 0;
    this.revision = 0;
    this.ttlMs = 0;
    const { flags } = this;
    this.#decodeStampIfAny(start, end);
    let at = this.restStart;
    const optional =
      ((flags & FLAG_LEASE) === 0 ? 0 : 8) +
      ((flags & FLAG_IF_MOD_REVISION) === 0 ? 0 : 8) +
      ((flags & (FLAG_TTL | FLAG_EXPIRED)) === 0 ? 0 : 8);
    this.#check(end - at >= optional + 4, 'command body is cut short');
    if ((this.flags & FLAG_LEASE) !== 0) {
      this.leaseLow = readU32(this.bytes, at);
      this.leaseHigh = readU32(this.bytes, at + 4);
      this.#check((this.leaseLow | this.leaseHigh) !== 0, 'lease id is 0');
      at += 8;
    }
    if ((this.flags & FLAG_IF_MOD_REVISION) !== 0) {
      this.#check(isSafeU64(this.bytes, at), 'revision out of range');
      this.revision = readU64(this.bytes, at);
      at += 8;
    }
    if ((flags & FLAG_TTL) !== 0) {
      this.#decodeTtl(at, TTL_MS_MAX);
      at += 8;
    }
    if ((flags & FLAG_EXPIRED) !== 0) {
      this.#decodeTerm(at);
      at += 8;
    }
    const keyBytes = readU32(this.bytes, at);
    this.#check(keyBytes > 0 && keyBytes <= KEY_BYTES_MAX, 'key length out of range');
    this.#check(end - at - 4 >= keyBytes, 'key is cut short');
    this.keyStart = at + 4;
    this.keyEnd = this.keyStart + keyBytes;
    this.restStart = this.keyEnd;
    this.restEnd = end;
  }

  #checkRangeEnd(): void {
    const length = this.restEnd - this.restStart;
    const isRange = (this.flags & FLAG_RANGE_END) !== 0;
    this.#check(isRange ? length > 0 && length <= RANGE_END_BYTES_MAX : length === 0, 'bad range end');
  }

  #check(condition: boolean, message: string): void {
    if (!condition)
      throw new DecodeError(this.#code, `${message} (command ${this.commandIndex}, offset ${this.#nextAt})`);
  }
}

const checkCursor = new CommandCursor();
