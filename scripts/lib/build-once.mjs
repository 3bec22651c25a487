/** Builds external programs for tests once, in a folder that later runs reuse. */
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * Resolves with the `folder` of the program `name`, or with the `problem` that prevented the build.
 * @param build builds into the given folder; resolves with the problem, if any
 */
export async function buildOnce(name, build) {
  const cache = join(tmpdir(), `kvorum-builds-${process.getuid?.() ?? 'user'}`);
  mkdirSync(cache, { recursive: true, mode: 0o700 });
  if (process.getuid !== undefined && statSync(cache).uid !== process.getuid())
    return { problem: `${cache} belongs to another user` };
  const folder = join(cache, name);
  if (existsSync(folder)) return { folder };
  console.log(`building ${name} in ${folder}, for this and later runs`);
  // Build under another name, so that an interrupted build is never used.
  const unfinished = mkdtempSync(join(cache, 'unfinished-'));
  try {
    const problem = await build(unfinished);
    if (problem !== undefined) return { problem };
    renameSync(unfinished, folder);
  } catch (error) {
    // Another process may have finished the same build first.
    if (error.syscall !== 'rename' || !existsSync(folder)) throw error;
  } finally {
    rmSync(unfinished, { recursive: true, force: true });
  }
  return { folder };
}
