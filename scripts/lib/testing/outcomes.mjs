// Runs texts as test files.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runTestFiles } from '../test-file.mjs';

export const outcomes = async (bodies, timeoutMs = 30_000) => {
  const folder = mkdtempSync(join(tmpdir(), 'kvorum-test-file-'));
  const paths = bodies.map((body, at) => {
    const path = join(folder, `${at}-${Buffer.from(body).length}.mjs`);
    writeFileSync(path, `import { describe, test } from 'node:test';\n${body}`);
    return path;
  });
  const results = [];
  await runTestFiles(paths, { timeoutMs, onFile: (result) => results.push(result) });
  rmSync(folder, { recursive: true });
  assert.deepEqual(
    results.map(({ path }) => path),
    paths,
  );
  return results.map(({ tests, notes, output }) => ({
    tests: tests.map(({ name, state, reason }) => [name, state, reason].filter(Boolean).join(' ')),
    notes,
    output,
    errors: tests,
  }));
};
export const outcome = async (body, timeoutMs) => (await outcomes([body], timeoutMs))[0];
