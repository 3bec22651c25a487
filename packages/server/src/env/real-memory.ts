/** Finds out how much memory the process may use. */
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { cgroupLimit } from './cgroup-limit.js';
import { limitGarbage } from './dedicated-heap.js';
import type { Memory } from './env.js';

/** glibc keeps freed memory for each thread. A full node then takes this much more than with one arena. */
const ARENA_BYTES = 64 * 1024 * 1024;

export function readMemory(): Memory {
  // V8's figure includes the young generation, which can be most of a small heap.
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  const givenMiB = Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]);
  // Without a limit, Node.js reports 0, nothing, or a huge number.
  const limit = readIfPossible('/proc/self/cgroup') !== '' ? cgroupLimit(readIfPossible) : process.constrainedMemory();
  const limitBytes = Math.min(totalmem(), limit || Number.POSITIVE_INFINITY);
  const hasArenas = process.platform === 'linux' && process.env['MALLOC_ARENA_MAX'] !== '1';
  return {
    limitBytes,
    mallocBytes: hasArenas ? Math.min(ARENA_BYTES, limitBytes / 8) : 0,
    heapBytes: givenMiB > 0 ? givenMiB * 2 ** 20 : getHeapStatistics().heap_size_limit,
    limitGarbage,
  };
}

/** Which of these files exist, and may be read, differs between systems. */
function readIfPossible(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
