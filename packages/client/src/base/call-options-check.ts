/** Checks options for callers without TypeScript. */
import { invalidArgument } from './errors.js';

/**
 * Throws INVALID_ARGUMENT for unknown options, which would silently have no effect, and for a `signal` that is not an
 * AbortSignal.
 */
export function checkOptions(options: object, names: ReadonlySet<string>): void {
  if (typeof options !== 'object' || options === null) {
    throw invalidArgument(
      'options',
      `the options are of type ${options === null ? 'null' : typeof options}; allowed: an object`,
    );
  }
  for (const name in options) {
    if (names.has(name)) continue;
    throw invalidArgument(name, `unknown option ${name}; allowed: ${[...names].sort().join(', ')}`);
  }
  const { signal }: { readonly signal?: AbortSignal } = options;
  if (signal !== undefined && typeof signal?.addEventListener !== 'function') {
    throw invalidArgument('signal', 'signal must be an AbortSignal');
  }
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
  // Older servers would ignore the cursor.
  if (keyspace === 'default')
    throw invalidArgument('cursor', `only sharded keyspaces have cursors; use ${revisionName}`);
}
