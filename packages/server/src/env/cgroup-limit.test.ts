import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cgroupLimit } from './cgroup-limit.js';

const NONE = Number.POSITIVE_INFINITY;
const cases: readonly (readonly [string, string, Readonly<Record<string, string>>, number])[] = [
  ['no control groups', '', {}, NONE],
  ['no limit', '0::/a\n', { 'a/memory.max': 'max\n', 'a/memory.high': 'max\n' }, NONE],
  ['a container', '0::/\n', { 'memory.max': '500\n' }, 500],
  ['a lower parent', '0::/a/b:c\n', { 'a/memory.max': '500\n', 'a/b:c/memory.max': '900\n' }, 500],
  ['a higher parent', '0::/a/b:c\n', { 'a/memory.max': '900\n', 'a/b:c/memory.max': '500\n' }, 500],
  ['throttling', '0::/a\n', { 'a/memory.max': '900\n', 'a/memory.high': '500\n' }, 500],
  ['a reservation', '0::/a\n', { 'a/memory.max': '900\n', 'a/memory.low': '1\n', 'a/memory.min': '1\n' }, 900],
  [
    'a reservation in version 1',
    '4:memory:/docker/1\n0::/\n',
    { 'memory/memory.limit_in_bytes': '900\n', 'memory/memory.soft_limit_in_bytes': '1\n' },
    900,
  ],
  ['a parent in version 1', '1:cpu:/x\n4:memory,pids:/a/b\n', { 'memory/a/memory.limit_in_bytes': '500\n' }, 500],
  [
    'a hidden parent in version 1',
    '4:memory:/a/b\n',
    { 'memory/memory.limit_in_bytes': '900\n', 'memory/memory.stat': 'rss 1\nhierarchical_memory_limit 500\n' },
    500,
  ],
];

for (const [name, groups, files, expected] of cases) {
  test(`the memory limit with ${name}`, () => {
    const read = (path: string) => (path === '/proc/self/cgroup' ? groups : files[path.replace('/sys/fs/cgroup/', '')]);
    assert.equal(
      cgroupLimit((path) => read(path) ?? ''),
      expected,
    );
  });
}
