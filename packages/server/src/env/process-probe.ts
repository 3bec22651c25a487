/** Resource use of the process: CPU, memory, event-loop delays, garbage collection. Shared by all its nodes. */
import { createHistogram, PerformanceObserver } from 'node:perf_hooks';
import process from 'node:process';

export interface ProcessStats {
  readonly cpuUserSeconds: number;
  readonly cpuSystemSeconds: number;
  readonly residentBytes: number;
  readonly heapUsedBytes: number;
  readonly externalBytes: number;
  /** Since the previous read. */
  readonly loopDelayP50Seconds: number;
  readonly loopDelayP99Seconds: number;
  readonly loopDelayMaxSeconds: number;
  /** Since the probe was created. */
  readonly gcPauses: number;
  readonly gcSeconds: number;
  /** Longest pause since the previous read. */
  readonly gcMaxSeconds: number;
}

export interface ProcessProbe {
  /** A timer of the node was late by this time. So the delay of the loop is measured without extra wake-ups. */
  delayed(ms: number): void;
  read(): ProcessStats;
  memoryBytes(): number;
  /** Stops measuring. Idempotent. */
  close(): void;
}

const NANOS_PER_SECOND = 1e9;
const NANOS_PER_MILLI = 1e6;
export function createProcessProbe(): ProcessProbe {
  /** In nanoseconds, from 1 on. */
  const delay = createHistogram();
  const gc = { pauses: 0, seconds: 0, max: 0 };
  const observer = new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) {
      gc.pauses += 1;
      gc.seconds += duration / 1000;
      gc.max = Math.max(gc.max, duration / 1000);
    }
  });
  observer.observe({ entryTypes: ['gc'] });
  return {
    delayed: (ms) => delay.record(1 + Math.round(Math.max(0, ms) * NANOS_PER_MILLI)),
    read() {
      const { user, system } = process.cpuUsage();
      const memory = process.memoryUsage();
      const stats: ProcessStats = {
        cpuUserSeconds: user / 1e6,
        cpuSystemSeconds: system / 1e6,
        residentBytes: memory.rss,
        heapUsedBytes: memory.heapUsed,
        externalBytes: memory.external,
        loopDelayP50Seconds: delay.percentile(50) / NANOS_PER_SECOND,
        loopDelayP99Seconds: delay.percentile(99) / NANOS_PER_SECOND,
        loopDelayMaxSeconds: delay.max / NANOS_PER_SECOND,
        gcPauses: gc.pauses,
        gcSeconds: gc.seconds,
        gcMaxSeconds: gc.max,
      };
      delay.reset();
      gc.max = 0;
      return stats;
    },
    memoryBytes: () => process.memoryUsage.rss(),
    close() {
      observer.disconnect();
    },
  };
}
