/**
 * Which commands a full node lets through. What frees room always passes. A worker must write in order to empty a queue,
 * so its writes may use a reserve. They are known by their keys, because released clients do not mark them.
 */
import { COMMAND_GRANT_LEASE, COMMAND_PUT, COMMAND_TRANSACTION } from '@kvorum/core/kv/command.js';
import { needsRoom } from '@kvorum/core/kv/command-table.js';
import { buildBatch, CommandCursor } from '@kvorum/core/kv/entry-codec.js';
import { transactionIn } from '@kvorum/core/kv/key-commands.js';
import { hasOperation, type Operation, storesData } from '@kvorum/core/kv/transaction.js';
import { isWorkerKey, LOOK_KEY } from '@kvorum/protocol/internal/recipe-keys.js';

export type RoomNeeded = 'none' | 'reserve' | 'room';

const LOOK = new TextEncoder().encode(`/${LOOK_KEY}`);
const decoder = new TextDecoder();

/** Of a valid command. */
export function roomNeeded(command: Uint8Array): RoomNeeded {
  if (command[0] === COMMAND_TRANSACTION) {
    const transaction = transactionIn(command);
    if (!storesData(transaction)) return 'none';
    return hasOperation(transaction, addsOtherData) ? 'room' : 'reserve';
  }
  if (!needsRoom(command)) return 'none';
  return command[0] === COMMAND_GRANT_LEASE || (command[0] === COMMAND_PUT && isLook(command)) ? 'reserve' : 'room';
}

/** A put of an empty value ends with its key, so most puts need no decoding. */
function isLook(put: Uint8Array): boolean {
  if (!LOOK.every((byte, at) => put.at(at - LOOK.length) === byte)) return false;
  const cursor = new CommandCursor();
  cursor.open(buildBatch({ shardTimeMs: 0, wallClockMs: 0 }, [put]));
  cursor.next();
  return cursor.restStart === cursor.restEnd;
}

function addsOtherData(operation: Operation): boolean {
  // The marks of a claim without a lease would stay in the reserve for ever.
  if (operation.kind === 'claim') return operation.lease === 0n;
  return (operation.kind === 'put' || operation.kind === 'increment') && !isWorkerKey(decoder.decode(operation.key));
}
