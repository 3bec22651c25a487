/** The options that each thread of kvorum starts with. */
import type { WorkerOptions } from 'node:worker_threads';

export const threadOptions = {
  // A thread would inherit flags of the process that do not suit it, such as `--test` and loaders.
  execArgv: [],
  // V8 would reserve 510 MiB for a thread's code, and end the whole process if `ulimit` forbids that. It takes no less
  // than 64.
  resourceLimits: { codeRangeSizeMb: 64 },
} satisfies WorkerOptions;
