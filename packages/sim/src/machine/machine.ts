/**
 * One machine of the simulated cluster: disk, stores and clock survive its process, and the production node runs on it.
 * A process is never shut down gracefully: it is abandoned, and nothing of it runs again.
 *
 * Longer than 400 lines because every way to start and end a process changes the same state.
 */
import { logEvents } from '@kvorum/server/internal/shard/log-events.js';
import type { Env, Log, Random } from '@kvorum/server/internal/env/env.js';
import type { Network } from '@kvorum/server/internal/env/network.js';
import type { Failpoint } from '@kvorum/server/internal/env/failpoints.js';
import { MemoryDisk } from '@kvorum/server/internal/env/testing/memory-disk.js';
import type { MemoryNetwork } from '@kvorum/server/internal/env/testing/memory-network.js';
import { noProbe } from '@kvorum/server/internal/env/no-probe.js';
import type { Server } from '@kvorum/server/internal/node/server.js';
import { type StartOptions, startServer } from '@kvorum/server/internal/node/start.js';
import { restoreBackup } from '@kvorum/server/internal/recovery/restore.js';
import { raiseByDefault } from '@kvorum/server/internal/storage/snapshots/restored-state.js';
import type { RightsStore } from '@kvorum/server/internal/rights/rights-store.js';
import type { LogWindow } from '@kvorum/server/internal/shard/log/log-window.js';
import type { Replica } from '@kvorum/server/internal/shard/replica.js';
import type { ShardLoop } from '@kvorum/server/internal/shard/shard-loop.js';
import type { MemoryStoreSteps } from '@kvorum/server/internal/storage/stores/memory-revision-store.js';
import { MemoryStoreDisk } from '@kvorum/server/internal/storage/testing/memory-store-disk.js';
import type { StoreKind } from '@kvorum/server/internal/storage/revision-store.js';
import { serveClients } from '../api-clients/client-port.js';
import type { Knobs } from '../knobs.js';
import { hasPeers } from '../membership/draw-founding.js';
import { stream } from '../world/chance.js';
import type { EventQueue } from '../world/event-queue.js';
import { type AddressBook, addressedNetwork } from './address-book.js';
import { DiskLatency } from './disk-latency.js';
import { loggedNetwork, type Traffic } from './logged-network.js';
import { Misreader } from './misreader.js';
import { firstVotersOf, gateLimitsOf, nodeOptionsOf } from './node-options.js';
import { type Pace, Processor } from './processor.js';
import { wholeLog, writtenEntries } from './whole-log.js';

/** A line of a node's log that has one of `logEvents`. */
export interface LoggedEvent {
  readonly event: string;
  /** 0 and empty if the line has none. */
  readonly shard: number;
  readonly role: string;
  /** The whole line, for reports. */
  readonly text: string;
}

/** Events of a machine. */
export interface MachineEvents {
  log(who: string, what: string): void;
  onLogged(machine: Machine, logged: LoggedEvent): void;
  /** The node of the machine runs. */
  onUp(machine: Machine): void;
  /** The node ended by itself, or could not start. */
  onFailed(machine: Machine, error: unknown): void;
  /** The node reports a new role of a replica. */
  onRole(machine: Machine, shard: number, role: string, term: number): void;
  /** The process has reached a failpoint; a power failure in this call happens exactly there. */
  onFailpoint(machine: Machine, name: Failpoint): void;
  /** A replica begins to run, at a start too, or is taken out of a running node. */
  onReplica?(machine: Machine, replica: Replica, isAdded: boolean): void;
  /** What a power failure did to unsynced data. */
  onCut(fate: string, count: number): void;
  /** Entries that are no longer in memory were read from the log on disk. */
  onReadBack(entries: number): void;
}

export interface MachineDeps {
  readonly seed: number;
  readonly knobs: Knobs;
  readonly queue: EventQueue;
  readonly network: MemoryNetwork;
  readonly addresses: AddressBook;
  readonly events: MachineEvents;
}

/** A range of bytes of a file. */
export interface AppendPlace {
  readonly path: string;
  readonly position: number;
  readonly length: number;
}

/** A machine's disk as a power failure at one moment would have left it. */
export interface DiskSnapshot {
  readonly atMs: number;
  readonly disk: MemoryDisk;
  readonly stores: MemoryStoreDisk;
}

const APPENDS_KEPT = 32;

