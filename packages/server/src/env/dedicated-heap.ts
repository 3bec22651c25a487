/** V8 heap settings for a process that only runs a node. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/**
 * Growth of the old generation between two full collections, in percent of the surviving objects. V8's own choice
 * depends on the heap size and also counts external memory: a node has some 15 MB of objects, but moves hundreds of
 * megabytes per second through buffers, so V8 marked the whole heap four times a second. The young generation keeps its
 * default: semi-spaces of 16, 32 and 64 MiB cost the same CPU per put.
 */
const HEAP_GROWING_PERCENT = 400;

/** How often the process is checked for idleness. */
const REST_MS = 5_000;
/**
 * The first collection frees garbage. The second makes V8 shrink the young generation, because little was allocated in
 * between.
 */
const COLLECTIONS_AT_REST = 2;
/**
 * More than the objects and buffers of a node that has only started. Above this size, the old generation is collected,
 * too, which takes a hundred times as long.
 */
const FULL_COLLECTION_BYTES = 96 * 1024 * 1024;
/** Below this share of a core, the process counts as idle. */
const REST_CPU_SHARE = 0.05;

let isDedicated = false;

/**
 * Makes full collections rarer: a sixth of the CPU per put, for a heap of up to five times the live objects (keys and
 * values are not in it). An idle process also collects garbage, so that it frees the memory of its start or of a load.
 * This affects the whole process, so it is optional for applications that embed a node; `kvorum serve`, `dev` and
 * `demo` use it.
 */
export function dedicateHeap(): void {
  if (isDedicated) return;
  isDedicated = true;
  setFlagsFromString(`--heap-growing-percent=${HEAP_GROWING_PERCENT}`);
  collectAtRest();
}

/** V8 collects only on allocation, so an idle process would keep its garbage for hours. */
function collectAtRest(): void {
  let before = process.cpuUsage();
  let due = COLLECTIONS_AT_REST;
  const look = (): void => {
    const { user, system } = process.cpuUsage(before);
    const isAtRest = user + system < REST_MS * 1_000 * REST_CPU_SHARE;
    if (!isAtRest) due = COLLECTIONS_AT_REST;
    else if (due > 0) {
      due -= 1;
      collect();
    }
    // After the collection, because that uses CPU time, too.
    before = process.cpuUsage();
  };
  setInterval(look, REST_MS).unref();
}

/** Node offers manual collections only with a flag, which is set for a moment here. */
function collect(): void {
  setFlagsFromString('--expose-gc');
  const gc: unknown = runInNewContext('globalThis.gc');
  setFlagsFromString('--no-expose-gc');
  if (typeof gc !== 'function') return;
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  // With any argument, also `{ type: 'major' }`, Node.js 20 collects only the young generation.
  if (heapUsed + arrayBuffers > FULL_COLLECTION_BYTES) gc();
  else gc({ type: 'minor' });
}
