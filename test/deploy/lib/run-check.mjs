// Runs container-check.mjs if namespaces are available.
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { run } from '../../../scripts/lib/run.mjs';

const CHECK = fileURLToPath(new URL('../container-check.mjs', import.meta.url));

/** Flags of `unshare` for a process 1 without a network, whose children end with it. */
export const NAMESPACES = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];

/** Why containers cannot run on this machine; undefined if they can. */
export async function containerProblem() {
  if (process.platform !== 'linux') return 'needs Linux';
  if (process.getuid() !== 0) return 'needs root';
  if (!existsSync('/usr/bin/setpriv')) return 'needs setpriv (Debian: util-linux)';
  if ((await run('ip', ['-V'])).code !== 0) return 'needs ip (Debian: iproute2)';
  const { code, output } = await run('unshare', [
    '--net',
    '--mount',
    '--pid',
    '--fork',
    'mount',
    '-t',
    'proc',
    'proc',
    '/proc',
  ]);
  return code === 0 ? undefined : `no namespaces here: ${output.trim()}`;
}

/** The result for each container; `args`: a manifest, instead of the usual ones. */
export async function checkContainers(args = []) {
  const { output } = await run('unshare', ['--net', '--', process.execPath, CHECK, ...args]);
  return output
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}
