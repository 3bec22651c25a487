/** Types `kvorum` commands as an operator does, also those that the command itself has printed. */
import assert from 'node:assert/strict';
import { hasOnlySlowDisks } from '../../../packages/cli/dist/testing/slow-disks.js';
import { run } from '../../../scripts/lib/run.mjs';
import { nodeEnvironment } from '../../lib/cluster.mjs';
import { SCRIPT } from '../../lib/node-process.mjs';

/**
 * Resolves with the output; fails if the exit code is not `code`, unless `health` warns only of slow disks.
 * `endpoint`: the node for commands that name none.
 */
export async function kvorum(words, { script = SCRIPT, endpoint, code = 0 } = {}) {
  const env = { ...nodeEnvironment(), ...(endpoint === undefined ? {} : { KVORUM_ENDPOINTS: endpoint }) };
  const result = await run(process.execPath, [script, ...words], { env });
  const expected = hasOnlySlowDisks(result.output) ? 1 : code;
  assert.equal(result.code, expected, `${script} ${words.join(' ')}: exit code ${result.code}\n${result.output}`);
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
