// Runs other versions of Node, from packages that contain a binary.

/** Supported major versions, the oldest first. */
export const nodeMajors = [20, 22, 24, 26];

/** Command and first arguments to run `node` of a major version, or another `program` that finds it in its PATH. */
export function nodeOf(major, program = 'node') {
  const binary = `node-${process.platform === 'win32' ? 'win' : process.platform}-${process.arch}`;
  return { command: 'npx', prefix: ['-y', `--package=${binary}@${major}`, '--', program] };
}
