/**
 * The row of a session (`side-row.ts`), little-endian. Each state has exactly one encoding, and the decoder accepts no
 * other.
 *
 * | offset in the body | field |
 * |---|---|
 * | 0 | session u64 |
 * | 8 | firstUnacknowledged u64 |
 * | 16 | used at: ms of shardTime u64 |
 * | 24 | number of outcomes u32, zero u32 |
 * | 32 | outcomes in order of their sequences |
 *
 * An outcome: sequence u64, kind u32, number of results u32, revision u64, two fields of 8 bytes, results u64 each.
 * Only transactions have results.
 *
 * | kind | fields |
 * |---|---|
 * | 1 put | createRevision, version |
 * | 2 delete | deleted, 0 |
 * | 3 conditionFailed | modRevision, 0 |
 * | 4 increment | value i64, 0 |
 * | 5 incrementRefused | value i64, 1 when it is out of bounds |
 * | 6 transaction | 1 when it succeeded, 0 |
 * | 7 leaseNotFound | 0, 0 |
 */
import { isSafeU64, readI64, readU32, readU64, writeI64, writeU32, writeU64 } from '../base/bytes.js';
import type { WriteOutcome } from './outcome.js';
import { isSideRow, SIDE_ROW_HEADER_BYTES, startSideRow } from './side-row.js';

/** How far a sequence may be ahead of the first unacknowledged one: the number of outcomes that a session stores. */
export const SESSION_WINDOW = 1_024;

/** Most open sessions in a shard. A further one ends the one that was idle longest. */
export const SESSIONS_MAX = 10_000;

/** A session ends after it was unused for this long, in shardTime. */
export const SESSION_IDLE_MS = 3_600_000;

const HEAD_BYTES = 32;
const OUTCOME_BYTES = 40;
const RESULT_BYTES = 8;
const KINDS = [
  'put',
  'delete',
  'conditionFailed',
  'increment',
  'incrementRefused',
  'transaction',
  'leaseNotFound',
] as const;

export interface SessionState {
  readonly id: number;
  firstUnacknowledged: number;
  /** shardTime of the last command in this session. */
  usedAtMs: number;
  /** By sequence; all of them are within the window. */
  readonly outcomes: Map<number, WriteOutcome>;
}

export function encodeSession(session: SessionState): Uint8Array {
  const outcomes = [...session.outcomes].sort(([a], [b]) => a - b);
  const row = startSideRow(outcomes.reduce((sum, [, outcome]) => sum + bytesOf(outcome), HEAD_BYTES));
  writeU64(row, SIDE_ROW_HEADER_BYTES, session.id);
  writeU64(row, SIDE_ROW_HEADER_BYTES + 8, session.firstUnacknowledged);
  writeU64(row, SIDE_ROW_HEADER_BYTES + 16, session.usedAtMs);
  writeU32(row, SIDE_ROW_HEADER_BYTES + 24, outcomes.length);
  let at = SIDE_ROW_HEADER_BYTES + HEAD_BYTES;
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
  if (count > SESSION_WINDOW || readU32(row, body + 28) !== 0) return undefined;
  if (!isSafeU64(row, body) || !isSafeU64(row, body + 8) || !isSafeU64(row, body + 16)) return undefined;
  const outcomes = new Map<number, WriteOutcome>();
  const firstUnacknowledged = readU64(row, body + 8);
  const session = { id: readU64(row, body), firstUnacknowledged, usedAtMs: readU64(row, body + 16), outcomes };
  if (session.id === 0 || firstUnacknowledged === 0) return undefined;
  let before = firstUnacknowledged - 1;
  let at = body + HEAD_BYTES;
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

function bytesOf(outcome: WriteOutcome): number {
  return OUTCOME_BYTES + (outcome.kind === 'transaction' ? outcome.results.length * RESULT_BYTES : 0);
}

function writeOutcome(row: Uint8Array, at: number, sequence: number, outcome: WriteOutcome): void {
  writeU64(row, at, sequence);
  writeU32(row, at + 8, KINDS.indexOf(outcome.kind) + 1);
  writeU64(row, at + 16, outcome.revision);
  switch (outcome.kind) {
    case 'put':
      writeU64(row, at + 24, outcome.createRevision);
      writeU64(row, at + 32, outcome.version);
      return;
    case 'delete':
      writeU64(row, at + 24, outcome.deleted);
      return;
    case 'conditionFailed':
      writeU64(row, at + 24, outcome.modRevision);
      return;
    case 'increment':
      writeI64(row, at + 24, outcome.value);
      return;
    case 'incrementRefused':
      writeI64(row, at + 24, outcome.value);
      writeU64(row, at + 32, outcome.reason === 'outOfBounds' ? 1 : 0);
      return;
    case 'transaction':
      writeU32(row, at + 12, outcome.results.length);
      writeU64(row, at + 24, outcome.succeeded ? 1 : 0);
      for (const [index, result] of outcome.results.entries())
        writeU64(row, at + OUTCOME_BYTES + index * RESULT_BYTES, result);
      return;
    case 'leaseNotFound':
      return;
  }
}

function readOutcome(row: Uint8Array, at: number): WriteOutcome | undefined {
  const kind = KINDS[readU32(row, at + 8) - 1];
  const results = readU32(row, at + 12);
  const isNumber = kind === 'increment' || kind === 'incrementRefused';
  if (kind === undefined || !isSafeU64(row, at + 16) || !isSafeU64(row, at + 32)) return undefined;
  const revision = readU64(row, at + 16);
  const first = isNumber ? readI64(row, at + 24) : readU64(row, at + 24);
  const second = readU64(row, at + 32);
  if (!Number.isSafeInteger(first) || (results !== 0 && kind !== 'transaction')) return undefined;
  if (kind === 'put') return { kind, revision, createRevision: first, version: second };
  if (kind === 'incrementRefused') {
    if (second > 1) return undefined;
    return { kind, reason: second === 1 ? 'outOfBounds' : 'notANumber', revision, value: first };
  }
  if (second !== 0) return undefined;
  if (kind === 'delete') return { kind, revision, deleted: first };
  if (kind === 'conditionFailed') return { kind, revision, modRevision: first };
  if (kind === 'increment') return { kind, revision, value: first };
  if (kind === 'leaseNotFound') return first === 0 ? { kind, revision } : undefined;
  const numbers = readResults(row, at + OUTCOME_BYTES, results);
  return numbers === undefined || first > 1 ? undefined : { kind, revision, succeeded: first === 1, results: numbers };
}

function readResults(row: Uint8Array, start: number, count: number): readonly number[] | undefined {
  const end = start + count * RESULT_BYTES;
  if (end > row.length) return undefined;
  const results: number[] = [];
  for (let at = start; at < end; at += RESULT_BYTES) {
    if (!isSafeU64(row, at)) return undefined;
    results.push(readU64(row, at));
  }
  return results;
}
