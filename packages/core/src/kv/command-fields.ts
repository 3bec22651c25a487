/**
 * The decoders of command bodies (`command.ts`), and of the parts that the commands on keys share. Decoding allocates
 * nothing: fields are numbers, or offsets into the bytes.
 */
import { EMPTY_BYTES, isSafeU64, readU16, readU32, readU64, TWO_POW_32 } from '../base/bytes.js';
import {
  encodedStampBytes,
  FLAG_EXPIRED,
  FLAG_IF_MOD_REVISION,
  FLAG_LEASE,
  FLAG_TTL,
  KEY_BYTES_MAX,
  LEASE_TTL_MS_MAX,
  TTL_MS_MAX,
} from './command.js';
import { DecodeError } from './errors.js';
import { FEATURE_LEVEL_BOUND, FEATURE_LEVEL_MIN } from './feature-level.js';
import { CALLER_BYTES, CALLER_CHECKED, CALLER_ROOT, type CommandCaller } from './owners.js';

/** One decoded command. A decoder sets only the fields that its command has. */
export class CommandFields {
  /** The batch or the single command. The offsets below refer to it. */
  bytes = EMPTY_BYTES;
  /** Position of the command in its batch. */
  commandIndex = -1;
  type = 0;
  flags = 0;
  /** Undefined while rights are off, and for the leader's own commands. */
  caller: CommandCaller | undefined;
  /** Used again for each command that has a caller. */
  readonly callerFields = { id: 0, isRoot: false };
  bodyStart = 0;
  bodyEnd = 0;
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
  /** The sequences of the writes that must go first. The decoder fills as many as the command's head says. */
  readonly after: number[] = [];
  /** ifModRevision of a put or delete. */
  revision = 0;
  /** The last number of a command that has only numbers, such as the revision of a compaction. */
  number = 0;
  keyStart = 0;
  keyEnd = 0;
  /** Value of a put, rangeEnd of a delete, numbers of an increment, ranges of a revocation, or a transaction. */
  restStart = 0;
  restEnd = 0;
  /** The code of errors: bad bytes in the log are corruption, those of a single command are refused. */
  errorCode: 'BAD_ENTRY' | 'BAD_COMMAND' = 'BAD_ENTRY';

  /** @throws DecodeError unless `condition` holds */
  check(condition: boolean, message: string): asserts condition {
    if (!condition)
      throw new DecodeError(this.errorCode, `${message} (command ${this.commandIndex}, offset ${this.bodyEnd})`);
  }
}

/** Decodes the caller's id. The body follows it. */
export function decodeCaller(fields: CommandFields, kind: number): CommandCaller {
  const { callerFields, bodyStart, bodyEnd } = fields;
  fields.check(kind === CALLER_CHECKED || kind === CALLER_ROOT, 'unknown kind of caller');
  fields.check(bodyEnd - bodyStart >= CALLER_BYTES, 'command body is cut short');
  callerFields.id = numberAt(fields, bodyStart);
  callerFields.isRoot = kind === CALLER_ROOT;
  fields.bodyStart += CALLER_BYTES;
  return callerFields;
}

/** Decodes the session stamp, if there is one. The rest of the body follows it. */
export function decodeStamp(fields: CommandFields): void {
  const { bodyStart: at, bodyEnd, after } = fields;
  const stampBytes = encodedStampBytes(fields.flags, after.length);
  fields.check(bodyEnd - at >= stampBytes, 'command body is cut short');
  fields.restStart = at + stampBytes;
  fields.restEnd = bodyEnd;
  if (stampBytes === 0) return;
  fields.session = numberAt(fields, at);
  fields.sequence = numberAt(fields, at + 8);
  fields.firstUnacknowledged = numberAt(fields, at + 16);
  fields.check(
    fields.session > 0 && fields.firstUnacknowledged > 0 && fields.sequence >= fields.firstUnacknowledged,
    'session stamp out of range',
  );
  for (let index = 0; index < after.length; index += 1) {
    const distance = readU16(fields.bytes, at + 24 + 2 * index);
    fields.check(distance > 0 && distance < fields.sequence, 'session stamp out of range');
    after[index] = fields.sequence - distance;
  }
}

export function decodeEmpty(fields: CommandFields): void {
  checkLength(fields, 0);
}

/** Decodes a body that is one number from `min` to `max`. */
export function decodeNumber(fields: CommandFields, min = 0, max = Number.MAX_SAFE_INTEGER): void {
  checkLength(fields, 8);
  fields.number = numberAt(fields, fields.bodyStart, min, max);
}

export function decodeFeatureLevel(fields: CommandFields): void {
  decodeNumber(fields, FEATURE_LEVEL_MIN + 1, FEATURE_LEVEL_BOUND);
}

