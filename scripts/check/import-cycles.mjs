// No import cycles between files. `import type` statements don't count: they are removed by the compiler, and between
// folders the import levels forbid them anyway. They do count where a node is wired, because there such a cycle means
// that a part takes the whole node instead of what it needs.
import { importsOf, isCode, sourceOf } from '../lib/source.mjs';

const WIRING = 'packages/server/src/node/';

export const title = 'import cycles';

/** Findings over `{ path, text }` files: one per cycle, at the first file that the search has found. */
export function check(files) {
  const paths = new Set(files.map((file) => file.path));
  const graph = new Map();
  for (const file of files.filter((each) => isCode(each.path))) {
    const targets = importsOf(file)
      .filter(({ specifier, typeOnly }) => specifier.startsWith('.') && (!typeOnly || file.path.startsWith(WIRING)))
      .map(({ specifier, line }) => ({ line, target: sourceOf(file.path, specifier, (path) => paths.has(path)) }));
    graph.set(file.path, targets);
  }
  const findings = [];
  const done = new Set();
  const trail = [];
  const follow = (path) => {
    if (done.has(path)) return;
    trail.push(path);
    for (const { target, line } of graph.get(path) ?? []) {
      const from = trail.indexOf(target);
      if (from === -1) follow(target);
      else findings.push({ path, line, message: `cycle: ${[...trail.slice(from), target].join(' → ')}` });
    }
    trail.pop();
    done.add(path);
  };
  for (const path of graph.keys()) follow(path);
  return findings;
}
