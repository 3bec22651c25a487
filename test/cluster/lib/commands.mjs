/** Types `kvorum` commands as an operator does, also those that the command itself has printed. */
import assert from 'node:assert/strict';
import { hasOnlySlowDisks } from '../../../packages/cli/dist/testing/slow-disks.js';
import { run } from '../../../scripts/lib/run.mjs';
import { nodeEnvironment, COMMAND } from '../../lib/node-process.mjs';

/**
 * Resolves with the output; fails if the exit code is not `code`, unless `health` warns only of slow disks.
 * `endpoint`: the node for commands that name none.
 */
export async function kvorum(words, { command = COMMAND, endpoint, code = 0 } = {}) {
  const env = nodeEnvironment({ KVORUM_ENDPOINTS: endpoint });
  const line = [...command, ...words];
  const result = await run(line[0], line.slice(1), { env });
  const expected = hasOnlySlowDisks(result.output) ? 1 : code;
  assert.equal(result.code, expected, `${line.join(' ')}: exit code ${result.code}\n${result.output}`);
  return result.output;
}

/** The words after `kvorum` of each printed command that begins with `start` and goes to the end of its line. */
export function printedCommands(output, start) {
  const lines = [...output.matchAll(new RegExp(`(?:^ +|: )(?:npx )?kvorum (${start}.*)$`, 'gm'))].map(
    ([, line]) => line,
  );
  assert.ok(lines.length > 0, `no command "kvorum ${start}" in:\n${output}`);
  return lines.map((line) => line.match(/'[^']*'|\S+/g).map((word) => word.replace(/^'(.*)'$/, '$1')));
}
