/**
 * Messages by which the replicas of a shard share its time (`shard/time/timekeeper.ts`).
 *
 * ```
 * ask     u32 shard, u8 0, u64 term
 * report  u32 shard, u8 1, u64 term, time
 * tell    u32 shard, u8 2, u64 term, time, u64 index
 * time    u64 each: term, keyMs, aheadMs, limitMs, heardMs
 * ```
 * Little-endian.
 */
import { writeU32, writeU64 } from '@kvorum/core/base/bytes.js';
import { type ByteReader, UnknownKindError } from './wire.js';

/** What a replica knows about its shard's time at one moment, in whole milliseconds. */
export interface KnownTime {
  /** The term of the leader that it comes from. 0: from no leader since the node's start, but from its wall clock. */
  readonly term: number;
  readonly keyMs: number;
  /** Shard time is key time minus `aheadMs`, but at most `limitMs`: there it stops unless a quorum answers again. */
  readonly aheadMs: number;
  readonly limitMs: number;
  /** The key time when that leader last confirmed all this. */
  readonly heardMs: number;
}

/** One record. `term` is the leader's. */
export type TimeMessage =
  /** A new leader asks a voter. */
  | { readonly kind: 'ask'; readonly term: number }
  /** The voter's answer. */
  | { readonly kind: 'report'; readonly term: number; readonly time: KnownTime }
  /** The leader's time. Keys that expired while the cluster was stopped are deleted by the entries up to `index`. */
  | { readonly kind: 'tell'; readonly term: number; readonly time: KnownTime; readonly index: number };

/** Positions are part of the format. */
const kinds: readonly TimeMessage['kind'][] = ['ask', 'report', 'tell'];

const HEAD_BYTES = 4 + 1;

/** Size of `message` as {@link writeTime} writes it. */
export function timeBytes(message: TimeMessage): number {
  return HEAD_BYTES + 8 * numbersOf(message).length;
}

/** Writes a message at `at`; takes {@link timeBytes}. */
export function writeTime(bytes: Uint8Array, at: number, shard: number, message: TimeMessage): void {
  writeU32(bytes, at, shard);
  bytes[at + 4] = kinds.indexOf(message.kind);
  for (const [i, number] of numbersOf(message).entries()) writeU64(bytes, at + HEAD_BYTES + 8 * i, number);
}

/** Reads a message after its shard. */
export function readTime(reader: ByteReader): TimeMessage {
  const number = reader.u8();
  const kind = kinds[number];
  if (kind === undefined) throw new UnknownKindError(`time kind ${number}`);
  const term = reader.u64();
  if (kind === 'ask') return { kind, term };
  const time = {
    term: reader.u64(),
    keyMs: reader.u64(),
    aheadMs: reader.u64(),
    limitMs: reader.u64(),
    heardMs: reader.u64(),
  };
  return kind === 'report' ? { kind, term, time } : { kind, term, time, index: reader.u64() };
}

function numbersOf(message: TimeMessage): number[] {
  if (message.kind === 'ask') return [message.term];
  const { term, keyMs, aheadMs, limitMs, heardMs } = message.time;
  const numbers = [message.term, term, keyMs, aheadMs, limitMs, heardMs];
  return message.kind === 'tell' ? [...numbers, message.index] : numbers;
}
