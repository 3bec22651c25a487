/** Nodes that join a cluster while its clients write all the time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inWorld, votersOf } from './joining-world.js';

test('nodes join even if more is written during their snapshots than the log keeps', () =>
  inWorld(async (world) => {
    const small = { logRetainBytes: 16 * 1024, snapshotBytesPerSecond: 256 * 1024 };
    const first = await world.start(1, { bootstrap: true, ...small });
    const value = world.random.bytes(1024);
    for (let number = 0; number < 1000; number += 1) await world.drive(first.put(`key-${number}`, value));
    let isOver = false;
    const write = async (): Promise<void> => {
      while (!isOver) {
        await first.put('busy', value);
        await new Promise<void>((resolve) => world.clock.setTimer(40, resolve));
      }
    };
    const writing = write();
    await world.start(2, { join: '10.0.0.1' });
    await world.start(3, { join: '10.0.0.1' });
    await world.until(() => votersOf(first).length === 3, 'three voters');
    isOver = true;
    await world.drive(writing);
  }));

test('a snapshot is logged when it is sent, not while it waits for others', () =>
  inWorld(async (world) => {
    const first = await world.start(1, {
      bootstrap: true,
      logRetainBytes: 16 * 1024,
      snapshotBytesPerSecond: 256 * 1024,
    });
    const value = world.random.bytes(1024);
    for (let number = 0; number < 1000; number += 1) await world.drive(first.put(`key-${number}`, value));
    for (const number of [2, 3, 4, 5]) world.machine(number).start({ join: '10.0.0.1' });
    const count = (what: string): number => world.lines.filter((line) => line.endsWith(what)).length;
    await world.until(() => count('copied all data from another node (snapshot installed)') >= 4, 'four snapshots');
    assert.ok(
      count('sending all data to another node (snapshot)') <= 8,
      `${count('sending all data to another node (snapshot)')} are told`,
    );
    const isEachEnded = () =>
      count('the transfer of a snapshot has ended') === count('sending all data to another node (snapshot)');
    await world.until(isEachEnded, 'a line for the end of each');
  }));
