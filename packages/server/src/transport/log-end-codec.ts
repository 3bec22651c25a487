/**
 * Messages by which the voters of a shard compare their logs after a start (`shard/first-election.ts`).
 *
 * ```
 * u32 shard, u8 kind, u64 term, u64 index
 * ```
 * Little-endian.
 */
import { writeU32, writeU64 } from '@kvorum/core/base/bytes.js';
import { type ByteReader, UnknownKindError } from './wire.js';

/** Size of a message as {@link writeLogEnd} writes it. */
export const LOG_END_BYTES = 4 + 1 + 8 + 8;

/** One record, with the last entry of the sender's log. Term and index are 0 if the sender cannot be elected. */
export interface LogEndMessage {
  /** `goFirst` asks like `ask`, and says that the sender waits for the receiver to start an election. */
  readonly kind: 'ask' | 'answer' | 'goFirst';
  readonly term: number;
  readonly index: number;
}

/** Positions are part of the format. */
const kinds: readonly LogEndMessage['kind'][] = ['ask', 'answer', 'goFirst'];

/** Writes a message at `at`. */
export function writeLogEnd(bytes: Uint8Array, at: number, shard: number, { kind, term, index }: LogEndMessage): void {
  writeU32(bytes, at, shard);
  bytes[at + 4] = kinds.indexOf(kind);
  writeU64(bytes, at + 5, term);
  writeU64(bytes, at + 13, index);
}

/** Reads a message after its shard. */
export function readLogEnd(reader: ByteReader): LogEndMessage {
  const number = reader.u8();
  const kind = kinds[number];
  if (kind === undefined) throw new UnknownKindError(`log end kind ${number}`);
  return { kind, term: reader.u64(), index: reader.u64() };
}
