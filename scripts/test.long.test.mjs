import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from './lib/run.mjs';

const withoutPrograms = { PATH: '' };
for (const { name, args, env, expected } of [
  {
    name: 'a missing program skips its test',
    args: ['scripts/workflows'],
    env: withoutPrograms,
    expected: [0, '0 failed, 1 skipped'],
  },
  {
    name: 'with --no-skips, it fails',
    args: ['--no-skips', 'scripts/workflows'],
    env: withoutPrograms,
    expected: [1, '1 failed, 0 skipped'],
  },
  {
    name: 'missing public files still skip',
    args: ['--no-skips', 'linearizability/check-text.long'],
    env: { KVORUM_SHARED: 'nowhere' },
    expected: [0, '0 failed, 1 skipped'],
  },
  {
    name: 'a shard leaves out the files of the others',
    args: ['--shard', '1/2', 'scripts/ci/programs', 'scripts/workflows'],
    env: withoutPrograms,
    expected: [0, '0 failed, 0 skipped'],
  },
]) {
  test(name, async () => {
    const { code, output } = await run(process.execPath, ['scripts/test.mjs', ...args], {
      env: { ...process.env, ...env },
    });
    assert.deepEqual([code, /\d+ failed, \d+ skipped/.exec(output)?.[0]], expected, output);
  });
}
