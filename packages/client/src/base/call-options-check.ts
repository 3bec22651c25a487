/** Checks options for callers without TypeScript. */
import { invalidArgument } from './errors.js';

/** The options of all calls that are true or false. */
const flags: ReadonlySet<string> = new Set([
  ...['ifAbsent', 'keysOnly', 'reverse', 'lifetimes', 'session', 'strictJson', 'spans'],
  ...['prevKv', 'progress', 'fragment', 'replace', 'shallow', 'force'],
]);

/**
 * Throws INVALID_ARGUMENT for what would silently have no effect, or the wrong one: an unknown option, `null`, a flag
 * that is not a boolean, and a `signal` that is not an AbortSignal. Only `error` can be anything, like what is thrown.
 */
export function checkOptions(options: object, names: ReadonlySet<string>): void {
  if (typeof options !== 'object' || options === null) {
    throw invalidArgument(
      'options',
      `the options are of type ${options === null ? 'null' : typeof options}; allowed: an object`,
    );
  }
  for (const name in options) {
    if (!names.has(name))
      throw invalidArgument(name, `unknown option ${name}; allowed: ${[...names].sort().join(', ')}`);
    const value: unknown = Reflect.get(options, name);
    if (value === undefined || typeof value === 'boolean') continue;
    if (flags.has(name)) {
      throw invalidArgument(name, `${name} is ${shownOption(value)}; allowed: true or false`);
    }
    if (value !== null || name === 'error') continue;
    const advice =
      name === 'ifModRevision' ? 'pass a revision, or ifAbsent: true for a new key' : 'pass a value, or leave it out';
    throw invalidArgument(name, `${name} is null; ${advice}`);
  }
  const { signal }: { readonly signal?: AbortSignal } = options;
  if (signal !== undefined && typeof signal?.addEventListener !== 'function') {
    throw invalidArgument('signal', 'signal must be an AbortSignal');
  }
}

export function shownOption(value: unknown): string {
  return typeof value === 'string' ? JSON.stringify(value) : String(value);
}

/** For lists and watches. @param revisionName the option that a cursor replaces */
export function checkCursor(
  cursor: string | undefined,
  keyspace: string,
  revisionName: string,
  revision: number,
): void {
  if (cursor === undefined) return;
  if (typeof cursor !== 'string' || cursor === '') {
    const given = cursor === '' ? 'empty' : `of type ${typeof cursor}`;
    throw invalidArgument('cursor', `cursor is ${given}; allowed: the result of list.cursor(), or a batch's cursor`);
  }
  if (revision !== 0) throw invalidArgument('cursor', `cursor and ${revisionName} cannot be combined`);
  if (keyspace === 'default')
    throw invalidArgument('cursor', `only sharded keyspaces have cursors; use ${revisionName}`);
}
