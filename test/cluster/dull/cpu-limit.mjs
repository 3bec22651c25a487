/** Limits the CPU of running processes as a container's limit does: each gets a cgroup with a quota. */
import { accessSync, constants, existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = '/sys/fs/cgroup';
/** The kernel's default. */
const PERIOD_MICROSECONDS = 100_000;
const VERSION_1 = { root: join(ROOT, 'cpu'), quota: 'cpu.cfs_quota_us', own: /^\d+:cpu(?:,cpuacct)?:(.*)$/m };
const VERSION_2 = { root: ROOT, quota: 'cpu.max', own: /^0::(.*)$/m };
const { root, quota, own } = existsSync(VERSION_1.root) ? VERSION_1 : VERSION_2;

/** Why the CPU cannot be limited here; undefined if it can. */
export function cpuLimitProblem() {
  try {
    accessSync(join(root, 'cgroup.procs'), constants.W_OK);
    const hasCpu = root !== ROOT || /\bcpu\b/.test(readFileSync(join(root, 'cgroup.subtree_control'), 'utf8'));
    return hasCpu ? undefined : 'needs cgroups with the controller cpu';
  } catch (error) {
    return `needs the right to create cgroups (${error.code})`;
  }
}

/** During `work`, each of these child processes has this share of a core. Resolves with how often they had to wait. */
export async function withCpuLimit(pids, share, work) {
  const home = join(root, own.exec(readFileSync('/proc/self/cgroup', 'utf8'))[1]);
  const groups = [];
  const release = () => {
    for (const group of groups.splice(0)) {
      const pid = readFileSync(join(group, 'cgroup.procs'), 'utf8');
      if (pid !== '') writeFileSync(join(home, 'cgroup.procs'), pid);
      rmdirSync(group);
    }
  };
  process.once('exit', release);
  try {
    for (const pid of pids) {
      // In version 2, a group with processes cannot limit groups below it.
      const group = join(root === ROOT ? root : home, `kvorum-dull-${pid}`);
      mkdirSync(group);
      groups.push(group);
      writeFileSync(join(group, quota), String(share * PERIOD_MICROSECONDS));
      writeFileSync(join(group, 'cgroup.procs'), String(pid));
    }
    await work();
    const waitsOf = (group) => Number(/nr_throttled (\d+)/.exec(readFileSync(join(group, 'cpu.stat'), 'utf8'))[1]);
    return groups.reduce((sum, group) => sum + waitsOf(group), 0);
  } finally {
    release();
  }
}
