// Runs other versions of Node, from packages that contain a binary.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.mjs';

/** Supported major versions. */
export const nodeMajors = [20, 22, 24, 26];

/** The major version that the image runs on. */
export function majorOfImage() {
  const stages = [...readFileSync(join(root, 'Dockerfile'), 'utf8').matchAll(/^FROM node:(\d+)/gm)];
  return Number(stages.at(-1)[1]);
}

/** Command and first arguments to run `node` of a major version, or another `program` that finds it in its PATH. */
export function nodeOf(major, program = 'node') {
  const binary = `node-${process.platform === 'win32' ? 'win' : process.platform}-${process.arch}`;
  return { command: 'npx', prefix: ['-y', `--package=${binary}@${major}`, '--', program] };
}
