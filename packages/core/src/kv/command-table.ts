/**
 * All that a node must know about each command, one row each. To add a command, give it a type and an encoder in
 * `command.ts`: the compiler then asks for its row. A new command or flag gets the newest feature level
 * (`feature-level.ts`). So does a new result of an existing command, because earlier entries must apply as before.
 */
import { assert } from '../base/assert.js';
import { byteAt } from '../base/bytes.js';
import * as command from './command.js';
import * as fields from './command-fields.js';
import type { Execution, Task } from './execution.js';
import { runDelete, runIncrement, runPut, runTransaction } from './key-commands.js';
import { runGrantLease, runKeepLease, runRevokeLease } from './lease-commands.js';
import type { Outcome } from './outcome.js';
import {
  runCloseSession,
  runExpireSessions,
  runKeepSession,
  runOnce,
  runOpenSession,
  runStartSession,
} from './session-commands.js';
import { runAdvanceKeyTime, runCompact, runCompare, runSetFeatureLevel, runSetHistoryId } from './shard-commands.js';
import { hasPut } from './transaction.js';
import { TransactionDecoder } from './transaction-codec.js';

export interface CommandRow {
  /** The feature level from which all replicas know the command. */
  readonly level: number;
  /** The flags that it may have, each with its feature level. */
  readonly flags: readonly (readonly [flag: number, level: number])[];
  /** Whether an overloaded node still accepts it. Only for small commands that keep or end something. */
  readonly isPriority: boolean;
  /** Whether it stores new data, so that a node without disk space refuses it. A function decides by the bytes. */
  readonly needsRoom: boolean | ((bytes: Uint8Array) => boolean);
  /** Whether only a leader may propose it, because only the leader knows when it is right. */
  readonly isLeaderOnly: boolean;
  /** Decodes the body. @throws DecodeError */
  readonly decode: (fields: fields.CommandFields) => void;
  /** Changes the state, or leaves it as it is and says why in the outcome. */
  readonly run: (execution: Execution) => Outcome | Task;
}

