/**
 * Refuses a Node.js that is too old. npm only warns, and such a version would start a node and fail later.
 *
 * Older versions load the package before they get here. So no module may have syntax that they lack, such as `using`, or
 * call a newer function at its top level.
 */

/** It asks for a function that came with Node.js 26, because Bun and Deno choose their own version numbers. */
export function nodeProblem(): string | undefined {
  if (typeof Map.prototype.getOrInsertComputed === 'function') return undefined;
  return `kvorum needs Node.js 26 or newer, but this is ${process.version} (${process.execPath}). Install Node.js 26, and run the program with it`;
}

export function requireNode(): void {
  const problem = nodeProblem();
  if (problem !== undefined) throw new Error(problem);
}
