// A temporary folder for one run: in the system's temporary folder, or in that of KVORUM_BENCH_DIR.
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';

/** Runs `work(folder)` and always removes the folder, also after Ctrl-C. */
export async function inScratch(work) {
  const folder = mkdtempSync(join(process.env.KVORUM_BENCH_DIR ?? tmpdir(), 'kvorum-bench-'));
  // Servers that are just ending may still create files, or delete one, at which `rmSync` can stop without an error.
  const remove = () => {
    while (existsSync(folder)) rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  };
  const exit = (signal) => process.exit(128 + constants.signals[signal]);
  process.on('exit', remove).on('SIGINT', exit).on('SIGTERM', exit);
  try {
    return await work(folder);
  } finally {
    process.off('exit', remove).off('SIGINT', exit).off('SIGTERM', exit);
    remove();
  }
}
