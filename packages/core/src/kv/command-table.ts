/**
 * All that a node must know about each command, one row each. To add a command, give it a type and an encoder in
 * `command.ts`: the compiler then asks for its row, which belongs beside the code that runs it. A new command or flag
 * gets the newest feature level (`feature-level.ts`). So does a new result of an existing command, because earlier
 * entries must apply as before.
 */
import { assert } from '../base/assert.js';
import { byteAt } from '../base/bytes.js';
import type { CommandType } from './command.js';
import type { CommandRow } from './execution.js';
import { ORDER_LEVEL, OWNERS_LEVEL } from './feature-level.js';
import { keyCommands } from './key-commands.js';
import { leaseCommands } from './lease-commands.js';
import { CALLER_NONE } from './owners.js';
import type { RoomNeeded } from './room.js';
import { sessionCommands } from './session-commands.js';
import { shardCommands } from './shard-commands.js';

const commands: Readonly<Record<CommandType, CommandRow>> = {
  ...keyCommands,
  ...leaseCommands,
  ...sessionCommands,
  ...shardCommands,
};

/** The row of a command type; undefined for an unknown one. */
export function commandRow(type: number): CommandRow | undefined {
  const byType: Readonly<Partial<Record<number, CommandRow>>> = commands;
  return byType[type];
}

/** The feature level of a command with these flags; undefined if it may not have one of them. */
export function levelWithFlags(row: CommandRow, flags: number): number | undefined {
  let { level } = row;
  if (row.flags === undefined) return flags === 0 ? level : undefined;
  let unknown = flags;
  for (const known of row.flags) {
    if (unknown === 0) break;
    if ((unknown & known[0]) !== 0) level = Math.max(level, known[1]);
    unknown &= ~known[0];
  }
  return unknown === 0 ? level : undefined;
}

/** The feature level that a valid command needs. Don't propose it below that level. */
export function levelOfCommand(bytes: Uint8Array): number {
  const level = levelWithFlags(rowOf(bytes), byteAt(bytes, 1));
  assert(level !== undefined, 'a valid command has only the flags of its row');
  if (bytes[3] !== 0) return Math.max(level, ORDER_LEVEL);
  return bytes[2] === CALLER_NONE ? level : Math.max(level, OWNERS_LEVEL);
}

/** {@link CommandRow.isPriority} of a command. An invalid one has no priority. */
export function isPriority(bytes: Uint8Array): boolean {
  return commandRow(bytes[0] ?? 0)?.isPriority === true;
}

/** {@link CommandRow.needs} of a valid command. */
export function roomNeeded(bytes: Uint8Array): RoomNeeded {
  const { needs } = rowOf(bytes);
  return typeof needs === 'string' ? needs : needs(bytes);
}

function rowOf(bytes: Uint8Array): CommandRow {
  const row = commandRow(byteAt(bytes, 0));
  assert(row !== undefined, 'a valid command has a row');
  return row;
}
