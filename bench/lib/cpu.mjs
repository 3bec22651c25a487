// Measures CPU time. Targets are for CPU time instead of elapsed time, which also depends on other programs on the
// machine.
import { readFileSync } from 'node:fs';

const MICROS_PER_CLOCK_TICK = 10_000;

/** The µs of CPU that this thread needs for each of several rounds of synchronous work, with its garbage collection. */
export function microsOfRounds(rounds, run) {
  return Array.from({ length: rounds }, () => {
    const before = process.threadCpuUsage();
    run();
    const { user, system } = process.threadCpuUsage(before);
    return user + system;
  });
}

/** User and system time of all threads of these processes, on Linux. */
export function cpuMicrosOf(...pids) {
  return pids.reduce((sum, pid) => sum + microsAt(pid, 11), 0);
}

/** The same for the children of a process that have ended. */
export function endedChildrenMicrosOf(pid) {
  return microsAt(pid, 13);
}

/** The system time follows the user time, which is at this place after the process's name. */
function microsAt(pid, at) {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[at]) + Number(fields[at + 1])) * MICROS_PER_CLOCK_TICK;
}

/** The time on a core of a process's main thread, as Linux's scheduler counts it. NaN where it does not. */
export function mainThreadMicrosOf(pid) {
  try {
    return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'latin1'), 10) / 1000;
  } catch {
    return Number.NaN;
  }
}
