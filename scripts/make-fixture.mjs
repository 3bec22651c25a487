/**
 * Creates a data directory of the current format for test/fixtures. Run it once per data format, and never to make a
 * failing test pass. Some writes are in the store, others only in the log, as after a crash.
 *
 * node scripts/make-fixture.mjs test/fixtures/data-v1
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startNode } from '../packages/server/dist/index.js';
import { copyCrashImage } from '../packages/server/dist/testing/crash-image.js';

const [target] = process.argv.slice(2);
if (target === undefined) throw new Error('usage: node scripts/make-fixture.mjs DIRECTORY');
const root = await mkdtemp(join(tmpdir(), 'kvorum-fixture-'));
const dataDir = join(root, 'data');
const options = { dataDir, clusterName: 'fixture', clientAddress: 'off', walSegmentBytes: 16_384, diskReserveBytes: 0 };

const first = await startNode(options);
await first.ready();
for (let i = 0; i < 200; i += 1) await first.put(`key-${i % 20}`, `value-${i}`);
await first.delete('key-7');
await first.put('empty', '');
await first.kv.compact(150);
await first.close();

const second = await startNode(options);
await second.ready();
for (let i = 0; i < 10; i += 1) await second.put(`late-${i}`, `${i}`);
// Copy the files while the node is running, as a crash would leave them: these puts are only in the log.
copyCrashImage(dataDir, target);
await second.close();
await rm(root, { recursive: true });
