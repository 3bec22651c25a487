/** One machine: its disk, its stores, and the node on them, until its process ends or the power fails. */
import assert from 'node:assert/strict';
import type { Random } from '../../env/env.js';
import type { Failpoint } from '../../env/failpoints.js';
import { MemoryDisk } from '../../env/testing/memory-disk.js';
import { noProbe } from '../../env/no-probe.js';
import { below } from '../../env/testing/seeded-random.js';
import type { Server } from '../../node/server.js';
import { type StartOptions, startServer } from '../../node/start.js';
import type { StartDeps } from '../../node/start-deps.js';
import type { RecoveryDeps } from '../../recovery/recover.js';
import { restoreBackup, type RestoreOptions } from '../../recovery/restore.js';
import type { RightsStore } from '../../rights/rights-store.js';
import type { ShardLoop } from '../../shard/shard-loop.js';
import { MemoryStoreDisk } from '../../storage/testing/memory-store-disk.js';
import type { StoreKind } from '../../storage/revision-store.js';
import { ProcessEnv } from './process-env.js';
import type { World } from './world.js';

/** Stores that know what a power failure leaves of them. */
export interface CutStores extends StoreKind {
  /** What a power failure now may leave; the original may continue. Takes effect before it returns. */
  cut(random: Random): CutStores;
}

export interface MachineOptions {
  /** Options of its node at every start, by its present host. */
  readonly node: (host: string) => StartOptions;
  readonly deps?: StartDeps;
  /** Stores of a new machine. Default: in memory. */
  readonly stores?: () => CutStores;
  /** The sync of an append takes fewer microtasks than this. Default: a few, always the same. */
  readonly syncTicks?: number;
  /** The machine's process has reached a failpoint; a power failure in here happens at exactly that point. */
  readonly onHit?: ((machine: Machine, name: Failpoint) => void) | undefined;
}

/** Stores are small here, and rewritten often. */
export const smallRewrite = { lookMs: 200, unusedBytesMin: 4096, unusedMsMin: 400, sliceRows: 50 };

export class Machine {
  /** Its host at the next start: a machine can get another address. */
  host: string;
  disk = new MemoryDisk();
  /** The node's process, until the power fails. */
  life: ProcessLife | undefined;
  /** The newest protocol of the next started version; see StartDeps. */
  protocolMax: number | undefined;
  /** The open file limit of the next start. Default: none. */
  openFilesMax: number | undefined;
  #stores: CutStores;
  readonly #world: World;
  readonly #options: MachineOptions;

  constructor(world: World, host: string, options: MachineOptions) {
    this.#world = world;
    this.host = host;
    this.#options = options;
    this.#stores = this.#newStores();
  }

