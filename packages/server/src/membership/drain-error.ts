/** How `demote`, `leave` and `remove` fail when the change is saved, but the replicas of the node cannot move. */
import { KvorumError } from '@kvorum/protocol';

export class DrainStoppedError extends KvorumError {
  /** The reason, and what would help. */
  readonly why: string;

  constructor(nodeId: number, why: string) {
    const message = `the change is saved, but node ${nodeId} keeps its replicas for now: ${why}`;
    super('MEMBERSHIP_REFUSED', message, { mayHaveHappened: true });
    this.why = why;
  }
}
