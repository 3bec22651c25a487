/** Finds out how much memory the process may use. */
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { limitGarbage } from './dedicated-heap.js';
import type { Memory } from './env.js';

export function readMemory(): Memory {
  // V8's figure includes the young generation, which can be most of a small heap.
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  const givenMiB = Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]);
  return {
    // Without a limit, Node.js reports 0, nothing, or a huge number.
    limitBytes: Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY),
    heapBytes: givenMiB > 0 ? givenMiB * 2 ** 20 : getHeapStatistics().heap_size_limit,
    limitGarbage,
  };
}
