/**
 * Who may use a lease or a session. Anybody can see or guess its id, so it belongs to the user who created it. While
 * rights are on, commands carry their caller, and the state machine compares the two.
 *
 * What was created while rights were off, or without credentials, has no owner, and every caller may use it. So a
 * client keeps its locks when it begins to sign in.
 */

/** The owner of what belongs to nobody, and the id of a caller without credentials. */
export const NO_OWNER = 0;

export interface CommandCaller {
  /** The id of a user, a safe integer; or {@link NO_OWNER}. What the command creates belongs to it. */
  readonly id: number;
  /** May use the leases and sessions of all. */
  readonly isRoot: boolean;
}

/** @param caller undefined while rights are off */
export function mayUse(caller: CommandCaller | undefined, owner: number): boolean {
  return caller === undefined || caller.isRoot || owner === NO_OWNER || owner === caller.id;
}
