/**
 * The `kvorum` command, with a node that loses data on purpose, to prove that the crash test notices it.
 * `KVORUM_TEST_SWITCH` names the bug. No file of the package reads that variable.
 */
import { fileURLToPath } from 'node:url';
import { guardOutput } from '../../../packages/cli/dist/process-output.js';
import { runProgram } from '../../../packages/cli/dist/program.js';
import { processTerminal } from '../../../packages/cli/dist/terminal.js';
import { startServer } from '../../../packages/server/dist/index.js';
import { BUGS } from './bugs.mjs';

const testing = BUGS.get(process.env.KVORUM_TEST_SWITCH);
const output = guardOutput();
const code = await runProgram(process.argv.slice(2), {
  terminal: processTerminal(output),
  loadStartServer: () => Promise.resolve((options) => startServer(options, { testing })),
  nodeScript: fileURLToPath(import.meta.url),
});
await output.exit(code);
