import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from './lib/run.mjs';

const withoutPrograms = { PATH: '' };
for (const [name, args, env, expected] of [
  ['a missing program skips its test', ['scripts/workflows'], withoutPrograms, [0, '0 failed, 1 skipped']],
  ['with --no-skips, it fails', ['--no-skips', 'scripts/workflows'], withoutPrograms, [1, '1 failed, 0 skipped']],
  [
    'missing public files still skip',
    ['--no-skips', 'raft/scenario/scenario.test'],
    { KVORUM_SHARED: 'nowhere' },
    [0, '0 failed, 1 skipped'],
  ],
]) {
  test(name, async () => {
    const { code, output } = await run(process.execPath, ['scripts/test.mjs', ...args], {
      env: { ...process.env, ...env },
    });
    assert.deepEqual([code, /\d+ failed, \d+ skipped/.exec(output)?.[0]], expected, output);
  });
}
