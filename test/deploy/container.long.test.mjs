// Tests the image without Docker: container-check.mjs runs its exact start command as another user, with a read-only
// root.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkContainers, containerProblem } from './lib/run-check.mjs';

const skip = (await containerProblem()) ?? false;

test('the image starts as in Docker, Kubernetes and compose.yaml, serves, answers probes, and stops normally', {
  skip,
}, async () => {
  const alone = ['docker without settings', 'docker', 'repair without rights'];
  const cases = [...alone, 'kubernetes', 'compose', 'compose with rights'].map((name) => ({ name }));
  assert.deepEqual(await checkContainers(), cases);
});
