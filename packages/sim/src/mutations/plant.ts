/**
 * Adds the bugs of `bugs.ts` to the modules as they are loaded, each behind a switch that {@link withBug} turns on.
 * Must be called before the rest of the program is imported, so the caller imports it with `import()`.
 */
import { type LoadHookSync, registerHooks } from 'node:module';
import type { Change } from './bug.js';
import { bugs } from './bugs.js';

export type Mutation = keyof typeof bugs;

const known: ReadonlyMap<string, (typeof bugs)[Mutation]> = new Map(Object.entries(bugs));

export const mutations: readonly Mutation[] = Object.keys(bugs).filter((name): name is Mutation => known.has(name));

/** Where modules check which bug is on, and register their own. */
interface Planted {
  readonly Object: unknown;
  kvorumBug?: Mutation | undefined;
  kvorumBugFiles?: Set<string>;
}

const world: Planted = globalThis;

export function plantBugs(): void {
  if (world.kvorumBugFiles !== undefined) return;
  world.kvorumBugFiles = new Set();
  registerHooks({ load });
}

const load: LoadHookSync = (url, context, nextLoad) => {
  const loaded = nextLoad(url, context);
  const [, name, path] = /\/packages\/(\w+)\/dist\/(.*)\.js$/.exec(url) ?? [];
  const file = `${name}/src/${path}.ts`;
  if (!isBuggy(file)) return loaded;
  const { source } = loaded;
  return { ...loaded, source: withBugs(typeof source === 'string' ? source : new TextDecoder().decode(source), file) };
};

/** Calls `run` while the whole program has the bug, if one is given, and returns its result. */
export async function withBug<Result>(
  mutation: Mutation | undefined,
  run: () => Result | Promise<Result>,
): Promise<Result> {
  activate(mutation);
  try {
    return await run();
  } finally {
    activate(undefined);
  }
}

function activate(mutation: Mutation | undefined): void {
  for (const { file } of mutation === undefined ? [] : bugs[mutation].changes) {
    if (world.kvorumBugFiles?.has(file) !== true) throw new Error(`${file} was loaded before ${mutation} was planted`);
  }
  world.kvorumBug = mutation;
}

/** The module with all its bugs. Throws unless the code to replace exists exactly once. */
export function withBugs(source: string, file: string): string {
  let text = source;
  for (const [name, { changes }] of known) {
    for (const change of changes) if (change.file === file) text = changed(text, name, change);
  }
  return `${text}\nglobalThis.kvorumBugFiles.add('${file}');\n`;
}

function isBuggy(file: string): boolean {
  return [...known.values()].some(({ changes }) => changes.some((change) => change.file === file));
}

function changed(source: string, name: string, { file, find, replace }: Change): string {
  const places = [...source.matchAll(patternOf(find))];
  const [place] = places;
  if (place === undefined || places.length > 1) {
    throw new Error(`${name}: packages/${file} has the code to replace ${places.length} times, not once: ${find}`);
  }
  const code = replace.replaceAll(/\bplanted\b/g, `(globalThis.kvorumBug === '${name}')`);
  return source.slice(0, place.index) + code + source.slice(place.index + place[0].length);
}

/** Matches the same tokens, with any whitespace between them. */
function patternOf(code: string): RegExp {
  const parts = code.match(/[\w$]+|[^\w$\s]/g) ?? [];
  const escaped = parts.map((part) => part.replaceAll(/[^\w\s]/g, String.raw`\$&`));
  return new RegExp(escaped.join(String.raw`\s*`), 'g');
}
