/** The process of the `kvorum` command. */
import { fileURLToPath } from 'node:url';
import { guardOutput } from './process-output.js';
import { runProgram } from './program.js';
import { processTerminal } from './terminal.js';

const output = guardOutput();
const code = await runProgram(process.argv.slice(2), {
  terminal: processTerminal(output),
  loadStartServer: async ({ tuneV8 }) => {
    // First, because loading the server would already grow the young generation.
    if (tuneV8) (await import('@kvorum/server/internal/env/dedicated-heap.js')).dedicateHeap();
    const { startServer } = await import('@kvorum/server');
    return startServer;
  },
  nodeScript: fileURLToPath(import.meta.url),
});
await output.exit(code);