/** Checks the ids of the children. The ConfState follows them. */
export function decodeSplit(fields: CommandFields): void {
  fields.restStart = fields.bodyStart + 16;
  fields.check(fields.restStart <= fields.bodyEnd, 'command body is cut short');
  numberAt(fields, fields.bodyStart, 1);
  numberAt(fields, fields.bodyStart + 8, 1);
}

export function decodeOpenSession(fields: CommandFields): void {
  decodeNumber(fields, 1, TWO_POW_32 - 1);
}

export function decodeStartSession(fields: CommandFields): void {
  checkLength(fields, 16);
  fields.session = numberAt(fields, fields.bodyStart, 1);
  fields.number = numberAt(fields, fields.bodyStart + 8, 1, TWO_POW_32 - 1);
}

/** Decodes a body that is a session id. */
export function decodeSessionId(fields: CommandFields): void {
  checkLength(fields, 8);
  fields.session = numberAt(fields, fields.bodyStart, 1);
}

export function decodeGrantLease(fields: CommandFields): void {
  checkLength(fields, 16);
  fields.leaseLow = readU32(fields.bytes, fields.bodyStart);
  fields.leaseHigh = readU32(fields.bytes, fields.bodyStart + 4);
  fields.ttlMs = numberAt(fields, fields.bodyStart + 8, 1, LEASE_TTL_MS_MAX);
}

/** Decodes a body that is a lease id, after the leader's term if it is an expiry. */
export function decodeLeaseId(fields: CommandFields): void {
  const isExpiry = (fields.flags & FLAG_EXPIRED) !== 0;
  checkLength(fields, isExpiry ? 16 : 8);
  if (isExpiry) fields.term = numberAt(fields, fields.bodyStart);
  readLease(fields, fields.bodyEnd - 8);
}

/** Only a caller who is not root has ranges after the lease id. */
export function decodeRevokeLease(fields: CommandFields): void {
  if (fields.caller === undefined || fields.caller.isRoot) {
    decodeLeaseId(fields);
    return;
  }
  const { bytes, bodyStart, bodyEnd } = fields;
  fields.check(fields.flags === 0 && bodyEnd - bodyStart >= 8, 'bad revocation');
  readLease(fields, bodyStart);
  fields.restStart = bodyStart + 8;
  fields.restEnd = bodyEnd;
  let at = fields.restStart;
  let bounds = 0;
  for (; at + 4 <= bodyEnd; bounds += 1) at += 4 + readU32(bytes, at);
  fields.check(at === bodyEnd && bounds % 2 === 0, 'bad ranges');
}

/** Decodes the optional fields and the key. The rest of the body follows them. */
export function decodeKeyed(fields: CommandFields): void {
  fields.leaseLow = 0;
  fields.leaseHigh = 0;
  fields.revision = 0;
  fields.ttlMs = 0;
  decodeStamp(fields);
  const { flags, bodyEnd } = fields;
  let at = fields.restStart;
  const optional =
    ((flags & FLAG_LEASE) === 0 ? 0 : 8) +
    ((flags & FLAG_IF_MOD_REVISION) === 0 ? 0 : 8) +
    ((flags & (FLAG_TTL | FLAG_EXPIRED)) === 0 ? 0 : 8);
  fields.check(bodyEnd - at >= optional + 4, 'command body is cut short');
  if ((flags & FLAG_LEASE) !== 0) {
    readLease(fields, at);
    at += 8;
  }
  if ((flags & FLAG_IF_MOD_REVISION) !== 0) {
    fields.revision = numberAt(fields, at);
    at += 8;
  }
  if ((flags & FLAG_TTL) !== 0) {
    fields.ttlMs = numberAt(fields, at, 1, TTL_MS_MAX);
    at += 8;
  }
  if ((flags & FLAG_EXPIRED) !== 0) {
    fields.term = numberAt(fields, at);
    at += 8;
  }
  const keyBytes = readU32(fields.bytes, at);
  fields.check(keyBytes > 0 && keyBytes <= KEY_BYTES_MAX, 'key length out of range');
  fields.check(bodyEnd - at - 4 >= keyBytes, 'key is cut short');
  fields.keyStart = at + 4;
  fields.keyEnd = fields.keyStart + keyBytes;
  fields.restStart = fields.keyEnd;
}

function readLease(fields: CommandFields, at: number): void {
  fields.leaseLow = readU32(fields.bytes, at);
  fields.leaseHigh = readU32(fields.bytes, at + 4);
  fields.check((fields.leaseLow | fields.leaseHigh) !== 0, 'lease id is 0');
}

function checkLength(fields: CommandFields, bytes: number): void {
  fields.check(fields.bodyEnd - fields.bodyStart === bytes, 'wrong length');
}

function numberAt(fields: CommandFields, at: number, min = 0, max = Number.MAX_SAFE_INTEGER): number {
  const number = readU64(fields.bytes, at);
  fields.check(isSafeU64(fields.bytes, at) && number >= min && number <= max, 'number out of range');
  return number;
}
