/** A backup, and machines in virtual time on which it is restored. */
import assert from 'node:assert/strict';
import type { Failpoint } from '../../env/failpoints.js';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { MemoryNetwork } from '../../env/testing/memory-network.js';
import { createSeededRandom } from '../../env/testing/seeded-random.js';
import type { Server } from '../../node/server.js';
import { type StartOptions, startServer } from '../../node/start.js';
import type { GetResult } from '../../service/kv-service.js';
import { DataDirectoryError } from '../../storage/directory/data-directory.js';
import { MemoryStoreDisk } from '../../storage/testing/memory-store-disk.js';
import { ticks } from '../machines/world.js';
import { cutNodeOptions } from './cut-world.js';
import { ProcessEnv } from '../machines/process-env.js';

const KEYS = 20;
const REVISIONS = 60;

/** What a power failure leaves of a machine. */
export interface Rest {
  readonly disk: MemoryDisk;
  readonly stores: MemoryStoreDisk;
}

export class Scene {
  readonly clock = new ManualClock();
  readonly random = createSeededRandom(1);
  readonly #world;

  constructor() {
    this.#world = { clock: this.clock, random: this.random, network: new MemoryNetwork(this.clock), log: silentLog };
  }

  env(disk: MemoryDisk, onHit: (name: Failpoint) => void = () => undefined): ProcessEnv {
    return new ProcessEnv(this.#world, '10.0.0.1', disk, onHit);
  }

  /** The value of a promise that needs time and turns; undefined if it does not resolve. */
  async drive<T>(promise: Promise<T>): Promise<T | undefined> {
    let settled: { readonly value: T } | { readonly error: unknown } | undefined;
    promise.then(
      (value) => (settled = { value }),
      (error: unknown) => (settled = { error }),
    );
    for (let i = 0; i < 300 && settled === undefined; i += 1) {
      this.clock.advance(5);
      await ticks(200);
    }
    if (settled !== undefined && 'error' in settled) throw settled.error;
    return settled?.value;
  }

  start({ disk, stores }: Rest, more: StartOptions = {}): Promise<Server | undefined> {
    return this.drive(startServer({ ...cutNodeOptions, ...more }, { env: this.env(disk), storeKind: stores }));
  }
}

export async function backupOf(scene: Scene): Promise<Uint8Array[]> {
  const node = await scene.start({ disk: new MemoryDisk(), stores: new MemoryStoreDisk() });
  assert.ok(node !== undefined);
  for (let i = 0; i < REVISIONS; i += 1) await scene.drive(node.put(`key-${i % KEYS}`, `value-${i}`));
  const chunks: Uint8Array[] = [];
  const read = async () => {
    for await (const chunk of (await node.kv.backup()).chunks) chunks.push(chunk);
    return true;
  };
  assert.ok(await scene.drive(read()));
  await scene.drive(node.close());
  return chunks;
}

export const reading = (chunks: readonly Uint8Array[]) =>
  async function* () {
    for (const chunk of chunks) yield await Promise.resolve(chunk);
  };

/**
 * `none`: a node starts empty there. `refused`: it is not a data directory; once emptied, it accepts a restore. `all`:
 * a node serves the complete backup.
 */
export async function whatIsThere(
  scene: Scene,
  rest: Rest,
  more: StartOptions = {},
): Promise<'all' | 'none' | 'refused'> {
  let node: Server | undefined;
  try {
    node = await scene.start(rest, more);
  } catch (error) {
    assert.ok(error instanceof DataDirectoryError && error.code === 'DATA_DIR_FOREIGN', String(error));
    return 'refused';
  }
  assert.ok(node !== undefined);
  const { count, revision } = (await scene.drive(node.kv.count())) ?? {};
  const outcome = count === 0 ? 'none' : 'all';
  if (outcome === 'all') {
    assert.deepEqual([count, revision], [KEYS, REVISIONS + 1 + 1_000_000_000]);
    for (let i = 0; i < REVISIONS; i += 1) {
      const found: GetResult | undefined = await scene.drive(node.get(`key-${i % KEYS}`, { revision: i + 2 }));
      assert.equal(new TextDecoder().decode(found?.kv?.value), `value-${i}`);
    }
  }
  await scene.drive(node.close());
  return outcome;
}
