/**
 * The memory limit of this process on Linux: the lowest of its control group and of those above it.
 * `process.constrainedMemory()` ignores the groups above, and takes a reservation (the soft limit) for a limit.
 */

const ROOT = '/sys/fs/cgroup';

/**
 * Infinite, or a huge number, if there is none.
 * @param read the text of a file; empty if it cannot be read
 */
export function cgroupLimit(read: (path: string) => string): number {
  const groups = read('/proc/self/cgroup');
  const inVersion1 = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(groups)?.[1];
  const names = (inVersion1 ?? /^0::(.*)$/m.exec(groups)?.[1] ?? '').split('/');
  // A container may have its own group at the root, and none of the other folders.
  const texts = names.flatMap((_, at) => {
    const group = names.slice(0, at + 1).join('/');
    // Above `memory.high`, the kernel all but stops a process.
    if (inVersion1 === undefined) return [read(`${ROOT}${group}/memory.max`), read(`${ROOT}${group}/memory.high`)];
    const inherited = /^hierarchical_memory_limit (\d+)$/m.exec(read(`${ROOT}/memory${group}/memory.stat`))?.[1];
    return [read(`${ROOT}/memory${group}/memory.limit_in_bytes`), inherited];
  });
  return Math.min(...texts.map(Number).filter((bytes) => bytes > 0));
}
