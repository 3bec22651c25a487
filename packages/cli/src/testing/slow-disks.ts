/**
 * Whether this output of `kvorum health` warns of slow disks, and of nothing else. That can happen on any busy
 * machine and lasts for minutes, so tests with real disks accept it in place of a healthy cluster.
 */
export function hasOnlySlowDisks(output: string): boolean {
  const warnings = output.match(/^- .*/gm);
  if (warnings === null || !/^The cluster works, but needs attention\./m.test(output)) return false;
  return warnings.every((warning) => warning.startsWith('- slow disk on node '));
}
