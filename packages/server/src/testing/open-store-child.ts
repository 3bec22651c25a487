/**
 * Opens a store and prints `opened`, or the error. Arguments: its directory, and how many file descriptors are free at
 * first (default: all).
 */
import { closeSync, openSync } from 'node:fs';
import process from 'node:process';
import { DiskError } from '../env/disk.js';
import { openLmdbStore } from '../storage/stores/lmdb-revision-store.js';

const [, , path = '', left] = process.argv;
const held: number[] = [];
try {
  while (left !== undefined) held.push(openSync('/dev/null', 'r'));
} catch {
  for (const descriptor of held.splice(0, Number(left))) closeSync(descriptor);
  setTimeout(() => held.forEach((descriptor) => closeSync(descriptor)), 100);
}
const result = await openLmdbStore(path).then(
  () => 'opened',
  (error: unknown) => (error instanceof DiskError ? error.code : String(error)),
);
process.stdout.write(`${result}\n`);
process.exit();
