/**
 * The disk space that a snapshot needs, so that a receiver can refuse it before it stores any data. It travels in the
 * `data` of Raft's snapshot.
 */
import type { Snapshot } from '@kvorum/core/raft/snapshot.js';

const SIZE_BYTES = 8;

export function encodeSnapshotSize(bytes: number): Uint8Array {
  const data = new Uint8Array(SIZE_BYTES);
  new DataView(data.buffer).setBigUint64(0, BigInt(bytes), true);
  return data;
}

/** 0 if the sender does not say. */
export function snapshotSizeOf(snapshot: Snapshot | null): number {
  if (snapshot === null || snapshot.data.length < SIZE_BYTES) return 0;
  return Number(new DataView(snapshot.data.buffer, snapshot.data.byteOffset).getBigUint64(0, true));
}