const commands: Readonly<Record<command.CommandType, CommandRow>> = {
  [command.COMMAND_PUT]: {
    level: 1,
    flags: [
      [command.FLAG_SESSION, 1],
      [command.FLAG_IF_MOD_REVISION, 1],
      [command.FLAG_IF_ABSENT, 1],
      [command.FLAG_LEASE, 1],
      [command.FLAG_TTL, 3],
      [command.FLAG_KEEP_LIFETIME, 3],
    ],
    isPriority: false,
    needsRoom: true,
    isLeaderOnly: false,
    decode: fields.decodePut,
    run: (execution) => runOnce(execution, runPut),
  },
  [command.COMMAND_DELETE]: {
    level: 1,
    flags: [
      [command.FLAG_SESSION, 1],
      [command.FLAG_IF_MOD_REVISION, 1],
      [command.FLAG_RANGE_END, 1],
      [command.FLAG_EXPIRED, 3],
    ],
    isPriority: false,
    needsRoom: false,
    isLeaderOnly: false,
    decode: fields.decodeDelete,
    run: (execution) => runOnce(execution, runDelete),
  },
  [command.COMMAND_COMPACT]: {
    level: 1,
    flags: [],
    isPriority: false,
    needsRoom: false,
    isLeaderOnly: false,
    decode: fields.decodeNumber,
    run: runCompact,
  },
  [command.COMMAND_COMPARE]: {
    level: 1,
    flags: [],
    isPriority: false,
    needsRoom: false,
    isLeaderOnly: false,
    decode: fields.decodeEmpty,
    run: runCompare,
  },
  [command.COMMAND_OPEN_SESSION]: {
    level: 1,
    flags: [],
    isPriority: false,
    needsRoom: false,
    isLeaderOnly: false,
    decode: fields.decodeOpenSession,
    run: runOpenSession,
  },
  [command.COMMAND_KEEP_SESSION]: {
    level: 1,
    flags: [],
    isPriority: true,
    needsRoom: false,
    isLeaderOnly: false,
    decode: fields.decodeSessionId,
    run: runKeepSession,
  },
  [command.COMMAND_CLOSE_SESSION]: {
    level: 1,
    flags: [],
    isPriority: true,
    needsRoom: false,
    isLeaderOnly: false,
    decode: fields.decodeSessionId,
    run: runCloseSession,
  },
  [command.COMMAND_EXPIRE_SESSIONS]: {
    level: 1,
    flags: [],
    isPriority: true,
    needsRoom: false,
    isLeaderOnly: false,
    decode: fields.decodeNumber,
    run: runExpireSessions,
  },
  [command.COMMAND_SET_FEATURE_LEVEL]: {
    level: 2,
    flags: [],
    isPriority: false,
    needsRoom: false,
    isLeaderOnly: true,
    decode: fields.decodeFeatureLevel,
    run: runSetFeatureLevel,
  },
  [command.COMMAND_INCREMENT]: {
    level: 3,
    flags: [
      [command.FLAG_SESSION, 3],
      [command.FLAG_TTL, 3],
    ],
    isPriority: false,
    needsRoom: true,
    isLeaderOnly: false,
    decode: fields.decodeIncrement,
    run: (execution) => runOnce(execution, runIncrement),
  },
  [command.COMMAND_TRANSACTION]: {
    level: 3,
    flags: [[command.FLAG_SESSION, 3]],
    isPriority: false,
    needsRoom: transactionHasPut,
    isLeaderOnly: false,
    decode: fields.decodeStamp,
    run: (execution) => runOnce(execution, runTransaction),
  },
  [command.COMMAND_GRANT_LEASE]: {
    level: 3,
    flags: [],
    isPriority: false,
    needsRoom: true,
    isLeaderOnly: false,
    decode: fields.decodeGrantLease,
    run: runGrantLease,
  },
  [command.COMMAND_REVOKE_LEASE]: {
    level: 3,
    flags: [[command.FLAG_EXPIRED, 3]],
    isPriority: true,
    needsRoom: false,
    isLeaderOnly: false,
    decode: fields.decodeLeaseId,
    run: runRevokeLease,
  },
  [command.COMMAND_KEEP_LEASE]: {
    level: 3,
    flags: [],
    isPriority: true,
    needsRoom: false,
    isLeaderOnly: false,
    decode: fields.decodeLeaseId,
    run: runKeepLease,
  },
  [command.COMMAND_START_SESSION]: {
    level: 4,
    flags: [],
    isPriority: false,
    needsRoom: false,
    isLeaderOnly: false,
    decode: fields.decodeStartSession,
    run: runStartSession,
  },
  [command.COMMAND_SET_HISTORY_ID]: {
    level: 4,
    flags: [],
    isPriority: false,
    needsRoom: false,
    isLeaderOnly: true,
    decode: (decoded) => fields.decodeNumber(decoded, 1),
    run: runSetHistoryId,
  },
  [command.COMMAND_ADVANCE_KEY_TIME]: {
    level: 4,
    flags: [],
    isPriority: false,
    needsRoom: false,
    isLeaderOnly: true,
    decode: fields.decodeNumber,
    run: runAdvanceKeyTime,
  },
};

/** The row of a command type; undefined for an unknown one. */
export function commandRow(type: number): CommandRow | undefined {
  const byType: Readonly<Partial<Record<number, CommandRow>>> = commands;
  return byType[type];
}

/** The feature level of a command with these flags; undefined if it may not have one of them. */
export function levelWithFlags(row: CommandRow, flags: number): number | undefined {
  let { level } = row;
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
  return level;
}

/** {@link CommandRow.isPriority} of a command. An invalid one has no priority. */
export function isPriority(bytes: Uint8Array): boolean {
  return commandRow(bytes[0] ?? 0)?.isPriority === true;
}

/** {@link CommandRow.needsRoom} of a valid command. */
export function needsRoom(bytes: Uint8Array): boolean {
  const { needsRoom: answer } = rowOf(bytes);
  return typeof answer === 'boolean' ? answer : answer(bytes);
}

function rowOf(bytes: Uint8Array): CommandRow {
  const row = commandRow(byteAt(bytes, 0));
  assert(row !== undefined, 'a valid command has a row');
  return row;
}

function transactionHasPut(bytes: Uint8Array): boolean {
  const stampBytes = (byteAt(bytes, 1) & command.FLAG_SESSION) === 0 ? 0 : command.SESSION_STAMP_BYTES;
  const start = command.COMMAND_HEAD_BYTES + stampBytes;
  return hasPut(new TransactionDecoder().decode(bytes, start, bytes.length, 'BAD_COMMAND'));
}
