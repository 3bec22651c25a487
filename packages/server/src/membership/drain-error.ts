/** How `demote`, `leave` and `remove` fail when the change is saved, but the replicas of the node cannot move. */
import { KvorumError } from '@kvorum/protocol';

export class DrainStoppedError extends KvorumError {
  /** The reason, and what would help. */
  readonly why: string;

  constructor(nodeId: number, why: string, isLeave = false) {
    const undo = `. The leave is taken back if no node can take over, or with kvorum leave --cancel ${nodeId}`;
    const message = `the change is saved, but node ${nodeId} keeps its replicas for now: ${why}${isLeave ? undo : ''}`;
    super('MEMBERSHIP_REFUSED', message, { mayHaveHappened: true });
    this.why = why;
  }
}
