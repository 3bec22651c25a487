/**
 * Free and total bytes of the file system of a path.
 *
 * `statfs` counts blocks of `f_frsize` bytes. `f_bsize`, which Node returns as `bsize`, is the preferred size of reads
 * and writes: on virtiofs (the mounts of Docker Desktop), for example, 1 MiB for blocks of 4 KiB, so that a full disk
 * seems to have terabytes. Only newer versions of Node have `frsize`. For others, `df` is asked for the size of the
 * file system, once per path, because the block size never changes while it is mounted.
 */
import { execFile } from 'node:child_process';
import type { StatsFs } from 'node:fs';
import * as fs from 'node:fs/promises';
import process from 'node:process';
import type { DiskSpace } from './disk.js';

/** Local file systems have blocks of this size, or smaller ones with the same preferred size: `df` is not needed. */
const ORDINARY_BLOCK_BYTES = 4096;
const ANSWER_MS_MAX = 5000;

/** Results of `df`, by path. */
const known = new Map<string, Promise<number | undefined>>();

export async function diskSpace(path: string): Promise<DiskSpace> {
  const stats = await fs.statfs(path);
  const bytes = reportedBlockBytes(stats) ?? (await askedBlockBytes(path, stats));
  return { freeBytes: stats.bavail * bytes, totalBytes: stats.blocks * bytes };
}

/** The block size from the output of `df -Pk`; undefined if it has none. */
export function blockBytesOf(printed: string, blocks: number): number | undefined {
  // Names of devices and directories can contain anything, but the four consecutive numbers are between them.
  const kibibytes = /\s(\d+)\s+\d+\s+-?\d+\s+\d+%\s/.exec(printed)?.[1];
  const exact = (Number(kibibytes ?? 0) * 1024) / blocks;
  if (!(exact >= 1) || !Number.isFinite(exact)) return undefined;
  // `df` rounds to whole kibibytes, so the nearest power of two is used.
  let bytes = 1;
  while (bytes * 1.5 <= exact) bytes *= 2;
  return bytes;
}

/** Undefined if `df` has to be asked. */
function reportedBlockBytes(stats: StatsFs): number | undefined {
  const fragment: unknown = Reflect.get(stats, 'frsize');
  if (typeof fragment === 'number' && fragment > 0) return fragment;
  // Windows has only one size.
  return stats.bsize <= ORDINARY_BLOCK_BYTES || process.platform === 'win32' ? stats.bsize : undefined;
}

/** @param ask resolves with the output of `df`; empty if it failed, which may be temporary */
export async function askedBlockBytes(
  path: string,
  { blocks, bsize }: Pick<StatsFs, 'blocks' | 'bsize'>,
  ask = askDf,
): Promise<number> {
  const asked = known.getOrInsertComputed(path, () => ask(path).then((printed) => blockBytesOf(printed, blocks)));
  const bytes = await asked;
  if (bytes === undefined) known.delete(path);
  return bytes ?? bsize;
}

/** The output of `df`; empty if it is missing or fails, because most file systems have only one size. */
function askDf(path: string): Promise<string> {
  const options = { timeout: ANSWER_MS_MAX, env: { ...process.env, LC_ALL: 'C' } };
  return new Promise((resolve) => {
    execFile('df', ['-Pk', path], options, (_error, printed) => resolve(printed));
  });
}
