import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '@kvorum/server/internal/testing/temporary-directory.js';

const skip = process.platform === 'win32' && 'needs mkfifo';

test('a test that looks at a pipe does not make later ones load a package twice', { skip }, async (t) => {
  const pipe = join(await temporaryDirectory(), 'pipe');
  execFileSync('mkfifo', [pipe]);
  statSync(pipe);
  // Any other `stat` ends the effect.
  t.after(() => statSync('.'));
  assert.doesNotMatch(import.meta.resolve('@kvorum/server/internal/env/s3-credentials.js'), /node_modules/);
});