/** Simulated stores are small, so these low thresholds make sure that they are rewritten often. */
const rewrite = { lookMs: 500, unusedBytesMin: 4096, unusedMsMin: 1000, sliceRows: 50 };
/** For the same reason the steps of their check and of saving an index are small, so that flushes and faults come in between. */
const checkPace = { rows: 40, bytes: 64 * 1024, ms: 1, pauseMs: 150 };
const savePace = { lookMs: 1500, keysMin: 1, partBytes: 512, pauseMs: 60 };

export class Machine {
  /** The machine's number. */
  readonly id: number;
  readonly name: string;
  readonly diskLatency: DiskLatency;
  readonly pace: Pace;
  readonly traffic: Traffic = { messages: 0, connections: 0 };
  disk = new MemoryDisk();
  node: Server | undefined;
  shards: ShardLoop | undefined;
  rights: RightsStore | undefined;
  /** By shard, everything in the logs of the running process. */
  readonly logs = new Map<number, LogWindow>();
  /** By shard, how many replicas have run: one for each start, and one each time that a placed replica returns. */
  readonly replicaStarts = new Map<number, number>();
  processor: Processor | undefined;
  /** The cluster's id for the data directory; 0 before it has one. */
  nodeId: number;
  /** Ids of data directories that the machine has lost. */
  readonly lostNodeIds = new Set<number>();
  /** How many times its process has started. */
  starts = 0;
  /** Synced bytes were destroyed, so the node may report damage and stop. */
  isDamaged = false;
  /**
   * The directory was lost. In a static cluster, the others refuse the node forever; otherwise it returns as a new one.
   */
  isWiped = false;
  /** The node reported damage or was refused, and stays down. */
  isDoomed = false;
  /** A call failed on purpose, and this ends the node. */
  isFailureExpected = false;
  /** Its node was last started with `bootstrap`, so its options name no other node. */
  hasBootstrap = false;
  /** These replace the options that follow from the knobs. */
  moreOptions: StartOptions = {};
  /** Where the newest appends to the log are, in order. */
  appends: AppendPlace[] = [];
  /** Applies one entry incorrectly, once armed. */
  readonly misreader: Misreader;
  /** Replaces entries of placed shards. Unlike `misreader`, it is no reason for the node to end. */
  misreadPlaced: Misreader['read'] | undefined;
  /** Brings back the faults of old data that is still on the disk, by the text of its file IDENTITY. */
  readonly #oldFaults = new Map<string, () => void>();
  #stores: MemoryStoreDisk;
  #wasFormed = false;
  #directories = 1;
  readonly #deps: MachineDeps;
  readonly #random: Random;

