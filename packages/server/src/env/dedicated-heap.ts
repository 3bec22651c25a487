/** Settings of V8's heap and compiler for a process that only runs a node. */
import { PerformanceObserver, performance } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/**
 * Growth of the old generation between two full collections, in percent of the surviving objects. V8's own choice
 * depends on the heap size and also counts external memory: a node has some 15 MB of objects, but moves hundreds of
 * megabytes per second through buffers, so V8 marked the whole heap four times a second.
 */
const HEAP_GROWING_PERCENT = 400;
/** The same with little memory. */
const HEAP_GROWING_PERCENT_MIN = 20;

/** The young generation may grow while the process uses less CPU time than this between two collections. */
const COLLECTION_GAP_MS = 50;
/** That time is the mean of at least this many collections. */
const COLLECTIONS_SAMPLED = 4;

/** How often the process is checked for idleness. */
const REST_MS = 5_000;
/** Below this share of a core, the process counts as idle. */
const REST_CPU_SHARE = 0.05;
/** The heap and buffers of an empty node, with a margin. Much of the buffers is never touched. */
const EMPTY_NODE_BYTES = 64 * 1024 * 1024;
/** A smaller growth is not worth the pause of shrinking the heap. */
const GROWTH_BYTES_MIN = 16 * 1024 * 1024;
/**
 * A heap with more objects is left to V8, which collects in steps. Shrinking stops the process for some 3 ms per MB of
 * live objects, so a leader with many watches would miss its election timeout.
 */
const OBJECT_BYTES_MAX = 128 * 1024 * 1024;
/** The same per millisecond of a short election timeout, so that the pause stays well below it. */
const OBJECT_BYTES_PER_MS = 200 * 1024;

/** How much bytecode V8 may inline into one function: its own default, and the limit in an overload. */
const INLINED_BYTES = { usual: 920, limited: 100 };
const INLINING_FLAG = '--max-inlined-bytecode-size-cumulative';
/** A process is short of CPU if it gets less than this share of a core while its event loop has work. */
const SHORT_CPU_SHARE = 0.4;
/** That is measured over at least this much work: two periods of a container's CPU limit. */
const WORK_MS_MIN = 200;
const COMPILER_LIMIT_MS = 10_000;

let isDedicated = false;
let compilerTimer: NodeJS.Timeout | undefined;
let measured = { workMs: 0, cpu: { user: 0, system: 0 } };
let objectBytesMax = OBJECT_BYTES_MAX;
let garbageBytesMax = Number.POSITIVE_INFINITY;
let growingPercent = 0;

/** A node in this process has this much memory for dead objects. */
export function limitGarbage(bytes: number): void {
  garbageBytesMax = Math.min(garbageBytesMax, bytes);
  if (isDedicated) setHeapGrowth();
}

function setHeapGrowth(): void {
  const fitting = 10 * Math.floor((10 * garbageBytesMax) / getHeapStatistics().used_heap_size);
  const percent = Math.max(HEAP_GROWING_PERCENT_MIN, Math.min(HEAP_GROWING_PERCENT, fitting));
  if (percent !== growingPercent) setFlagsFromString(`--heap-growing-percent=${percent}`);
  growingPercent = percent;
}

/** A node in this process has this election timeout. */
export function limitPauses(electionTimeoutMs: number): void {
  objectBytesMax = Math.min(objectBytesMax, electionTimeoutMs * OBJECT_BYTES_PER_MS);
}

/**
 * An overload takes new branches in most hot functions, so V8 compiles them again, with all that they inline. On a
 * fifth of a core, that takes half of the CPU. But code with less inlining is up to a tenth slower, so the limit is only
 * for a process that is short of CPU while calls wait.
 */
