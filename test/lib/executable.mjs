/** The executable for tests. */
import { rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { mustRun } from '../../scripts/lib/run.mjs';
import { makeScratch } from '../cluster/lib/scratch.mjs';

/** Resolves with the file that the variable EXECUTABLE names. Without it, this builds one, and sets the variable. */
export async function executable() {
  if (!process.env.EXECUTABLE) {
    const folder = makeScratch();
    process.on('exit', () => rmSync(folder, { recursive: true }));
    await mustRun(process.execPath, ['scripts/executable.mjs', join(folder, 'kvorum')]);
    process.env.EXECUTABLE = join(folder, 'kvorum');
  }
  return resolve(process.env.EXECUTABLE);
}
