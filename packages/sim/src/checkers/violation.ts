/** What a checker reports when a guarantee is broken. */

export interface Violation {
  /** The checker's name, which is the guarantee that it checks. */
  readonly checker: string;
  readonly message: string;
}

export type Report = (message: string) => void;
