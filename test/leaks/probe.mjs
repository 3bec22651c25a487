/** Measures a node that has imported `answers.mjs`. Needs Linux with glibc, and gcc. */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bytesOnDisk } from '../cluster/lib/scratch.mjs';

const ADDON = 'malloc.node';

/** Call it once, before `probe`. */
export function buildAddon(lab) {
  const source = fileURLToPath(new URL('malloc.c', import.meta.url));
  execFileSync('gcc', ['-shared', '-fPIC', '-o', join(lab.root, ADDON), source]);
}

/** What the node uses after a garbage collection, in bytes or as a count. */
export async function probe(lab, node) {
  return {
    ...(await node.ask({ type: 'memory', path: join(lab.root, ADDON) })),
    descriptors: readdirSync(`/proc/${node.pid}/fd`).length,
    files: readdirSync(lab.dataDir(node.id), { recursive: true }).length,
    disk: bytesOnDisk(lab.dataDir(node.id)),
  };
}