export function limitCompiler(): void {
  if (!isDedicated) return;
  const workMs = performance.eventLoopUtilization().active;
  if (workMs - measured.workMs < WORK_MS_MIN) return;
  const isShort = cpuMsSince(measured.cpu) < SHORT_CPU_SHARE * (workMs - measured.workMs);
  measured = { workMs, cpu: process.cpuUsage() };
  if (!isShort || process.execArgv.some((flag) => flag.startsWith(INLINING_FLAG))) return;
  setFlagsFromString(`${INLINING_FLAG}=${INLINED_BYTES.limited}`);
  clearTimeout(compilerTimer);
  compilerTimer = setTimeout(setFlagsFromString, COMPILER_LIMIT_MS, `${INLINING_FLAG}=${INLINED_BYTES.usual}`).unref();
}

/**
 * Makes full collections rarer: a sixth of the CPU per put, for a heap of up to five times the live objects (keys and
 * values are not in it). Keeps the young generation as small as the load allows, and shrinks the heap after a load.
 * In an overload with little CPU, it also limits V8's compiler.
 * This affects the whole process, so it is optional for applications that embed a node; `kvorum serve`, `dev` and
 * `demo` use it, unless `tuneV8` is off.
 */
export function dedicateHeap(): void {
  if (isDedicated) return;
  isDedicated = true;
  setHeapGrowth();
  // V8 would allocate straight in the old generation wherever most objects once survived a collection, as they do in a
  // burst of requests. But a node's objects end with their request, and would keep its buffers until a full collection.
  setFlagsFromString('--no-allocation-site-pretenuring');
  // V8 would keep the pages that it has freed for 8 to 16 s. But when a node ends watches to make room for keys, the
  // keys need that memory at once. With 0, each full collection gives those pages back to the system.
  setFlagsFromString('--memory-pool-timeout=0');
  growOnDemand();
  // Node.js can be built without it.
  if (process.features.inspector) shrinkAtRest();
}

/**
 * Under any lasting load, V8 doubles the young generation up to its limit. That pays on a node with many clients. A
 * follower gains next to nothing, and also keeps the dead buffers of the longer time between two collections.
 */
function growOnDemand(): void {
  let before = process.cpuUsage();
  let collections = 0;
  const observer = new PerformanceObserver((list) => {
    collections += list.getEntries().length;
    if (collections < COLLECTIONS_SAMPLED) return;
    // CPU time, so that other processes on the machine don't change the result.
    allowGrowth(cpuMsSince(before) < collections * COLLECTION_GAP_MS);
    before = process.cpuUsage();
    collections = 0;
    setHeapGrowth();
  });
  allowGrowth(false);
  observer.observe({ entryTypes: ['gc'] });
}

function allowGrowth(isAllowed: boolean): void {
  setFlagsFromString(`--semi-space-growth-factor=${isAllowed ? 2 : 1}`);
}

/** V8 collects only on allocation, so an idle process would keep the garbage of a load for hours. */
function shrinkAtRest(): void {
  let before = process.cpuUsage();
  let restingBytes = EMPTY_NODE_BYTES;
  let hasWorked = false;
  const shrink = async (): Promise<void> => {
    try {
      await collectAll();
      restingBytes = heldBytes();
    } catch (error) {
      clearInterval(timer);
      process.emitWarning(`kvorum cannot shrink its heap after a load: ${String(error)}`);
    }
  };
  const look = (): void => {
    const isAtRest = cpuMsSince(before) < REST_MS * REST_CPU_SHARE;
    before = process.cpuUsage();
    const hasGrown = isAtRest && hasWorked && heldBytes() > restingBytes + GROWTH_BYTES_MIN;
    if (hasGrown && process.memoryUsage().heapUsed <= objectBytesMax) void shrink();
    hasWorked = !isAtRest;
  };
  const timer = setInterval(look, REST_MS).unref();
}

/**
 * Unlike `gc()`, this collection also compacts the old generation and shrinks the young one. The session is within the
 * process, and opens no port.
 */
async function collectAll(): Promise<void> {
  const { Session } = await import('node:inspector/promises');
  const session = new Session();
  session.connect();
  try {
    await session.post('HeapProfiler.collectGarbage');
  } finally {
    session.disconnect();
  }
}

function heldBytes(): number {
  const { heapTotal, arrayBuffers } = process.memoryUsage();
  return heapTotal + arrayBuffers;
}

function cpuMsSince(before: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}
