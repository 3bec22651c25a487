// The one example that `npm test` runs.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../scripts/lib/root.mjs';
import { run } from '../scripts/lib/run.mjs';

test('one node: output, and data that survives a restart', async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'kvorum-example-'));
  t.after(() => rmSync(dataDir, { recursive: true, force: true }));
  for (const times of ['1 time', '2 times']) {
    const { code, output } = await run(process.execPath, [join(root, 'examples', 'one-node', 'main.mjs'), dataDir]);
    const expected = [
      'apple is red',
      `this program ran ${times} on this directory`,
      'fruit/apple = red',
      'fruit/banana = yellow',
      'banana is gone',
      '',
    ];
    assert.deepEqual({ code, lines: output.split('\n') }, { code: 0, lines: expected });
  }
});
