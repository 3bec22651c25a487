import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLog } from '../env/silent-log.js';
import { ManualClock } from '../env/testing/manual-clock.js';
import { MemoryDisk } from '../env/testing/memory-disk.js';
import { MemoryNetwork } from '../env/testing/memory-network.js';
import { createSeededRandom } from '../env/testing/seeded-random.js';
import { readNodeData } from './node-data.js';
import { openOwnData } from './rejoin.js';
import { resolveOptions } from '../options/resolve-options.js';
import { encodeChecksummed } from '../storage/checksummed-file.js';

const options = resolveOptions({ dataDir: 'data' });

function newMachine() {
  const disk = new MemoryDisk();
  const clock = new ManualClock();
  const network = new MemoryNetwork(clock).host('a');
  return { disk, env: { clock, random: createSeededRandom(1), network, log: silentLog, disk } };
}

test('a file from a newer version is not taken for damaged', async () => {
  const { env } = newMachine();
  const directory = await openOwnData(env, options, 'a:1');
  for (const [format, code] of [
    [2, 'DATA_DIR_NEWER_FORMAT'],
    ['2', 'DATA_DIR_DAMAGED'],
  ] as const) {
    await directory.write('NODES', encodeChecksummed({ format }));
    await assert.rejects(readNodeData(directory, options, 'a:1'), { code });
  }
});

test('the data directory is closed after the last save, and nothing is saved later', async () => {
  const { disk, env } = newMachine();
  const data = await readNodeData(await openOwnData(env, options, 'a:1'), options, 'a:1');
  const release = disk.faults.stall({ operation: 'rename', path: 'NODES' });
  const events: string[] = [];
  const saved = data.saveNodes(Uint8Array.of(1)).then(() => events.push('saved'));
  const closed = data.close().then(() => events.push('closed'));
  await new Promise(setImmediate);
  await assert.rejects(openOwnData(env, options, 'a:1'), { code: 'DATA_DIR_LOCKED' });
  release();
  await Promise.all([saved, closed]);
  assert.deepEqual(events, ['saved', 'closed']);
  void data.saveNodes(Uint8Array.of(2)).then(() => events.push('saved again'));
  await new Promise(setImmediate);
  assert.deepEqual(await disk.readFile('data/NODES'), Uint8Array.of(1));
  assert.equal(events.length, 2);
});
