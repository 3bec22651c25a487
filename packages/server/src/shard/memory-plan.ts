/**
 * Divides `memoryBytes` into the parts that each kind of use can count on: leaked watches stop no writes, and uploads
 * no reads. `lending.ts` lends what is unused, and the cache of records gets a part of what is then left. Pure.
 * docs/memory.md has the same table.
 *
 * Use is calculated ten times a second, not measured. That leaves out headers, small bodies, the small rows of open
 * lists, the gaps of deleted keys, what `malloc` keeps, and some 100 bytes for each record while a start builds an
 * index. A range delete is checked only by the replica that gets it, by the average size of its keys. Under `ulimit
 * -v`, even an empty shard needs 16 MiB of address space.
 */
import type { Env } from '../env/env.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { optionTable } from '../options/option-table.js';

const KIB = 1024;
const MIB = 1024 * KIB;

/** For Node.js, the program and garbage; its four buffers come on top. `npm run memory-test` measures it. */
const PROCESS_BYTES_MIN = 128 * MIB;
const PROCESS_BYTES_MAX = 256 * MIB;
const EMPTY_HEAP_BYTES = 24 * MIB;
/** An idle one takes about this much. Larger kinds of watches count twice. */
export const WATCH_BYTES = 6 * KIB;
export const CONNECTION_BYTES = 16 * KIB;
/** What `storage: memory` has on the heap for each record. */
const RECORD_BYTES = 256;
/** Two of the largest requests. */
const BUFFER_BYTES_MIN = 8 * MIB;

/** Sizes in bytes. Without a known limit, the parts are infinite. */
export interface MemoryPlan {
  readonly total: number;
  /** What the process leaves. */
  readonly rest: number;
  /** Keys, leases and sessions of all replicas. */
  readonly data: number;
  /** What a stored record counts in `data` besides its bytes. Undefined if records are on disk. */
  readonly perRecord: number | undefined;
  /** Each queue and cache. */
  readonly buffer: number;
  /** Request bodies that are arriving; the same again for answers that clients have not read. */
  readonly transfers: number;
  readonly garbage: number;
  /** What an empty node leaves of the heap. */
  readonly heap: number;
  readonly watchesMax: number;
  readonly connectionsMax: number;
}

export function planMemory(
  { memory }: Pick<Env, 'memory'>,
  { memoryBytes, storage }: Pick<ResolvedNodeOptions, 'memoryBytes' | 'storage'>,
): MemoryPlan {
  const { limitBytes = Number.POSITIVE_INFINITY, heapBytes = Number.POSITIVE_INFINITY, mallocBytes = 0 } = memory ?? {};
  const total = memoryBytes === 'auto' ? limitBytes : memoryBytes;
  // What `malloc` keeps takes nothing from a node that has room beside its `memoryBytes`.
  const usable = Math.min(total, Math.max(total, limitBytes) - mallocBytes);
  const rest = Math.max(usable - Math.min(PROCESS_BYTES_MIN + usable / 8, PROCESS_BYTES_MAX), usable / 4);
  // What clients can count on leaves the process its largest part, because their load is what makes it grow.
  const spare = Math.max(usable - PROCESS_BYTES_MAX, usable / 4);
  const heap = Math.max(heapBytes - EMPTY_HEAP_BYTES, heapBytes / 4);
  const data = Math.floor(rest / 2);
  // Records count for more where they would fill half of the heap before they fill their part.
  const perRecord = Math.ceil(RECORD_BYTES * (rest > heap ? rest / heap : 1));
  return {
    total,
    rest,
    data,
    perRecord: storage === 'memory' ? perRecord : undefined,
    buffer: Math.max(BUFFER_BYTES_MIN, Math.floor(total / 32)),
    transfers: Math.max(BUFFER_BYTES_MIN, Math.floor(spare / 12)),
    garbage: spare / 6,
    heap,
    watchesMax: Math.floor(Math.min(spare / 5, heap * 0.4) / WATCH_BYTES),
    connectionsMax: Math.floor(Math.min(spare / 10, heap / 4) / CONNECTION_BYTES),
  };
}

/** How many connections fit without borrowed memory. A `maxConnections` that is not the default always does. */
export function ownConnections({ connectionsMax }: MemoryPlan, { maxConnections }: ResolvedNodeOptions): number {
  return maxConnections === optionTable.maxConnections.default ? connectionsMax : maxConnections;
}
