/** The guarantees that a test cluster checks. Its errors name them, so that the simulator can tell them from bugs. */

export type Invariant =
  | 'election safety'
  | 'leader completeness'
  | 'state machine safety'
  | 'apply order'
  | 'read freshness'
  | 'one vote per term'
  | 'log matching'
  | 'agreement after faults';

export class InvariantError extends Error {
  override readonly name = 'InvariantError';
  readonly invariant: Invariant;

  constructor(invariant: Invariant, message: string) {
    super(message);
    this.invariant = invariant;
  }
}

export function checkInvariant(invariant: Invariant, holds: boolean, message: string): void {
  if (!holds) throw new InvariantError(invariant, message);
}
