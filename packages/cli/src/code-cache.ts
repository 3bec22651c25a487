/**
 * Keeps V8's compiled code of a script in the user's cache folder. Unlike `enableCompileCache`, it checks who can
 * write that file. The cache only saves time, so the script runs without it whenever it cannot be read, written or
 * trusted.
 */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, isAbsolute, join } from 'node:path';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';
import { version } from '@kvorum/server/version.js';
import type { Variables } from './config/variables.js';

/** A file begins with a checksum of source and code. V8 checks only the source's length, and crashes on damaged code. */
const CHECKSUM_BYTES = 4;
const OTHERS_WRITE = 0o022;
/** As on /tmp: others can add entries, but cannot replace ours. */
const STICKY = 0o1000;

export interface CachedScript {
  readonly script: Script;
  /** Stores the functions that have run so far, unless the script came from the cache. */
  readonly save: () => void;
}

export function loadScript(filename: string, env: Variables): CachedScript {
  const source = readFileSync(filename);
  const path = attempt(() => cachePath(env));
  const cachedData = path === undefined ? undefined : attempt(() => readCode(path, source));
  const script = new Script(source.toString(), { filename, cachedData });
  const save = (): void => {
    if (path !== undefined && script.cachedDataRejected !== false) attempt(() => writeCode(path, source, script));
  };
  return { script, save };
}

function cachePath(env: Variables): string | undefined {
  // On Windows, modes don't show who can write.
  if (process.platform === 'win32' || env['NODE_DISABLE_COMPILE_CACHE']) return undefined;
  const base = env['XDG_CACHE_HOME'] || join(env['HOME'] ?? '', '.cache');
  const folder = isAbsolute(base) ? protectedFolder(join(base, 'kvorum')) : undefined;
  if (folder === undefined || !isProtected(folder)) return undefined;
  return join(folder, `${version}-node-${process.versions.node}-${process.arch}`);
}

/** Creates the folder and returns its real path, unless another user could replace it or a folder above it. */
function protectedFolder(path: string): string | undefined {
  if (!existsSync(path)) {
    const parent = protectedFolder(dirname(path));
    if (parent === undefined) return undefined;
    mkdirSync(join(parent, basename(path)), 0o700);
  }
  const real = realpathSync.native(path);
  for (let at = real; isProtected(at, STICKY); at = dirname(at)) if (at === '/') return real;
  return undefined;
}

/** Whether it belongs to this user or root, and others cannot write it or it has the mode `exception`. */
function isProtected(path: string, exception = 0): boolean {
  const { uid, mode } = lstatSync(path);
  return (uid === 0 || uid === process.geteuid?.()) && ((mode & OTHERS_WRITE) === 0 || (mode & exception) !== 0);
}

function readCode(path: string, source: Buffer): Buffer | undefined {
  if (!lstatSync(path).isFile() || !isProtected(path)) return undefined;
  const file = readFileSync(path);
  const code = file.subarray(CHECKSUM_BYTES);
  return checksumOf(source, code).equals(file.subarray(0, CHECKSUM_BYTES)) ? code : undefined;
}

function writeCode(path: string, source: Buffer, script: Script): void {
  const code = script.createCachedData();
  const temporary = `${path}.${process.pid}`;
  try {
    writeFileSync(temporary, Buffer.concat([checksumOf(source, code), code]), { mode: 0o600, flag: 'wx' });
    renameSync(temporary, path);
  } finally {
    rmSync(temporary, { force: true });
  }
}

function checksumOf(source: Buffer, code: Buffer): Buffer {
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32LE(crc32(code, crc32(source)));
  return checksum;
}

/** Undefined if a file is missing, or the disk is full or read-only. */
function attempt<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}
