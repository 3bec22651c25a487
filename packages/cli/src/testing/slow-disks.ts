/**
 * Whether this output of `kvorum health` warns of slow disks, and of nothing else. That can happen on any busy
 * machine and lasts for minutes, so tests with real disks accept it in place of a healthy cluster.
 */
export function hasOnlySlowDisks(output: string): boolean {
  return /^Codes: SLOW_DISK$/m.test(output);
}
