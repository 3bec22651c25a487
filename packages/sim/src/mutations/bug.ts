/** A bug that can be planted. Types only. */

/** The code that the bug replaces, without types; whitespace is ignored. `file` is relative to `packages`. */
export interface Change {
  readonly file: string;
  readonly find: string;
  /** `planted` is whether the bug is on. */
  readonly replace: string;
}

export interface Bug {
  readonly story: string;
  readonly changes: readonly Change[];
}
