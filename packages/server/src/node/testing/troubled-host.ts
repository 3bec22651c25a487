/** A node whose disk answers with an error of the system. */
import type { Env } from '../../env/env.js';
import { createRealEnv } from '../../env/real-env.js';
import { silentLog } from '../../env/silent-log.js';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import type { Server } from '../server.js';
import { type StartOptions, startServer } from '../start.js';
import { MemoryStoreDisk } from '../../storage/testing/memory-store-disk.js';
import { fastTimings } from '../../testing/cluster.js';

export const KIB = 1024;
export const codes = Object.entries({
  EACCES: /no permission to /,
  EPERM: /no permission to /,
  EROFS: /the file system is read-only: .* Mount the file system for writing/,
  EMFILE: /too many open files in this process: .* ulimit -n/,
  ENFILE: /too many open files on this machine: /,
  ENOSPC: /the disk is full: .* Free some space/,
  EDQUOT: /disk quota exceeded: /,
});

export const ways: Readonly<Record<string, StartOptions>> = {
  'fixed peers': {},
  'its own membership': {
    bootstrap: true,
    peerAddress: '127.0.0.1:0',
    gossipAddress: '127.0.0.1:0',
    gossipPreset: 'local',
  },
};

export class Host {
  readonly disk = new MemoryDisk();
  readonly #stores = new MemoryStoreDisk();
  readonly #options: StartOptions;

  constructor(way: StartOptions) {
    const limits = {
      diskReserveBytes: 0,
      walSegmentBytes: 16 * KIB,
      logRetainBytes: 16 * KIB,
      logRetainBytesNode: 16 * KIB,
    };
    this.#options = { dataDir: 'data', clientAddress: 'off', ...fastTimings, ...limits, ...way };
  }

  start(): Promise<Server> {
    const env: Env = { ...createRealEnv({ log: silentLog }), disk: this.disk };
    return startServer(this.#options, { env, storeKind: this.#stores });
  }

  /** From call number `first` on, the disk answers all of them with `code`. */
  trouble(code: string, first: number): void {
    let calls = 0;
    this.disk.faults.trouble = () => {
      calls += 1;
      return calls >= first ? code : undefined;
    };
  }

  recover(): void {
    this.disk.faults.trouble = undefined;
  }

  async identity(): Promise<string> {
    return new TextDecoder().decode(await this.disk.readFile('data/IDENTITY'));
  }

  /** Any mark that says that the data is damaged. */
  marks(): readonly string[] {
    const paths = this.disk.files().map(({ path }) => path);
    return paths.filter((path) => /CORRUPT|OPENING|\/(next|damaged|removed)/.test(path));
  }
}
