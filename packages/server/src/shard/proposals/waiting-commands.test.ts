import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SESSIONS_MAX } from '@kvorum/core/kv/session-codec.js';
import type { CommandResult } from '../outcome.js';
import {
  APPLY_LAG_ENTRIES_MAX,
  CommandQueue,
  PendingCommand,
  PlacedCommands,
  PRIORITY_COMMANDS_MAX,
} from './waiting-commands.js';

const item = (bytes: number, isPriority = false) => ({ bytes, isPriority });
const none = { commands: 0, unappliedEntries: 0 };

test('waiting commands are accepted up to the size limit', () => {
  const queue = new CommandQueue({ queueBytesMax: 100, queueCommandsMax: 10 });
  queue.push(item(60));
  assert.ok(queue.hasRoomFor(item(40), none));
  assert.equal(queue.hasRoomFor(item(41), none), false);
  queue.takeAll();
  assert.ok(queue.hasRoomFor(item(41), none), 'what left counts no more');
});

test('queued commands and those without an outcome count together for the limit', () => {
  const queue = new CommandQueue({ queueBytesMax: 100, queueCommandsMax: 10 });
  for (let n = 0; n < 4; n += 1) queue.push(item(1));
  assert.ok(queue.hasRoomFor(item(1), { ...none, commands: 5 }));
  assert.equal(queue.hasRoomFor(item(1), { ...none, commands: 6 }), false);
});

test('a replica that lags in applying accepts no client commands', () => {
  const queue = new CommandQueue({ queueBytesMax: 100, queueCommandsMax: 10 });
  assert.ok(queue.hasRoomFor(item(1), { ...none, unappliedEntries: APPLY_LAG_ENTRIES_MAX }));
  assert.equal(queue.hasRoomFor(item(1), { ...none, unappliedEntries: APPLY_LAG_ENTRIES_MAX + 1 }), false);
});

test('priority commands have a separate share, whatever else waits, and go first', () => {
  const queue = new CommandQueue({ queueBytesMax: 100, queueCommandsMax: 1 });
  assert.equal(PRIORITY_COMMANDS_MAX, SESSIONS_MAX);
  const overload = { commands: 1_000, unappliedEntries: 2 * APPLY_LAG_ENTRIES_MAX };
  queue.push(item(100));
  assert.equal(queue.hasRoomFor(item(1), overload), false);
  for (let n = 0; n < PRIORITY_COMMANDS_MAX; n += 1) {
    assert.ok(queue.hasRoomFor(item(20, true), overload));
    queue.push(item(20, true));
  }
  assert.equal(queue.hasRoomFor(item(20, true), overload), false);
  assert.equal(queue.length, PRIORITY_COMMANDS_MAX + 1);
  const items = queue.takeAll();
  assert.equal(
    items.findIndex(({ isPriority }) => !isPriority),
    PRIORITY_COMMANDS_MAX,
  );
});

const put = (revision: number) => ({ kind: 'put', revision, createRevision: revision, version: 1 }) as const;

function command(results: CommandResult[]): PendingCommand {
  const pending = new PendingCommand(new Uint8Array(1), 1000, (result) => results.push(result));
  pending.phase = 'sent';
  return pending;
}

test('each command gets the outcome at its offset', () => {
  const results: CommandResult[] = [];
  const placed = new PlacedCommands();
  placed.add(7, 2, 1, command(results));
  placed.add(7, 2, 0, command(results));
  placed.applied(7, 2, [put(10), put(11)]);
  assert.deepEqual(results, [
    { kind: 'outcome', outcome: put(11) },
    { kind: 'outcome', outcome: put(10) },
  ]);
  assert.equal(placed.size, 0);
});

test('another term at the position is a definite failure', () => {
  const results: CommandResult[] = [];
  const placed = new PlacedCommands();
  placed.add(7, 2, 0, command(results));
  placed.applied(7, 3, [put(10)]);
  assert.deepEqual(results, [{ kind: 'failure', reason: 'superseded', mayHaveHappened: false }]);
});

test('a snapshot over the position leaves the outcome unknown; later positions stay', () => {
  const results: CommandResult[] = [];
  const placed = new PlacedCommands();
  placed.add(7, 2, 0, command(results));
  placed.add(9, 2, 0, command(results));
  placed.forgetUpTo(8);
  assert.deepEqual(results, [{ kind: 'failure', reason: 'snapshotInstalled', mayHaveHappened: true }]);
  assert.equal(placed.size, 1);
});

test('a timeout is definite before the command was sent and unknown after', () => {
  const results: CommandResult[] = [];
  const queued = new PendingCommand(new Uint8Array(1), 1000, (result) => results.push(result));
  queued.expire(1000);
  command(results).expire(1000);
  assert.deepEqual(results, [
    { kind: 'failure', reason: 'noLeader', mayHaveHappened: false },
    { kind: 'failure', reason: 'timeout', mayHaveHappened: true },
  ]);
});

test('a command gets only one result', () => {
  const results: CommandResult[] = [];
  const placed = new PlacedCommands();
  const pending = command(results);
  placed.add(7, 2, 0, pending);
  pending.expire(1000);
  placed.applied(7, 2, [put(10)]);
  assert.equal(results.length, 1);
});