  constructor(id: number, deps: MachineDeps) {
    this.id = id;
    this.name = `n${id}`;
    this.#deps = deps;
    this.nodeId = hasPeers(deps.knobs) ? id : 0;
    this.#random = stream(deps.seed, this.name);
    this.pace = { rate: 1, turnMsMax: deps.knobs.turnMs, lookMsMax: 0, wallOffsetMs: 0 };
    this.diskLatency = new DiskLatency(deps.queue, stream(deps.seed, `${this.name} disk`), deps.knobs.diskMs);
    this.#stores = new MemoryStoreDisk(this.#storeSteps());
    this.misreader = new Misreader((index) => this.#logLine(`carries out entry ${index} wrongly`));
  }

  get isOn(): boolean {
    return this.processor !== undefined;
  }

  /** Identifies the current data directory; it changes with each loss. */
  get directory(): string {
    return `${this.name}/${this.#directories}`;
  }

  /** The random id of the data directory, which gossip shows to everybody. */
  directoryId(): string | undefined {
    const text = this.#textOf('/data/next/CANDIDATE') ?? this.#textOf('/data/CANDIDATE');
    return /"incarnation":"([0-9a-f]{16})"/.exec(text ?? '')?.[1];
  }

  get isUp(): boolean {
    return this.node !== undefined;
  }

  /** The last two appends. One of them is the last synced one, so they are never damaged. */
  get lastAppends(): readonly AppendPlace[] {
    return this.appends.slice(-2);
  }

  /** Whether the node has ever been part of its cluster. */
  noteFormed(): boolean {
    this.#wasFormed ||= this.node?.status().state === 'running';
    return this.#wasFormed;
  }

  /** Starts a process with the data on the disk. */
  start(): void {
    if (this.isOn) return;
    const { events } = this.#deps;
    // A crash between setting `next/` aside and creating another one leaves only the old data, which is opened again.
    if (this.#textOf('/data/next/FORMAT') === undefined) this.#oldFaults.get(this.#textOf('/data/IDENTITY') ?? '')?.();
    const { processor, random } = this.#startProcess();
    this.diskLatency.forgetSyncs();
    const whenMine = (run: () => void): void => {
      if (this.processor === processor) run();
    };
    startServer(this.#options(), {
      env: this.#env(processor, random),
      storeKind: this.#storeKind(processor),
      flushPolicy: {
        rows: this.#deps.knobs.flushRows,
        bytes: 4 * 1024 * 1024,
        ageMsMax: this.#deps.knobs.flushAgeMs,
      },
      // Otherwise the first seven seconds of faults would meet no cluster.
      bootstrapCheckMs: this.#wasFormed ? undefined : 0,
      rewrite,
      checkPace,
      savePace: this.#deps.knobs.storeCheckMs === 0 ? undefined : savePace,
      gateLimits: gateLimitsOf(this.#deps.knobs),
      windowBytesMin: this.#deps.knobs.lineBytesPerMs === undefined ? undefined : 256,
      probe: noProbe,
      comparison: { entries: this.#deps.knobs.compareEntries, ms: this.#deps.knobs.compareMs },
      quietAfterTicks: this.#deps.knobs.quietAfterTicks,
      misread: (shard, entry, index) => (this.misreadPlaced ?? this.misreader.read)(shard, entry, index),
      firstMembers: this.#isManaged ? undefined : { voters: firstVotersOf(this.#deps.knobs) },
      inspect: (loop, rights) => whenMine(() => this.#inspect(loop, rights)),
    }).then(
      (node) =>
        whenMine(() => {
          this.node = node;
          if (this.#servesClients) this.#serveClients(node, processor, random);
          node.closed.catch((error: unknown) => whenMine(() => this.#failed(error)));
          this.#logLine('up');
          events.onUp(this);
        }),
      (error: unknown) => whenMine(() => this.#failed(error)),
    );
  }

  /** Kills the process; the operating system and its caches stay. */
  kill(): void {
    if (!this.isOn) return;
    this.#logLine('killed');
    this.#endProcess();
    this.disk = this.disk.afterProcess();
  }

  /** A power failure: some or all unsynced data is lost. */
  cutPower(): void {
    this.#logLine('power cut');
    this.#endProcess();
    const tally = {};
    this.disk = this.disk.cut(this.#random, tally);
    this.#stores.crash(this.#random);
    for (const [fate, count] of Object.entries<number>(tally)) this.#deps.events.onCut(fate, count);
  }

  /** The process goes on. */
  snapshot(random: Random): DiskSnapshot {
    return { atMs: this.#deps.queue.nowMs, disk: this.disk.cut(random), stores: this.#stores.cut(random) };
  }

  /** Ends the process, and replaces the disk. The snapshot may be of another machine. */
  putBack({ disk, stores }: DiskSnapshot): void {
    this.#logLine('disk put back');
    this.#endProcess();
    this.disk = disk.copy();
    this.#stores = stores.cut(this.#random, this.#storeSteps());
    this.appends = [];
  }

  /** The end of the run. */
  abandon(): void {
    this.#endProcess();
  }

  /** Sets the size of the disk; undefined: unlimited. */
  setCapacity(bytes: number | undefined): void {
    this.disk.capacityBytes = bytes ?? new MemoryDisk().capacityBytes;
  }

  /** Makes the disk so small that only these bytes are free. */
  leaveFree(bytes: number): void {
    this.setCapacity(this.disk.usedBytes + bytes);
  }

  /** Ends all faults of the machine, except that destroyed data stays destroyed. */
  heal(): void {
    this.diskLatency.clear();
    this.setCapacity(undefined);
    this.pace.turnMsMax = this.#deps.knobs.turnMs;
    this.pace.lookMsMax = 0;
    if (this.processor === undefined) this.pace.rate = 1;
    else this.processor.setRate(1);
    this.processor?.resume();
  }

  /** Deletes everything on the disk. */
  wipe(): void {
    this.#logLine('wiped');
    this.#endProcess();
    this.disk = new MemoryDisk();
    this.#stores = new MemoryStoreDisk(this.#storeSteps());
    this.appends = [];
    this.isWiped = true;
    this.#directories += 1;
    if (this.#isManaged) this.#belongsTo(0);
  }

  /** Deletes everything, to be a new machine of the next cluster at this address. */
  leaveCluster(): void {
    this.wipe();
    this.#directories = 1;
    this.#wasFormed = false;
    this.isWiped = false;
    this.lostNodeIds.clear();
    this.nodeId = hasPeers(this.#deps.knobs) ? this.id : 0;
  }

  /** Runs `kvorum restore` with the node's options. */
  async restore(backup: readonly Uint8Array[]): Promise<void> {
    async function* read(): AsyncGenerator<Uint8Array> {
      yield* backup;
    }
    const bumpRevision = hasPeers(this.#deps.knobs) ? raiseByDefault : undefined;
    await this.runTool((deps) => restoreBackup(read, { ...this.#options(), bumpRevision }, deps));
  }

  /** Runs a command while the node is stopped. Then the power fails: the result must be durable. */
  async runTool<Result>(run: (deps: { env: Env; storeKind: StoreKind }) => Promise<Result>): Promise<Result> {
    const { processor, random } = this.#startProcess();
    const result = await run({ env: this.#env(processor, random), storeKind: this.#storeKind(processor) });
    this.cutPower();
    return result;
  }

  #startProcess(): { readonly processor: Processor; readonly random: Random } {
    const { queue } = this.#deps;
    this.starts += 1;
    this.#logLine(`start ${this.starts}`);
    const random = stream(this.#deps.seed, `${this.name} process ${this.starts}`);
    const log = (what: string): void => {
      if (!processor.isDead) this.#logLine(what);
    };
    const processor: Processor = new Processor({ queue, random, pace: this.pace, log });
    this.processor = processor;
    const { disk } = this;
    disk.onRename = (from, to) => this.#stores.moved(from, to);
    disk.onNewDirectory = (path) => this.#stores.cleared(path);
    if (this.#deps.knobs.troubles) {
      disk.bytesBeside = () => this.#stores.usedBytes((path) => disk.has(path));
      this.#stores.freeBytes = () => this.disk.freeBytes;
    }
    disk.faults.trouble = (operation) => this.diskLatency.troubleOf(operation);
    disk.faults.delay = (operation, path) => this.diskLatency.pass(processor, operation, path, log);
    return { processor, random };
  }

  #options(): StartOptions {
    const { name, id, starts } = this;
    const ip = this.#deps.addresses.ipOf(name);
    const now = { id, name, ip, starts, isFormed: this.#wasFormed, isReplacement: this.#directories > 1 };
    const options = { trustNetwork: true, ...nodeOptionsOf(now, this.#deps.knobs), ...this.moreOptions };
    this.hasBootstrap = options.bootstrap === true;
    return options;
  }

  /** The data directory now belongs to another node of the cluster. */
  #belongsTo(nodeId: number): void {
    // With fixed peers, it may start as the node whose data it lost, until the others refuse it.
    if (this.nodeId === nodeId || this.lostNodeIds.has(nodeId)) return;
    if (this.nodeId > 0) this.lostNodeIds.add(this.nodeId);
    this.nodeId = nodeId;
    if (nodeId === 0) return;
    // Damage of the old data no longer matters.
    const { isDamaged } = this;
    this.isWiped = false;
    this.isDamaged = false;
    const rearm = this.misreader.disarm();
    const old = this.#textOf('/data/next/IDENTITY') === undefined ? undefined : this.#textOf('/data/IDENTITY');
    if (old === undefined || this.#oldFaults.has(old)) return;
    this.#oldFaults.set(old, () => {
      this.isDamaged ||= isDamaged;
      rearm();
    });
  }

  #textOf(path: string): string | undefined {
    const file = this.disk.files().find((found) => found.path === path);
    return file && new TextDecoder().decode(file.inode.live.view());
  }

  #inspect(loop: ShardLoop, rights: RightsStore): void {
    this.rights = rights;
    this.shards = loop;
    for (const { raw } of loop.all) this.#belongsTo(raw.basicStatus().id);
    const { events } = this.#deps;
    const onReadBack = (entries: number): void => events.onReadBack(entries);
    const onAdded = (replica: Replica): void => {
      if (this.shards !== loop) return;
      const directory = this.#textOf('/data/next/FORMAT') === undefined ? '/data/wal' : '/data/next/wal';
      const written = () => writtenEntries(this.disk, directory, replica.shard);
      this.logs.set(replica.shard, wholeLog(replica.log, written, onReadBack));
      this.replicaStarts.set(replica.shard, (this.replicaStarts.get(replica.shard) ?? 0) + 1);
      events.onReplica?.(this, replica, true);
    };
    for (const replica of loop.all) onAdded(replica);
    loop.onAdded(onAdded);
    loop.onRemoved((replica) => {
      if (this.shards === loop) events.onReplica?.(this, replica, false);
    });
  }

  #failed(error: unknown): void {
    this.#logLine(`failed: ${error instanceof Error ? error.message : String(error)}`);
    this.#endProcess();
    this.disk = this.disk.afterProcess();
    this.#deps.events.onFailed(this, error);
  }

  /** Nothing of the process continues. Code that is running now may finish its turn, but its calls have no effect. */
  #endProcess(): void {
    this.processor?.end();
    this.disk.faults.halt();
    this.processor = undefined;
    this.node = undefined;
    this.shards = undefined;
    this.rights = undefined;
    this.#deps.network.stopHost(this.name);
  }

  #storeSteps(): MemoryStoreSteps {
    const step = (name: string) => (): Promise<void> => {
      const { processor } = this;
      return processor === undefined
        ? new Promise(() => {})
        : this.diskLatency.pass(processor, name, 'store', (what) => this.#logLine(what));
    };
    return { commit: step('storeCommit'), flush: step('storeFlush') };
  }

  get #isManaged(): boolean {
    return this.#deps.knobs.founding !== 'static';
  }

  get #servesClients(): boolean {
    return this.#deps.knobs.apiClients > 0;
  }

  #serveClients(node: Server, processor: Processor, random: Random): void {
    const { misreader } = this;
    const { requestTimeoutMs, rightsEveryMs } = this.#deps.knobs;
    const env = { clock: processor, log: this.#log({}, processor), random };
    const rights = rightsEveryMs > 0 ? this.rights : undefined;
    serveClients(this.name, { node, network: this.#network(processor), env, misreader, rights, requestTimeoutMs });
  }

  #network(processor: Processor): Network {
    const log = (what: string): void => {
      if (!processor.isDead) this.#logLine(what);
    };
    return loggedNetwork({ network: this.#deps.network.host(this.name), processor, log, traffic: this.traffic });
  }

  #env(processor: Processor, random: Random): Env {
    const { addresses } = this.#deps;
    const network = addressedNetwork(this.#network(processor), addresses);
    const failpoints = {
      hit: (name: Failpoint): void => {
        if (!processor.isDead) this.#deps.events.onFailpoint(this, name);
      },
    };
    const log = this.#log({}, processor);
    const disk = this.#watched(this.disk, processor);
    return { clock: processor, random, disk, network, names: addresses, log, failpoints };
  }

  #storeKind(processor: Processor): StoreKind {
    const { open, checkExisting } = this.#stores;
    return { open: (path) => (processor.isDead ? new Promise(() => {}) : open(path)), checkExisting };
  }

  /** Remembers where the log writer wrote last. */
  #watched(disk: MemoryDisk, processor: Processor): MemoryDisk {
    const open = disk.openLogWriter.bind(disk);
    disk.openLogWriter = async () => {
      const writer = await open();
      const append = writer.append.bind(writer);
      writer.append = (request, done) => {
        if (processor.isDead) return;
        const { path, position, bytes } = request;
        this.appends.push({ path, position, length: bytes.length });
        if (this.appends.length > APPENDS_KEPT) this.appends.shift();
        append(request, done);
      };
      return writer;
    };
    return disk;
  }

  #log(fields: object, processor: Processor): Log {
    const write = (message: string, more: object = {}): void => {
      if (processor.isDead) return;
      // A stack has file names and differs between versions of Node.js.
      const all = { ...fields, ...more, stack: undefined };
      const text = `${message} ${JSON.stringify(all)}`;
      this.#logLine(text);
      const { event, shard, role, term } = Object.assign({ event: '', shard: 0, role: '', term: 0 }, all);
      if (event !== '') this.#deps.events.onLogged(this, { event, shard, role, text });
      if (event === logEvents.roleChanged) this.#deps.events.onRole(this, shard, role, term);
    };
    return {
      debug: () => undefined,
      info: write,
      warn: write,
      error: write,
      isDebug: false,
      child: (more) => this.#log({ ...fields, ...more }, processor),
    };
  }

  #logLine(what: string): void {
    this.#deps.events.log(this.name, what);
  }
}
