/**
 * Who may use a lease or a session. Anybody can see or guess its id, so it belongs to the user who created it. While
 * rights are on, commands carry their caller, and the state machine compares the two.
 *
 * What was created while rights were off, or without credentials, has no owner, and every caller may use it. So a
 * client keeps its locks when it begins to sign in. Such a session then goes to the first user who uses it. A lease
 * does not: ids of leases can be read from keys, and whoever took one would end its holder's locks.
 */
import type { BytePool } from '../base/byte-pool.js';
import { writeU32, writeU64 } from '../base/bytes.js';
import { COMMAND_HEAD_BYTES } from './command.js';

/** Byte 2 of a command: whether a caller's id comes before its body, and whether that is root. */
export const CALLER_NONE = 0;
export const CALLER_CHECKED = 1;
export const CALLER_ROOT = 2;

export const CALLER_BYTES = 8;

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

/** A copy of a command without a caller, with this one. */
export function withCaller(command: Uint8Array, { id, isRoot }: CommandCaller, pool?: BytePool): Uint8Array {
  const length = command.length + CALLER_BYTES;
  const copy = pool === undefined ? new Uint8Array(length) : pool.allocate(length);
  // This puts the body in its place. The old head is overwritten by the id.
  copy.set(command, CALLER_BYTES);
  copy.copyWithin(0, CALLER_BYTES, CALLER_BYTES + 4);
  copy[2] = isRoot ? CALLER_ROOT : CALLER_CHECKED;
  writeU32(copy, 4, length - COMMAND_HEAD_BYTES);
  writeU64(copy, COMMAND_HEAD_BYTES, id);
  return copy;
}

/** Where the body of a valid command begins. */
export function bodyStartOf(command: Uint8Array): number {
  return COMMAND_HEAD_BYTES + (command[2] === CALLER_NONE ? 0 : CALLER_BYTES);
}
