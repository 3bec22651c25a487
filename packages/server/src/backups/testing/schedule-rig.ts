/** A backup schedule on a disk in memory, with a stored backup as its source. */
import { readFileSync } from 'node:fs';
import { silentLog } from '../../env/silent-log.js';
import { ManualClock } from '../../env/testing/manual-clock.js';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { createSeededRandom } from '../../env/testing/seeded-random.js';
import type { NodeOptions } from '../../options/node-options.js';
import { resolveOptions } from '../../options/resolve-options.js';
import { EMPTY_REGISTRY, type Registry } from '../../registry/registry.js';
import { FreeSpace } from '../../storage/free-space.js';
import { BackupSchedule } from '../backup-schedule.js';
import { filesOn } from './files-on.js';

export const whole = readFileSync(new URL('../../../../../test/fixtures/backups/keyspaces.backup', import.meta.url));
export const MINUTE = 60_000;

export class Rig extends ManualClock {
  disk = new MemoryDisk();
  /** Has the list of backups. */
  dataDisk = new MemoryDisk();
  readonly warned: string[] = [];
  jumpMs = 0;
  isReady = true;
  /** What a running copy has yet to write. */
  promisedBytes = 0;
  rest = (): Uint8Array => whole.subarray(100);
  registry = EMPTY_REGISTRY;
  readonly listeners = new Set<(changed: Registry) => void>();

  setKeyspace(state: 'active' | 'restoring' | 'dropping'): void {
    const keyspaces = new Map([['a', { name: 'a', id: 1, replicas: 1, state, shards: [] }]]);
    this.registry = { ...EMPTY_REGISTRY, placement: { ...EMPTY_REGISTRY.placement, keyspaces } };
    for (const listener of this.listeners) listener(this.registry);
  }

  override wallMs(): number {
    return super.wallMs() + this.jumpMs;
  }

  async start(given: NodeOptions = {}, incarnation = 'aa'): Promise<BackupSchedule> {
    const options = resolveOptions({ backupEvery: '10m', backupKeep: 2, ...given });
    const open = async () => ({ revision: 0, bytesEstimate: 0, chunks: this.#chunks(), close: () => undefined });
    const env = {
      clock: this,
      disk: this.disk,
      log: { ...silentLog, warn: (line: string) => void this.warned.push(line) },
      random: createSeededRandom(1),
    };
    const space = new FreeSpace(this.disk, options, options.dataDir);
    void space.keepFor(
      () => this.promisedBytes,
      () => new Promise(() => undefined),
    );
    const registry = {
      local: () => this.registry,
      onChange: (listener: (changed: Registry) => void) => {
        this.listeners.add(listener);
        return () => void this.listeners.delete(listener);
      },
    };
    const deps = { ...env, registry, options, space, open, nodeId: 1, incarnation, isReady: () => this.isReady };
    const schedule = new BackupSchedule({ ...deps, directory: filesOn(this.dataDisk) }, options.backupDir ?? 'saved');
    schedule.start();
    await new Promise(setImmediate);
    return schedule;
  }

  /** Resolves with the ends of the file names after that time. */
  async after(minutes: number): Promise<string> {
    for (let left = minutes; left > 0; left -= 1) {
      this.advance(MINUTE);
      await new Promise(setImmediate);
    }
    const ends = this.disk
      .files()
      .flatMap(({ path }) => (path.endsWith('.gitignore') ? [] : path.replaceAll(/.*-|\.backup/g, '')));
    return ends.sort().join(' ');
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    yield whole.subarray(0, 100);
    yield this.rest();
  }
}
