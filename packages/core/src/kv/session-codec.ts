/**
 * The row of a session (`side-row.ts`), little-endian. Each state has exactly one encoding, and the decoder accepts no
 * other.
 *
 * | offset in the body | field |
 * |---|---|
 * | 0 | session u64 |
 * | 8 | firstUnacknowledged u64 |
 * | 16 | used at: ms of shardTime u64 |
 * | 24 | number of outcomes u32, whether it has an owner u32 (0 or 1) |
 * | 32 | [owner u64], outcomes in order of their sequences |
 *
 * An outcome: sequence u64, kind u32, number of results u32, revision u64, two fields of 8 bytes, results u64 each.
 * Only transactions have results. `stored-forms.ts` has the kinds and their fields.
 */
import { isSafeU64, readI64, readU32, readU64, writeI64, writeU32, writeU64 } from '../base/bytes.js';
import type { WriteOutcome } from './outcome.js';
import { NO_OWNER } from './owners.js';
import { isSideRow, SIDE_ROW_HEADER_BYTES, startSideRow } from './side-row.js';
import { formOfCode, formOfKind } from './stored-forms.js';

/** How far a sequence may be ahead of the first unacknowledged one: the number of outcomes that a session stores. */
export const SESSION_WINDOW = 1_024;

/** Most open sessions in a shard. A further one ends another: see `Sessions.evict`. */
export const SESSIONS_MAX = 10_000;

/** A session ends after it was unused for this long, in shardTime. */
export const SESSION_IDLE_MS = 3_600_000;

const HEAD_BYTES = 32;
const OWNER_BYTES = 8;
export const OUTCOME_BYTES = 40;
const RESULT_BYTES = 8;

export interface SessionState {
  readonly id: number;
  /** See `owners.ts`. */
  owner: number;
  firstUnacknowledged: number;
  /** shardTime of the last command in this session. */
  usedAtMs: number;
  /** By sequence; all of them are within the window. */
  readonly outcomes: Map<number, WriteOutcome>;
}

export function encodeSession(session: SessionState): Uint8Array {
  const outcomes = [...session.outcomes].sort(([a], [b]) => a - b);
  const headBytes = HEAD_BYTES + (session.owner === NO_OWNER ? 0 : OWNER_BYTES);
  const row = startSideRow(outcomes.reduce((sum, [, outcome]) => sum + bytesOf(outcome), headBytes));
  writeU64(row, SIDE_ROW_HEADER_BYTES, session.id);
  writeU64(row, SIDE_ROW_HEADER_BYTES + 8, session.firstUnacknowledged);
  writeU64(row, SIDE_ROW_HEADER_BYTES + 16, session.usedAtMs);
  writeU32(row, SIDE_ROW_HEADER_BYTES + 24, outcomes.length);
  if (session.owner !== NO_OWNER) {
    writeU32(row, SIDE_ROW_HEADER_BYTES + 28, 1);
    writeU64(row, SIDE_ROW_HEADER_BYTES + HEAD_BYTES, session.owner);
  }
  let at = SIDE_ROW_HEADER_BYTES + headBytes;
  for (const [sequence, outcome] of outcomes) {
    writeOutcome(row, at, sequence, outcome);
    at += bytesOf(outcome);
  }
  return row;
}

/** Decodes the row of a session; undefined when it is invalid. */
export function decodeSession(row: Uint8Array): SessionState | undefined {
  const body = SIDE_ROW_HEADER_BYTES;
  if (row.length < body + HEAD_BYTES || !isSideRow(row)) return undefined;
  const count = readU32(row, body + 24);
  const owner = readOwner(row);
  if (count > SESSION_WINDOW || owner === undefined) return undefined;
  if (!isSafeU64(row, body) || !isSafeU64(row, body + 8) || !isSafeU64(row, body + 16)) return undefined;
  const outcomes = new Map<number, WriteOutcome>();
  const firstUnacknowledged = readU64(row, body + 8);
  const session = { id: readU64(row, body), owner, firstUnacknowledged, usedAtMs: readU64(row, body + 16), outcomes };
  if (session.id === 0 || firstUnacknowledged === 0) return undefined;
  let before = firstUnacknowledged - 1;
  let at = body + HEAD_BYTES + (owner === NO_OWNER ? 0 : OWNER_BYTES);
  while (outcomes.size < count) {
    if (row.length - at < OUTCOME_BYTES) return undefined;
    const outcome = readOutcome(row, at);
    if (outcome === undefined || !isSafeU64(row, at)) return undefined;
    const sequence = readU64(row, at);
    if (sequence <= before || sequence >= firstUnacknowledged + SESSION_WINDOW) return undefined;
    outcomes.set(sequence, outcome);
    before = sequence;
    at += bytesOf(outcome);
  }
  return at === row.length ? session : undefined;
}

function readOwner(row: Uint8Array): number | undefined {
  const at = SIDE_ROW_HEADER_BYTES + HEAD_BYTES;
  const hasOwner = readU32(row, at - 4);
  if (hasOwner === 0) return NO_OWNER;
  if (hasOwner !== 1 || row.length < at + OWNER_BYTES || !isSafeU64(row, at)) return undefined;
  const owner = readU64(row, at);
  return owner === NO_OWNER ? undefined : owner;
}

function bytesOf(outcome: WriteOutcome): number {
  return OUTCOME_BYTES + (outcome.kind === 'transaction' ? outcome.results.length * RESULT_BYTES : 0);
}

function writeOutcome(row: Uint8Array, at: number, sequence: number, outcome: WriteOutcome): void {
  const form = formOfKind(outcome.kind);
  const numbers = form.pack(outcome);
  writeU64(row, at, sequence);
  writeU32(row, at + 8, form.code);
  writeU32(row, at + 12, numbers.length - 2);
  writeU64(row, at + 16, outcome.revision);
  for (let index = 0; index < numbers.length; index += 1) writeI64(row, at + 24 + index * 8, numbers[index] ?? 0);
}

function readOutcome(row: Uint8Array, at: number): WriteOutcome | undefined {
  const form = formOfCode(readU32(row, at + 8), readI64(row, at + 32));
  const end = at + OUTCOME_BYTES + readU32(row, at + 12) * RESULT_BYTES;
  if (form === undefined || end > row.length || !isSafeU64(row, at + 16)) return undefined;
  const numbers: number[] = [];
  for (let next = at + 24; next < end; next += 8) {
    const number = readI64(row, next);
    if (!Number.isSafeInteger(number) || (number < 0 && form.isSigned !== true)) return undefined;
    numbers.push(number);
  }
  const [first = 0, second = 0, ...more] = numbers;
  const outcome = form.unpack(readU64(row, at + 16), first, second, more);
  const packed = form.pack(outcome);
  const isSame = packed.length === numbers.length && packed.every((number, index) => number === numbers[index]);
  return isSame ? outcome : undefined;
}
