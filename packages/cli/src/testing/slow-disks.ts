/**
 * Whether this output of `kvorum health` warns of slow disks, and of nothing else. That can happen on any busy
 * machine and lasts for minutes, so tests with real disks accept it in place of a healthy cluster.
 */
export function hasOnlySlowDisks(output: string): boolean {
  if (/^Codes: /m.test(output)) return /^Codes: SLOW_DISK$/m.test(output);
  // Commands and nodes of 0.2.0 and earlier have no codes.
  return output.match(/^- .*/gm)?.every((line) => /^- slow (disk|log syncs) on node /.test(line)) ?? false;
}
