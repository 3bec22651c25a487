/** What programs with recipes did and saw, for the checker. */

/** A period in which one program held a lock or was the leader. */
export interface Holding {
  readonly name: string;
  readonly program: string;
  readonly token: number;
  readonly ttlMs: number;
  /** Only of a semaphore: the limit that this holder gave. */
  readonly limit?: number | undefined;
  /** When the program learned that it was the holder. */
  readonly fromMs: number;
  /** Times at which the program worked while its signal was not aborted. */
  readonly workMs: number[];
  /** Revisions of acknowledged guarded writes. */
  readonly writes: number[];
}

export interface RecipeNotes {
  readonly holdings: Holding[];
  /** Jobs whose adding was acknowledged, by id. */
  readonly added: Set<string>;
  /** Jobs that a worker has done, even if it could not report it. */
  readonly done: Set<string>;
  /** Each attempt at a job: `name` is the job's id, and `token` the number of the attempt. */
  readonly attempts: Holding[];
  /** The attempts whose `done()` was acknowledged. */
  readonly lastAttempts: Holding[];
  /** Errors that no program may get. */
  readonly bugs: string[];
  /** Calls that may have written something. */
  calls: number;
}

export function newRecipeNotes(): RecipeNotes {
  return { holdings: [], added: new Set(), done: new Set(), attempts: [], lastAttempts: [], bugs: [], calls: 0 };
}
