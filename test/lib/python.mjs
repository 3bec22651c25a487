/** Python with the module examples/python/kvorum.py, for tests and benchmarks. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { root } from '../../scripts/lib/root.mjs';
import { nodeEnvironment } from './node-process.mjs';

const FOLDER = join(root, 'examples', 'python');
const PROBE = 'import sys; assert sys.version_info >= (3, 15); print(sys.executable, end="")';

/** The interpreter itself: `python3` can be the script of a version manager, which costs more than Python's start. */
export const PYTHON = spawnSync('python3', ['-c', PROBE], { cwd: FOLDER, encoding: 'utf8' }).stdout ?? '';
export const pythonProblem = PYTHON === '' ? 'needs Python 3.15' : undefined;

/** An environment in which `import kvorum` works, and whose only variables of kvorum are among `variables`. */
export function pythonEnvironment(variables) {
  return nodeEnvironment({ PYTHONPATH: FOLDER, PYTHONDONTWRITEBYTECODE: '1', PYTHONUNBUFFERED: '1', ...variables });
}