  /** @param more further options of this start */
  start(more: StartOptions = {}): ProcessLife {
    const { host, openFilesMax, protocolMax } = this;
    const { node, deps } = this.#options;
    const env = this.#newProcess();
    if (openFilesMax !== undefined) env.descriptors = { limit: openFilesMax, open: 0 };
    let shards: ShardLoop | undefined;
    const inspect = (opened: ShardLoop, rights: RightsStore): void => {
      shards = opened;
      life.rights = rights;
    };
    const started = startServer(
      { trustNetwork: true, ...node(host), ...more },
      { ...deps, env, protocolMax, storeKind: this.#stores, probe: noProbe, inspect },
    );
    const life = new ProcessLife(env, started, () => shards);
    this.life = life;
    return life;
  }

  /** Removes all data, and restores a backup. */
  async restore(backup: readonly Uint8Array[], more: RestoreOptions = {}): Promise<void> {
    this.wipe();
    const read = async function* () {
      yield* backup;
    };
    const options = { ...this.#options.node(this.host), ...more };
    await this.#world.drive(restoreBackup(read, options, this.offline()));
  }

  /** For a tool that runs while the node is stopped. */
  offline(): RecoveryDeps {
    return { env: this.#newProcess(), storeKind: this.#stores };
  }

  /** For a tool that runs while the node does. */
  beside(): RecoveryDeps {
    const { clock, random, network } = this.#world;
    const world = { clock, random, network, log: this.#world.logOf(this.host) };
    return { env: new ProcessEnv(world, this.host, this.disk, () => undefined), storeKind: this.#stores };
  }

  #newProcess(): ProcessEnv {
    const { host } = this;
    const { syncTicks, onHit } = this.#options;
    const { clock, random, network } = this.#world;
    const stores = this.#stores;
    const disk = this.disk.afterProcess();
    this.disk = disk;
    if (syncTicks !== undefined) disk.syncTicks = () => below(random, syncTicks);
    if (stores instanceof MemoryStoreDisk) {
      disk.onRename = (from, to) => stores.moved(from, to);
      disk.onNewDirectory = (path) => stores.cleared(path);
    }
    const world = { clock, random, network, log: this.#world.logOf(host) };
    return new ProcessEnv(world, host, disk, (name) => onHit?.(this, name));
  }

  /** Stops the node normally. */
  async stop(): Promise<void> {
    const { life } = this;
    assert.ok(life?.node !== undefined);
    await this.#world.drive(life.node.close());
    life.kill();
  }

  /** The process ends at once; the disk stays as it is. */
  kill(): void {
    this.life?.kill();
  }

  /** The power fails: disk and stores return to what that leaves, and the process has no further effect. */
  cut(): void {
    const { random } = this.#world;
    const disk = this.disk.cut(random);
    this.#stores = this.#stores.cut(random);
    this.life?.kill();
    this.life = undefined;
    this.disk = disk;
  }

  /** Another machine with what a power failure now may leave here; this one continues. */
  copyAfterCut(world: World): Machine {
    const copy = world.addMachine(this.host, this.#options);
    copy.disk = this.disk.cut(this.#world.random);
    copy.#stores = this.#stores.cut(this.#world.random);
    return copy;
  }

  /** Removes all data. */
  wipe(): void {
    this.kill();
    this.disk = new MemoryDisk();
    this.#stores = this.#newStores();
  }

  /** Flips a bit of the log's first segment: because more data follows, that is damage, not an incomplete end. */
  async damageLog(folder = 'data'): Promise<void> {
    const rest = this.disk.afterProcess();
    const [segment] = await rest.list(`${folder}/wal`);
    const path = `${folder}/wal/${segment}`;
    const bytes = await rest.readFile(path);
    await rest.placeFile(path, bytes.with(200, (bytes[200] ?? 0) ^ 1));
  }

  #newStores(): CutStores {
    return this.#options.stores?.() ?? new MemoryStoreDisk();
  }
}

/** One process. */
export class ProcessLife {
  /** Set once the node has started. */
  node: Server | undefined;
  /** Set once its shards are open. */
  rights: RightsStore | undefined;
  /** Why the start failed or the node stopped by itself. */
  failure: Error | undefined;
  isAlive = true;
  /** Resolves when the process is killed. */
  readonly killed: Promise<void>;
  readonly env: ProcessEnv;
  #resolveKilled: (() => void) | undefined;
  readonly #shards: () => ShardLoop | undefined;

  constructor(env: ProcessEnv, started: Promise<Server>, shards: () => ShardLoop | undefined) {
    this.env = env;
    this.#shards = shards;
    this.killed = new Promise((resolve) => (this.#resolveKilled = resolve));
    const failed = (error: unknown): void => {
      if (this.isAlive) this.failure = error instanceof Error ? error : new Error(String(error));
    };
    started.then((node) => {
      if (!this.isAlive) return;
      this.node = node;
      node.closed.catch(failed);
    }, failed);
  }

  /** The shards of the node once they are open. */
  get shards(): ShardLoop | undefined {
    return this.#shards();
  }

  kill(): void {
    this.isAlive = false;
    this.env.kill();
    this.#resolveKilled?.();
  }
}
